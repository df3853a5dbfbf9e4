"""The parts of a client that get no changes at present. An outage begins with one warning and ends with one line."""

import logging
from collections.abc import Callable, Hashable, Iterable
from typing import Final

from nacos_core import limits
from nacos_core.client.errors import AccessDenied
from nacos_core.common.back_off import lengthen
from nacos_core.system.clock import monotonic_seconds

CLIENT_RETRY_SECONDS_MAX: Final = 10.0
"""Longest pause before a failed watch or registration is sent again. Each attempt may cost the server a login."""

_EVERYTHING: Final = "settings, watches and registrations"
_MEMBER: Final = "member"
"""Stands for all parts while the connected member is out of date."""

_logger = logging.getLogger(__name__)


class Outages:
    """The lost parts of one client: settings, watches, subscriptions and registrations.

    An outage lasts until all parts work again. It gets a second warning only if both access is denied and no server
    responds, because these need different remedies.
    """

    def __init__(self) -> None:
        self.finders: list[Callable[[], Iterable[Hashable]]] = []
        """Functions that return the parts that need a connection. Single requests raise their errors instead."""
        self._lost: dict[Hashable, bool] = {}
        """For each part, whether it was denied access."""
        self._has_warned_of_failure = self._has_warned_of_denial = False
        self._began_at = 0.0
        self._is_disconnected = False
        self._is_closed = False
        self.reason = ""
        """The latest failure of the present outage; empty if there is none."""

    def is_lost(self, part: Hashable) -> bool:
        """Return whether a part may have missed a change. Any thread may call this."""
        return self._is_closed or part in self._lost or _MEMBER in self._lost

    def lose(self, parts: Iterable[Hashable], error: Exception, subject: str | None) -> None:
        """Note that parts do not work. ``subject`` names them in the warning; None: the caller has logged its own."""
        is_denial, parts = isinstance(error, AccessDenied), list(parts)
        if not parts or self._is_closed:
            return
        if is_denial:
            is_news, self._has_warned_of_denial = not self._has_warned_of_denial, True
        else:  # a server may answer repeated wrong logins with other errors
            is_news = not self._has_warned_of_failure and (self._is_disconnected or not self._lost)
            self._has_warned_of_failure |= is_news
        if not self._lost:
            self._began_at = monotonic_seconds()
        for part in parts:
            self._lost[part] = is_denial or self._lost.get(part, False)
        self.reason = str(error)
        if subject is not None:
            level = logging.WARNING if is_news else logging.DEBUG
            _logger.log(level, "cannot keep %s up to date, will retry: %s", subject, error)

    def regain(self, part: Hashable) -> None:
        """Note that a part is up to date. A late response of a lost connection does not count."""
        if part in self._lost and not self._is_disconnected:
            if len(self._lost) == 1 and not self._is_closed:
                _logger.info("the client is up to date again after %.0f s", monotonic_seconds() - self._began_at)
            self.forget(part)

    def forget(self, part: Hashable) -> None:
        """Forget a part that has ended."""
        if self._lost.pop(part, None) is None:
            return
        self._has_warned_of_failure &= not all(self._lost.values())
        self._has_warned_of_denial &= any(self._lost.values())
        if not self._lost:
            self.reason = ""

    def lose_connection(self, error: Exception) -> None:
        """Note that an attempt at each server has failed."""
        self._is_disconnected = True
        self.lose(self._find_parts(), error, _EVERYTHING)

    def lose_member(self, error: Exception) -> None:
        """Note that the connected member answers, but may not learn of changes."""
        if self._find_parts():
            self.lose([_MEMBER], error, _EVERYTHING)

    def regain_server(self) -> None:
        """Note a connection to a current server. Each lost part still has to catch up."""
        self._is_disconnected = False
        self.regain(_MEMBER)

    def close(self) -> None:
        """Count all parts as lost from now on, without a warning."""
        self._is_closed = True

    def _find_parts(self) -> list[Hashable]:
        return [part for find in self.finders for part in find()]


def lengthen_pause(seconds: float) -> float:
    """Return the pause after another failure. ``seconds`` is the previous one, or 0."""
    return lengthen(seconds, first=limits.CLIENT_RETRY_SECONDS, most=CLIENT_RETRY_SECONDS_MAX)
