"""Nacos servers inside tests.

``with nacos_core.testing.server() as server:`` runs a server that any client can use at ``server.address``.
"""

from nacos_core import _core  # noqa: F401 - first, so that its absence is reported before a missing library
from nacos_core.node.blocking_parts import ServerConfig, ServerLocks, ServerNaming
from nacos_core.testing.cluster import Cluster, cluster
from nacos_core.testing.faults import Fault, Faults
from nacos_core.testing.requests import Request
from nacos_core.testing.server import Server, ServerNode, server

__all__ = [
    "Cluster",
    "Fault",
    "Faults",
    "Request",
    "Server",
    "ServerConfig",
    "ServerLocks",
    "ServerNaming",
    "ServerNode",
    "cluster",
    "server",
]
