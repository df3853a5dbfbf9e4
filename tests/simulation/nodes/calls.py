"""Calls of clients, with their outcomes."""

from collections.abc import Awaitable, Callable
from typing import Literal

import trio

from nacos_core._core import LogError
from nacos_core.errors import CasMismatch, CommandRefused, NacosCoreError, OutcomeUnknown
from simulation.clients import PATIENCE_SECONDS
from simulation.history import Call, History
from simulation.nodes.machine import Process, current_process
from simulation.nodes.scheduling import TrioTimeline


class Calls:
    """The calls of all clients of a cluster."""

    def __init__(self, timeline: TrioTimeline) -> None:
        self.history = History()
        self.answered_count = 0
        self.refused_count = 0
        self.unknown_count = 0
        self._timeline = timeline
        self._next_number = 0

    @property
    def count(self) -> int:
        """Return the number of completed calls."""
        return self.answered_count + self.refused_count + self.unknown_count

    def next_number(self) -> int:
        """Return a number that was not used before."""
        self._next_number += 1
        return self._next_number

    def new(self, client: int, kind: Literal["write", "swap", "read", "acquire", "release"], key: str) -> Call:
        """Create a call that starts now. Its ``value`` is unique."""
        return Call(client, kind, key, trio.current_time(), self.next_number())

    async def make(self, process: Process, call: Call, send: Callable[[], Awaitable[int]]) -> bool:
        """Run ``send`` and record its outcome in ``call``. Return whether the call completed with a result."""
        current_process.set(process)
        outcome = "unknown"
        try:
            with trio.move_on_after(PATIENCE_SECONDS):
                call.result = await send()
                outcome = "done"
        except CasMismatch:
            outcome = "done"
        except CommandRefused as error:
            outcome = "done" if call.kind == "swap" else f"refused: {error}"
        except OutcomeUnknown:
            pass
        except NacosCoreError as error:
            outcome = f"refused: {error}"
        except LogError:
            # The disk of the node failed during the call.
            pass
        finally:
            current_process.set(None)
        if not process.is_alive:
            outcome = "unknown"
        self._timeline.note(f"client{call.client}", f"{call.kind} {call.key} {call.value}: {outcome} {call.result}")
        if outcome == "done":
            call.returned_at = trio.current_time()
            self.answered_count += 1
        elif outcome == "unknown":
            call.result = 0
            self.unknown_count += 1
        else:
            call.is_refused = True
            self.refused_count += 1
        return outcome == "done"
