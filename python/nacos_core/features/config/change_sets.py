"""Sets of publications and removals that take effect all or nothing, and their records (docs/reference/git.md)."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Any, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.errors import CommandRefused, ConfigRefused
from nacos_core.features.config.attributes import ATTRIBUTES
from nacos_core.features.config.commands import (
    FINISHED_BYTES_MAX,
    ConfigEdit,
    PublishConfig,
    PublishWithValues,
    Refill,
    RemoveConfig,
    fill_all,
    report_part,
)
from nacos_core.features.namespaces.commands import CreateNamespace
from nacos_core.features.values.changes import AppliedValue, ValueChange, check_together
from nacos_core.features.values.filling import Filler, Filling
from nacos_core.features.values.state import VALUES_VERSION, Values
from nacos_core.replication.commands import (
    ITEM_BYTES,
    Command,
    Growth,
    Parts,
    Problem,
    RawOutcome,
    Refusal,
    ResourceKey,
    encode,
    md5,
    refuse_invalid,
    walk,
)

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, Hub
    from nacos_core.replication.state_machine import StateMachine


CHANGES_COUNT_MAX: Final = 2000
"""Publications and removals of one set. A member does nothing else meanwhile, and must not miss its heartbeats."""
CHANGES_BYTES_MAX: Final = 10 * 1024 * 1024
"""Contents and schemas of one set, and also those that it replaces: the history must keep them to take it back.
It is the size of the largest publication, whose delay the election timeout allows for.
"""
GUARDS_COUNT_MAX: Final = 10_000
"""Configurations that a set requires to be unchanged, besides those that it changes."""
APPLIES_KEPT_COUNT: Final = 200
"""Records of applied sets. All members must use the same limits for them."""
APPLIED_CHANGES_KEPT_COUNT: Final = 20_000
"""Changes in all records."""


def revision_of(config: "ConfigView | None") -> str:
    """Return a digest of a content with all its attributes; empty if there is none. Like an MD5, it is for readers."""
    if config is None:
        return ""
    attributes = [each for each in config.attributes().items() if each[1]]  # later attributes leave it as it is
    return md5(encode((config.md5, config.type, config.encrypted_data_key, attributes)))


class Change(msgspec.Struct, frozen=True, array_like=True):
    """A publication or a removal."""

    command: PublishConfig | PublishWithValues | RemoveConfig
    """Its own conditions, ``cas_md5`` and ``create_only``, must not be set."""
    base: str
    """The revision that the caller has read."""


class AppliedChange(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A change in a record. The history has its contents."""

    key: Key
    operation: str
    """I, U or D, as in the history."""
    event_id: int
    revision: str
    """After the change."""


class Applied(msgspec.Struct, frozen=True, array_like=True):
    """The record of an applied set."""

    id: int
    applied_ms: int
    user: str | None
    message: str
    changes: list[AppliedChange]
    undoes: int = 0
    """Id of the set that this one has taken back."""


class SavedApplies(msgspec.Struct):
    """The pieces of a snapshot."""

    applies: list[Applied] = []
    applied_values: dict[int, list[AppliedValue]] = {}


class Applies:
    """The records of the latest sets, the oldest first."""

    saved_type = SavedApplies

    def __init__(self) -> None:
        self.records: list[Applied] = []
        self.values: dict[int, list[AppliedValue]] = {}
        """The changes of values, by the id of their record."""

    @property
    def next_id(self) -> int:
        """The id of the next record."""
        return self.records[-1].id + 1 if self.records else 1

    def get(self, id: int) -> Applied | None:
        """Return the record with this id, or None."""
        return next((each for each in self.records if each.id == id), None)

    def add(self, now_ms: int, command: "ApplyChanges", changes: list[AppliedChange]) -> int:
        """Add a record, forget the oldest ones beyond the limits, and return the new id."""
        id = self.next_id
        if command.values:
            self.values[id] = [AppliedValue(it.namespace, it.name, it.operation, it.base) for it in command.values]
        self.records.append(
            Applied(
                id,
                applied_ms=now_ms,
                user=command.source_user,
                message=command.message,
                changes=changes,
                undoes=command.undoes,
            )
        )
        count = sum(len(each.changes) for each in self.records) + sum(map(len, self.values.values()))
        while len(self.records) > APPLIES_KEPT_COUNT or (count > APPLIED_CHANGES_KEPT_COUNT and len(self.records) > 1):
            oldest = self.records.pop(0)
            count -= len(oldest.changes) + len(self.values.pop(oldest.id, ()))
        return id

    def save(self) -> SavedApplies:
        """See ``snapshot.Stored``."""
        return SavedApplies(list(self.records), dict(self.values))

    def restore(self, saved: SavedApplies) -> None:
        """See ``snapshot.Stored``."""
        self.records, self.values = list(saved.applies), dict(saved.applied_values)


