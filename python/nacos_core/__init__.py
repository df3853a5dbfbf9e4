"""A service discovery and configuration server that speaks the Nacos wire protocols, and a client for it.

Clients, also for Nacos itself:
    connect         connect to a running server from any program; returns a BlockingClient
    open_client     the same for trio and asyncio; provides a Client
    Config          a configuration
    LiveSettings    typed settings that reload
    HeldLock        a lock with its fencing token
    Leader          a candidate, of which only one leads
    Service         a service with its instances, each an Instance
    Change          the result of an operator's write
    Steps           how a change reaches its clients in steps
    client          module with the other types of clients

Servers; ``python -m nacos_core`` runs one as a process:
    testing         module with servers for tests
    open_node       run a node inside any program; provides a Node or a BlockingNode
    open_cluster    run several nodes; provides an EmbeddedCluster or a BlockingCluster
    Settings        all options of a node

Errors; NacosCoreError is the base class of all:
    AccessDenied        wrong user name or password, or missing permission
    AlreadyExists       something was to be created, but exists
    CasMismatch         a configuration has changed since it was read
    ChangeFailed        a change was taken back, aborted, rejected or withdrawn
    ClientClosed        the client was closed before the response
    ClientError         base class of the errors of a client's requests
    CommandRefused      a node refused a write when it was applied; nothing was changed
    ConfigRefused       a content, or a change of it, is refused before anything is written
    CoreMissing         this is the wheel for any platform, which has no node
    DrainUnconfirmed    it is not known to be safe to stop a drained process
    InvalidParameter    a node refused a name or a value
    InvalidSettings     a configuration does not fit the class of live settings
    LockLost            a lock has ended before the end of its block
    LockTimeout         a lock was not free in time
    LogError            the log of a node cannot be read or written; this one is no NacosCoreError
    MembershipRefused   the members of a cluster cannot be changed like this, or not now
    NeedsPerson         a change does not go on by itself
    NotFound            the object of an administrative request does not exist
    NotReady            no leader accepts writes at the moment; nothing was written
    NotSupported        the server lacks a function: it is Nacos
    Objected            a write looks like a mistake; nothing was written
    OutcomeUnknown      a write was sent but not confirmed; it may have been applied
    Overloaded          too many writes are pending; nothing was written
    PlanRefused         the plan of a folder has errors; nothing was applied
    ServerRefused       the server refused the request of a client
    SettingsError       an argument or a setting is invalid
    StartError          a node cannot start
    Unreachable         no server responded to a client; nothing was changed
"""

import gc as _gc
from importlib import import_module
from importlib.machinery import PathFinder, SourceFileLoader
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from nacos_core import client, testing
    from nacos_core import errors as errors
    from nacos_core import integrations as integrations
    from nacos_core._core import LogError
    from nacos_core.client import (
        AccessDenied,
        ChangeFailed,
        Client,
        ClientClosed,
        Config,
        DrainUnconfirmed,
        HeldLock,
        Instance,
        InvalidSettings,
        Leader,
        LiveSettings,
        LockLost,
        LockTimeout,
        NeedsPerson,
        NotFound,
        NotSupported,
        Objected,
        PlanRefused,
        ServerRefused,
        Service,
        Unreachable,
        open_client,
    )
    from nacos_core.client.administration.terms import Change, Steps
    from nacos_core.client.blocking import BlockingClient, connect
    from nacos_core.errors import (
        AlreadyExists,
        CasMismatch,
        ClientError,
        CommandRefused,
        ConfigRefused,
        CoreMissing,
        InvalidParameter,
        MembershipRefused,
        NacosCoreError,
        NotReady,
        OutcomeUnknown,
        Overloaded,
        SettingsError,
        StartError,
    )
    from nacos_core.node import Node, open_node
    from nacos_core.node.blocking import BlockingCluster, BlockingNode
    from nacos_core.node.embedded_cluster import EmbeddedCluster
    from nacos_core.node.opening import open_cluster
    from nacos_core.settings import Settings

