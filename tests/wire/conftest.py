"""Fixtures for the wire tests. All tests share one node; each uses its own names for services and configurations."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from support.node_process import NodeProcess
from wire.client import GrpcConnection

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with NodeProcess(tmp_path_factory.mktemp("wire")) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def new_node(tmp_path: Path) -> Iterator[NodeProcess]:
    """Start a node for a test of totals. On the shared node, instances and subscribers of other tests expire."""
    with NodeProcess(tmp_path) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def connection(node: NodeProcess) -> Iterator[GrpcConnection]:
    with GrpcConnection(node.grpc_port) as opened:
        opened.set_up()
        yield opened
