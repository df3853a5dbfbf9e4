"""Protected namespaces and requests for review, as the commands of the log define them."""

from collections.abc import Callable, Iterator
from copy import copy
from enum import Enum, auto
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec

from nacos_core.common.names import Key
from nacos_core.common.wording import Message, Parameter, action
from nacos_core.domain.releases import CHECKS_IN_THE_LOG
from nacos_core.errors import CommandRefused
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.changes.review import planned
from nacos_core.features.changes.review.edits import REQUESTS_BYTES_MAX, Edit, find_edits, needs_no_review
from nacos_core.features.changes.review.resources import ResourceChange
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import CONFIGURATION
from nacos_core.features.config.versions import Version, read_version
from nacos_core.features.namespaces.commands import RemoveNamespace
from nacos_core.features.values.state import Values
from nacos_core.old_data.rules import rules_of
from nacos_core.replication.commands import OUTDATED, Command, RawOutcome, Refusal, find_resources, md5, walk
from nacos_core.replication.era_ids import skip_to_era
from nacos_core.replication.versions import VersionState
from nacos_core.results.keys import KeyEdit
from nacos_core.results.reviews import Stage

if TYPE_CHECKING:
    from nacos_core._core import ConfigView
    from nacos_core.replication.state_machine import StateMachine

PROTECTIONS_COUNT_MAX: Final = 1000
PENDING_COUNT_MAX: Final = 1000
"""Requests that are drafts, open or scheduled."""
PENDING_PER_AUTHOR_COUNT_MAX: Final = 100
CLOSED_COUNT_MAX: Final = 1000
"""Beyond it, the requests that were closed first are deleted."""
REQUEST_KEPT_MS: Final = 90 * 86_400_000
"""A request is deleted this long after its last change, unless it is scheduled."""
REVIEW: Final = Parameter("review", option="--review MESSAGE", query="review=open, with changeMessage")
_HELD: Final = "held since a forced promotion: withdraw it, or release it with `nacos-core cluster resume`"
"""The start of the comment that marks a held schedule. Snapshots store it, so it must not change."""
_DOUBTED: Final = "it was open at a forced promotion: the former primary may have changed, rejected or withdrawn it"

PENDING: Final = ("draft", "open", "scheduled")


class Reach(Enum):
    """The changes of the AI registry that a check of the protections looks at."""

    CONFIGURATIONS = auto()
    """Only those that change configurations. Old entries of the log are applied in this way."""
    RESOURCES = auto()
    """All that clients would notice."""


class Protection(msgspec.Struct, frozen=True, array_like=True):
    """The protection of a namespace, with the roles and the groups of configurations that need no review."""

    namespace: str
    roles: list[str]
    groups: list[str]


class Keyed(msgspec.Struct, frozen=True, array_like=True):
    """The keys that a request changes in one configuration. Its content follows the changes of other keys."""

    key: Key
    edits: tuple[KeyEdit, ...]
    conflict_md5: str = ""
    """Of a content on which the edits would not do the same. While that is its base, the request is outdated."""


class Behind(NamedTuple):
    """Edits of keys whose content must be computed again, because its base has changed."""

    keyed: Keyed
    before: Version
    after: Version
    """Both as the request has stored them."""
    base: Version


