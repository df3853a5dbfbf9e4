"""Each test has a node of its own, because many restart it or count its connections."""

import pytest

from support.node_thread import NodeThread


@pytest.fixture
def node(tmp_path):
    with NodeThread(tmp_path / "node") as started:
        yield started
