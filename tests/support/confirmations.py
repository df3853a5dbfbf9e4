"""The marker `confirms`: the writes of a test confirm these objections, because it is about what follows them.

It concerns the clients and the nodes in the process of the test. `tests/objections` has the objections themselves.
A code that a test does not need would hide a new false objection. So the marker stands only on single tests, and a
test fails if one of its codes has met no objection.
"""

import pytest

from nacos_core.client.administration.remote import Remote
from nacos_core.server import objections, writes

_UNUSED = pytest.StashKey[set[str]]()
_SEARCHED = {"unknown-namespace", "not-atomic"}


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    wide = {node.nodeid for item in items for node, _ in item.iter_markers_with_node("confirms") if node is not item}
    if wide:
        raise pytest.UsageError(f"put the marker `confirms` on the tests that need it: {', '.join(sorted(wide))}")


@pytest.fixture(autouse=True)
def _confirm_marked(request):
    codes = {code for marker in request.node.iter_markers("confirms") for code in marker.args}
    unused = request.node.stash[_UNUSED] = set(codes)
    select_at_node, select_at_client = objections.select_unconfirmed, Remote.select_unconfirmed
    has_confirmed = Remote.has_confirmed

    def confirm_at_node(found, given):
        found = select_at_node(found, given)
        unused.difference_update(each.code for each in found)
        return [each for each in found if each.code not in codes]

    def confirm_at_client(remote, found):
        found = list(found)
        unused.difference_update(each.code for each in found)
        remote.accept(*codes.intersection(each.code for each in found))
        return select_at_client(remote, found)

    def spare_search(remote, code):
        """A client asks Nacos for these objections unless they are confirmed, and recordings lack those requests."""
        if code in codes & _SEARCHED:
            unused.discard(code)
            return True
        return has_confirmed(remote, code)

    with pytest.MonkeyPatch.context() as patch:
        if codes:
            patch.setattr(Remote, "has_confirmed", spare_search)
            patch.setattr(Remote, "select_unconfirmed", confirm_at_client)
            for module in (objections, writes):
                patch.setattr(module, "select_unconfirmed", confirm_at_node)
        yield


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item):
    result = yield
    if unused := item.stash.get(_UNUSED, None):
        pytest.fail(f"no write has met {', '.join(sorted(unused))}: remove that from the marker `confirms`")
    return result
