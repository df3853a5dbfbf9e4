"""Replaces password hashes of older schemes after their users have logged in."""

import logging

import trio

from nacos_core.errors import NacosCoreError
from nacos_core.features.accounts import passwords
from nacos_core.features.accounts.commands import RenewHash
from nacos_core.features.accounts.identity import Password
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks.logins import Logins
from nacos_core.server.feature import Basis

_logger = logging.getLogger("nacos_core")


class HashRenewal:
    """Writes new hashes to the log, one at a time and while no login waits."""

    def __init__(self, basis: Basis, logins: Logins) -> None:
        self._basis, self._logins = basis, logins
        self._turn = trio.Lock()
        self._users: set[str] = set()
        """Those whose renewal has begun."""

    def offer(self, login: Password) -> None:
        """Renew the hash of a correct password, if it is old. After a failure it stays until the next login."""
        accounts = self._basis.state[Accounts]
        stored = accounts.password_hash(login.user) if accounts.old_key is None else None
        if stored and not passwords.is_argon2(stored) and login.user not in self._users:
            self._users.add(login.user)
            self._basis.tasks("logins").start_soon(self._renew, login, stored)

    async def _renew(self, login: Password, stored: str) -> None:
        try:
            async with self._turn:
                await self._logins.wait_idle()
                await self._basis.proposer.apply(RenewHash(login.user, await self._rehash(login.password, stored)))
        except NacosCoreError as error:
            _logger.info("the old password hash of %s stays until the next login: %s", login.user, error)
        finally:
            self._users.remove(login.user)

    async def _rehash(self, password: str, stored: str) -> str:
        salt = self._basis.random_bytes(passwords.SALT_BYTES)
        renewed = await self._basis.run_in_thread(passwords.hash_password, password, salt)
        tokens = self._logins.tokens()
        assert tokens is not None, "passwords are only checked once the administrator is known"
        return passwords.add_heritage(renewed, passwords.Heritage(passwords.fingerprint(stored), tokens.seal(stored)))
