"""Fixtures for the wire tests. The tests of a file share one node; each uses its own names."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from support.node_thread import NodeThread
from wire.client import GrpcConnection

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    with NodeThread(tmp_path_factory.mktemp("wire")) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def new_node(tmp_path: Path) -> Iterator[NodeThread]:
    """Start a node for a test of totals, or one that lets time pass."""
    with NodeThread(tmp_path) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def connection(node: NodeThread) -> Iterator[GrpcConnection]:
    with GrpcConnection(node.grpc_port) as opened:
        opened.set_up()
        yield opened


@pytest.fixture
def new_connection(new_node: NodeThread) -> Iterator[GrpcConnection]:
    with GrpcConnection(new_node.grpc_port) as opened:
        opened.set_up()
        yield opened
