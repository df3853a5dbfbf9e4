"""When pushes without an acknowledgement are repeated (protocol/grpc.md sections 4 and 5)."""

from typing import Final, NamedTuple

PUSH_ACK_TIMEOUT_SECONDS: Final = 5.0
PUSH_RETRY_SECONDS: Final = 1.0
CONFIG_PUSH_ACK_TIMEOUT_SECONDS: Final = 3.0
CONFIG_PUSH_RETRY_STEP_SECONDS: Final = 2.0
CONFIG_PUSH_TRIES_MAX: Final = 50


class Retries(NamedTuple):
    """The rule for one kind of pushes."""

    timeout_ms: int
    """Time that clients have to acknowledge."""
    pause_ms: int
    pause_step_ms: int
    """Added to the pause for each failed attempt."""
    tries_max: int | None
    """Number of attempts before the connection is closed. None: no limit."""

    def pause_seconds(self, tries: int) -> float:
        """Return the pause after a number of failed attempts."""
        return (self.pause_ms + tries * self.pause_step_ms) / 1000


SERVICES: Final = Retries(round(PUSH_ACK_TIMEOUT_SECONDS * 1000), round(PUSH_RETRY_SECONDS * 1000), 0, None)
CONFIGS: Final = Retries(
    round(CONFIG_PUSH_ACK_TIMEOUT_SECONDS * 1000),
    0,
    round(CONFIG_PUSH_RETRY_STEP_SECONDS * 1000),
    CONFIG_PUSH_TRIES_MAX,
)
