"""History of the calls of clients: times, arguments and results."""

from typing import Literal

import msgspec


class Call(msgspec.Struct, omit_defaults=True):
    """A call of a client. Times are in simulated seconds."""

    client: int
    kind: Literal["write", "swap", "read", "acquire", "release"]
    key: str
    called_at: float
    value: int = 0
    """The value to write. Each call of a client has its own number."""
    expected: int = 0
    """The value that a swap expects."""
    held_ms: int = 0
    """Requested duration of a lock."""
    returned_at: float | None = None
    """None: the outcome is unknown. The call may take effect at any later time, or never."""
    result: int = 0
    """Read: the value. Swap: 1 if it wrote. Acquire: the fencing token. Release: 1 if the lock was held."""
    is_refused: bool = False
    """The call certainly had no effect."""


class History:
    """Calls in the order in which they were recorded: writes when they begin, reads when they end."""

    def __init__(self) -> None:
        self.calls: list[Call] = []

    def lines(self) -> str:
        """Return the history for a linearizability checker: one JSON object per line, without refused calls."""
        encode = msgspec.json.encode
        return "".join(encode(call).decode() + "\n" for call in self.calls if not call.is_refused)
