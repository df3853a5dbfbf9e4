"""Builds the one command that takes a change back, or finds what prevents that."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from nacos_core.common.names import Key
from nacos_core.common.wording import Message, action
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX
from nacos_core.domain.config.contents import NO_CONTENT_MD5
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.errors import ConfigRefused, WordedError
from nacos_core.features.changes.list.model import Change, Item
from nacos_core.features.changes.review.bases import list_ended_releases
from nacos_core.features.changes.rollouts.commands import AbortRollout
from nacos_core.features.changes.store.records import ConfigItem, InstanceItems
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config import change_sets
from nacos_core.features.config.change_sets import ApplyChanges, UndoChange, revision_of
from nacos_core.features.config.gray_commands import PublishGray, PublishGrayTemplate, RemoveGray
from nacos_core.features.config.releases import find_release
from nacos_core.features.naming.instance_log import EDITS_COUNT_MAX, RestoreInstances, read_edits
from nacos_core.features.naming.shares import SetShare, ShareEdit, Shares
from nacos_core.features.values.changes import build_reversal
from nacos_core.features.values.state import Values
from nacos_core.replication.commands import Command
from nacos_core.results.changes import Code

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, GrayView, HistoryEvent
    from nacos_core.replication.state_machine import StateMachine


NAMED_COUNT_MAX: Final = 10
_WITHOUT_EFFECT: Final = {
    **dict.fromkeys(("draft", "open", "scheduled"), "it is not applied yet, so withdraw or reject it"),
    **dict.fromkeys(("rejected", "withdrawn"), "it was never applied"),
    **dict.fromkeys(("taken-back", "aborted"), "it has never become the formal version"),
}


class Obstacle(WordedError):
    """A change cannot be taken back now."""

    def __init__(
        self, code: Code, change: Change, why: Message, names: Sequence[str] = (), remedy: Message = ""
    ) -> None:
        more = f" and {len(names) - NAMED_COUNT_MAX} more" if len(names) > NAMED_COUNT_MAX else ""
        self.code, self.names = code, list(names[:NAMED_COUNT_MAX])
        listed = f": {', '.join(self.names)}{more}" if names else ""
        super().__init__(t"{change.id} cannot be taken back: {why}{listed}{remedy}")


class Undo:
    """The undoing of one change by a user. The caller adds all items of the change, and then builds the command."""

    def __init__(self, state: StateMachine, change: Change, user: str | None, ip: str | None, message: str) -> None:
        self._state, self._configs, self._change = state, state.hub.configs, change
        self._user, self._ip, self._message = user, ip, message or f"take back {change.id}"
        self._items: list[Item] = []
        self._events: dict[Key, list[HistoryEvent]] = {}
        self._expired: list[str] = []
        self._count = 0
        self.merged: list[Key] = []
        """The configurations in which it takes back only its keys, because others have changed since."""
        self.changed_again: list[str] = []
        """Those of its keys that a later change has set too."""

    def add(self, item: Item) -> None:
        """Add an item of the change."""
        self._count += 1
        if self._count > CHANGES_COUNT_MAX:
            return
        self._items.append(item)
        if (event := self._configs.history_event(item.event_id)) is not None:
            self._events.setdefault(item.key, []).append(event)
        else:
            self._expired.append("/".join(item.key))

    def build(self) -> Command:
        """Return the command. That of configurations and values is an apply, which ``check_outdated`` concerns.

        Raises:
            Obstacle: the change cannot be taken back.
        """
        change, record = self._change, self._change.record
        if why := _WITHOUT_EFFECT.get(record.state):
            raise Obstacle("no-effect", change, why)
        if record.instances is not None:
            return self._restore_instances(record.instances)
        if change.rollout is not None and record.is_open:
            return AbortRollout(change.rollout.key, change.rollout.id, self._user)
        if any(each.type == "resource" for each in self._items):
            raise Obstacle("unsupported", change, t"it is a change of the AI registry, so use {action('ai')}")
        if self._count > CHANGES_COUNT_MAX:
            why = f"it has {self._count} configurations, and one step changes at most {CHANGES_COUNT_MAX}"
            raise Obstacle("too-large", change, why)
        if change.kind != "rollout" and any(each.release for each in self._items):
            return self._restore_release()
        command = self._undo_apply() if record.apply_number else self._undo_events()
        try:
            command.check_limits()
        except ConfigRefused:
            why = f"its old versions exceed the {change_sets.CHANGES_BYTES_MAX >> 20} MiB of one step"
            raise Obstacle("too-large", change, why) from None
        self.check_outdated(list_ended_releases(self._state, command))
        return command

    def check_outdated(self, names: Sequence[str]) -> None:
        """Raise ``Obstacle`` if anything is named as changed since."""
        if names and (by := self._change.undone_by):
            raise Obstacle("undone", self._change, f"{by.id} has done that already", names)
        if names:
            keys = ", ".join(list(dict.fromkeys(self.changed_again))[:NAMED_COUNT_MAX])
            remedy = (
                t". A later change has set {keys} again: take that one back first, or use {action('config key set')}"
            )
            raise Obstacle("changed", self._change, "this has changed since", names, remedy if keys else "")

    def find_versions(self, key: Key) -> tuple[ConfigView, ConfigView] | None:
        """Return the formal versions of a configuration before and after the change, if it has had both."""
        events = sorted((each for each in self._events.get(key, ()) if each.gray is None), key=lambda each: each.id)
        if not events or events[0].operation == "I" or events[-1].updated is None:
            return None
        return events[0].config, events[-1].updated

    def _undo_apply(self) -> ApplyChanges:
        state, record = self._state, self._change.record
        number = record.apply_number
        try:
            values = [build_reversal(state[Values], state[ChangeStore], each, number) for each in record.values]
            changes = change_sets.build_reversals(state.hub, record.configs, self._user, self._ip)
        except ConfigRefused as error:
            raise Obstacle("expired", self._change, str(error)) from None
        return change_sets.add_values(ApplyChanges(changes, self._message, self._user, undoes=number), values)

    def _undo_events(self) -> ApplyChanges:
        change = self._change
        if change.kind == "rollout" and self._items[0].release:
            why = "its own publication is not in the history: it has expired, or somebody else has made it"
            raise Obstacle("expired", change, why)
        if self._expired or (change.kind != "rollout" and not self._has_all_events()):
            raise Obstacle("expired", change, "its history has expired, at least in part", self._expired)
        applied = []
        for key, events in self._events.items():
            first, last = min(events, key=lambda each: each.id), max(events, key=lambda each: each.id)
            applied.append(ConfigItem(key, first.operation, first.id, revision_of(last.updated)))
        changes = change_sets.build_reversals(self._state.hub, applied, self._user, self._ip)
        return UndoChange(changes, self._message, self._user, change_id=change.record.released_id)

    def _has_all_events(self) -> bool:
        """Return whether the history has all events. Otherwise the items that they named would be left out."""
        ids = (id for first, last in self._change.record.ranges for id in range(first, last + 1))
        return self._change.request is not None or all(self._configs.history_event(id) for id in ids)

    def _restore_release(self) -> PublishGray | RemoveGray:
        change, item = self._change, self._items[0]
        if self._count > 1 or (item.release == RELEASE and item.operation != "I"):
            raise Obstacle("unsupported", change, t"publish its gray releases again with {action('config gray')}")
        # The last event of a promotion or a removal alone would look like the stop of a release.
        if self._expired or not self._has_all_events():
            raise Obstacle("expired", change, "its history has expired")
        (event,), release = self._events[item.key], find_release(self._configs, item.key, item.release)
        is_same = release is None if item.operation == "D" else _is_result_of(event, release)
        self.check_outdated([] if is_same else [f"the gray release {item.release} of {'/'.join(item.key)}"])
        if item.operation == "I":
            return RemoveGray(*item.key, item.release, self._user, self._ip, self._message)
        return self._publish_again(item, event, release)

    def _find_former_terms(self, item: Item, event: HistoryEvent) -> tuple[str, int, str, str]:
        """Return name, priority, kind and rule of a gray release before an event."""
        if item.operation == "D" and event.gray is not None:
            return event.gray
        # Any other event has the terms after its change, so the former ones are in the event just before it.
        earlier = self._configs.history_event_before(*item.key, event.id)
        if earlier is None or earlier.gray is None or revision_of(earlier.updated) != revision_of(event.config):
            why = t"the history of its gray release has expired, so set the former terms with {action('config gray')}"
            raise Obstacle("expired", self._change, why)
        return earlier.gray

    def _publish_again(self, item: Item, event: HistoryEvent, release: GrayView | None) -> PublishGray:
        """Return the command that replaces the present release by the one before an event."""
        old, (name, priority, kind, rule) = event.config, self._find_former_terms(item, event)
        return (PublishGrayTemplate if old.values else PublishGray)(
            *item.key,
            name,
            priority,
            kind,
            rule,
            old.content,
            old.type,
            cas_md5=release.config.md5 if release else NO_CONTENT_MD5,
            encrypted_data_key=old.encrypted_data_key,
            application=old.application,
            source_user=self._user,
            source_ip=self._ip,
            message=self._message,
        )

    def _restore_instances(self, items: InstanceItems) -> RestoreInstances | SetShare:
        change, naming, edits = self._change, self._state.hub.naming, read_edits(items)
        number = change.record.instance_number
        if isinstance(edits, ShareEdit):
            if self._state[Shares].current.get(items.service) != edits.after:
                self.check_outdated([f"the share of {items.service[2]}"])
            return SetShare(items.service, edits.before, self._user, self._message, number, edits.after)
        if not items.is_complete:
            raise Obstacle("too-large", change, f"it has changed more than {EDITS_COUNT_MAX} instances")
        if not edits:
            raise Obstacle("unsupported", change, t"set the minimum again with {action('naming nearest')}")
        if edits[0].after is None and edits[0].registration is None:
            raise Obstacle("unsupported", change, "only its application can register an ephemeral instance again")
        command = RestoreInstances(self._user, self._message, number, items.service, edits)
        self.check_outdated(list(command.find_outdated(naming)))
        return command


def _is_result_of(event: HistoryEvent, release: GrayView | None) -> bool:
    """Return whether a gray release has the content and the terms that an event has given it."""
    if release is None:
        return False
    terms = release.name, release.priority, release.kind, release.rule
    return revision_of(release.config) == revision_of(event.updated) and terms == event.gray
