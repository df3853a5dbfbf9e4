"""Chooses the canaries of a step: each cohort gets some, and keeps others on the old version until the last step."""

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from math import ceil

import msgspec

from nacos_core.features.rollouts.cohorts import Cohort, drop_covered, narrow
from nacos_core.features.rollouts.survey import POSITIONS_COUNT, Address, Share, Survey


class Choice(msgspec.Struct, frozen=True):
    """The clients of a step."""

    share: Share
    overreach: str = ""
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
    last = [each for each in cohorts if chosen.isdisjoint(survey.addresses[ip].position for ip in each.ips)]
    known = {*before.exceptions, *(each.position for each in survey.addresses.values())}
    exceptions = sorted(each for each in known if (each in chosen or before.selects(each)) != (each < threshold))
    if not chosen:
        overreach = overreach or "the steps cannot reach different clients"
        return Choice(Share(POSITIONS_COUNT if len(addresses) > 1 else threshold), overreach, last)
    return Choice(Share(threshold, tuple(exceptions)), "" if exceptions else overreach, last)


def are_all_single(survey: Survey) -> bool:
    """Return whether steps can protect nobody, because each configuration has one client or one instance."""
    cohorts = survey.cohorts
    are_unsplit = all(len(each.ips) == 1 for each in cohorts)
    return bool(cohorts) and are_unsplit and all(each.size == 1 for each in drop_covered(cohorts))


class _Split:
    """Divides positions, because a rule cannot tell the addresses of one position apart."""

    def __init__(self, cohorts: Iterable[Cohort], addresses: Sequence[Address], had: Callable[[int], bool]) -> None:
        positions = {each.ip: each.position for each in addresses}
        self._weights = Counter[int]()
        for each in addresses:
            self._weights[each.position] += each.listeners_count
        groups = {tuple(sorted({positions[ip] for ip in each.ips})) for each in cohorts}
        self._singles = {group[0] for group in groups if len(group) == 1}
        # Small groups have the fewest ways.
        self._groups = sorted((each for each in groups if len(each) > 1), key=lambda it: (len(it), it))
        self._chosen = set(filter(had, self._weights))
        self._old = [set(group) - self._chosen for group in self._groups]
        self._groups_at = defaultdict[int, list[int]](list)
        for number, group in enumerate(self._groups):
            for position in group:
                self._groups_at[position].append(number)

    def select(self, percent: int) -> set[int]:
        """Return the positions of the canaries."""
        self._give_each_a_canary()
        for group in self._groups:
            wanted_count = ceil(sum(self._weights[each] for each in group) * percent / 100)
            count = sum(self._weights[each] for each in self._chosen.intersection(group))
            for position in [each for each in group if each not in self._singles] or group:
                if count < wanted_count and self._may_take(position):
                    self._take(position)
                    count += self._weights[position]
        return self._chosen

    def _give_each_a_canary(self) -> None:
        """A single instance goes last, unless a larger group has no other canary."""
        waiting = deque(range(len(self._groups)))
        while waiting:
            group = self._groups[waiting.popleft()]
            if not self._chosen.isdisjoint(group) or not (free := list(filter(self._may_take, group))):
                continue
            self._take(position := min(free, key=self._singles.__contains__))
            for rest in (self._old[number] for number in self._groups_at[position]):
                if len(rest) == 1:  # it must stay, so its other groups have lost a way
                    waiting.extendleft(self._groups_at[min(rest)])

    def _may_take(self, position: int) -> bool:
        return position not in self._chosen and all(len(self._old[each]) > 1 for each in self._groups_at[position])

    def _take(self, position: int) -> None:
        self._chosen.add(position)
        for number in self._groups_at[position]:
            self._old[number].discard(position)


def _choose_threshold(before: int, addresses: list[Address], percent: int) -> tuple[int, str]:
    """Return the lowest threshold that selects a share of the listeners, and a warning if it selects too many."""
    if percent == 100 or not addresses:
        return max(before, percent * POSITIONS_COUNT // 100), ""
    total_count = sum(each.listeners_count for each in addresses)
    wanted_count = ceil(total_count * percent / 100)
    count, last = 0, addresses[0]
    for last in addresses:
        count += last.listeners_count
        if count >= wanted_count:
            break
    threshold = max(before, last.position + 1)
    is_first = before <= addresses[0].position
    is_unwanted_majority = count > total_count / 2 >= wanted_count
    if is_first and count > wanted_count and (count == total_count or is_unwanted_majority):
        warning = f"the step of {percent} % would reach {count} of {total_count} clients, because they share addresses"
        return threshold, warning
    if is_first and threshold > addresses[-1].position:
        reach = f"the step of {percent} % would reach {len(addresses)} of {len(addresses)} addresses"
        return threshold, f"the steps cannot reach different clients: {reach}"
    return threshold, ""
