"""Sets of publications and removals that take effect all or nothing (docs/reference/git.md)."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Any, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.common.wording import Parameter
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.errors import CommandRefused, ConfigRefused
from nacos_core.features.changes.store.records import ConfigItem, ValueItem
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.commands import PublishConfig, PublishWithValues, RemoveConfig
from nacos_core.features.config.edits import FINISHED_BYTES_MAX, ConfigEdit, fill_all
from nacos_core.features.config.refills import Refill
from nacos_core.features.config.releases import is_step
from nacos_core.features.config.transactions import report_part
from nacos_core.features.namespaces.commands import CreateNamespace
from nacos_core.features.values.changes import ValueChange, check_together
from nacos_core.features.values.filling import Filler, Filling
from nacos_core.features.values.state import Values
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


CHANGES_BYTES_MAX: Final = 10 * 1024 * 1024
"""Contents and schemas of one set, and also those that it replaces: the history must keep them to take it back.
It is the size of the largest publication, whose delay the election timeout allows for.
"""
GUARDS_COUNT_MAX: Final = 10_000
"""Configurations that a set requires to be unchanged, besides those that it changes."""


def revision_of(config: ConfigView | None) -> str:
    """Return a digest of a content with all its attributes; empty if there is none. Like an MD5, it is for readers."""
    if config is None:
        return ""
    attributes = [each for each in config.attributes().items() if each[1]]  # later attributes leave it as it is
    return md5(encode((config.md5, config.type, config.encrypted_data_key, attributes)))


class ConfigChange(msgspec.Struct, frozen=True, array_like=True):
    """A publication or a removal."""

    command: PublishConfig | PublishWithValues | RemoveConfig
    """Its own conditions, ``cas_md5`` and ``create_only``, must not be set."""
    base: str
    """The revision that the caller has read."""

    @property
    def operation(self) -> str:
        """I, U or D, as in the history."""
        return "D" if isinstance(self.command, RemoveConfig) else "U" if self.base else "I"


class ApplyChanges(Command, frozen=True, tag="config.apply"):
    """Apply all changes, or none if a configuration is not as the caller has read it, or a quota would be exceeded.

    The outcome is the number of the apply. A refusal for a changed configuration is ``CasMismatch``.
    """

    need = "nothing"

    changes: list[ConfigChange]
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

    def parts(self, state: StateMachine) -> Parts:
        return *self._creations(), *self.edits(), *self.find_refills(state)

    def find_refills(self, state: StateMachine) -> list[Refill]:
        """Return the stored templates that its values change, except those that it replaces or removes."""
        references = {each.reference for each in self.values if each.concerns_users(state[Values])}
        if not references:
            return []
        replaced = {(*each.key, "") for each in self.edits()}
        configs = state.hub.configs
        templates = (each for each in configs.find_users(references) if each not in replaced)
        # The release of a step has the values of its own change. Its rollout ends if one of the others changes.
        return [Refill(*each) for each in templates if not (each[3] and is_step(configs, each[:3], each[3]))]

    def fill_all(self, state: StateMachine) -> Iterator[tuple[ConfigEdit, Filling | None]]:
        """Yield its edits and the other users of its values, with their finished contents. See ``fill_all``."""
        check_together(state[Values], self.values)
        filler = Filler(state[Values], (each.build_value(state[Values]) for each in self.values))
        return fill_all((*self.edits(), *self.find_refills(state)), state.hub.configs, filler)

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
                remedy = t"apply it in parts, or with {Parameter('one_by_one', True)}"
                raise ConfigRefused(t"this apply has {count} {unit}, and the limit is {count_max}: {remedy}")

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

    def compare(self, hub: Hub, only: set[Key] | None = None) -> Iterator[str]:
        """Yield a text for each configuration and namespace that the caller has read: its name if it has changed."""
        for key, revision in chain(((each.command.key, each.base) for each in self.changes), self.guards):
            if only is None or key in only:
                yield "" if revision_of(hub.configs.get(*key)) == revision else "/".join(key)
        for name, count in self.counts.items():
            yield "" if hub.configs.count(name) == count else f"the number of configurations in {name}"

    def find_outdated_values(self, state: StateMachine) -> list[str]:
        """Return the names of the values that have changed since the caller read them."""
        return [f"the value {each.reference}" for each in self.values if each.is_outdated(state[Values])]

    def _find_touched(self, hub: Hub) -> set[Key] | None:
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

    def find_refusal(self, hub: Hub) -> Refusal | None:
        """Return the outcome with which it would be refused now, or None."""
        if conflict := next(filter(None, self.compare(hub, self._find_touched(hub))), None):
            return Refusal("cas", conflict)
        return self.find_quota_refusal(hub)

    def find_quota_refusal(self, hub: Hub) -> Refusal | None:
        """Return the outcome with which a quota would refuse it now, or None."""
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

    def check(self, state: StateMachine) -> Refusal | None:
        """Return or raise the refusal that it would get now, apart from those of ``fill_all``."""
        with refuse_invalid():
            self.check_limits()
        if any(isinstance(each, PublishConfig) and (each.cas_md5 or each.create_only) for each in self.edits()):
            raise CommandRefused("the publications of a set cannot have conditions of their own")
        if refusal := self.find_refusal(state.hub):
            return refusal
        outdated = self.find_outdated_values(state)
        return Refusal("cas", outdated[0]) if outdated else None

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if refusal := self.check(state):
            return refusal
        refills = [(each, filling) for each, filling in self.fill_all(state) if isinstance(each, Refill) and filling]
        for creation in self._creations():
            creation.apply(state, index, now_ms)  # its outcome is whether the namespace is new
        number = state[ChangeStore].take_number("apply")
        self._change_values(state, number, now_ms, refills)
        configs, applied, incomplete = state.hub.configs, [], None
        first_id = configs.last_event_id
        for each in sorted(self.changes, key=lambda each: isinstance(each.command, PublishConfig)):
            last_id, key = configs.last_event_id, each.command.key
            if isinstance(outcome := each.command.apply(state, index, now_ms), Problem):
                incomplete = report_part(state, index, each.command, outcome)
            if configs.last_event_id != last_id:
                applied.append(ConfigItem(key, each.operation, configs.last_event_id, revision_of(configs.get(*key))))
        if self.message:
            configs.annotate(first_id, self.message)
        self.note_items(state[ChangeStore], applied, (each.key for each, _ in refills))
        return incomplete or number

    @property
    def undone_id(self) -> str:
        """An id of the change that it takes back, or an empty text."""
        return f"apply-{self.undoes}" if self.undoes else ""

    def note_items(self, store: ChangeStore, configs: Iterable[ConfigItem], filled: Iterable[Key]) -> None:
        """Describe the present change as this apply."""
        items, values = tuple(configs), (ValueItem(it.namespace, it.name, it.operation, it.base) for it in self.values)
        store.describe("value" if self.values and not items else "apply", self.source_user, self.message)
        store.note(configs=items, values=tuple(values), filled=tuple(dict.fromkeys(filled)), undoes=self.undone_id)

    def _change_values(
        self, state: StateMachine, revision: int, now_ms: int, refills: list[tuple[Refill, Filling]]
    ) -> None:
        """Store the values, and the finished contents of the templates that stay."""
        if not self.values:
            return
        values = state[Values]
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

    def describe_in(self, state: StateMachine) -> tuple[str, str]:
        undone = self.undone_id and f", takes back {state[ChangeStore].find_id(self.undone_id)}"
        detail = f"{len(self.changes) + len(self.values)} changed{undone}: {self.message}".removesuffix(": ")
        return self.describe()[0], detail


class ApplyWithValues(ApplyChanges, frozen=True, tag="config.apply.values"):
    """An apply that also changes named values, and fills in all templates that refer to them (reference/values.md)."""

    values: list[ValueChange] = msgspec.field(default_factory=list)

    def parts(self, state: StateMachine) -> Parts:
        return *super().parts(state), *(ResourceKey("value", each.namespace, name=each.name) for each in self.values)

    def growth(self, state: StateMachine) -> Growth:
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


class UndoChange(ApplyChanges, frozen=True, tag="config.undo"):
    """An apply that takes back a change which was no apply."""

    change_id: str = ""

    @property
    def undone_id(self) -> str:
        return self.change_id

    def describe(self) -> tuple[str, str]:
        return super().describe()[0], f"{len(self.changes)} changed, takes back {self.change_id}: {self.message}"


def add_values(command: ApplyChanges, values: list[ValueChange]) -> ApplyChanges:
    """Return an apply that also changes these values."""
    return ApplyWithValues(**msgspec.structs.asdict(command), values=values) if values else command


def rebase_apply(state: StateMachine, command: ApplyChanges) -> ApplyChanges:
    """Give an apply the present revisions as its conditions."""
    replace, configs = msgspec.structs.replace, state.hub.configs
    changes = [replace(each, base=revision_of(configs.get(*each.command.key))) for each in command.changes]
    if not command.values:  # the plain kind of apply has no such field
        return replace(command, changes=changes)
    values = [replace(each, base=state[Values].find_revision(each.reference)) for each in command.values]
    return replace(command, changes=changes, values=values)


def name_apply(number: object, *, is_rollout: bool) -> str:
    """Return an id of the change of an apply, from its outcome."""
    return f"{'rollout' if is_rollout else 'apply'}-{number}"


def describe_items(command: ApplyChanges, number: object, *, is_rollout: bool) -> Iterator[tuple[str, str, str, str]]:
    """Yield action, object, details and change for the audit log: of its values, and for a rollout of its edits."""
    rest = command.message, name_apply(number, is_rollout=is_rollout)
    for each in command.values:
        action = "rollout.item" if is_rollout else "value.remove" if each.text is None else "value.set"
        yield action, f"{each.namespace}:*:value/{each.name}", *rest
    if is_rollout:
        yield from (("rollout.item", each.describe()[0], *rest) for each in command.edits())


def find_filler(command: Command, state: StateMachine) -> Filler:
    """Return a filler with the values as they will be after a command."""
    values = state[Values]
    if isinstance(command, ConfigEdit):  # the frequent case
        return Filler(values)
    applies = walk(command, state, stop=lambda each: isinstance(each, ApplyChanges))
    changes = (change for each in applies if isinstance(each, ApplyChanges) for change in each.values)
    return Filler(values, (each.build_value(values) for each in changes))


def republish(
    key: Key, config: ConfigView, current: ConfigView | None, user: str | None, ip: str | None
) -> PublishConfig:
    """Return the publication that restores a version with exactly its attributes."""
    values = config.attributes()
    fields: dict[str, Any] = {name: values[name] or (None if each.omitted else "") for name, each in ATTRIBUTES.items()}
    fields |= {"encrypted_data_key": config.encrypted_data_key, "source_user": user, "source_ip": ip}
    is_template = fields.pop("values")
    return PublishConfig(*key, config.content, config.type, **fields).with_values(is_template, current)


def build_reversals(hub: Hub, items: Iterable[ConfigItem], user: str | None, ip: str | None) -> list[ConfigChange]:
    """Return the changes that take applied ones back. They are refused if a configuration has changed since.

    Raises:
        ConfigRefused: the history no longer has an old version.
    """
    changes = []
    for each in items:
        command: PublishConfig | RemoveConfig = RemoveConfig(*each.key, user, ip)
        if each.operation != "I":
            if (event := hub.configs.history_event(each.event_id)) is None:
                raise ConfigRefused(f"the history of {'/'.join(each.key)} has expired")
            command = republish(each.key, event.config, hub.configs.get(*each.key), user, ip)
        changes.append(ConfigChange(command, each.revision))
    return changes
