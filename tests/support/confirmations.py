"""The marker `confirms`: the writes of a test confirm these objections, because it is about what follows them.

It concerns the clients and the nodes in the process of the test. `tests/objections` has the objections themselves.
"""

import pytest

from nacos_core.client.administration import remote
from nacos_core.server import objections, writes


@pytest.fixture(autouse=True)
def _confirm_marked(request):
    codes = [code for marker in request.node.iter_markers("confirms") for code in marker.args]
    read_force, select = remote._read_force, objections.select_unconfirmed
    with pytest.MonkeyPatch.context() as patch:
        if codes:
            patch.setattr(remote, "_read_force", lambda force: [*read_force(force), *read_force(codes)])
            for module in (objections, writes):
                patch.setattr(module, "select_unconfirmed", lambda found, given: select(found, given.union(codes)))
        yield
