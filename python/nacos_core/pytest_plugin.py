"""Fixtures for pytest. They are available wherever this package and pytest are installed (docs/testing.md).

Pytest loads this module in each run, so it imports the server only when a test uses a fixture. It is not in the package
``testing``, because that package loads the server.
"""

import sys
from importlib.machinery import PathFinder
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from importlib.machinery import ModuleSpec
    from types import ModuleType

    from nacos_core.client.blocking import BlockingClient
    from nacos_core.testing import Cluster, Server


class _OwnModules:
    """Finds the modules of this package before pytest does.

    Pytest rewrites the assertions of every package that contains a plugin. That would compile this package again, and
    in each run if Python may not write bytecode.
    """

    @staticmethod
    def find_spec(name: str, path: "Sequence[str] | None", target: "ModuleType | None" = None) -> "ModuleSpec | None":
        return PathFinder.find_spec(name, path, target) if name.startswith("nacos_core.") else None


sys.meta_path.insert(0, _OwnModules)


@pytest.fixture(scope="session")
def _nacos_core_server() -> "Iterator[Server]":
    from nacos_core import testing

    with testing.server() as server:
        yield server


@pytest.fixture
def nacos_server(_nacos_core_server: "Server") -> "Iterator[Server]":
    """A Nacos server with an empty namespace for this test: ``nacos_server.namespace_id``.

    All tests of a process share the server. Its data, requests and faults end with the test.
    """
    yield _nacos_core_server.for_test()
    _nacos_core_server.reset()


@pytest.fixture
def nacos_client(nacos_server: "Server") -> "Iterator[BlockingClient]":
    """A blocking client for the namespace of ``nacos_server``."""
    import nacos_core

    with nacos_core.connect(nacos_server.url, namespace=nacos_server.namespace_id) as client:
        yield client


@pytest.fixture
def nacos_cluster() -> "Iterator[Cluster]":
    """A new cluster with three members."""
    from nacos_core import testing

    with testing.cluster() as cluster:
        yield cluster
