"""Keeps data that has run with authentication from being served without it, unless ``--auth off`` orders that."""

import logging
from contextlib import suppress
from math import inf
from typing import Final

import trio

from nacos_core import limits
from nacos_core.common.wording import HTTP, Parameter
from nacos_core.consensus.membership.topics import json_topic_without_question
from nacos_core.errors import NacosCoreError, StartError
from nacos_core.features.accounts.exposure import NoteRun, ReplaceExposedKey
from nacos_core.features.accounts.overlaps import SIGNING_MARGIN_MS
from nacos_core.features.accounts.state import Accounts
from nacos_core.server.feature import Host
from nacos_core.system.storage import PROTECTION_FILE
from nacos_core.system.troubles import Trouble

AUTHENTICATION_TOPIC: Final = json_topic_without_question("has-authentication", bool)

GRACE_SECONDS: Final = 600.0
"""How long a running member stays open after most members have authentication: time for a rolling restart."""
_INTERVAL_SECONDS: Final = 10.0
_START_SECONDS: Final = 2.0
"""A member without a leader must start too."""
_CHOICES: Final = (
    t"start with {Parameter('auth', True, '--auth on')}, or with {Parameter('auth', False, '--auth off')} to let "
    t"anybody read and change everything"
)
_FORGOTTEN: Final = (
    "this member runs without --auth, but its cluster has authentication. It refuses clients, at the latest after "
    f"{GRACE_SECONDS / 60:.0f} minutes: {HTTP.render(_CHOICES)}"
)

_logger = logging.getLogger(__name__)


class Protection:
    """Compares the setting of this member with the past of the data, and records it there."""

    def __init__(self, host: Host) -> None:
        self._host, self._accounts = host, host.state[Accounts]
        self._auth = host.settings.auth
        configuration = host.raft.replica.machine.state.configuration
        self._is_new = configuration is None or configuration.find(host.raft.replica.node_id) is None
        self._refuses_at = inf
        self._is_refusing = False
        self._is_marked = self._read_mark()

    def list_troubles(self) -> list[Trouble]:
        """Return the trouble of a member that lacks the option."""
        is_forgotten = self._refuses_at < inf
        return [Trouble("auth_forgotten", _FORGOTTEN, stops_serving=self._is_refusing)] if is_forgotten else []

    async def check(self) -> None:
        """Run once the log is applied, before the node serves.

        Raises:
            StartError: the data has run with authentication, and the node has no setting for it.
        """
        self._mark_folder()
        if self._auth is not None:
            return
        is_protected = self._is_marked or self._accounts.is_protected
        if self._is_new and len(self._host.context.cluster.members()) > 1:
            # A new member has just got its vote, so its end could cost the majority. Its data may have no users yet.
            if is_protected or any(await self._ask_members()):
                _logger.error(_FORGOTTEN)
                self._refuses_at, self._is_refusing = trio.current_time(), True
        elif is_protected:
            raise StartError(t"the data in {self._host.storage.place} has run with authentication: {_CHOICES}")

    async def start(self) -> None:
        """Record this run, and keep doing so."""
        with trio.move_on_after(_START_SECONDS):
            await self._record()
        self._host.keep_running("protection", self._run)

    async def _run(self) -> None:
        while True:
            await trio.sleep(_INTERVAL_SECONDS)
            if self._auth is None and self._accounts.is_protected and not self._is_refusing:
                await self._watch_members()
            self._mark_folder()
            await self._record()

    def _read_mark(self) -> bool:
        try:
            self._host.storage.read(PROTECTION_FILE)
        except OSError as error:
            return not isinstance(error, FileNotFoundError)
        return True

    def _mark_folder(self) -> None:
        """Keep the fact beside the log too, because a restore may replace the log with one from before."""
        if not self._is_marked and (self._auth or self._accounts.is_protected):
            with suppress(OSError):  # the next turn tries again
                self._host.storage.replace(PROTECTION_FILE, b"")
                self._is_marked = True

    async def _watch_members(self) -> None:
        """Stop serving if a rolling restart has left this member out. It cannot stop while clients still need it."""
        if 2 * sum(await self._ask_members()) < len(self._host.context.cluster.members()):
            self._refuses_at = inf
            return
        self._refuses_at = min(self._refuses_at, trio.current_time() + GRACE_SECONDS)
        self._is_refusing = trio.current_time() >= self._refuses_at

    async def _record(self) -> None:
        host, accounts = self._host, self._accounts
        if accounts.administrator is None or self._is_refusing:
            return
        with suppress(NacosCoreError):  # the next turn tries again
            if accounts.is_only_prepared if self._auth else not accounts.is_key_exposed:
                await host.proposer.apply(NoteRun(bool(self._auth)))
            if self._auth and accounts.is_key_exposed and accounts.old_key is None and all(await self._ask_members()):
                await self._replace_key()

    async def _replace_key(self) -> None:
        host = self._host
        until_ms = host.wall_clock() + host.settings.session_seconds * 1000 + SIGNING_MARGIN_MS
        if await host.proposer.apply(ReplaceExposedKey(host.random_bytes(limits.KEY_BYTES_MIN), until_ms)):
            _logger.info("rotated the signing key, which anybody could read while authentication was off")
            if host.context.auditor is not None:
                host.context.auditor.note(None, "signing-key.rotate", "signing key", "authentication was off")

    async def _ask_members(self) -> list[bool]:
        """Return whether each other member that answers has authentication."""
        return [*(await self._host.context.cluster_query.ask_others(AUTHENTICATION_TOPIC, None)).by_id.values()]
