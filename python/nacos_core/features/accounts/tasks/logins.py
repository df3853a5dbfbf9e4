"""Verifies passwords in worker threads, with a limited number of threads and a short queue."""

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Final

import trio

from nacos_core import limits
from nacos_core.features.accounts.bcrypt_hashes import is_bcrypt
from nacos_core.features.accounts.passwords import verify_password
from nacos_core.features.accounts.tokens import Tokens
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.resources import memory_bytes_max

if TYPE_CHECKING:
    from nacos_core.features.accounts.identity import Password
    from nacos_core.features.accounts.state import Accounts
    from nacos_core.system.services import ThreadRunner
    from nacos_core.system.supervision import Starter

_MEMORY_BYTES_PER_HASH: Final = 256 * 1024 * 1024
"""A hash takes 16 MiB, so all of them take at most a sixteenth of the memory."""


class Logins:
    """Password checks of a node. They use at most half of its processors, to leave the others for other work."""

    def __init__(
        self,
        *,
        nursery: "Starter",
        accounts: "Accounts",
        process_events: Callable[[], None],
        renew: "Callable[[Password, str], Awaitable[None]] | None" = None,
        run_in_thread: "ThreadRunner" = trio.to_thread.run_sync,
    ) -> None:
        self._nursery = nursery
        self._accounts = accounts
        self._process_events = process_events
        self._run_in_thread = run_in_thread
        self._renew = renew
        """Replaces the hash of a correct password that came from Nacos."""
        threads_count = min(PLATFORM.processors_count() // 2, memory_bytes_max() // _MEMORY_BYTES_PER_HASH)
        self._limiter = trio.CapacityLimiter(max(1, threads_count))
        self._waiting = 0
        self._tokens: tuple[bytes, Tokens] | None = None

    def check(self, login: "Password", complete: Callable[[bool], None]) -> bool:
        """Check a login in the background, then call ``complete``. Return False if too many logins are waiting."""
        if self._accounts.administrator is None or self._waiting >= limits.LOGINS_WAITING_MAX:
            return False
        self._waiting += 1
        self._nursery.start_soon(self._check, login, complete)
        return True

    def tokens(self) -> Tokens | None:
        """Return the tokens for the current key, or None if there is no administrator yet."""
        administrator = self._accounts.administrator
        if administrator is not None and (self._tokens is None or administrator.token_key != self._tokens[0]):
            self._tokens = (administrator.token_key, Tokens(administrator.token_key))
        return None if administrator is None or self._tokens is None else self._tokens[1]

    async def _check(self, login: "Password", complete: Callable[[bool], None]) -> None:
        try:
            administrator = self._accounts.administrator
            assert administrator is not None, "checked before the task was started"
            password_hash = self._accounts.password_hash(login.user)
            # Hash for unknown users as well, so that the response time does not reveal which users exist.
            stored = password_hash or administrator.password_hash
            async with self._limiter:
                is_password = await self._run_in_thread(verify_password, login.password, stored, abandon_on_cancel=True)
            # The user may have been removed or changed in the meantime.
            is_user = password_hash is not None and password_hash == self._accounts.password_hash(login.user)
            if is_password and is_user and password_hash and is_bcrypt(password_hash) and self._renew is not None:
                await self._renew(login, password_hash)  # first, because a new hash ends the tokens of the user
        finally:
            self._waiting -= 1
        complete(is_password and is_user)
        self._process_events()
