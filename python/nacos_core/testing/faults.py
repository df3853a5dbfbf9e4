"""Faults that tests inject: the affected requests, their number, and the effect."""

from collections.abc import Callable, Iterator
from enum import Enum, auto
from threading import RLock
from types import TracebackType
from typing import Final, Self

from nacos_core.testing.requests import Request, check_selection


class Effect(Enum):
    """The effect of a fault."""

    REFUSE = auto()
    DELAY = auto()
    RESET = auto()
    CUT = auto()
    WRONG_MD5 = auto()
    DROP_PUSH = auto()
    DROP_ACKNOWLEDGEMENT = auto()
    EXPIRE_TOKENS = auto()
    NO_LEADER = auto()


REQUEST_EFFECTS: Final = frozenset({Effect.REFUSE, Effect.DELAY, Effect.RESET, Effect.CUT, Effect.WRONG_MD5})
"""Effects on requests and their answers."""


class Fault:
    """A fault, from its creation until ``remove`` or the end of its ``with`` block."""

    def __init__(
        self,
        faults: Faults,
        effect: Effect,
        kind: str = "*",
        fields: dict[str, object] | None = None,
        *,
        times: int | None = None,
        message: str = "",
        seconds: float = 0.0,
    ) -> None:
        if times is not None and times < 1:
            raise ValueError(f"times must be at least 1, got {times}. Omit it for a fault without a limit")
        self._faults = faults
        self._fields = fields or {}
        self._times = times
        check_selection(kind, self._fields)
        self.effect = effect
        self.kind = kind
        self.message = message
        self.seconds = seconds
        self.count = 0
        """How often the fault has applied."""

    def __repr__(self) -> str:
        fields = "".join(f" {name}={value!r}" for name, value in self._fields.items())
        return f"<Fault {self.effect.name.lower()} {self.kind}{fields} count={self.count}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.remove()

    def remove(self) -> None:
        """End the fault. Requests that it has delayed so far still wait for their time."""
        self._faults._remove(self)

    def _applies_to(self, request: Request | None) -> bool:
        if self._times is not None and self.count >= self._times:
            return False
        return request is None or request.matches(self.kind, self._fields)


class Faults:
    """The faults of one server. All methods may be called from any thread.

    Each method that adds a fault takes these arguments:

    Args:
        kind: one of ``KINDS``, or a pattern such as ``config.*``.
        times: number of times that the fault applies; None: no limit.
        fields: apply only to requests with these values, for example ``namespace="dev"`` or ``name="app.yaml"``.
    """

    def __init__(self, expire_tokens: Callable[[], None]) -> None:
        self._expire_tokens = expire_tokens
        self._lock = RLock()
        self._active: list[Fault] = []

    def __repr__(self) -> str:
        return f"<Faults {self.active}>"

    @property
    def active(self) -> list[Fault]:
        """Return the faults that were not removed yet, oldest first."""
        with self._lock:
            return list(self._active)

    def clear(self) -> None:
        """Remove all faults."""
        with self._lock:
            self._active.clear()

    def refuse(
        self, kind: str, *, message: str = "refused by a test", times: int | None = None, **fields: object
    ) -> Fault:
        """Answer with a server error, without processing the request."""
        return self._add(Effect.REFUSE, kind, fields, times=times, message=message)

    def delay(self, kind: str, seconds: float, *, times: int | None = None, **fields: object) -> Fault:
        """Process the request after this time, by the clock of the server."""
        if seconds < 0:
            raise ValueError(f"seconds must not be negative, got {seconds:g}")
        return self._add(Effect.DELAY, kind, fields, times=times, seconds=seconds)

    def reset(self, kind: str, *, times: int | None = None, **fields: object) -> Fault:
        """Close the connection instead of an answer, without processing the request."""
        return self._add(Effect.RESET, kind, fields, times=times)

    def cut(self, kind: str, *, times: int | None = None, **fields: object) -> Fault:
        """Process the request, and close the connection in the middle of the answer."""
        return self._add(Effect.CUT, kind, fields, times=times)

    def wrong_md5(self, *, times: int | None = None, **fields: object) -> Fault:
        """Return configurations with a wrong MD5: 32 zeros."""
        return self._add(Effect.WRONG_MD5, "config.get", fields, times=times)

    def drop_pushes(self, *, times: int | None = None, **fields: object) -> Fault:
        """Lose notifications of changes over gRPC. The server sends them again until the client acknowledges them.

        ``fields`` may select them by ``namespace``, ``group``, ``name``, ``client_ip`` and ``client``.
        """
        return self._add(Effect.DROP_PUSH, "*", fields, times=times)

    def drop_acknowledgements(self, *, times: int | None = None, **fields: object) -> Fault:
        """Lose the acknowledgements of such notifications, so that the server sends them again."""
        return self._add(Effect.DROP_ACKNOWLEDGEMENT, "*", fields, times=times)

    def expire_tokens(self) -> Fault:
        """Make all access tokens invalid that were issued so far, on all members. Clients must log in again.

        Raises:
            ValueError: the server runs without authentication.
        """
        self._expire_tokens()
        fault = Fault(self, Effect.EXPIRE_TOKENS, times=1)
        fault.count = 1
        return fault

    def no_leader(self, *, times: int | None = None) -> Fault:
        """Refuse all writes of clients to the log, as a cluster without a leader does.

        Ephemeral instances and reads still work, and so do the methods of the server object in the test.
        """
        return self._add(Effect.NO_LEADER, "*", {}, times=times)

    def take(self, effects: frozenset[Effect], request: Request | None = None) -> Iterator[Fault]:
        """Yield the faults that apply to a request, oldest first, and count each one when it is its turn."""
        for fault in self.active:
            with self._lock:
                applies = fault.effect in effects and fault in self._active and fault._applies_to(request)
                fault.count += applies
            if applies:
                yield fault

    def _add(
        self,
        effect: Effect,
        kind: str,
        fields: dict[str, object],
        *,
        times: int | None,
        message: str = "",
        seconds: float = 0.0,
    ) -> Fault:
        fault = Fault(self, effect, kind, fields, times=times, message=message, seconds=seconds)
        with self._lock:
            self._active.append(fault)
        return fault

    def _remove(self, fault: Fault) -> None:
        with self._lock:
            if fault in self._active:
                self._active.remove(fault)
