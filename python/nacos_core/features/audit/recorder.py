"""Makes entries of the audit log from requests and their commands."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Protocol

from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.features.audit.attempts import TEXT_CHARACTERS_MAX, AttemptLimits
from nacos_core.features.audit.entries import AuditEntry
from nacos_core.features.config.commands import PublishConfig
from nacos_core.replication.commands import Command
from nacos_core.system.clock import WallClock

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, GrpcRequest, HttpRequest
    from nacos_core.replication.proposals import Result
    from nacos_core.replication.state_machine import StateMachine


class Entries(Protocol):
    """The audit log."""

    def next_id(self) -> int:
        """Return the id for a new entry."""

    def add(self, entry: AuditEntry) -> None:
        """Store an entry."""


class Recorder:
    """Implements the server's ``Auditor``.

    Args:
        attempts: takes logins and refusals, so that they cannot push out changes.
        has_digests: False if the stored data is encrypted. The audit log is not, and an MD5 confirms a guessed content.
    """

    def __init__(
        self,
        entries: Entries,
        state: StateMachine,
        wall_clock: WallClock,
        *,
        has_digests: bool = True,
        attempts: Entries | None = None,
    ) -> None:
        self._has_digests = has_digests
        self._entries = entries
        self._attempts, self._limits = attempts or entries, AttemptLimits()
        self._state = state
        self._wall_clock = wall_clock
        self.unchanged_count = 0
        """Publications that were not recorded, because they changed nothing."""

    def watch(self, request: HttpRequest | GrpcRequest, command: Command) -> Callable[[Result], None] | None:
        """Return a function that records the command, to be called with its result. None: it is not recorded."""
        outer, command = command, command.unwrap()
        described = command.describe()
        if described is None:
            return None
        now_ms = self._wall_clock()
        before = command.digest(self._state, now_ms) if self._has_digests else None
        configs, also = self._state.hub.configs, None if outer is command else outer.describe()
        old = configs.get(*command.key) if isinstance(command, PublishConfig) and also is None else None
        last_id = configs.last_event_id

        def record(result: Result) -> None:
            if old is not None and result == old.md5 and not self._has_event_after(old, last_id):
                self.unchanged_count += 1
                return
            is_unconfirmed = isinstance(result, OutcomeUnknown)
            if is_unconfirmed or not isinstance(result, NacosCoreError):
                after = None if is_unconfirmed or not self._has_digests else command.digest_after(self._state, now_ms)
                self.note(
                    request,
                    command.shown_tag or str(command.__struct_config__.tag),
                    *described,
                    before,
                    after,
                    is_unconfirmed,
                )
                if also is not None:
                    self.note(request, str(outer.__struct_config__.tag), *also, is_unconfirmed=is_unconfirmed)

        return record

    def _has_event_after(self, config: ConfigView, id: int) -> bool:
        latest = self._state.hub.configs.history(config.namespace, config.group, config.data_id, 0, 1)[1]
        return any(each.id > id for each in latest)

    def note(
        self,
        request: HttpRequest | GrpcRequest | None,
        action: str,
        object: str,
        detail: str = "",
        before: str | None = None,
        after: str | None = None,
        is_unconfirmed: bool = False,
    ) -> None:
        """Record an operation of the user of a request. Without a request it has no user and no address."""
        number = self._entries.next_id()
        user, address, reported = (request.user, request.remote_ip, request.client_ip) if request else ("", "", "")
        forwarded_for = "" if reported == address else reported
        # The thread that writes the entry adds the time: applications publish often.
        self._entries.add(
            AuditEntry(
                id=number,
                time="",
                user=user or "",
                address=address,
                action=action,
                object=object,
                detail=detail,
                forwarded_for=forwarded_for,
                before=before,
                after=after,
                unconfirmed=is_unconfirmed,
            )
        )

    def note_attempt(
        self, request: HttpRequest | GrpcRequest, action: str, user: str, object: str, detail: str = ""
    ) -> None:
        """Record a login or a refusal, unless there are too many."""
        reported = "" if request.client_ip == request.remote_ip else request.client_ip
        user, object, detail, reported = (each[:TEXT_CHARACTERS_MAX] for each in (user, object, detail, reported))
        proven_user = "" if action == "login.failed" else user
        if self._limits.admit(action, proven_user, request.asker.address, object + detail):
            self._attempts.add(
                AuditEntry(self._entries.next_id(), "", user, request.remote_ip, action, object, detail, reported)
            )

    def end_window(self) -> None:
        """Record how many attempts got no entry, and count anew."""
        for (action, user), count in self._limits.skipped.items():
            self._attempts.add(
                AuditEntry(self._entries.next_id(), "", user, "", action, "", f"{count} more without an entry")
            )
        self._limits = AttemptLimits()