class Request(msgspec.Struct, frozen=True, array_like=True):
    """A change that waits for review, or was decided."""

    id: int
    author: str
    person: str
    """The author, or the creator of the author's access token; empty if that is unknown."""
    created_ms: int
    changed_ms: int = 0
    revision: int = 0
    """Rises with every change by the author. An approval names it."""
    stage: Stage = "draft"
    message: str = ""
    at_ms: int = 0
    """Time from which it is applied; 0: when it is approved."""
    commands: list[bytes] = []
    """Encoded. A closed request has none."""
    edits: list[Edit] = []
    notes: list[str] = []
    """Descriptions of the commands that do more than their edits show."""
    reviewer: str = ""
    comment: str = ""
    """Of the reviewer, or why a scheduled request was not applied."""
    bytes_count: int = 0
    computed_keys: tuple[Key, ...] = ()
    """The edits that suit only their base (``bases``). It stays empty before ``Rules.knows_bases``."""
    keyed: tuple[Keyed, ...] = ()
    """Those of them that were computed from edits of keys. A closed request has none."""

    @property
    def name(self) -> str:
        """An id of its change."""
        return f"request-{self.id}"

    @property
    def namespaces(self) -> list[str]:
        """The namespaces that it changes."""
        return sorted({each.key[0] for each in self.edits})

    @property
    def is_unreviewed(self) -> bool:
        """Whether its author has scheduled it without a second person."""
        return (self.stage in ("scheduled", "applied") or self.is_held) and not self.reviewer

    @property
    def is_held(self) -> bool:
        """Whether it was scheduled until a forced promotion. Users cannot set the comment of an open request."""
        return self.stage == "open" and self.comment.startswith(_HELD)

    @property
    def is_planned(self) -> bool:
        """Whether it waits for its time, with or without its approval. One that has missed its time does not."""
        return self.stage == "scheduled" or self.is_held or (self.stage == "open" and self.at_ms > self.changed_ms)

    def precedes(self, later: Request) -> bool:
        """Return whether another request builds on it. Until its approval, only those of its own author do."""
        counts = self.is_planned and (self.stage == "scheduled" or self.is_held or self.author == later.author)
        return counts and self.id != later.id and (self.at_ms, self.id) < (later.at_ms, later.id)

    @property
    def comment_before_hold(self) -> str:
        """The comment of its reviewer, if it is held."""
        return self.comment.removeprefix(_HELD).removeprefix("; ")

    def describe_origin(self, change_id: str = "") -> str:
        """Return the end of the messages of its changes, once it is approved. Up to 0.7.0, it has its own number."""
        name = change_id or f"request {self.id}"
        return f" ({name}, {f'approved by {self.reviewer}' if self.reviewer else 'scheduled'})"

    @property
    def due_ms(self) -> int:
        """The time at which it is applied or deleted."""
        return self.at_ms if self.stage == "scheduled" else max(self.changed_ms, self.at_ms) + REQUEST_KEPT_MS

    def find_edit(self, key: Key) -> Edit | None:
        """Return its own edit of a configuration, or of one of its gray releases."""
        return next((each for each in self.edits if each.key == key and each.action != "value.fill"), None)

    def find_keyed(self, key: Key) -> Keyed | None:
        """Return the keys that it changes in a configuration; None if it does not name them."""
        return next((each for each in self.keyed if each.key == key), None)

    def describe_edits(self) -> Iterator[tuple[str, str, str, str]]:
        """Yield action, object, details and change of its edits for the audit log."""
        rest = f"requested by {self.author}: {self.message}".removesuffix(": "), self.name
        for each in self.edits:
            if each.resource_kind:
                yield each.action, f"{each.resource_kind} {each.key[0]}/{each.key[2]}", *rest
            elif each.is_of_value:
                yield each.action, f"{each.key[0]}:*:value/{each.key[2]}", *rest
            else:
                action = each.action if "." in each.action else f"config.{each.action}"
                yield action, "{}:{}:config/{}".format(*each.key), *rest


class SavedReviews(msgspec.Struct):
    """The pieces of a snapshot."""

    protections: list[Protection] = []
    review_requests: list[Request] = []
    last_review_id: int = 0
    token_creators: dict[str, tuple[int, str]] = {}
    protected_registries: list[str] = []


