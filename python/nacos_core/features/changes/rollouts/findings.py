"""Compares the clients of a rollout with those at the start of its round (docs/reference/rollouts.md)."""

from collections import Counter
from collections.abc import Container, Iterable, Sequence
from math import sqrt
from typing import Final, Literal, TypeAlias, get_args

import msgspec

from nacos_core.common.printable import to_line
from nacos_core.features.changes.rollouts.cohorts import Cohort, add_names
from nacos_core.features.changes.rollouts.reasons import join_reasons, say, verbatim, with_examples
from nacos_core.features.changes.rollouts.state import Rollout, Tally
from nacos_core.features.changes.rollouts.survey import ADDRESS_CHARACTERS_MAX, Address, Survey
from nacos_core.features.changes.store.reasons import NO_REASON, Reason

CALM_SHARE: Final = 0.1
"""If a larger share of the other addresses has troubles, a step with troubles does not pass."""
_DEVIATIONS_COUNT: Final = 3
"""Standard deviations by which the step must be worse than the others, so that it is no chance."""
_NAMED_COUNT: Final = 3

Trouble: TypeAlias = Literal["gone", "interrupted", "unhealthy", "behind"]
"""Each is also the code of its phrase."""


class _Comparison(msgspec.Struct, frozen=True):
    """The canaries of one cohort, and its control group."""

    cohort: Cohort | None
    """None: all addresses."""
    canaries: list[str]
    selected: Tally
    others: Tally