__version__: str = "0.9.0"

__all__ = [
    "AccessDenied",
    "AlreadyExists",
    "BlockingClient",
    "BlockingCluster",
    "BlockingNode",
    "CasMismatch",
    "Change",
    "ChangeFailed",
    "Client",
    "ClientClosed",
    "ClientError",
    "CommandRefused",
    "Config",
    "ConfigRefused",
    "CoreMissing",
    "DrainUnconfirmed",
    "EmbeddedCluster",
    "HeldLock",
    "Instance",
    "InvalidParameter",
    "InvalidSettings",
    "Leader",
    "LiveSettings",
    "LockLost",
    "LockTimeout",
    "LogError",
    "MembershipRefused",
    "NacosCoreError",
    "NeedsPerson",
    "Node",
    "NotFound",
    "NotReady",
    "NotSupported",
    "Objected",
    "OutcomeUnknown",
    "Overloaded",
    "PlanRefused",
    "ServerRefused",
    "Service",
    "Settings",
    "SettingsError",
    "StartError",
    "Steps",
    "Unreachable",
    "__version__",
    "client",
    "connect",
    "open_client",
    "open_cluster",
    "open_node",
    "testing",
]

_MODULES: Final = {
    **dict.fromkeys(("AccessDenied", "ClientClosed", "NotFound", "ServerRefused", "Unreachable"), "client.errors"),
    **dict.fromkeys(("BlockingClient", "connect"), "client.blocking"),
    **dict.fromkeys(("Client", "Config", "open_client", "HeldLock", "Leader", "LiveSettings"), "client"),
    **dict.fromkeys(("InvalidSettings", "LockLost", "LockTimeout"), "client.errors"),
    **dict.fromkeys(("BlockingCluster", "BlockingNode", "EmbeddedCluster", "open_cluster"), "node.opening"),
    **dict.fromkeys(("Instance", "Service"), "domain.naming.model"),
    **dict.fromkeys(("Node", "open_node"), "node"),
    **dict.fromkeys(
        ("ChangeFailed", "DrainUnconfirmed", "NeedsPerson", "NotSupported", "Objected", "PlanRefused"), "client.errors"
    ),
    **dict.fromkeys(("Change", "Steps"), "client.administration.terms"),
    "LogError": "_core",
    "Settings": "settings",
    "client": "",
    "testing": "",
}
"""Modules that define the public names; empty: the name is a module. All others are defined in ``errors``."""


def __dir__() -> list[str]:
    return sorted({*(name for name in globals() if name.startswith("__")), *__all__})


def _load(name: str) -> object:
    """Import public names on first use: commands for a running server then load no node, and a node loads no client."""
    if (name in _MODULES or name in __all__) and (module := _MODULES.get(name, "errors")):
        value = getattr(_import(module), name)
        globals()[name] = value
        return value
    if not name.startswith("__"):  # submodules: programs may use them without an import of their own
        try:
            return _import(name)
        except ModuleNotFoundError as error:
            if error.name != f"nacos_core.{name}":
                raise
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def _import(module: str) -> object:
    """Import without collecting garbage. A node creates 100,000 objects, and each collection would find them alive."""
    was_enabled = _gc.isenabled()
    _gc.disable()
    try:
        return import_module(f"nacos_core.{module}")
    finally:
        if was_enabled:
            _gc.enable()


def _has_core() -> bool:
    """Look for the extension without loading it."""
    spec = PathFinder.find_spec("_core", __path__)
    return spec is not None and not isinstance(spec.loader, SourceFileLoader)


if not TYPE_CHECKING:  # a type checker that sees ``__getattr__`` accepts every misspelled name
    __getattr__ = _load
    if not _has_core():  # ``import *`` and ``help`` load all listed names
        __all__ = [
            name
            for name in __all__
            if not (_MODULES.get(name) or name).startswith(("_core", "node", "settings", "testing"))
        ]