class ApplyChanges(Command, frozen=True, tag="config.apply"):
    """Apply all changes, or none if a configuration is not as the caller has read it, or a quota would be exceeded.

    The outcome is the id of the record. A refusal for a changed configuration is ``CasMismatch``.
    """

    min_version = 2
    need = "nothing"

    changes: list[Change]
    message: str = ""
    source_user: str | None = None
    guards: list[tuple[Key, str]] = msgspec.field(default_factory=list)
    """Further configurations with the revisions that they must still have."""
    counts: dict[str, int] = msgspec.field(default_factory=dict)
    """Namespaces with the number of configurations that they must still have."""
    new_namespaces: list[str] = msgspec.field(default_factory=list)
    """Namespaces to create unless they exist."""
    undoes: int = 0
    compared_event_id: int | None = None
    """The last event of the history at a time after which the proposer has found all revisions to be right."""

    @property
    def values(self) -> Sequence[ValueChange]:
        """The changes of named values, which only ``ApplyWithValues`` has."""
        return ()

    def parts(self, state: "StateMachine") -> Parts:
        return *self._creations(), *self.edits(), *self._find_refills(state), ResourceKey("apply")

    def _find_refills(self, state: "StateMachine") -> list[Refill]:
        """Return the stored templates that its values change, except those that it replaces or removes."""
        references = {each.reference for each in self.values if each.concerns_users(state[Values])}
        if not references:
            return []
        replaced = {(*each.key, "") for each in self.edits()}
        return [Refill(*user) for user in state.hub.configs.find_users(references) if user not in replaced]

    def fill_all(self, state: "StateMachine") -> Iterator[tuple[ConfigEdit, Filling | None]]:
        """Yield its edits and the other users of its values, with their finished contents. See ``fill_all``."""
        check_together(state[Values], self.values)
        filler = Filler(state[Values], (each.build_value(state[Values]) for each in self.values))
        return fill_all((*self.edits(), *self._find_refills(state)), state.hub.configs, filler)

    def edits(self) -> list[PublishConfig | RemoveConfig]:
        """Return the publications and removals."""
        return [each.command for each in self.changes]

    def _creations(self) -> list[CreateNamespace]:
        return [CreateNamespace(namespace, namespace) for namespace in self.new_namespaces]

    def namespaces(self) -> list[str]:
        """Return the namespaces that it changes, sorted."""
        return sorted(
            {each.namespace for each in self.edits()}.union(self.new_namespaces, (it.namespace for it in self.values))
        )

    def check_counts(
        self, changes_count: int, guards_count: int, bytes_count: int = 0, of_bytes: str = "bytes"
    ) -> None:
        """Raise ``ConfigRefused`` if it would be too large with these numbers of changes, guards and bytes."""
        for count, count_max, unit in (
            (changes_count + len(self.new_namespaces), CHANGES_COUNT_MAX, "changes"),
            (guards_count + len(self.counts), GUARDS_COUNT_MAX, "unchanged configurations"),
            (bytes_count, CHANGES_BYTES_MAX, of_bytes),
        ):
            if count > count_max:
                remedy = "apply it in parts, or with `config apply --one-by-one`"
                raise ConfigRefused(f"this apply has {count} {unit}, and the limit is {count_max}: {remedy}")

    def check_limits(self) -> None:
        """Raise ``ConfigRefused`` for a set that is empty or too large, or names a configuration twice."""
        sizes = (len(each.content) + len(each.schema or "") for each in self.edits() if isinstance(each, PublishConfig))
        values_bytes = sum(len(each.text or "") for each in self.values)
        self.check_counts(len(self.changes) + len(self.values), len(self.guards), sum(sizes) + values_bytes)
        if not (self.changes or self.new_namespaces or self.values):
            raise ConfigRefused("this apply has no changes")
        for key, count in Counter(each.key for each in self.edits()).most_common(1):
            if count > 1:
                raise ConfigRefused(f"this apply changes {'/'.join(key)} {count} times: name it once")

    def compare(self, hub: "Hub", only: set[Key] | None = None) -> Iterator[str]:
        """Yield a text for each configuration and namespace that the caller has read: its name if it has changed."""
        for key, revision in chain(((each.command.key, each.base) for each in self.changes), self.guards):
            if only is None or key in only:
                yield "" if revision_of(hub.configs.get(*key)) == revision else "/".join(key)
        for name, count in self.counts.items():
            yield "" if hub.configs.count(name) == count else f"the number of configurations in {name}"

    def find_outdated_values(self, state: "StateMachine") -> list[str]:
        """Return the names of the values that have changed since the caller read them."""
        return [f"the value {each.reference}" for each in self.values if each.is_outdated(state[Values])]

    def _find_touched(self, hub: "Hub") -> set[Key] | None:
        """Return the configurations that have changed since the proposer compared them; None if that is unknown.

        The proposer compares in slices. Doing it all again here would double the time in which a member is silent.
        """
        last_id = hub.configs.last_event_id
        if self.compared_event_id is None or not 0 <= (count := last_id - self.compared_event_id) <= len(self.guards):
            return None
        events = hub.configs.events_before(last_id + 1, count) if count else []
        if sum(each.id > self.compared_event_id for each in events) < count:
            return None  # the history has dropped some
        return {(each.namespace, each.group, each.data_id) for each in events}

    def find_refusal(self, hub: "Hub") -> Refusal | None:
        """Return the outcome with which it would be refused now, or None."""
        if conflict := next(filter(None, self.compare(hub, self._find_touched(hub))), None):
            return Refusal("cas", conflict)
        # A new configuration takes the place of a removed one of its group, so it is checked under that name.
        freed: dict[tuple[str, str], list[Key]] = {}
        for each in self.changes:
            if isinstance(each.command, RemoveConfig) and each.base:
                freed.setdefault(each.command.key[:2], []).append(each.command.key)
        wanted = []
        for each in self.changes:
            if isinstance(command := each.command, PublishConfig):
                places = None if each.base else freed.get(command.key[:2])
                wanted.append((*(places.pop() if places else command.key), command.content))
        refusal = hub.configs.check_quotas(wanted)
        return None if refusal is None else Refusal(*refusal)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        with refuse_invalid():
            self.check_limits()
        if any(isinstance(each, PublishConfig) and (each.cas_md5 or each.create_only) for each in self.edits()):
            raise CommandRefused("the publications of a set cannot have conditions of their own")
        if refusal := self.find_refusal(state.hub):
            return refusal
        if outdated := self.find_outdated_values(state):
            return Refusal("cas", outdated[0])
        refills = [(each, filling) for each, filling in self.fill_all(state) if isinstance(each, Refill) and filling]
        for creation in self._creations():
            creation.apply(state, index, now_ms)  # its outcome is whether the namespace is new
        self._change_values(state, now_ms, refills)
        configs, applied, incomplete = state.hub.configs, [], None
        first_id = configs.last_event_id
        for each in sorted(self.changes, key=lambda each: isinstance(each.command, PublishConfig)):
            last_id, key = configs.last_event_id, each.command.key
            if isinstance(outcome := each.command.apply(state, index, now_ms), Problem):
                incomplete = report_part(state, index, each.command, outcome)
            if configs.last_event_id != last_id:
                revision = revision_of(configs.get(*key))
                operation = "I" if not each.base else "U" if revision else "D"
                applied.append(AppliedChange(key, operation, configs.last_event_id, revision))
        if self.message:
            configs.annotate(first_id, self.message)
        id = state[Applies].add(now_ms, self, applied)
        return incomplete or id

    def _change_values(self, state: "StateMachine", now_ms: int, refills: list[tuple[Refill, Filling]]) -> None:
        """Store the values, and the finished contents of the templates that stay."""
        if not self.values:
            return
        values, revision = state[Values], state[Applies].next_id
        changed = [each.build_value(values, revision, now_ms, self.source_user, self.message) for each in self.values]
        values.put(changed)
        users_counts = {each.reference: Counter[str]() for each in changed}
        for refill, filling in refills:
            state.hub.configs.finish(*refill.key, refill.release, filling, now_ms=now_ms)
            (state.note_gray if refill.release else state.note_config)(refill.key)
            for reference in filter(users_counts.__contains__, filling.references):
                users_counts[reference][refill.namespace] += 1
        for each in changed:
            values.announce(each, users_counts[each.reference])

    def describe(self) -> tuple[str, str]:
        undone = f", takes back apply {self.undoes}" if self.undoes else ""
        detail = f"{len(self.changes) + len(self.values)} changed{undone}" + (
            f": {self.message}" if self.message else ""
        )
        return f"namespace {', '.join(self.namespaces()[:10])}", detail


