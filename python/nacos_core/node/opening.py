"""``open_node`` and ``open_cluster``, for programs on trio, on asyncio, and without an event loop."""

import logging
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, AsyncContextDecorator, asynccontextmanager
from pathlib import Path
from typing import Any, Final, Unpack

import trio

from nacos_core.errors import SettingsError
from nacos_core.node.background import Background
from nacos_core.node.blocking import BlockingCluster as BlockingCluster
from nacos_core.node.blocking import BlockingNode as BlockingNode
from nacos_core.node.embedded_cluster import EmbeddedCluster, cluster_settings, run_cluster
from nacos_core.node.node import Node
from nacos_core.node.running import embed_node, explaining_second_start
from nacos_core.node.runtime import Runtime
from nacos_core.node.start_watch import StartWatch
from nacos_core.settings import Auth, Settings, from_arguments
from nacos_core.settings.arguments import ClusterArguments, NodeArguments
from nacos_core.system.forks import open_temporary_folder
from nacos_core.system.logs import log_to_stderr

_EMBEDDED: Final = Runtime(shares_interpreter=True)
OF_ONE_MEMBER: Final = frozenset({"host", "port", "peer_port", "data", "cluster", "join", "advertise"})


class Opening[Opened, Blocking](AsyncContextDecorator):
    """A block with nodes, for ``async with`` and for ``with``. Outside of trio they run in a thread of their own."""

    def __init__(
        self,
        open: Callable[[], AbstractAsyncContextManager[Opened]],
        wrap: Callable[[Background[Opened]], Blocking],
    ) -> None:
        self._open, self._wrap = open, wrap

    async def __aenter__(self) -> Opened:
        self._block = self._open() if trio.lowlevel.in_trio_task() else self._beside_asyncio()
        return await self._block.__aenter__()

    async def __aexit__(self, *error: Any) -> None:
        await self._block.__aexit__(*error)

    def __enter__(self) -> Blocking:
        self._background = Background(self._open)
        return self._wrap(self._background)

    def __exit__(self, *error: object) -> None:
        self._background.stop()
        if self._background.failure:
            raise self._background.failure

    @asynccontextmanager
    async def _beside_asyncio(self) -> AsyncIterator[Opened]:
        import anyio

        self._background = Background(self._open, waits=False)
        try:
            yield await self._background.opened()
        finally:
            with anyio.CancelScope(shield=True):
                await anyio.to_thread.run_sync(self.__exit__)


def open_node(
    *,
    port: int | None = 0,
    host: str = "127.0.0.1",
    data: str | Path | None = None,
    auth: Auth | None = None,
    insecure: bool = False,
    push_merge_ms: int = 100,
    admin_password: str | None = None,
    data_key_file: str | Path | None = None,
    start_timeout_seconds: float | None = None,
    **settings: Unpack[NodeArguments],
) -> Opening[Node, BlockingNode]:
    """Run a node inside a block. Its end is an orderly stop, also after an error or a cancellation.

    ``async with`` gives a ``Node``, under trio and asyncio. ``with`` gives a ``BlockingNode``. Use ``node.client()``.

    Args:
        port: HTTP port. The gRPC port is 1000 higher. 0 selects free ports, None opens no sockets at all.
        data: data folder. None creates a temporary one, which is removed at the end.
        auth: None is off, unless the data has run with authentication: then the node refuses to start.
        data_key_file: encrypts the stored data (docs/reference/tls.md).
        start_timeout_seconds: raise ``StartError`` after this time. None: wait for the other members without an end.
        settings: any other setting, with its name and value in the TOML file, and ``cluster_secret``.

    Raises:
        SettingsError, StartError, LogError: the node cannot start.
        LogError: the log failed while the node was running. Only under trio does that cancel the block.
    """

    def open() -> AbstractAsyncContextManager[Node]:
        _check_numbers(push_merge_ms=push_merge_ms)
        plain = Settings(host=host, port=None, push_merge_ms=push_merge_ms, admin_password=admin_password)
        named = {"port": port, "data": data, "auth": auth, "insecure": insecure, "data_key_file": data_key_file}
        chosen = _choose(plain, **named, **settings)
        return embed_node(chosen, _EMBEDDED, StartWatch(start_timeout_seconds))

    return Opening(open, lambda background: BlockingNode(background.resource))


def open_cluster(
    count: int = 3,
    *,
    election_timeout_ms: int = 500,
    heartbeat_ms: int = 50,
    auth: Auth = False,
    admin_password: str | None = None,
    data_key_file: str | Path | None = None,
    **settings: Unpack[ClusterArguments],
) -> Opening[EmbeddedCluster, BlockingCluster]:
    """Run a cluster inside a block, as ``open_node`` runs a node. At its end the data of all nodes is removed.

    The block starts when there is a leader and every node serves clients.

    Args:
        settings: for all nodes. The cluster chooses their addresses and folders.

    Raises:
        SettingsError, StartError: a node cannot start.
        trio.TooSlowError: no leader was elected in time.
    """

    @asynccontextmanager
    async def open() -> AsyncIterator[EmbeddedCluster]:
        if own := settings.keys() & OF_ONE_MEMBER:
            raise SettingsError(f"open_cluster chooses {min(own)} for each node: to set it, open each with open_node")
        _check_numbers(count=count, election_timeout_ms=election_timeout_ms, heartbeat_ms=heartbeat_ms)
        members = cluster_settings(count, election_timeout_ms=election_timeout_ms, heartbeat_ms=heartbeat_ms)
        shared = {"auth": auth, "admin_password": admin_password, "data_key_file": data_key_file, **settings}
        with open_temporary_folder("nacos-core-cluster-") as folder:
            members = [_choose(each, data=Path(folder, str(number)), **shared) for number, each in enumerate(members)]
            async with run_cluster(members, lambda number: _EMBEDDED) as cluster:
                with explaining_second_start():
                    await cluster.start_all()
                yield cluster

    return Opening(open, BlockingCluster)


def _check_numbers(**given: object) -> None:
    for name, value in given.items():
        if not isinstance(value, int | float):
            raise SettingsError(f"{name} = {value!r}: must be a number")


def _choose(plain: Settings, **given: object) -> Settings:
    """Return the settings. The program has its own logging, unless it names a level or a format."""
    chosen = from_arguments(plain, given)
    if "log_format" in given:
        log_to_stderr(chosen.log_level, chosen.log_format)
    elif "log_level" in given:
        logging.getLogger("nacos_core").setLevel(chosen.log_level.upper())
    return chosen
