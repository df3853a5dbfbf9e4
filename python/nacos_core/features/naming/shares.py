"""The weights that give some instances of a service a share of the calls.

They are whole numbers, because the Go client drops fractions. They are as small as possible, because an instance that
arrives later has only its registered weight, which is usually 1.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Final

from nacos_core.errors import InvalidParameter
from nacos_core.results.naming import InstanceWeight

_WEIGHT_MAX: Final = 10_000
_SHARE_ERROR_MAX: Final = 0.02
"""Relative to the smaller of both shares: 10 % may become 9.8 to 10.2 %."""
_RATIO_ERROR_MAX: Final = 0.1
"""Of the weight of one instance."""
_SCALES_COUNT_MAX: Final = 100


def plan_share(instances: Sequence[InstanceWeight], metadata: Mapping[str, str], percent: float) -> list[int]:
    """Return a weight for each instance, so that those with this metadata get ``percent`` of the calls.

    Raises:
        InvalidParameter: no weights give this share.
    """
    pairs = ",".join(f"{name}={value}" for name, value in metadata.items())
    sides = [each.metadata.items() >= metadata.items() for each in instances]
    if not any(sides):
        raise InvalidParameter(f"no instance has the metadata {pairs}: start the new version first")
    shares, sizes = {True: percent / 100, False: 1 - percent / 100}, [0.0] * len(instances)
    for side, share in shares.items():
        members = {at: each for at, each in enumerate(instances) if sides[at] == side}
        bases = _find_bases(members)
        total = sum(base for at, base in bases.items() if members[at].is_up)
        if share and not total:
            which = "with" if side else "without"
            raise InvalidParameter(
                f"no healthy, enabled instance {which} {pairs} can take {share * 100:g} % of the calls"
            )
        for at, base in bases.items():
            sizes[at] = share and share * base / total

    least = min(each for each in sizes if each)
    serving = Counter((side, size) for side, size, each in zip(sides, sizes, instances, strict=True) if each.is_up)
    for scale in range(1, _SCALES_COUNT_MAX + 1):
        weights = {size: round(size / least * scale) for size in set(sizes)}
        if max(weights.values()) > _WEIGHT_MAX:
            break
        sums = {side: sum(weights[it] * count for (of, it), count in serving.items() if of == side) for side in shares}
        is_exact = abs(sums[True] / sum(sums.values()) - shares[True]) <= _SHARE_ERROR_MAX * min(shares.values())
        if is_exact and all(abs(it * least / scale - size) <= _RATIO_ERROR_MAX * size for size, it in weights.items()):
            return [weights[each] for each in sizes]
    raise InvalidParameter(
        f"no weights from 1 to {_WEIGHT_MAX} give these instances {percent:g} %: choose another share"
    )


def _find_bases(side: Mapping[int, InstanceWeight]) -> dict[int, float]:
    """Return the proportions within one side: the registered weights, without the instances that were taken out."""
    if any(each.weight for each in side.values()):  # otherwise an earlier share has taken out the whole side
        side = {at: each for at, each in side.items() if each.weight or not each.is_set}
    if any(each.registered_weight for each in side.values()):
        return {at: each.registered_weight or float(each.weight > 0) for at, each in side.items()}
    return dict.fromkeys(side, 1.0)  # they have registered with weight 0, to wait for their share
