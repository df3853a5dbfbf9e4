"""Makes entries of the audit log from requests and their commands."""

from collections import OrderedDict
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

from nacos_core import limits
from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.features.audit.attempts import TEXT_CHARACTERS_MAX, AttemptLimits
from nacos_core.features.audit.entries import AuditEntry
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.values.state import Values
from nacos_core.formats.masking.prose import hide_prose
from nacos_core.replication.commands import Command
from nacos_core.system.clock import WallClock

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, GrpcRequest, HttpRequest
    from nacos_core.replication.proposals import Result
    from nacos_core.replication.state_machine import StateMachine

_LATEST_COUNT: Final = 1000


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
        self._latest_changes = OrderedDict[str, None]()
        self.unchanged_count = 0
        """Publications that were not recorded, because they changed nothing."""

    def watch(
        self, request: HttpRequest | GrpcRequest, command: Command, forced: tuple[str, ...] = ()
    ) -> Callable[[Result, str], None] | None:
        """Return a function that records the command, given its result and any id of its change; or None."""
        outer, command = command, command.unwrap()
        described = command.describe_in(self._state)
        if described is None:
            return None
        now_ms = self._wall_clock()
        before = command.digest(self._state, now_ms) if self._has_digests else None
        configs, also = self._state.hub.configs, None if outer is command else outer.describe()
        old = configs.get(*command.key) if isinstance(command, PublishConfig) and also is None else None
        last_id = configs.last_event_id

        def record(result: Result, change: str) -> None:
            if old is not None and result == old.md5 and not self._has_event_after(old, last_id):
                self.unchanged_count += 1
                return
            is_unconfirmed = isinstance(result, OutcomeUnknown)
            if isinstance(result, NacosCoreError) and not is_unconfirmed:
                return
            if isinstance(command, PublishConfig):
                change = change or self._find_publication(command, result, last_id)
                self._latest_changes[change] = None
                if len(self._latest_changes) > _LATEST_COUNT:
                    self._latest_changes.popitem(last=False)
            after = None if is_unconfirmed or not self._has_digests else command.digest_after(self._state, now_ms)
            action, (object, detail) = command.shown_tag or str(command.__struct_config__.tag), described
            if result is None and not detail:  # an item of a larger change, which has the reason
                detail = self._explain(change)
            self.note(
                request,
                action,
                object,
                detail,
                change,
                digests=(before, after),
                is_unconfirmed=is_unconfirmed,
                forced=forced,
            )
            if also is not None:
                self.note(request, str(outer.__struct_config__.tag), *also, change, is_unconfirmed=is_unconfirmed)

        return record

    def _find_publication(self, command: PublishConfig, md5: Result, after_id: int) -> str:
        """Return the change of a publication in a batch: the first such event that no other entry has got."""
        history = partial(self._state.hub.configs.history, *command.key, 0)
        events = history(2)[1]
        if events and events[-1].id > after_id:  # others have published at the same moment
            events = history(limits.HISTORY_PAGE_SIZE_MAX)[1]
        for each in reversed(events):
            is_equal = (each.source_user, (each.updated or each.config).md5) == (command.source_user, md5)
            if each.id > after_id and is_equal and (id := f"change-{each.id}") not in self._latest_changes:
                return id
        return ""

    def _explain(self, change: str) -> str:
        """Return the reason of a change, and the change that it takes back."""
        store = self._state[ChangeStore]
        if (record := store.find(change)) is None:
            return ""
        return ": ".join(filter(None, (record.undoes and f"takes back {store.find_id(record.undoes)}", record.message)))

    def _has_event_after(self, config: ConfigView, id: int) -> bool:
        latest = self._state.hub.configs.history(config.namespace, config.group, config.data_id, 0, 1)[1]
        return any(each.id > id for each in latest)

    def note(
        self,
        request: HttpRequest | GrpcRequest | None,
        action: str,
        object: str,
        detail: str = "",
        change: str = "",
        *,
        digests: tuple[str | None, str | None] = (None, None),
        is_unconfirmed: bool = False,
        forced: tuple[str, ...] = (),
    ) -> None:
        """Record an operation of the user of a request. Without a request it has no user and no address.

        ``change`` is any id of its change. The object may be such an id too, as ``request-3`` is.
        """
        number, store = self._entries.next_id(), self._state[ChangeStore]
        if (record := store.find(object)) is not None:
            change = object = record.id
        user, address, reported = (request.user, request.remote_ip, request.client_ip) if request else ("", "", "")
        forwarded_for = "" if reported == address else reported
        if detail:  # the file is an output too
            detail = hide_prose(detail, self._state[Values].secret_texts(None))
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
                before=digests[0],
                after=digests[1],
                unconfirmed=is_unconfirmed,
                change_id=change and store.find_id(change),
                forced=forced,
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
