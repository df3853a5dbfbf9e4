"""Sets the administrator's password: the configured one, or a random one at the first start."""

import base64
import logging
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import trio

from nacos_core import limits
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.errors import NotReady, OutcomeUnknown
from nacos_core.features.accounts.commands import EnableUser, SetAdministrator
from nacos_core.features.accounts.passwords import SALT_BYTES, Hash, verify_password

if TYPE_CHECKING:
    from nacos_core.consensus.raft.driver import RaftDriver
    from nacos_core.features.accounts.state import Accounts
    from nacos_core.replication.proposals import Proposer
    from nacos_core.system.services import ThreadRunner
    from nacos_core.system.supervision import Starter

ADMINISTRATOR_INTERVAL_SECONDS: Final = 0.2
"""Interval at which a member checks whether it leads and has to set the administrator's password."""
ADMINISTRATOR_WAIT_SECONDS: Final = 20.0
"""How long a starting member waits for the first password. A leader without authentication never sets one."""

_logger = logging.getLogger(__name__)


class AdministratorPassword:
    """Sets the password of the administrator if needed.

    Args:
        given: the configured password. None: keep the current one.
        random_bytes: returns the given number of random bytes.
    """

    def __init__(
        self,
        given: str | None,
        *,
        accounts: "Accounts",
        proposer: "Proposer",
        raft: "RaftDriver",
        choose_hash: Callable[[], Hash],
        random_bytes: Callable[[int], bytes],
        run_in_thread: "ThreadRunner" = trio.to_thread.run_sync,
    ) -> None:
        self.generated: str | None = None
        """The password, if this start has generated it."""
        self._given = given
        self._accounts = accounts
        self._proposer = proposer
        self._raft, self._replica = raft, raft.replica
        self._choose_hash = choose_hash
        self._random_bytes = random_bytes
        self._run_in_thread = run_in_thread

    async def start(self, nursery: "Starter") -> None:
        """Set the password. A node must have it before it is ready, because nobody could log in."""
        if self._replica.machine.is_alone:
            self.generated = await self._ensure()
        elif self._given is not None:
            nursery.start_soon(self._run)
            with trio.move_on_after(ADMINISTRATOR_WAIT_SECONDS):
                await self._raft.wait_applied(lambda: self._accounts.administrator is not None)

    async def _run(self) -> None:
        """Set the password on the leader, once per term."""
        done_in_term = 0
        while True:
            term = self._replica.machine.current_term
            if self._replica.is_leader and term != done_in_term:
                with suppress(NotReady, OutcomeUnknown):
                    await self._ensure()
                    done_in_term = term
            await trio.sleep(ADMINISTRATOR_INTERVAL_SECONDS)

    async def _ensure(self) -> str | None:
        administrator = self._accounts.administrator
        given = self._given
        if administrator is not None and (
            given is None or await self._run_in_thread(verify_password, given, administrator.password_hash)
        ):
            return None
        password = base64.urlsafe_b64encode(self._random_bytes(18)).decode() if given is None else given
        password_hash = await self._run_in_thread(self._choose_hash(), password, self._random_bytes(SALT_BYTES))
        token_key = self._random_bytes(limits.KEY_BYTES_MIN)
        if ADMINISTRATOR in self._accounts.disabled:  # the way back in, if the other administrators are lost
            await self._proposer.apply(EnableUser(ADMINISTRATOR))
            _logger.warning("enabled the user %s again, because NACOS_CORE_ADMIN_PASSWORD has changed", ADMINISTRATOR)
        await self._proposer.apply(SetAdministrator(ADMINISTRATOR, password_hash, token_key))
        return password if given is None else None
