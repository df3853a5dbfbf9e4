"""Which requests of administration need data that the leader has confirmed, and what happens without a leader."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from nacos_core.client.errors import ServerRefused

_STORED_DATA: Final = (
    "/nacos/v1/cs/configs",
    "/nacos/v3/admin/ai",
    "/nacos/v3/admin/change",
    "/nacos/v3/admin/core/backup",
    "/nacos/v3/admin/core/namespace",
    "/nacos/v3/admin/core/webhook",
    "/nacos/v3/admin/cs/",
    "/nacos/v3/admin/review/",
    "/nacos/v3/auth/",
    "/nacos/v3/console/cs/",
)
"""Beginnings of paths. Discovery and the repair of a cluster need no leader."""
_OF_ONE_MEMBER: Final = ("/nacos/v3/admin/core/webhook/test", "/nacos/v3/auth/user/logout")


class Declined(ServerRefused):
    """A member has refused a request without any effect, so another member may get it."""


class Unconfirmed(Declined):
    """No leader has confirmed the data of a member."""


class StillChecking(ServerRefused):
    """A member has no result of its checks yet, and has written nothing. The same member should get a retry."""


def needs_confirmation(path: str) -> bool:
    """Return whether a path reads or changes the data of the log."""
    return path.startswith(_STORED_DATA) and path not in _OF_ONE_MEMBER


class Preparation:
    """The reads from which a call decides what to write, or that nothing needs to be written."""

    def __init__(self) -> None:
        self.is_over = False
        """The call has written. A later read must not make it look like a failure."""
        self.refusal: Unconfirmed | None = None
        """It also ends the later requests, because the call may have taken it for a missing permission."""


PREPARATION: Final = ContextVar[Preparation | None]("preparation", default=None)


@contextmanager
def requiring_confirmation() -> Iterator[None]:
    """Let the reads of the block fail if no leader confirms them, until it has written. Other reads only warn."""
    token = PREPARATION.set(PREPARATION.get() or Preparation())
    try:
        yield
    finally:
        PREPARATION.reset(token)