class ApplyWithValues(ApplyChanges, frozen=True, tag="config.apply.values"):
    """An apply that also changes named values, and fills in all templates that refer to them (reference/values.md)."""

    min_version = VALUES_VERSION

    values: list[ValueChange] = msgspec.field(default_factory=list)

    def parts(self, state: "StateMachine") -> Parts:
        return *super().parts(state), *(ResourceKey("value", each.namespace, name=each.name) for each in self.values)

    def growth(self, state: "StateMachine") -> Growth:
        """Count each text once for each user. Values may use the reserve: a password must be changeable."""
        edits, users_counts = super().growth(state), state.hub.configs.count_users()
        sizes = (
            ITEM_BYTES + len(each.text) * (1 + users_counts.get(each.reference, 0))
            for each in self.values
            if each.text is not None
        )
        # Its own templates could not be filled in yet.
        places_count = sum(it.content.count(b"${{") for it in self.edits() if isinstance(it, PublishWithValues))
        longest_bytes = max((len(each.text or "") for each in self.values), default=0)
        places_bytes = min(places_count * longest_bytes, FINISHED_BYTES_MAX)
        return Growth(edits.bytes_count + sum(sizes) + places_bytes, may_use_reserve=not edits.bytes_count)


def add_values(command: ApplyChanges, values: list[ValueChange]) -> ApplyChanges:
    """Return an apply that also changes these values. Without any it keeps its tag, which older members know."""
    return ApplyWithValues(**msgspec.structs.asdict(command), values=values) if values else command


