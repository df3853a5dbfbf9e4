"""Chooses the scheme of new password hashes, and replaces older hashes after their users have logged in."""

import logging
from typing import TYPE_CHECKING

import trio

from nacos_core.domain.releases import ARGON2_VERSION
from nacos_core.errors import NacosCoreError
from nacos_core.features.accounts import passwords
from nacos_core.features.accounts.commands import RenewHash
from nacos_core.features.accounts.state import Accounts
from nacos_core.replication.versions import VersionState

if TYPE_CHECKING:
    from nacos_core.features.accounts.identity import Password
    from nacos_core.features.accounts.tasks.logins import Logins
    from nacos_core.server.feature import Basis

_logger = logging.getLogger("nacos_core")


def uses_argon2(basis: "Basis") -> bool:
    """Return whether the log takes such a hash now."""
    return has_version(basis, ARGON2_VERSION)


def has_version(basis: "Basis", version: int) -> bool:
    """Return whether the log takes the commands of a version. A new cluster must first have seen all its members."""
    versions, configuration = basis.state[VersionState], basis.raft.replica.machine.state.configuration
    if configuration is None:
        return versions.used >= version
    members = configuration.members if len(configuration.members) > 1 else ()  # a single one is this program
    seen = [versions.recorded.get(each.node_id, 0) for each in members]
    return versions.is_common(version, configuration.founding_version, seen)


def choose_hash(basis: "Basis") -> passwords.Hash:
    """Return the best scheme that all members can verify."""
    return passwords.hash_password if uses_argon2(basis) else passwords.hash_for_older_members


class HashRenewal:
    """Writes new hashes to the log, one at a time and while no login waits."""

    def __init__(self, basis: "Basis", logins: "Logins") -> None:
        self._basis, self._logins = basis, logins
        self._turn = trio.Lock()
        self._users: set[str] = set()
        """Those whose renewal has begun."""

    def offer(self, login: "Password") -> None:
        """Renew the hash of a correct password, if it is old. After a failure it stays until the next login."""
        accounts = self._basis.state[Accounts]
        stored = accounts.password_hash(login.user) if accounts.old_key is None else None
        if stored and not passwords.is_argon2(stored) and login.user not in self._users and uses_argon2(self._basis):
            self._users.add(login.user)
            self._basis.tasks("logins").start_soon(self._renew, login, stored)

    async def _renew(self, login: "Password", stored: str) -> None:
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
