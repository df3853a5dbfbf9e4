"""Verifies passwords in worker threads, with a limited number of threads and a short queue."""

from collections.abc import Callable
from typing import Final

import trio

from nacos_core import limits
from nacos_core.features.accounts.identity import Password
from nacos_core.features.accounts.passwords import fingerprint, make_decoy, verify_password
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tokens import Tokens
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.resources import memory_bytes_max
from nacos_core.system.services import ThreadRunner
from nacos_core.system.supervision import Starter

_MEMORY_BYTES_PER_HASH: Final = 256 * 1024 * 1024
"""A hash takes up to 16 MiB, so all of them take at most a sixteenth of the memory."""


class Logins:
    """Password checks of a node, on all its processors. A hash does not hold the interpreter lock.

    Args:
        record_wait: takes start and end of a time in which logins have waited.
    """

    def __init__(
        self,
        *,
        nursery: Starter,
        accounts: Accounts,
        process_events: Callable[[], None],
        record_wait: Callable[[float, float], None] = lambda started, ended: None,
        run_in_thread: ThreadRunner = trio.to_thread.run_sync,
    ) -> None:
        self._nursery = nursery
        self._accounts = accounts
        self._process_events = process_events
        self._run_in_thread = run_in_thread
        self._record_wait = record_wait
        threads_count = min(PLATFORM.processors_count(), memory_bytes_max() // _MEMORY_BYTES_PER_HASH)
        self._limiter = trio.CapacityLimiter(max(1, threads_count))
        self._waiting = 0
        self._busy_since = 0.0
        self._idle = trio.Event()
        self._tokens: tuple[bytes, Tokens] | None = None

    def check(self, login: Password, complete: Callable[[str], None]) -> bool:
        """Check a login in the background. Return False if too many logins are waiting.

        ``complete`` gets the fingerprint of the matching password, which may have ended meanwhile, or an empty text.
        """
        if self._accounts.administrator is None or self._waiting >= limits.LOGINS_WAITING_MAX:
            return False
        if not self._waiting:
            self._busy_since, self._idle = trio.current_time(), trio.Event()
        self._waiting += 1
        self._nursery.start_soon(self._check, login, complete)
        return True

    async def wait_idle(self) -> None:
        """Wait until no password is checked."""
        while self._waiting:
            await self._idle.wait()

    def tokens(self) -> Tokens | None:
        """Return the tokens for the current key, or None if there is no administrator yet."""
        administrator = self._accounts.administrator
        if administrator is not None and (self._tokens is None or administrator.token_key != self._tokens[0]):
            self._tokens = (administrator.token_key, Tokens(administrator.token_key))
        return None if administrator is None or self._tokens is None else self._tokens[1]

    async def _check(self, login: Password, complete: Callable[[str], None]) -> None:
        try:
            hashes, matched = self._accounts.list_hashes(login.user), ""
            # Hash for unknown users as well, so that the response time does not reveal which users exist.
            async with self._limiter:
                for stored in hashes or [make_decoy()]:
                    if await self._run_in_thread(verify_password, login.password, stored, abandon_on_cancel=True):
                        matched = fingerprint(stored) if hashes else ""
                        break
        finally:
            self._waiting -= 1
            if not self._waiting:
                self._idle.set()
        self._record_wait(self._busy_since, trio.current_time())
        complete(matched)
        self._process_events()
