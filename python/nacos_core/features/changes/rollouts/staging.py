"""A set of changes while it is rolled out: each new finished content is a gray release, and all have the same rule.

The set itself is applied at the end. Until then no value and no formal version changes, so taking it back only removes
the releases.
"""

from typing import TYPE_CHECKING, Final, TypeAlias

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.rollouts.reasons import say
from nacos_core.features.changes.rollouts.survey import Share
from nacos_core.features.changes.store.reasons import Reason
from nacos_core.features.config.change_sets import ApplyChanges, ApplyWithValues, UndoChange, revision_of
from nacos_core.features.config.folders import ApplyFolder
from nacos_core.features.config.gray_commands import PublishGray, PublishGrayTemplate
from nacos_core.features.config.refills import Refill
from nacos_core.features.config.releases import STEP, is_step
from nacos_core.features.values.filling import Filling
from nacos_core.features.values.state import Values

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

STAGED_COUNT_MAX: Final = 500
"""Configurations of one rollout. Each member lists their listeners every second."""

type AnyApply = ApplyChanges | ApplyWithValues | ApplyFolder | UndoChange
Release: TypeAlias = tuple[PublishGray, Filling | None]


class Staged(msgspec.Struct, frozen=True, array_like=True):
    """The set of an active rollout, and the state from which it has started."""

    apply: AnyApply
    revisions: list[tuple[Key, str]]
    """Of the formal versions that have a release."""
    value_revisions: dict[str, int]
    """Of the values in these releases, by their references."""

    @property
    def keys(self) -> list[Key]:
        """The configurations that have a release."""
        return [key for key, _ in self.revisions]

    def find_interference(self, state: StateMachine) -> Reason | None:
        """Return what somebody else has changed, so that the clients no longer test what would be applied."""
        configs = state.hub.configs
        for key, revision in (*self.revisions, *((each.command.key, each.base) for each in self.apply.changes)):
            if revision_of(configs.get(*key)) != revision:
                return say("changed", name=f"{key[1]}/{key[2]}")
        for key in self.keys:
            if not is_step(configs, key, RELEASE):
                return say("other-release-ended", name=f"{key[1]}/{key[2]}")
        for reference, number in self.value_revisions.items():
            if state[Values].find_revision(reference) != number:
                return say("value-changed", name=reference)
        known = set(self.keys)
        for each in self.apply.find_refills(state):  # a new template would get the value without any step
            if not each.release and each.key not in known:
                return say("value-used", name=f"{each.group}/{each.data_id}")
        return None


def build_rule(first: Key, share: Share) -> str:
    """Return the rule of all releases. Clients have the positions that they have for the first configuration."""
    return f"{share} {first[1]}/{first[2]}"


def build_releases(state: StateMachine, apply: ApplyChanges) -> list[Release]:
    """Return a release for each formal version whose clients a set gives a content. They select no client yet.

    Raises:
        CommandRefused: there are none or too many, or a template cannot be filled in.
    """
    configs, releases = state.hub.configs, list[Release]()
    for edit, filling in apply.fill_all(state):
        if (isinstance(edit, Refill) and edit.release) or (new := edit.new_version(configs)) is None:
            continue
        if len(releases) == STAGED_COUNT_MAX:
            remedy = "split the change, or make it without steps"
            raise CommandRefused(f"a rollout changes at most {STAGED_COUNT_MAX} configurations: {remedy}")
        release = (PublishGrayTemplate if new.is_template else PublishGray)(
            *edit.key,
            name=RELEASE,
            priority=0,
            kind=STEP,
            rule=build_rule(releases[0][0].key if releases else edit.key, Share()),
            content=new.content,
            type=new.type,
            encrypted_data_key=new.encrypted_data_key,
            source_user=apply.source_user,
            source_ip=getattr(edit, "source_ip", None),
            message=apply.message,
        )
        releases.append((release, filling))
    if not releases:
        why = "it gives no configuration a new content, and removals take effect only at the end"
        raise CommandRefused(f"there is nothing to roll out: {why}. Make the change without steps")
    return releases


def stage(state: StateMachine, apply: AnyApply, releases: list[Release], now_ms: int) -> Staged:
    """Store the releases of a set. The caller has checked that none is refused."""
    configs, after_id = state.hub.configs, state.hub.configs.last_event_id
    for release, filling in releases:
        outcome = release.store(state, now_ms, filling)
        assert isinstance(outcome, str), f"the release of {release.key} was checked, but got {outcome}"
    if apply.message:
        configs.annotate(after_id, apply.message)
    state[Values].note_tried(each.build_value(state[Values]) for each in apply.values)
    references = {each.reference for each in apply.values}
    references.update(each for _, filling in releases if filling for each in filling.references)
    return Staged(
        apply,
        [(release.key, revision_of(configs.get(*release.key))) for release, _ in releases],
        {each: state[Values].find_revision(each) for each in sorted(references)},
    )


def widen(state: StateMachine, staged: Staged, share: Share) -> None:
    """Give the releases to a share of the addresses, all in the same entry of the log."""
    keys = staged.keys
    for key in keys:
        state.hub.configs.move_gray(key, RELEASE, STEP, build_rule(keys[0], share))
        state.note_gray(key)


def check_room(state: StateMachine, key: Key) -> None:
    """Raise ``CommandRefused`` if the gray releases of a configuration leave no room for that of a rollout."""
    from nacos_core._core import GRAYS_PER_CONFIG_COUNT_MAX  # commands load this module without the core

    releases = state.hub.configs.grays(*key)
    for each in releases:
        if each.name == RELEASE or (each.priority == 0 and each.name > RELEASE):
            text = "stop it, or publish it with another name and a priority above 0"
            raise CommandRefused(f"the rollout would replace the gray release {each.name} for its clients: {text}")
    if len(releases) >= GRAYS_PER_CONFIG_COUNT_MAX:
        raise CommandRefused(f"{key[2]} has {len(releases)} gray releases, which is the maximum: stop one")