class Findings:
    """The troubles of the watched addresses.

    A member that was restarted, removed, paused or down has disturbed its clients. They may reconnect, and count as
    gone only if they stay away although others have returned. Nothing is known about the clients of a silent
    member.

    Args:
        is_recovering: the disturbance is recent.
    """

    def __init__(self, rollout: Rollout, survey: Survey, *, is_recovering: bool) -> None:
        self._rollout = rollout
        self.troubles: dict[str, Trouble] = {}
        self.unknown_count = 0
        """Addresses that cannot be judged because of their member."""
        self.lacks_canaries = False
        """Some of these have the new version."""
        self.sick: list[str] = []
        """Addresses whose instances fail for the first time in this round."""
        disturbing = find_disturbing(rollout, survey)
        self._is_disturbed = bool(disturbing)
        self._disturbed_mask = _mask_of(rollout, disturbing)
        self._silent_mask = _mask_of(rollout, survey.silent)
        # An instance may be registered at another member than the one that its application listens to.
        self._are_instances_known = not self._silent_mask and not is_recovering
        self._earlier_sick = set(rollout.sick)
        self._rejections = survey.rejections
        pairs = self._pair_addresses(survey)
        have_returned = any(old.members & self._disturbed_mask and new.listeners_count for old, new in pairs)
        self._may_still_return = is_recovering or not have_returned
        current_count = sum(each.current_count for each in survey.addresses.values())
        sizes = {(each.config, each.service): len(each.ips) for each in survey.cohorts}
        self.are_cohorts_whole = all(
            sizes.get((it.config, it.service), 0) >= it.addresses_count for it in rollout.cohorts
        )
        is_whole = self.are_cohorts_whole and current_count >= rollout.baseline.listeners_count
        self.are_replaced = 1 < rollout.step == len(rollout.steps) and is_whole
        """New clients run with the new version in place of those that are gone, as during a deployment. This counts
        only in the last step: it has no control group, and earlier steps have shown that the change ends no client."""
        self._is_canary: dict[str, bool] = {}
        """For each address that can be judged."""
        for old, new in pairs:
            self._judge(old, new)
        self._whole = self._compare(None, self._is_canary)
        self.selected, self.others = self._whole.selected, self._whole.others
        self.canaries = set(self._whole.canaries)
        finished_count = len({ip for ip, _ in survey.finished} - self.canaries)
        self.watched = msgspec.structs.replace(self.selected, count=self.selected.count + finished_count)
        """``selected`` with the addresses whose clients have applied the version and ended. They decide nothing."""
        self._comparisons = [self._whole]
        if len(rollout.cohorts) > 1:
            self._comparisons = [self._compare(each, each.ips) for each in rollout.cohorts]

    def _pair_addresses(self, survey: Survey) -> list[tuple[Address, Address]]:
        """Return the old and the new state of each address, without the clients that have ended in order."""
        pairs, has_listeners = [], survey.listeners_count > 0
        for whole in self._rollout.baseline.addresses:
            new = survey.addresses.get(whole.ip) or Address(whole.ip, 0)
            old = _omit_departed(whole, new, survey.departed)
            if old.healthy_count < whole.healthy_count:  # a program deregisters before it ends
                self._earlier_sick.discard(old.ip)
            is_vacant = old is not whole and not (old.listeners_count or new.listeners_count or new.healthy_count)
            # A vacant address tests nothing any more. Its verdict counts only if no other client can take its place.
            if not is_vacant or (not has_listeners and old.ip in survey.applied):
                pairs.append((old, new))
        return pairs

    def _judge(self, old: Address, new: Address) -> None:
        """Record the trouble of an address, from its state in the baseline and in the survey."""
        if _is_in_other_release(old, new):
            return
        is_canary = self._rollout.share.selects(old.position)
        if self._is_unknown(old, new):
            self.unknown_count += 1
            self.lacks_canaries |= is_canary
            return
        self._is_canary[old.ip] = is_canary
        if old.ip in self._rejections:  # the evidence counts it
            return
        if _is_unhealthy(old, new) and self._are_instances_known and old.ip not in self._earlier_sick:
            self.sick.append(old.ip)
        if trouble := self._find_trouble(old, new):
            self.troubles[old.ip] = trouble

    def _compare(self, cohort: Cohort | None, ips: Iterable[str]) -> _Comparison:
        def tally(group: list[str]) -> Tally:
            return Tally(len(group), **Counter[str](self.troubles[ip] for ip in group if ip in self.troubles))

        canaries, others = ([ip for ip in ips if self._is_canary.get(ip) is side] for side in (True, False))
        return _Comparison(cohort, canaries, tally(canaries), tally(others))

    def _is_unknown(self, old: Address, new: Address) -> bool:
        """Return whether the state of a member may explain why an address has lost listeners or instances."""
        if not _is_gone(old, new):
            return _is_unhealthy(old, new) and not self._are_instances_known
        if old.members & self._silent_mask:
            return True
        return bool(old.members & self._disturbed_mask) and self._may_still_return

    def _find_trouble(self, old: Address, new: Address) -> Trouble | None:
        if _is_gone(old, new):
            return "gone"
        has_reconnected = new.has_broken_poll or not set(old.connections).issubset(new.connections)
        is_excused = old.members & (self._disturbed_mask | self._silent_mask)
        if has_reconnected and not is_excused:
            return "interrupted"
        if _is_unhealthy(old, new) or (old.ip in self._earlier_sick and not self._is_disturbed):
            return "unhealthy"
        if new.current_count < old.current_count:
            return "behind"
        return None

    def _find_share(self, of: _Comparison) -> float:
        """Return the share of the addresses that has troubles without the new version."""
        if of.others.count:
            return of.others.failed / of.others.count
        usual = self._rollout.usual
        return usual.failed / usual.count if 0 < usual.failed <= usual.count * CALM_SHARE else 0

    def _is_well(self, of: _Comparison) -> bool:
        failed_count, share = of.selected.failed, self._find_share(of)
        accepted_count = _count_accepted(of.selected.count, share, self._rollout.tolerance_percent)
        return not failed_count or (failed_count <= accepted_count and share <= CALM_SHARE)

    def _is_worse(self, of: _Comparison, *, is_due: bool) -> bool:
        failed_count = of.selected.failed - (0 if is_due else of.selected.behind)
        failed_count -= of.selected.gone if self.are_replaced else 0
        return is_clearly_worse(failed_count, of.selected.count, self._find_share(of), self._rollout.tolerance_percent)

    @property
    def is_well(self) -> bool:
        """Whether the canaries of each cohort are as healthy as its others, and these allow a comparison."""
        return all(map(self._is_well, self._comparisons))

    @property
    def is_calm(self) -> bool:
        """Whether few addresses with the old version are gone in each cohort."""
        return all(each.others.gone <= each.others.count * CALM_SHARE for each in self._comparisons)

    def is_worse(self, *, is_due: bool) -> bool:
        """Return whether the canaries of a cohort are clearly worse. They may lack their version until it is due."""
        return any(self._is_worse(each, is_due=is_due) for each in self._comparisons)

    def explain(self, *, is_due: bool = True) -> Reason:
        """Return the troubles of the worst cohort, and the names of all that have failed."""
        failed = [each for each in self._comparisons if self._is_worse(each, is_due=is_due)]
        failed = failed or [each for each in self._comparisons if not self._is_well(each)] or [self._whole]
        failed.sort(key=lambda each: (-each.selected.failed, each.selected.count))
        return add_names(self._list_troubles(failed[0]), [each.cohort for each in failed if each.cohort])

    def _list_troubles(self, of: _Comparison) -> Reason:
        """Return how many canaries have each trouble, and how many of the others have any."""
        counted = []
        for trouble in get_args(Trouble):
            ips = [ip for ip in of.canaries if self.troubles.get(ip) == trouble]
            if ips:
                counted.append(with_examples(say(trouble, count=len(ips), total=of.selected.count), name_some(ips)))
        others = say("others", count=of.others.failed, total=of.others.count) if of.others.count else NO_REASON
        return join_reasons(join_reasons(*counted, separator=verbatim(", ")), others)

    def add_cohorts(self, finding: Reason, ips: Iterable[str]) -> Reason:
        """Return a finding with the names of the cohorts of its addresses."""
        named = set(ips)
        cohorts = (each.cohort for each in self._comparisons if each.cohort)
        return add_names(finding, [each for each in cohorts if not named.isdisjoint(each.ips)])


