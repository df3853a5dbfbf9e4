"""Chooses the canaries of a step: each cohort gets some, and keeps others on the old version until the last step."""

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from math import ceil

import msgspec

from nacos_core.features.changes.rollouts.cohorts import Cohort, drop_covered, narrow
from nacos_core.features.changes.rollouts.reasons import say, with_cause
from nacos_core.features.changes.rollouts.survey import POSITIONS_COUNT, Address, Share, Survey
from nacos_core.features.changes.store.reasons import NO_REASON, Reason


class Choice(msgspec.Struct, frozen=True):
    """The clients of a step."""

    share: Share
    overreach: Reason = NO_REASON
    """Why a person must allow it."""
    last: Sequence[Cohort] = ()
    """The cohorts without a canary."""


def choose(before: Share, survey: Survey, percent: int) -> Choice:
    """Return the clients of a step. Those that ``before`` selects keep the new version."""
    addresses = survey.find_usable()
    threshold, overreach = _choose_threshold(before.threshold, addresses, percent)
    cohorts = narrow(survey.cohorts, {each.ip for each in addresses})
    if percent == 100:
        return Choice(Share(threshold))
    if not cohorts:
        return Choice(Share(threshold), overreach)

    chosen = _Split(cohorts, addresses, before.selects).select(percent)
    last = [each for each in cohorts if not _has_canary(each, chosen, survey)]
    if not chosen:
        share = Share(POSITIONS_COUNT if len(addresses) > 1 else threshold)
        return Choice(share, overreach or say("inseparable"), last)
    exceptions = _find_exceptions(threshold, chosen, before, survey)
    # The warning is about the threshold alone, and the exceptions have corrected that.
    return Choice(Share(threshold, exceptions), NO_REASON if exceptions else overreach, last)


def _has_canary(cohort: Cohort, chosen: set[int], survey: Survey) -> bool:
    return any(survey.addresses[ip].position in chosen for ip in cohort.ips)


def _find_exceptions(threshold: int, chosen: set[int], before: Share, survey: Survey) -> tuple[int, ...]:
    """Return the known positions that the threshold alone would put on the wrong side."""
    exceptions = []
    for position in sorted({*before.exceptions, *(each.position for each in survey.addresses.values())}):
        gets_new_version = position in chosen or before.selects(position)
        if gets_new_version != (position < threshold):
            exceptions.append(position)
    return tuple(exceptions)


def are_all_single(survey: Survey) -> bool:
    """Return whether steps can protect nobody, because each configuration has one client or one instance."""
    cohorts = survey.cohorts
    are_unsplit = all(len(each.ips) == 1 for each in cohorts)
    return bool(cohorts) and are_unsplit and all(each.size == 1 for each in drop_covered(cohorts))


class _Split:
    """Chooses positions instead of addresses, because a rule cannot tell the addresses of one position apart.

    A group is the positions of a cohort. Groups overlap if services share machines. Each group needs a canary, and
    must keep one position on the old version.

    Args:
        is_chosen: whether an earlier step has given a position the new version.
    """

    def __init__(
        self, cohorts: Iterable[Cohort], addresses: Sequence[Address], is_chosen: Callable[[int], bool]
    ) -> None:
        self._listeners_counts = Counter[int]()
        for each in addresses:
            self._listeners_counts[each.position] += each.listeners_count
        groups = _list_groups(cohorts, addresses)
        self._singles = {group[0] for group in groups if len(group) == 1}
        """The positions that are a whole cohort. As a canary, such a cohort would have no control group."""
        self._groups = [each for each in groups if len(each) > 1]
        self._chosen = set(filter(is_chosen, self._listeners_counts))
        self._old = [set(group) - self._chosen for group in self._groups]
        """For each group, its positions that still have the old version."""
        self._groups_at = defaultdict[int, list[int]](list)
        """The indexes of the groups that contain a position."""
        for index, group in enumerate(self._groups):
            for position in group:
                self._groups_at[position].append(index)

    def select(self, percent: int) -> set[int]:
        """Return the positions of the canaries."""
        self._give_each_a_canary()
        for group in self._groups:
            self._fill(group, percent)
        return self._chosen

    def _give_each_a_canary(self) -> None:
        waiting = deque(range(len(self._groups)))
        while waiting:
            group = self._groups[waiting.popleft()]
            if not self._chosen.isdisjoint(group):
                continue
            candidates = [each for each in group if self._may_take(each)]
            if not candidates:
                continue
            position = self._avoid_singles(candidates)[0]
            self._take(position)
            for index in self._groups_at[position]:
                if len(self._old[index]) == 1:
                    # The last old position of this group can no longer be a canary. The other groups that contain it
                    # have one candidate less, so they choose next, before they lose another.
                    (kept,) = self._old[index]
                    waiting.extendleft(self._groups_at[kept])

    def _fill(self, group: Sequence[int], percent: int) -> None:
        """Take further positions of a group until its canaries have the percentage of its listeners."""
        wanted_count = ceil(self._count_listeners(group) * percent / 100)
        count = self._count_listeners(self._chosen.intersection(group))
        for position in self._avoid_singles(group):
            if count < wanted_count and self._may_take(position):
                self._take(position)
                count += self._listeners_counts[position]

    def _avoid_singles(self, positions: Sequence[int]) -> Sequence[int]:
        """Leave out the single instances, unless there is no other position."""
        return [each for each in positions if each not in self._singles] or positions

    def _count_listeners(self, positions: Iterable[int]) -> int:
        return sum(self._listeners_counts[each] for each in positions)

    def _may_take(self, position: int) -> bool:
        """Return whether a position is free, and each of its groups would keep another one on the old version."""
        return position not in self._chosen and all(len(self._old[each]) > 1 for each in self._groups_at[position])

    def _take(self, position: int) -> None:
        self._chosen.add(position)
        for index in self._groups_at[position]:
            self._old[index].discard(position)


def _list_groups(cohorts: Iterable[Cohort], addresses: Sequence[Address]) -> list[tuple[int, ...]]:
    """Return the sorted positions of each cohort. Small groups come first, because they have the fewest candidates."""
    positions = {each.ip: each.position for each in addresses}
    groups = set()
    for cohort in cohorts:
        groups.add(tuple(sorted({positions[ip] for ip in cohort.ips})))
    return sorted(groups, key=lambda group: (len(group), group))


def _choose_threshold(before: int, addresses: list[Address], percent: int) -> tuple[int, Reason]:
    """Return the lowest threshold that selects a share of the listeners, and a warning if it selects too many."""
    if percent == 100 or not addresses:
        return max(before, percent * POSITIONS_COUNT // 100), NO_REASON
    total_count = sum(each.listeners_count for each in addresses)
    wanted_count = ceil(total_count * percent / 100)
    count, last = 0, addresses[0]
    for last in addresses:
        count += last.listeners_count
        if count >= wanted_count:
            break
    threshold = max(before, last.position + 1)
    if before > addresses[0].position:  # only the step that gives the first clients the new version warns
        return threshold, NO_REASON
    is_unwanted_majority = count > total_count / 2 >= wanted_count
    if count > wanted_count and (count == total_count or is_unwanted_majority):
        reach = say("too-many-clients", percent=percent, count=count, total=total_count)
        return threshold, reach + say("shared-addresses")
    if threshold > addresses[-1].position:
        reach = say("too-many-addresses", percent=percent, count=len(addresses), total=len(addresses))
        return threshold, with_cause(say("inseparable"), reach)
    return threshold, NO_REASON
