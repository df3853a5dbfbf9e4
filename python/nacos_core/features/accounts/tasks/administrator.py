"""Sets the administrator's password: the configured one, or a random one at the first start."""

import base64
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

import trio

from nacos_core import limits
from nacos_core.consensus.membership.answers import Answers
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.errors import CommandRefused, NotReady, OutcomeUnknown
from nacos_core.features.accounts import passwords
from nacos_core.features.accounts.commands import EnableUser, SetAdministrator, SetAdministratorPassword
from nacos_core.features.accounts.passwords import SALT_BYTES, fingerprint, verify_password
from nacos_core.features.accounts.state import Accounts
from nacos_core.replication.proposals import Proposer
from nacos_core.system.services import ThreadRunner
from nacos_core.system.supervision import Starter

ADMINISTRATOR_INTERVAL_SECONDS: Final = 0.2
"""Interval at which a member checks whether it leads and has to set the administrator's password."""
ADMINISTRATOR_WAIT_SECONDS: Final = 20.0
"""How long a starting member waits for the first password. A leader without authentication never sets one."""
_RETURN_INTERVAL_SECONDS: Final = 5.0
_POSTPONED: Final = "NACOS_CORE_ADMIN_PASSWORD is an earlier password, which returns only if all members are set to it"

_logger = logging.getLogger(__name__)


class AdministratorPassword:
    """Sets the password of the administrator if needed.

    Args:
        given: the configured password. None: keep the current one.
        ask_members: asks all members for ``FORMER_TOPIC``.
        note_change: records a new password in the audit log.
        random_bytes: returns the given number of random bytes.
    """

    def __init__(
        self,
        given: str | None,
        *,
        accounts: Accounts,
        proposer: Proposer,
        raft: RaftDriver,
        ask_members: Callable[[str], Awaitable[Answers[bool]]],
        note_change: Callable[[], None],
        random_bytes: Callable[[int], bytes],
        run_in_thread: ThreadRunner = trio.to_thread.run_sync,
    ) -> None:
        self.generated: str | None = None
        """The password, if this start has generated it."""
        self._given = given
        self._note_change = note_change
        self._ask_members = ask_members
        self._matches: dict[str, bool] = {}
        """Whether the configured password has each of the stored hashes."""
        self._accounts = accounts
        self._proposer = proposer
        self._raft, self._replica = raft, raft.replica
        self._random_bytes = random_bytes
        self._run_in_thread = run_in_thread

    async def start(self, nursery: Starter) -> None:
        """Set the password. A node must have it before it is ready, because nobody could log in."""
        if self._replica.machine.is_alone:
            await self._ensure()
        elif self._given is not None:
            nursery.start_soon(self._run)
            with trio.move_on_after(ADMINISTRATOR_WAIT_SECONDS):
                await self._raft.wait_applied(lambda: self._accounts.administrator is not None)

    async def differs(self, stored: str) -> bool:
        """Answer ``SETTING_TOPIC``. A member that has another state than the asking one says no."""
        present = self._accounts.password_hash(ADMINISTRATOR)
        if self._given is None or present is None or fingerprint(present) != stored:
            return False
        return not await self._is_given(present)

    async def has_former(self, wanted: str) -> bool:
        """Answer ``FORMER_TOPIC``: whether this member is set to the former password with this fingerprint."""
        hashes = (each.password_hash for each in self._accounts.former_passwords)
        found = next((each for each in hashes if fingerprint(each) == wanted), None)
        return self._given is not None and found is not None and await self._is_given(found)

    async def _run(self) -> None:
        """Set the password on the leader. A new leader may learn of a further change after its first look."""
        done = postponed = None
        while True:
            seen = self._replica.machine.current_term, self._accounts.fingerprint(ADMINISTRATOR)
            if self._replica.is_leader and seen != done:
                with suppress(NotReady, OutcomeUnknown, CommandRefused):
                    if await self._ensure():
                        done = seen
                    else:
                        if postponed != seen:
                            _logger.warning(_POSTPONED)
                        postponed = seen
                        await trio.sleep(_RETURN_INTERVAL_SECONDS)
            await trio.sleep(ADMINISTRATOR_INTERVAL_SECONDS)

    async def _ensure(self) -> bool:
        """Store the configured password if it is new. Return False if that waits for other members."""
        administrator, given = self._accounts.administrator, self._given
        if administrator is None:
            password = base64.urlsafe_b64encode(self._random_bytes(18)).decode() if given is None else given
            password_hash, key = await self._hash(password), self._random_bytes(limits.KEY_BYTES_MIN)
            await self._proposer.apply(SetAdministrator(ADMINISTRATOR, password_hash, key, only_if_none=True))
            self._matches[password_hash] = True
            self.generated = password if given is None else None
            return True
        if given is None or await self._is_given(administrator.password_hash):
            return True
        stored = fingerprint(administrator.password_hash)
        later = self._accounts.former_passwords
        places = [number for number, each in enumerate(later) if await self._is_given(each.password_hash)]
        former = later[places[-1] :] if places else []
        if not all(each.may_return for each in former):  # a command has retired this one, or one of its successors
            _logger.warning("NACOS_CORE_ADMIN_PASSWORD is ignored, because a command has retired it: update it")
            return True
        # In a rolling restart, a member that still has the old password may lead. It must not bring that back.
        if former and not self._replica.machine.is_alone:
            answers = await self._ask_members(fingerprint(former[0].password_hash))
            if answers.missing or not all(answers.by_address.values()):
                return False
        await self._replace(given, stored)
        return True

    async def _replace(self, password: str, stored: str) -> None:
        password_hash = await self._hash(password)
        if ADMINISTRATOR in self._accounts.disabled:  # the way back in, if the other administrators are lost
            await self._proposer.apply(EnableUser(ADMINISTRATOR))
            _logger.warning("enabled the user %s again, because NACOS_CORE_ADMIN_PASSWORD has changed", ADMINISTRATOR)
        await self._proposer.apply(SetAdministratorPassword(ADMINISTRATOR, password_hash, stored, b""))
        self._note_change()

    async def _hash(self, password: str) -> str:
        return await self._run_in_thread(passwords.hash_password, password, self._random_bytes(SALT_BYTES))

    async def _is_given(self, password_hash: str) -> bool:
        if password_hash not in self._matches:
            self._matches[password_hash] = await self._run_in_thread(verify_password, self._given or "", password_hash)
        return self._matches[password_hash]
