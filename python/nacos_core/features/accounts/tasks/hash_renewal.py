"""Replaces password hashes of Nacos by our own when their users log in for the first time."""

import logging
from typing import TYPE_CHECKING, Final

import trio

from nacos_core import limits
from nacos_core.errors import NacosCoreError
from nacos_core.features.accounts.commands import SetPassword
from nacos_core.features.accounts.passwords import SALT_BYTES, hash_password

if TYPE_CHECKING:
    from nacos_core.features.accounts.identity import Password
    from nacos_core.replication.proposals import Proposer
    from nacos_core.system.services import RandomBytes

_logger = logging.getLogger("nacos_core")
_WAIT_SECONDS: Final = limits.CLIENT_REQUEST_SECONDS


class HashRenewal:
    """Writes new hashes to the log."""

    def __init__(self, proposer: "Proposer", random_bytes: "RandomBytes") -> None:
        self._proposer = proposer
        self._random_bytes = random_bytes
        self._limiter = trio.CapacityLimiter(1)
        """After a migration all users may log in at once, and each hash takes 16 MiB."""

    async def renew(self, login: "Password", stored: str) -> None:
        """Replace the stored hash of a correct password. If this fails, the old one stays until the next login."""
        salt = self._random_bytes(SALT_BYTES)
        password_hash = await trio.to_thread.run_sync(hash_password, login.password, salt, limiter=self._limiter)
        with trio.move_on_after(_WAIT_SECONDS):
            try:
                await self._proposer.apply(SetPassword(login.user, password_hash, stored))
            except NacosCoreError as error:
                _logger.info("the password hash of %s stays that of Nacos until the next login: %s", login.user, error)
