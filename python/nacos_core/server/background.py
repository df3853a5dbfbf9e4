"""Runs long client requests in the background, in short slices between other work."""

from collections.abc import Awaitable, Callable, Iterable
from typing import Final

import trio

from nacos_core.system.services import ThreadRunner
from nacos_core.system.supervision import Starter

BUSY: Final = "too many long requests are running, try again later"
BACKGROUND_COUNT_MAX: Final = 64
"""Long requests that run in parallel, such as searches, exports and imports."""
WAITING_COUNT_MAX: Final = 4096
"""Tasks that mostly wait, such as drains. They do not take the places of long requests."""
BACKGROUND_TURN_SECONDS: Final = 0.001
"""How long a long request may run before other tasks of the node run."""
BACKGROUND_THREADS_COUNT: Final = 2
"""Threads for ``run_in_thread``. They share the interpreter lock with the event loop, so more would only delay it."""
SMALL_INPUT_BYTES_MAX: Final = 64 * 1024
"""Computations on smaller inputs have a thread of their own, so that they never wait for a large one."""


class Background:
    """Long requests of a node.

    Args:
        process_events: called after each response or part of one, to send it.
        pause: waits some seconds for a client to read.
    """

    def __init__(
        self,
        *,
        nursery: Starter,
        run_in_thread: ThreadRunner,
        process_events: Callable[[], None],
        pause: Callable[[float], Awaitable[None]] = trio.sleep,
    ) -> None:
        self._nursery = nursery
        self._run_in_thread = run_in_thread
        self.process_events = process_events
        self.pause = pause
        self._counts = {False: 0, True: 0}
        """Running tasks, by ``is_waiting``."""
        self._slice_lock = trio.Lock()
        self._threads = trio.CapacityLimiter(BACKGROUND_THREADS_COUNT)
        self._small_turn, self._large_turn = trio.Lock(), trio.Lock()
        self.archive = trio.Lock()
        """Held while an archive is in memory. Its unpacked size may be a thousand times the size of the request."""

    def start(self, work: Callable[[], Awaitable[None]], *, is_waiting: bool = False) -> bool:
        """Start ``work`` in the background. Return False if too many tasks are running. ``work`` must not raise.

        Args:
            is_waiting: the task mostly waits, so many more of its kind may run.
        """
        if self._counts[is_waiting] >= (WAITING_COUNT_MAX if is_waiting else BACKGROUND_COUNT_MAX):
            return False
        self._counts[is_waiting] += 1

        async def run() -> None:
            try:
                await work()
            finally:
                self._counts[is_waiting] -= 1
            self.process_events()

        self._nursery.start_soon(run)
        return True

    async def run_in_slices(self, piece: Callable[[], bool]) -> None:
        """Call ``piece`` until it returns True. Let other tasks run after each ``BACKGROUND_TURN_SECONDS``."""
        is_done = False
        while not is_done:
            async with self._slice_lock:
                until = trio.current_time() + BACKGROUND_TURN_SECONDS
                is_done = piece()
                while not is_done and trio.current_time() < until:
                    is_done = piece()
                await trio.lowlevel.checkpoint()

    async def for_each[Returned](self, items: Iterable[Returned], do: Callable[[Returned], object]) -> None:
        """Call ``do`` for each item, in slices."""
        rest = iter(items)

        def piece() -> bool:
            for item in rest:
                do(item)
                return False
            return True

        await self.run_in_slices(piece)

    async def run_steps(self, steps: Iterable[object]) -> None:
        """Run a generator to its end, in slices."""
        await self.for_each(steps, lambda _: None)

    async def run_in_thread[*Arguments, Returned](
        self, call: Callable[[*Arguments], Returned], *arguments: *Arguments
    ) -> Returned:
        """Run a slow function in a worker thread. It must not access the node."""
        async with self._threads:
            return await self._run_in_thread(call, *arguments)

    async def compute[*Arguments, Returned](
        self,
        input_bytes: int,
        call: Callable[[*Arguments], Returned],
        *arguments: *Arguments,
        check_wanted: Callable[[], None] = lambda: None,
    ) -> Returned:
        """Run a pure function whose cost a user chooses, in a worker thread. A stopping node does not wait for it.

        Args:
            check_wanted: called when it is this function's turn. It raises an error if nobody needs the result.
        """
        async with self._small_turn if input_bytes <= SMALL_INPUT_BYTES_MAX else self._large_turn:
            check_wanted()
            return await self._run_in_thread(call, *arguments, abandon_on_cancel=True)
