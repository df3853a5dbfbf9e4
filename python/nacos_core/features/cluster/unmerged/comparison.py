"""Reads the versions of items and the access in a state, and compares kept changes with them."""

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core._core import ConfigView
from nacos_core.consensus.raft.eras import Takeover
from nacos_core.domain.accounts import RESTRICTIONS
from nacos_core.features.access.state import Enforcement
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.cluster.unmerged.lists import Grant, Grants, Item, KeptChange, Mark
from nacos_core.features.config.releases import find_release
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.features.values.state import Values, reference_of
from nacos_core.replication.commands import encode, md5
from nacos_core.replication.log_time import LogTime
from nacos_core.results.cluster import Now

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


_PAGE_COUNT: Final = 8
_UNCERTAIN: Final = "uncertain: it may instead be new since the promotion"


class Edit(NamedTuple):
    """One change of an item."""

    mark: Mark
    user: str | None = None
    message: str = ""


def read_edits(state: StateMachine, item: Item) -> Iterator[Edit]:
    """Yield the changes of an item that a state remembers, the newest first."""
    if item.kind != "value":
        yield from _read_config_edits(state, item)
    elif (value := state[Values].remembered(reference_of(item.key[0], item.key[2]))) is not None:
        for each in value.versions:
            digest = "" if each.text is None else md5(encode((each.text, value.is_secret, each.shared_with)))
            yield Edit(Mark(each.revision, each.changed_ms, digest), each.user, each.message)


def _read_config_edits(state: StateMachine, item: Item) -> Iterator[Edit]:
    configs, read_count, has_event = state.hub.configs, 0, False
    while events := configs.history(*item.key, read_count, _PAGE_COUNT)[1]:
        read_count += len(events)
        for event in events:
            if (event.gray[0] if event.gray else "") == item.release:
                has_event = True
                mark = Mark(event.id, event.stamped_ms, _digest_view(event.updated, event.gray))
                yield Edit(mark, event.source_user, event.message)
    if has_event:
        return
    config, rule = None if item.release else configs.get(*item.key), None
    if item.release and (gray := find_release(configs, item.key, item.release)) is not None:
        config, rule = gray.config, (gray.name, gray.priority, gray.kind, gray.rule)
    if config is not None:  # the history has dropped its event
        yield Edit(Mark(0, config.last_modified_ms, _digest_view(config, rule)), config.source_user)


def _digest_view(config: ConfigView | None, rule: object) -> str:
    if config is None:
        return ""
    return digest_config(config.md5, config.type, config.encrypted_data_key, config.attributes(), rule)


def digest_config(
    content_md5: str, type: str, data_key: str, attributes: Mapping[str, str | None], rule: object = None
) -> str:
    """Return the ``Mark.digest`` of a configuration, or with a rule that of a gray release."""
    return md5(encode((content_md5, type, data_key, sorted(each for each in attributes.items() if each[1]), rule)))


def find_earliest_date(time: LogTime, stamp_ms: int) -> int:
    """Return the earliest time that a write with this stamp or a later one has got, whatever the clocks have done."""
    dates, shift_ms = [], time.shift_ms
    for leap in reversed(time.leaps):
        if leap.stamp_ms >= stamp_ms:
            dates.append(leap.stamp_ms + shift_ms)
            shift_ms -= leap.by_ms
    return min([stamp_ms + shift_ms, *dates])


def is_shared(state: StateMachine, change: KeptChange) -> bool:
    """Return whether the cluster has had this very change. A member keeps too many if it cannot locate the fork."""
    if change.item is None:
        return False
    own = change.marks[0]
    return own == next((each.mark for each in read_edits(state, change.item) if each.mark.number <= own.number), None)


class Comparison:
    """Compares the last kept change of each thing with the state of the cluster."""

    def __init__(self, state: StateMachine, takeovers: Sequence[Takeover], changes: Sequence[KeptChange]) -> None:
        self._state, self._takeovers = state, takeovers
        self._by_item = {each.item: each for each in changes}
        self._new_namespaces = {each.object for each in changes if each.action == "namespace.create"}

    def judge(self, change: KeptChange) -> Now:
        """Return "differs" only if repeating the change reverts nothing; an empty text if it has no history."""
        if (item := change.item) is None:
            return ""
        present = next((each.mark for each in read_edits(self._state, item)), None)
        if change.marks:
            is_equal = change.marks[0].digest == (present.digest if present else "")
        else:
            is_equal = change.md5 == self._state.hub.configs.md5(*item.key)
        if is_equal:
            return "equal"
        return "conflict" if self._has_changed(change, present) or self._lacks_basis(change, item) else "differs"

    def _has_changed(self, change: KeptChange, present: Mark | None) -> bool:
        if present is None:
            return change.has_existed  # it was removed, and its history has expired
        if present in change.marks:
            return False
        time, stamp_ms = self._state[LogTime], change.fork_stamp_ms
        if stamp_ms is None:
            stamps = (each.stamp_ms for each in self._takeovers if time.date(each.stamp_ms) <= change.time_ms)
            stamp_ms = max(stamps, default=0)
        return present.time_ms > find_earliest_date(time, stamp_ms)

    def _lacks_basis(self, change: KeptChange, item: Item) -> bool:
        """Return whether the cluster has removed the namespace of an item, or a value that it needs."""
        namespace = item.key[0]
        is_missing = change.has_namespace and self._state[Namespaces].get(namespace) is None
        if is_missing and f"namespace {namespace}" not in self._new_namespaces:
            return True
        return not all(self._will_have(each, namespace) for each in change.references)

    def _will_have(self, item: Item, namespace: str) -> bool:
        value = self._state[Values].get(reference_of(item.key[0], item.key[2]))
        if value is not None and value.is_known_in(namespace):
            return True
        return item in self._by_item and self.judge(self._by_item[item]) == "differs"


def list_grants(state: StateMachine) -> Iterator[Grant]:
    """Yield all access that a state allows, and its lasting restrictions."""
    accounts = state[Accounts]
    for user in accounts.users():
        yield Grant("user.remove", f"user {user}")
        yield Grant("user.password", f"user {user}", digest=accounts.fingerprint(user))
    for token in accounts.tokens:
        yield Grant("token.remove", f"token {token.name}", digest=md5(token.digest))
    for role, user in accounts.bindings():
        yield Grant("role.unbind", f"role {role}", f"user {user}")
    for each in accounts.permissions():
        yield Grant("permission.remove", f"role {each.role}", f"{each.action} {each.resource}")
    yield from (Grant("user.disable", f"user {user}") for user in sorted(accounts.disabled))
    yield from (Grant("role.limit", f"role {role}", networks) for role, networks in accounts.role_networks().items())
    yield from (Grant("access.enforce", f"namespace {each}") for each in sorted(state[Enforcement].namespaces))


def infer_revocations(state: StateMachine, former: Grants, known: Sequence[KeptChange]) -> Iterator[KeptChange]:
    """Yield a change for each access that the cluster allows and the former primary did not, unless it is known."""
    present, before = set(list_grants(state)), set(former.allowed)
    surplus = {each for each in present - before if each.action not in RESTRICTIONS}
    surplus |= {each for each in before - present if each.action in RESTRICTIONS}
    named = {(each.action, each.object, each.detail) for each in known}
    for each in sorted(surplus):
        is_of_removed_user = each.action == "user.password" and Grant("user.remove", each.object) in surplus
        if not is_of_removed_user and (each.action, each.object, each.detail) not in named:
            yield KeptChange(former.time_ms, each.action, each.object, f"{each.detail} ({_UNCERTAIN})".lstrip())