class Reviews:
    """Protections and requests. The commands of the log pass through ``intercept``.

    Checking there covers every way into the log, and also a write that another member admitted before it knew of the
    protection.
    """

    saved_type = SavedReviews

    def __init__(self, state: StateMachine) -> None:
        self._state = state
        self.protections: dict[str, Protection] = {}
        self.protected_registries: set[str] = set()
        """The protected namespaces in which all resources of the AI registry need a review."""
        self.intercepted_namespaces: frozenset[str] = frozenset()
        self._requests: dict[int, Request] = {}
        self.last_id = 0
        self.token_creators: dict[str, tuple[int, str]] = {}
        """Time of creation and creator by the user name of an access token, if it was created during a protection."""
        self.on_change: Callable[[], None] = lambda: None
        self.on_stored: Callable[[], None] = lambda: None

    def __iter__(self) -> Iterator[Request]:
        """Return the requests, the newest first."""
        return iter(sorted(self._requests.values(), key=lambda each: -each.id))

    def copy_into(self, view: StateMachine) -> Reviews:
        """Return these requests as a part of another view of the state (``overlay``). The copy must only be read."""
        other = copy(self)
        other._state = view
        return other

    def get(self, id: int) -> Request | None:
        """Return the request with this id."""
        return self._requests.get(id)

    def show_id(self, id: int) -> str:
        """Return the name of a request in a refusal. Members store refusals, so they must agree on the text."""
        record = self._state[ChangeStore].find(f"request-{id}")
        return record.id if record and rules_of(self._state).knows_bases else f"request {id}"

    def closed(self) -> list[Request]:
        """Return the closed requests in the order in which they were closed."""
        return sorted((each for each in self if each.stage not in PENDING), key=lambda it: (it.changed_ms, it.id))

    def list_held(self) -> list[Request]:
        """Return the schedules that a forced promotion holds, in the order of their times."""
        return sorted((each for each in self._requests.values() if each.is_held), key=lambda it: (it.at_ms, it.id))

    def list_keyed(self) -> list[Request]:
        """Return the pending requests that name keys, in the order of their times."""
        return sorted((each for each in self._requests.values() if each.keyed), key=lambda it: (it.at_ms, it.id))

    def next_due(self, deletion_delay_ms: int = 0) -> Request | None:
        """Return the request that is applied or deleted first."""
        return min(
            self._requests.values(),
            key=lambda each: (each.due_ms + (0 if each.stage == "scheduled" else deletion_delay_ms), each.id),
            default=None,
        )

    def list_scheduled(self) -> list[tuple[str, Command]]:
        """Return the commands of the scheduled requests that a changed value does not outdate, with their names."""
        waiting = (each for each in self if each.stage == "scheduled" and not any(it.used_values for it in each.edits))
        return [(self.show_id(each.id), it) for each in waiting for it in self.decode(each)]

    def decode(self, request: Request) -> list[Command]:
        """Return the commands of a request."""
        return [self._state.decode_command(each) for each in request.commands]

    def find_plan(self, request: Request, beside: Request | None = None) -> dict[Key, planned.Planned]:
        """Return the edits of the open changes on which a request with a time builds.

        Args:
            beside: another request that is about to be stored.
        """
        if not request.at_ms or not rules_of(self._state).builds_on_schedules:
            return {}
        keys = planned.list_used_keys(request.edits)
        others = (self._requests | ({beside.id: beside} if beside else {})).values()
        earlier = sorted((each for each in others if each.precedes(request)), key=lambda it: (it.at_ms, it.id))
        changes = list(planned.list_rolling(self._state, keys))
        changes += (planned.OpenEdits(each.name, each.edits) for each in earlier)
        return planned.collect(self._state, changes, keys)

    def project(self, request: Request, commands: list[Command]) -> tuple[list[Command], list[Edit]]:
        """Return commands as they must be at the time of a request, and the differences that they will make then."""
        edits = find_edits(self._state, commands)
        plan = self.find_plan(msgspec.structs.replace(request, edits=edits))
        if not plan:
            return commands, edits
        commands = [planned.adapt(self._state, each, plan) for each in commands]
        plan = self.find_plan(msgspec.structs.replace(request, edits=find_edits(self._state, commands)))
        return commands, planned.project(self._state, commands, plan)

    def list_behind(self, request: Request, *, is_due: bool = False, beside: Request | None = None) -> list[Behind]:
        """Return the edits of keys of which it is not known yet whether they suit their new base. See ``is_stale``."""
        plan = self.find_plan(request, beside) if request.keyed and not is_due else {}
        found = []
        for keyed in request.keyed:
            key, edit = keyed.key, request.find_edit(keyed.key)
            base = plan[key].version if key in plan else read_version(self._state.hub.configs.get(*key))
            if base is None or edit is None or edit.before is None or edit.after is None:
                continue
            has_other_content = base.fields == edit.before.fields and base.content != edit.before.content
            if has_other_content and md5(base.content) != keyed.conflict_md5:
                found.append(Behind(keyed, edit.before, edit.after, base))
        return found

    def is_stale(self, request: Request, *, is_due: bool = False, beside: Request | None = None) -> bool:
        """Return whether the commands of a pending request would no longer make the difference that it shows.

        Edits that are behind do not count, so check ``list_behind`` too before the commands are applied.

        Args:
            is_due: they are applied now, so other open changes do not count.
            beside: see ``find_plan``.
        """
        if request.stage not in PENDING:
            return False
        commands = self.decode(request)
        try:
            if request.edits[0].resource_kind and isinstance(commands[0], ChangeResource):
                return ResourceChange(self._state, commands[0]).list_edits() != request.edits
            edits = planned.project(self._state, commands, {} if is_due else self.find_plan(request, beside))
        except CommandRefused:
            return True
        stored = [planned.settle(self._state[ChangeStore], each) for each in request.edits]
        if behind := {each.keyed.key for each in self.list_behind(request, is_due=is_due, beside=beside)}:
            stored = [each for each in stored if each.key not in behind]
            edits = [each for each in edits if each.key not in behind]
        if request.at_ms and rules_of(self._state).builds_on_schedules:
            for each in (stored, edits):  # a projection has the templates of a value in another order
                each.sort(key=lambda it: (it.key, it.release))
        return len(edits) != len(stored) or any(map(_differs, stored, edits, strict=True))

    def explain_stale(self, request: Request, base: str = "its base") -> str:
        """Return what has changed for a stale request: one of its values, or else ``base``."""
        values = self._state[Values]
        used = (each for edit in request.edits for each in planned.settle(self._state[ChangeStore], edit).used_values)
        changed = next((name for name, revision in used if revision != values.find_revision(name)), None)
        return f"{base} has changed" + ("" if changed is None else f" (it uses the value {changed})")

    def find_blocking(self, command: Command, reach: Reach | None = None) -> list[Protection]:
        """Return the protections that a command needs a review or an exempt role for.

        Args:
            reach: the default is that of the log, which is the same on all members.
        """
        if type(command) is PublishConfig and command.namespace not in self.protections:  # the frequent case
            return []
        if isinstance(command, RemoveNamespace):
            protection = self.protections.get(command.namespace)
            return [] if protection is None else [protection]
        blocking = {}
        for resource in find_resources(command, self._state, stop=needs_no_review):
            protection = self.protections.get(resource.namespace)
            if protection is not None and resource.kind == CONFIGURATION and resource.group not in protection.groups:
                blocking[resource.namespace] = protection
        if reach is None:
            is_upgraded = rules_of(self._state).reviews_resources
            reach = Reach.RESOURCES if is_upgraded else Reach.CONFIGURATIONS
        for each in walk(command, self._state, stop=needs_no_review):
            if isinstance(each, ChangeResource) and self._covers_resource(each, reach):
                blocking[each.namespace] = self.protections[each.namespace]
        return list(blocking.values())

    def _covers_resource(self, command: ChangeResource, reach: Reach) -> bool:
        protection = self.protections.get(command.namespace)
        if protection is None or reach is Reach.CONFIGURATIONS:
            return False
        change = ResourceChange(self._state, command)
        if change.is_outdated or change.exempting_group in protection.groups:
            return False
        is_covered = change.is_of_public_prompt or command.namespace in self.protected_registries
        return is_covered and change.concerns_clients()

    def protect(self, protection: Protection) -> None:
        """Add or replace a protection. Raise ``CommandRefused`` if there are too many."""
        if protection.namespace not in self.protections and len(self.protections) >= PROTECTIONS_COUNT_MAX:
            raise CommandRefused(f"at most {PROTECTIONS_COUNT_MAX} namespaces can be protected")
        self.protections[protection.namespace] = protection
        self._note_change()

    def unprotect(self, namespace: str) -> bool:
        """Remove a protection, and return whether there was one. Its requests stay."""
        removed = self.protections.pop(namespace, None)
        self.protected_registries.discard(namespace)
        self._note_change()
        return removed is not None

    def store(self, request: Request) -> Request:
        """Add or replace a request, and return it as stored.

        Raises:
            CommandRefused: the pending requests are too many or too large.
        """
        if request.stage not in PENDING:
            request = msgspec.structs.replace(request, commands=[], keyed=())
        size = sum(map(len, request.commands)) + sum(each.bytes_count for each in request.edits)
        size += sum(len(it.key) + len(it.value or "") for each in request.keyed for it in each.edits)
        request = msgspec.structs.replace(request, bytes_count=size)
        stored = [*(each for each in self._requests.values() if each.id != request.id), request]
        room_bytes = _check_pending([each for each in stored if each.stage in PENDING], request.author)
        self._requests[request.id], self.last_id = request, max(self.last_id, request.id)
        self._evict_closed(room_bytes)
        self._record(request)
        self._note_change()
        return request

    def _evict_closed(self, room_bytes: int) -> None:
        """Keep only the latest closed requests that fit."""
        for number, each in enumerate(reversed(self.closed())):
            room_bytes -= each.bytes_count
            if room_bytes < 0 or number >= CLOSED_COUNT_MAX:
                del self._requests[each.id]

    def _record(self, request: Request) -> None:
        """Give the change of a request its state. A rollout that the approval has started has set its own."""
        store = self._state[ChangeStore]
        if store.is_numbering:
            store.join(request.name)
            store.describe("request", request.author, request.message)
            store.note(time_ms=request.changed_ms, message=request.message, reviewer=request.reviewer)
            if not store.has_joined("rollout"):
                store.note(state="done" if request.stage == "applied" else request.stage, reason=request.comment)

    def rename_user(self, user: str, name: str) -> None:
        """Replace a user's name in all requests: as author, as reviewer, and in the rights to AI resources."""
        for each in list(self._requests.values()):
            names = {field: name for field in ("author", "reviewer") if getattr(each, field) == user}
            edits = [_rename_user(it, user, name) if it.resource_kind else it for it in each.edits]
            self._requests[each.id] = msgspec.structs.replace(each, edits=edits, **names)
            self._state[ChangeStore].rename_user(each.name, user, name)
        self._note_change()

    def delete(self, id: int) -> None:
        """Delete a request. Its change stays listed only if it was applied."""
        if (request := self._requests.pop(id)).stage != "applied":
            self._state[ChangeStore].forget(request.name)
        self._note_change()

    def shift_time(self, by_ms: int, now_ms: int) -> None:
        """See ``log_time.Timed``. Schedules are dates and stay, but no request has changed in the future."""
        for id, each in self._requests.items():
            self._requests[id] = msgspec.structs.replace(
                each, created_ms=min(each.created_ms, now_ms), changed_ms=min(each.changed_ms, now_ms)
            )
        self.on_change()

    def begin_era(self, state: StateMachine, era: int) -> None:
        """See ``EraObserver``. A schedule becomes an open request, which no leader of any version applies.

        Revisions jump too, so an approval never names a revision that only the former primary had.
        """
        self.last_id = skip_to_era(self.last_id, era)
        for request in [each for each in self if each.stage in PENDING]:
            stage, comment = request.stage, request.comment
            if stage == "scheduled":
                stage, comment = "open", "; ".join(filter(None, (_HELD, comment)))
            if stage == "open":
                comment = comment or _DOUBTED
                state[ChangeStore].restate(request.name, stage, comment)
            revision = skip_to_era(request.revision, era)
            self._requests[request.id] = msgspec.structs.replace(
                request, stage=stage, comment=comment, revision=revision
            )
        self.on_change()

    def save(self) -> SavedReviews:
        """Return the state for a snapshot."""
        return SavedReviews(
            protections=list(self.protections.values()),
            review_requests=list(self),
            last_review_id=self.last_id,
            token_creators=dict(self.token_creators),
            protected_registries=sorted(self.protected_registries),
        )

    def restore(self, saved: SavedReviews) -> None:
        """Replace the state by that of a snapshot."""
        self.protections = {each.namespace: each for each in saved.protections}
        self.protected_registries = set(saved.protected_registries)
        self._requests = {each.id: each for each in saved.review_requests}
        self.last_id, self.token_creators = saved.last_review_id, dict(saved.token_creators)
        self._note_change()

    def _note_change(self) -> None:
        self.intercepted_namespaces = frozenset(self.protections)
        self.on_change()
        self.on_stored()

    def intercept(self, command: Command, index: int, now_ms: int) -> RawOutcome:
        """See ``Interceptor.intercept``."""
        has_checks = self._state[VersionState].used >= CHECKS_IN_THE_LOG
        if has_checks and type(command) is PublishConfig and needs_checks(self._state.hub.configs.get(*command.key)):
            return OUTDATED
        return self.apply_unless_protected(command, index, now_ms)

    def apply_unless_protected(self, command: Command, index: int, now_ms: int) -> RawOutcome:
        """Apply the command of a write, or refuse it because it needs a review."""
        if self.protections and (blocking := self.find_blocking(command)):
            return Refusal.of(explain_protection(blocking[0].namespace, command))
        outcome = self._state.apply_command(command, index, now_ms)
        if outcome is True and isinstance(command, RemoveNamespace):
            for each in self:
                if command.namespace in each.namespaces:
                    self.delete(each.id)
        return outcome


