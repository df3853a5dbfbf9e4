"""The text format of Prometheus."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple, TypeAlias

Labels: TypeAlias = dict[str, str]
Sample: TypeAlias = tuple[Labels, float]


class Family(NamedTuple):
    """A metric with its samples."""

    name: str
    kind: str
    """gauge or counter."""
    text: str
    """The help, which ends with "Labels: ..." if there are any. ``make api`` copies it from the source to the manual,
    so it is a literal, or the variable ``text`` after a literal."""
    samples: list[Sample]


class Distribution(NamedTuple):
    """One histogram of a metric."""

    labels: Labels
    counts: list[int]
    """Number of values in each bucket. The last bucket has no upper bound."""
    total: float


class HistogramFamily(NamedTuple):
    """A metric with its histograms."""

    name: str
    text: str
    bounds: list[float]
    distributions: list[Distribution]


def single(name: str, kind: str, text: str, value: float) -> Family:
    """Return a metric with one sample and no labels."""
    return Family(name, kind, text, [({}, value)])


def render(families: Iterable[Family | HistogramFamily], prefix: str = "") -> Iterator[str]:
    """Yield the text of all metrics."""
    for family in families:
        name = prefix + family.name
        kind = family.kind if isinstance(family, Family) else "histogram"
        yield f"# HELP {name} {family.text}\n# TYPE {name} {kind}\n"
        if isinstance(family, Family):
            for labels, value in family.samples:
                shown = _render_labels(labels)
                yield f"{name}{f'{{{shown}}}' if shown else ''} {_number(value)}\n"
        else:
            for distribution in family.distributions:
                yield from _render_distribution(name, family.bounds, distribution)


def _render_distribution(name: str, bounds: list[float], distribution: Distribution) -> Iterator[str]:
    shown, count = _render_labels(distribution.labels), 0
    for bound, added in zip([*map(repr, bounds), "+Inf"], distribution.counts, strict=True):
        count += added
        yield f'{name}_bucket{{{shown},le="{bound}"}} {count}\n'
    yield f"{name}_sum{{{shown}}} {_number(distribution.total)}\n{name}_count{{{shown}}} {count}\n"


def _render_labels(labels: Labels) -> str:
    return ",".join(f'{label}="{_escape(text)}"' for label, text in labels.items())


def _number(value: float) -> str:
    return str(int(value)) if isinstance(value, bool | int) else repr(value)


def _escape(text: str) -> str:
    return text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
