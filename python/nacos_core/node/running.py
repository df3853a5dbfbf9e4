"""Runs a node inside a block: its start, the healing of a damaged folder before it, and its stop."""

from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager
from pathlib import Path

import trio

from nacos_core._core import LogCorrupt
from nacos_core.errors import FolderDamaged
from nacos_core.node import healing
from nacos_core.node.node import Node
from nacos_core.node.runtime import Runtime, check_runs_on_trio
from nacos_core.settings import Settings
from nacos_core.system.data_keys import open_keyring
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.resources import raise_descriptor_limit
from nacos_core.system.storage import lock_log, open_folder
from nacos_core.system.supervision import only_error


@asynccontextmanager
async def open_node(
    *,
    port: int | None = 0,
    host: str = "127.0.0.1",
    data: str | Path | None = None,
    auth: bool = False,
    insecure: bool = False,
    push_merge_ms: int = 100,
    admin_password: str | None = None,
    data_key_file: str | Path | None = None,
) -> AsyncIterator["Node"]:
    """Run a node inside the block. At its end the node is stopped and all resources are released.

    Args:
        port: HTTP port. The gRPC port is 1000 higher. 0 selects free ports, None opens no sockets at all.
        data: data folder. None creates a temporary one, which is removed at the end.
        data_key_file: encrypts the stored data (docs/reference/encryption.md).

    Raises:
        SettingsError, StartError, LogError: the node cannot start.
        LogError: the log failed while the node was running. The block is cancelled.
    """
    settings = Settings(
        host=host,
        port=port,
        data=None if data is None else Path(data),
        auth=auth,
        insecure=insecure,
        push_merge_ms=push_merge_ms,
        admin_password=admin_password,
        data_key_file=None if data_key_file is None else Path(data_key_file),
    )
    async with run_node(settings) as node:
        yield node


@asynccontextmanager
async def run_node(
    settings: Settings, *, announce: Callable[["Node"], None] = lambda node: None, runtime: Runtime | None = None
) -> AsyncIterator["Node"]:
    """Run a node like ``open_node``. Call ``announce`` when the ports are bound, before the node is ready."""
    check_runs_on_trio("open_node")
    raise_descriptor_limit(PLATFORM.open_files_count_min)
    runtime = runtime or Runtime()
    damage: LogCorrupt | FolderDamaged | None = None
    async with AsyncExitStack() as stack:
        try:
            node = await stack.enter_async_context(_assemble(settings, runtime))
        except (LogCorrupt, FolderDamaged) as error:
            damage = error
        if damage is not None:  # outside the handler, or later errors would name this one as their cause
            await _heal(damage, settings, runtime)
            node = await stack.enter_async_context(_assemble(settings, runtime))
        await node._start(announce)
        yield node
        await node._hand_over()


async def _heal(error: LogCorrupt | FolderDamaged, settings: Settings, runtime: Runtime) -> None:
    with ExitStack() as resources:
        storage = runtime.storage or open_folder(settings.data, resources, open_keyring(settings.data_key_file))
        damage = healing.judge_damage(error, storage, settings)
        with lock_log(storage.place):  # no command may change the folder meanwhile
            async with _assemble(settings, healing.stand_in(runtime, storage.place, damage)) as node:
                cluster, peers = await node._wait_for_majority(damage)
        healing.heal(storage, runtime, damage, cluster, peers)


@asynccontextmanager
async def _assemble(settings: Settings, runtime: Runtime) -> AsyncIterator[Node]:
    """Create a node that is not started yet. At the end of the block, stop it and release its resources."""
    node: Node | None = None
    failure: Exception | None = None
    with ExitStack() as resources:
        try:
            async with trio.open_nursery() as nursery:
                node = Node(settings, resources, nursery, runtime)
                try:
                    yield node
                except Exception as error:
                    failure = error  # raised below, outside the exception group of the nursery
                nursery.cancel_scope.cancel()
        except BaseExceptionGroup as group:
            raise only_error(group) from None
        finally:
            if node is not None:
                with trio.CancelScope(shield=True):
                    await node._stop()
        if failure is not None:
            raise failure
