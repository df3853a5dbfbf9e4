"""The logins that a member has seen in requests. The core knows those of open gRPC connections."""

from collections.abc import Callable, Iterator
from typing import Final

import msgspec

from nacos_core.features.accounts.overlaps import Login

RECHECK_MS: Final = 30_000
"""The core accepts a token of an HTTP client for this long, and then lets Python see it again."""
ACTIVE_MS: Final = 90_000
"""An HTTP client counts as connected for this long. That covers ``RECHECK_MS`` and a long poll."""
CLIENTS_COUNT_MAX: Final = 20_000
_LOGINS_OF_CLIENT_COUNT_MAX: Final = 4


class Use(msgspec.Struct, gc=False):
    """The requests of one client with one login."""

    last_ms: int = 0
    active_until_ms: int = 0
    expires_ms: int = 0
    """Of its newest token."""
    was_refused: bool = False


class LoginUses:
    """The latest uses by application, address and user."""

    def __init__(self, has_ended: Callable[[Login], bool]) -> None:
        self._has_ended = has_ended
        self._by_client: dict[tuple[str, str, str], dict[Login, Use]] = {}
        self.lost_until_ms = 0
        """Until then, a client may be active that had no room."""

    def note(self, application: str, address: str, login: Login, use: Use) -> None:
        """Take in a request. A new login of a client replaces its ended ones."""
        client = application, address, login.user
        own = self._by_client.pop(client, {})
        known = own.pop(login, None)
        if not use.was_refused and (known is None or use.expires_ms > known.expires_ms):
            own = {each: earlier for each, earlier in own.items() if not self._has_ended(each)}
        if known is not None:
            use.active_until_ms = max(use.active_until_ms, known.active_until_ms)
            use.expires_ms = max(use.expires_ms, known.expires_ms)
        if len(own) >= _LOGINS_OF_CLIENT_COUNT_MAX:
            del own[next(filter(self._has_ended, own), next(iter(own)))]
        if len(self._by_client) >= CLIENTS_COUNT_MAX:
            lost = self._by_client.pop(next(iter(self._by_client)))
            self.lost_until_ms = max(self.lost_until_ms, *(each.active_until_ms for each in lost.values()))
        self._by_client[client] = own | {login: use}

    def __iter__(self) -> Iterator[tuple[str, str, Login, Use]]:
        """Yield application, address, login and use. Requests may arrive meanwhile."""
        for (application, address, _), own in list(self._by_client.items()):
            for login, use in list(own.items()):
                yield application, address, login, use
