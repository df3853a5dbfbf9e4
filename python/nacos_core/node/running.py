"""Runs a node inside a block: its start, the healing of a damaged folder before it, and its stop."""

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import (
    AbstractContextManager,
    AsyncExitStack,
    ExitStack,
    asynccontextmanager,
    contextmanager,
    nullcontext,
)
from typing import Final

import trio

from nacos_core._core import LogCorrupt, LogLocked
from nacos_core.errors import FolderDamaged, StartError
from nacos_core.node import healing
from nacos_core.node.node import Node
from nacos_core.node.runtime import Runtime, check_runs_on_trio
from nacos_core.settings import Settings
from nacos_core.system.data_keys import open_keyring
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.resources import raise_descriptor_limit
from nacos_core.system.storage import lock_log, open_folder
from nacos_core.system.supervision import only_error

type Watch = Callable[[Node], AbstractContextManager[object]]

STOP_SECONDS: Final = 12.0
"""Limit for the orderly stop of an embedded node. Each of its steps has a limit too, and together they are shorter."""
_SECOND_START: Final = (
    "If a reloader or several workers run this program more than once, open the node only in their parent process: "
    "docs/reference/embedding.md"
)


@contextmanager
def explaining_second_start() -> Iterator[None]:
    """Tell a program that embeds nodes the usual reason why their port or their folder is in use."""
    try:
        yield
    except (StartError, LogLocked) as error:
        if isinstance(error, LogLocked) or error.is_port_in_use:
            error.args = (f"{error}. {_SECOND_START}",)
        raise


@asynccontextmanager
async def embed_node(settings: Settings, runtime: Runtime, watch: Watch) -> AsyncIterator[Node]:
    """Run a node for a program. It has a task of its own, so that it outlasts a cancelled block and stops in order."""
    life, has_left = trio.CancelScope(), trio.Event()

    async def run(task_status: trio.TaskStatus[Node]) -> None:
        with life:
            async with run_node(settings, runtime=runtime, watch=watch) as node:
                task_status.started(node)
                await has_left.wait()
                await node.drain()

    failure: Exception | None = None
    try:
        async with trio.open_nursery() as nursery:
            try:
                with explaining_second_start():
                    node = await nursery.start(run)
                life.shield = True
                yield node
            except Exception as error:
                failure = error  # raised below, outside the exception group of the nursery
            finally:
                life.relative_deadline = STOP_SECONDS
                has_left.set()
    except BaseExceptionGroup as group:
        raise only_error(group) from None
    if failure is not None:
        raise failure


@asynccontextmanager
async def run_node(
    settings: Settings,
    *,
    announce: Callable[[Node], None] = lambda node: None,
    runtime: Runtime | None = None,
    watch: Watch = nullcontext,
) -> AsyncIterator[Node]:
    """Run a node like ``open_node``. Call ``announce`` when the ports are bound, before the node is ready.

    ``watch`` surrounds the waits of the start.
    """
    check_runs_on_trio("run_node")
    raise_descriptor_limit(PLATFORM.open_files_count_min)
    runtime = runtime or Runtime()
    damage: LogCorrupt | FolderDamaged | None = None
    async with AsyncExitStack() as stack:
        try:
            node = await stack.enter_async_context(_assemble(settings, runtime))
        except (LogCorrupt, FolderDamaged) as error:
            damage = error
        if damage is not None:  # outside the handler, or later errors would name this one as their cause
            await _heal(damage, settings, runtime, watch)
            node = await stack.enter_async_context(_assemble(settings, runtime))
        with watch(node):
            await node._start(announce)
        yield node
        await node._hand_over()


async def _heal(error: LogCorrupt | FolderDamaged, settings: Settings, runtime: Runtime, watch: Watch) -> None:
    with ExitStack() as resources:
        storage = runtime.storage or open_folder(settings.data, resources, open_keyring(settings.data_key_file))
        damage = healing.judge_damage(error, storage, settings)
        with lock_log(storage.place):  # no command may change the folder meanwhile
            async with _assemble(settings, healing.stand_in(runtime, storage.place, damage)) as node:
                with watch(node):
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