def place_in_step(rollout: Rollout, finding: Reason) -> Reason:
    """Return a finding together with the present step."""
    return say("in-step", percent=rollout.steps[rollout.step - 1]) + finding


def name_some(names: Sequence[str]) -> str:
    """Return the first few addresses of a list. Clients choose them, so they may contain anything."""
    named = ", ".join(to_line(each[:ADDRESS_CHARACTERS_MAX]) for each in names[:_NAMED_COUNT])
    return named + (", ..." if len(names) > _NAMED_COUNT else "")


def is_clearly_worse(failed_count: int, count: int, share: float, tolerance_percent: int) -> bool:
    """Return whether so many failures are no chance, if a ``share`` fails without the new version."""
    chance = _DEVIATIONS_COUNT * sqrt(count * share * (1 - share))
    return failed_count > _count_accepted(count, share, tolerance_percent) + chance


def _count_accepted(count: int, share: float, tolerance_percent: int) -> float:
    return count * (share + tolerance_percent / 100) + 1e-9  # for rounding errors


def _omit_departed(old: Address, new: Address, departed: Container[int]) -> Address:
    """Return an address of the baseline without the clients that have ended in order, and without their instances."""
    kept = [each for each in old.connections if each not in departed]
    if not (count := len(old.connections) - len(kept)):
        return old
    listeners_count, current_count = old.listeners_count - count, max(old.current_count - count, 0)
    # Nobody knows whose instance has left. The address of a worker that was replaced must keep its instances.
    unreplaced_count = min(count, max(old.listeners_count - new.listeners_count, 0))
    healthy_count = old.healthy_count - unreplaced_count if listeners_count or new.listeners_count else 0
    return msgspec.structs.replace(
        old,
        connections=kept,
        listeners_count=listeners_count,
        current_count=current_count,
        healthy_count=min(old.healthy_count, max(healthy_count, new.healthy_count)),
    )


def _is_gone(old: Address, new: Address) -> bool:
    return new.listeners_count < old.listeners_count


def _is_unhealthy(old: Address, new: Address) -> bool:
    return new.healthy_count < old.healthy_count


def _is_in_other_release(old: Address, new: Address) -> bool:
    """Return whether the missing listeners of an address have moved to another gray release."""
    return _is_gone(old, new) and new.listeners_count + new.unjudged_count >= old.listeners_count + old.unjudged_count


def _mask_of(rollout: Rollout, node_ids: Container[str]) -> int:
    """Return members in the form of ``Address.members``."""
    return sum(1 << place for place, each in enumerate(rollout.baseline.members) if each in node_ids)


def find_disturbing(rollout: Rollout, survey: Survey) -> set[str]:
    """Return the members that were restarted, removed or down in this round, or that report a disturbance."""
    members = rollout.baseline.members.items()
    changed = {each for each, old in members if each not in survey.silent and survey.members.get(each) != old}
    down = {each for each, _ in members if each in survey.down or each in rollout.unsteady}
    return changed | down | survey.disturbed