def find_filler(command: Command, state: "StateMachine") -> Filler:
    """Return a filler with the values as they will be after a command."""
    values = state[Values]
    if isinstance(command, ConfigEdit):  # the frequent case
        return Filler(values)
    applies = walk(command, state, stop=lambda each: isinstance(each, ApplyChanges))
    changes = (change for each in applies if isinstance(each, ApplyChanges) for change in each.values)
    return Filler(values, (each.build_value(values) for each in changes))


def republish(
    key: Key, config: "ConfigView", current: "ConfigView | None", user: str | None, ip: str | None
) -> PublishConfig:
    """Return the publication that restores a version with exactly its attributes."""
    values = config.attributes()
    fields: dict[str, Any] = {name: values[name] or (None if each.omitted else "") for name, each in ATTRIBUTES.items()}
    fields |= {"encrypted_data_key": config.encrypted_data_key, "source_user": user, "source_ip": ip}
    is_template = fields.pop("values")
    return PublishConfig(*key, config.content, config.type, **fields).with_values(is_template, current)


def build_undo(hub: "Hub", record: Applied, message: str, user: str | None, ip: str | None) -> ApplyChanges:
    """Return the set that takes back an applied one. It is refused if one of its configurations has changed since.

    Raises:
        ConfigRefused: the history no longer has an old version.
    """
    changes = []
    for each in record.changes:
        command: PublishConfig | RemoveConfig = RemoveConfig(*each.key, user, ip)
        if each.operation != "I":
            if (event := hub.configs.history_event(each.event_id)) is None:
                name = "/".join(each.key)
                raise ConfigRefused(f"apply {record.id} cannot be taken back: the history of {name} has expired")
            command = republish(each.key, event.config, hub.configs.get(*each.key), user, ip)
        changes.append(Change(command, each.revision))
    return ApplyChanges(changes, message, user, undoes=record.id)