def needs_checks(formal: ConfigView | None) -> bool:
    """Return whether a publication over this version must be ``Checked``. The core leaves those to ``intercept``."""
    return formal is not None and bool(formal.schema or formal.encrypted_data_key)


def _rename_user(edit: Edit, user: str, name: str) -> Edit:
    def rename(side: Version) -> Version:
        fields = {f"grant {name}" if field == f"grant {user}" else field: it for field, it in side.fields.items()}
        return msgspec.structs.replace(side, fields=fields | ({"owner": name} if fields.get("owner") == user else {}))

    before, after = (None if each is None else rename(each) for each in (edit.before, edit.after))
    return msgspec.structs.replace(edit, before=before, after=after)


def _check_pending(pending: list[Request], author: str) -> int:
    """Return the bytes that these requests leave for closed ones. Raise ``CommandRefused`` if they exceed a limit."""
    own_count = len([each for each in pending if each.author == author])
    if len(pending) > PENDING_COUNT_MAX or own_count > PENDING_PER_AUTHOR_COUNT_MAX:
        limits = f"at most {PENDING_PER_AUTHOR_COUNT_MAX} of one author, and {PENDING_COUNT_MAX} in all"
        raise CommandRefused(f"too many requests are pending ({limits}): decide or withdraw some")
    room_bytes = REQUESTS_BYTES_MAX - sum(each.bytes_count for each in pending)
    if room_bytes < 0:
        size_text = f"{REQUESTS_BYTES_MAX // 1024**2} MiB"
        raise CommandRefused(f"the pending requests would exceed {size_text}: decide or withdraw some")
    return room_bytes


def _differs(stored: Edit, present: Edit) -> bool:
    """Compare two edits. One that was stored before the upgrade was finished has recorded no values."""
    return stored != (present if stored.used_values else msgspec.structs.replace(present, used_values=()))


def explain_protection(namespace: str, command: Command) -> Message:
    """Return why a command is refused, with the remedy."""
    if isinstance(command, RemoveNamespace):
        return t"namespace {namespace} is protected: run {action('namespace unprotect', namespace)} first"
    return (
        t"namespace {namespace} is protected, so a second person must approve this change. Request it in the console, "
        t"or with {REVIEW}. For programs, an administrator can exempt a role or a group: "
        t"see {action('namespace protect')}"
    )
