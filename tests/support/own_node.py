"""A fixture `node` for folders whose tests cannot share one."""

import pytest

from support.node_thread import NodeThread


@pytest.fixture
def node(tmp_path):
    with NodeThread(tmp_path / "node") as started:
        yield started
