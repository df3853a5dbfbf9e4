"""A client for nacos-core and Nacos servers.

``with nacos_core.connect("127.0.0.1:8848") as client:`` provides ``client.config`` and ``client.naming``. The same
methods exist for trio and asyncio: ``async with nacos_core.open_client("127.0.0.1:8848") as client:``.

This module contains the asynchronous client, its types and its errors, ``nacos_core.client.blocking`` the other client,
and ``nacos_core.client.admin`` the operations of administrators.
"""

from pathlib import Path

from nacos_core.client.config import Config, ConfigClient
from nacos_core.client.errors import (
    AccessDenied,
    ClientClosed,
    ClientError,
    InvalidSettings,
    LockLost,
    LockTimeout,
    NotFound,
    ServerRefused,
    Unreachable,
)
from nacos_core.client.live import LiveSettings
from nacos_core.client.locks import HeldLock, LockClient
from nacos_core.client.naming import NamingClient
from nacos_core.client.opening import Client, open_client
from nacos_core.client.services import ServiceName
from nacos_core.client.states import States
from nacos_core.errors import AlreadyExists, CasMismatch, OutcomeUnknown, SettingsError
from nacos_core.features.naming.model import Instance, Service

__all__ = [
    "AccessDenied",
    "AlreadyExists",
    "CasMismatch",
    "Client",
    "ClientClosed",
    "ClientError",
    "Config",
    "ConfigClient",
    "HeldLock",
    "Instance",
    "InvalidSettings",
    "LiveSettings",
    "LockClient",
    "LockLost",
    "LockTimeout",
    "NamingClient",
    "NotFound",
    "OutcomeUnknown",
    "ServerRefused",
    "Service",
    "ServiceName",
    "SettingsError",
    "States",
    "Unreachable",
    "open_client",
]

__path__.append(str(Path(__file__).parents[1] / "moved" / "client"))  # former import paths
