"""Computes and formats the results of a comparison. All functions are pure and work on the output of the load
generator.
"""

import dataclasses
import json
import statistics
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

BUSY_LIMIT = 0.95  # processor usage of the generator at which it limits the result


@dataclass(frozen=True)
class Run:
    """One run of the generator."""

    errors_count: int = 0
    error: str = ""
    requests_per_second: float = 0.0
    requests_per_cpu_second: float | None = None
    generator_busy: float = 0.0
    rate_reached: bool = True
    latencies_us: tuple[float, float, float] = (0.0, 0.0, 0.0)
    server_cores: float | None = None
    bytes_each: float | None = None

    @staticmethod
    def failed(error: str) -> Run:
        return Run(errors_count=1, error=error)

    @staticmethod
    def from_json(output: dict[str, Any]) -> Run:
        latencies = output.get("latency_us", {})
        cpu_seconds = output.get("server_cpu_seconds")
        return Run(
            errors_count=output["errors"],
            error="; ".join(output["error_samples"]),
            requests_per_second=output.get("requests_per_second", 0.0),
            requests_per_cpu_second=output.get("requests_per_server_cpu_second"),
            generator_busy=output.get("generator_busy", 0.0),
            rate_reached=output.get("rate_reached", True),
            latencies_us=(latencies.get("p50", 0.0), latencies.get("p99", 0.0), latencies.get("p99.9", 0.0)),
            server_cores=cpu_seconds / output["seconds"] if cpu_seconds is not None and output["seconds"] else None,
            bytes_each=output.get("bytes_each"),
        )


@dataclass(frozen=True)
class Ratio:
    """The median of the ratios of all rounds, with the lowest and the highest."""

    median: float
    low: float
    high: float

    @staticmethod
    def of(this: Sequence[float], other: Sequence[float]) -> Ratio | None:
        """Compute the ratio for each pair of consecutive runs. Return None if the other server answered nothing in a
        run.
        """
        if not this or len(this) != len(other) or min(other) <= 0:
            return None
        ratios = [ours / theirs for ours, theirs in zip(this, other, strict=True)]
        return Ratio(statistics.median(ratios), min(ratios), max(ratios))

    def __str__(self) -> str:
        return f"{self.median:.2f} ({self.low:.2f}–{self.high:.2f})"


@dataclass(frozen=True)
class LoadRow:
    """The runs of a load on both servers."""

    title: str
    at_least: float | None
    durable: bool
    this: list[Run]
    other: list[Run]

    @property
    def error(self) -> str:
        """Return why the row is invalid, or an empty string."""
        return first_error(self.this, self.other)

    @property
    def generator_is_limit(self) -> bool:
        return any(median([run.generator_busy for run in runs]) >= BUSY_LIMIT for runs in (self.this, self.other))

    @property
    def counts_cpu(self) -> bool:
        """Return whether the row counts requests per second of server CPU, because the generator limits the requests
        per second.
        """
        known = all(run.requests_per_cpu_second is not None for run in [*self.this, *self.other])
        return self.generator_is_limit and known

    @property
    def ratio(self) -> Ratio | None:
        return self.cpu_ratio if self.counts_cpu else self.rate_ratio

    @property
    def rate_ratio(self) -> Ratio | None:
        this, other = ([run.requests_per_second for run in runs] for runs in (self.this, self.other))
        return None if self.error else Ratio.of(this, other)

    @property
    def cpu_ratio(self) -> Ratio | None:
        this, other = ([run.requests_per_cpu_second or 0.0 for run in runs] for runs in (self.this, self.other))
        return None if self.error else Ratio.of(this, other)

    @property
    def cost_ratio(self) -> Ratio:
        """Return the processor time per request, divided by that of the other server."""
        if (ratio := self.cpu_ratio) is None:
            raise RuntimeError(f"{self.title}: {self.error or 'the processor time is unknown'}")
        return Ratio(1 / ratio.median, 1 / ratio.high, 1 / ratio.low)

    @property
    def verdict(self) -> str:
        """Return whether the ratio reaches its target."""
        if self.error:
            return "INVALID"
        if self.at_least is None or self.ratio is None:
            return ""
        return "reached" if self.ratio.median >= self.at_least else "MISSED"

    def summary(self) -> str:
        if self.error:
            return f"INVALID: {self.error}"
        rates = " against ".join(
            rate(median([run.requests_per_second for run in runs])) for runs in (self.this, self.other)
        )
        counted = "per server CPU second " if self.counts_cpu else ""
        return f"{rates} /s, ratio {counted}{self.ratio} {self.verdict}".rstrip()


@dataclass(frozen=True)
class PushRow:
    """The latencies of one kind of push on both servers."""

    title: str
    this: list[Run]
    other: list[Run]

    @property
    def error(self) -> str:
        return first_error(self.this, self.other)

    def summary(self) -> str:
        return f"INVALID: {self.error}" if self.error else " against ".join(map(latencies, (self.this, self.other)))


@dataclass(frozen=True)
class Figure:
    """A time or an amount of memory of both servers, and the maximum for this server."""

    title: str
    unit: str
    at_most: float | None
    this: float | None
    other: float | None

    @property
    def verdict(self) -> str:
        if self.at_most is None or self.this is None:
            return ""
        return "reached" if self.this <= self.at_most else "MISSED"


def at_most_cells(value: float, limit: float | None) -> list[str]:
    """Return an upper limit, and whether a value keeps it."""
    return ["–", ""] if limit is None else [f"{limit:g}", "reached" if value <= limit else "MISSED"]


def p99_cells(row: PushRow) -> list[str]:
    """Return the latencies of both servers, and the ratio of their p99."""
    ratio = Ratio.of(*([run.latencies_us[1] for run in runs] for runs in (row.this, row.other)))
    if row.error or ratio is None:
        raise RuntimeError(f"{row.title}: {row.error}")
    return [row.title, latencies(row.this), latencies(row.other), str(ratio)]


def median(numbers: Sequence[float]) -> float:
    return statistics.median(numbers) if numbers else 0.0


def scaled(numbers: Sequence[float | None], unit: float) -> list[float | None]:
    return [None if number is None else number / unit for number in numbers]


def first_error(*sides: list[Run]) -> str:
    for side in sides:
        for run in side:
            if run.errors_count:
                return f"{run.errors_count} errors: {run.error}"
    return ""


def rate(number: float) -> str:
    """Format a rate with three significant digits."""
    if number <= 0:
        return "0"
    digits = len(str(int(number)))
    step = 10 ** max(digits - 3, 0)
    return f"{round(number / step) * step:,}"


def amount(number: float | None, unit: str) -> str:
    return "–" if number is None else f"{number:,.3g} {unit}" if number < 100 else f"{number:,.0f} {unit}"


def latencies(runs: list[Run]) -> str:
    """Format the medians of p50, p99 and p99.9 over the runs, in milliseconds."""
    parts = [median([run.latencies_us[place] for run in runs]) / 1000 for place in range(3)]
    return " / ".join(f"{part:.2f}" if part < 10 else f"{part:.0f}" for part in parts)


def cores(runs: list[Run]) -> str:
    known = [run.server_cores for run in runs if run.server_cores is not None]
    return f"{median(known):.2f}" if known else "–"


def table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    lines = [f"| {' | '.join(head)} |", f"|{'---|' * len(head)}"]
    return "\n".join([*lines, *(f"| {' | '.join(row)} |" for row in rows)]) + "\n"


def load_table(names: tuple[str, str], rows: Sequence[LoadRow]) -> str:
    head = ["Load", f"{names[0]} /s", f"{names[1]} /s", "ratio, median (range)", "at least", ""]
    head += [f"p50 / p99 / p99.9 ms, {names[0]}", names[1], "server cores", "generator busy"]
    head += ["ratio per server CPU second"]
    return table(head, [load_cells(row) for row in rows])


def load_cells(row: LoadRow) -> list[str]:
    title = f"{row.title} †" if row.durable else row.title
    target = f"{row.at_least:.1f}" if row.at_least is not None else "–"
    if row.error:
        return [title, "–", "–", f"INVALID: {row.error.replace('|', ' ')}", target, row.verdict, *["–"] * 5]
    if row.counts_cpu:
        values = [
            f"{rate(median([run.requests_per_cpu_second or 0.0 for run in runs]))} *" for runs in (row.this, row.other)
        ]
    else:
        values = [rate(median([run.requests_per_second for run in runs])) for runs in (row.this, row.other)]
        if row.generator_is_limit:
            values = [f"{value} ‡" for value in values]
    ratio, cpu_ratio = (str(each) if each else "–" for each in (row.ratio, row.cpu_ratio))
    shares = f"{cores(row.this)} / {cores(row.other)}"
    busy = " / ".join(f"{median([run.generator_busy for run in runs]):.2f}" for runs in (row.this, row.other))
    times = [latencies(row.this), latencies(row.other)]
    return [title, *values, ratio, target, row.verdict, *times, shares, busy, cpu_ratio]


def open_table(names: tuple[str, str], rows: Sequence[LoadRow]) -> str:
    head = ["Load", f"p50 / p99 / p99.9 ms, {names[0]}", names[1], "server cores"]
    cells = []
    for row in rows:
        behind = [name for name, runs in zip(names, (row.this, row.other), strict=True) if is_behind(runs)]
        title = f"{row.title} ({', '.join(behind)} fell behind)" if behind else row.title
        if row.error:
            cells.append([title, f"INVALID: {row.error}", "–", "–"])
        else:
            shares = f"{cores(row.this)} / {cores(row.other)}"
            cells.append([title, latencies(row.this), latencies(row.other), shares])
    return table(head, cells)


def is_behind(runs: list[Run]) -> bool:
    return any(not run.rate_reached for run in runs)


def push_table(names: tuple[str, str], rows: Sequence[PushRow]) -> str:
    head = ["Push", f"p50 / p99 / p99.9 ms, {names[0]}", names[1]]
    cells = [
        [row.title, f"INVALID: {row.error}", "–"]
        if row.error
        else [row.title, latencies(row.this), latencies(row.other)]
        for row in rows
    ]
    return table(head, cells)


def figure_table(names: tuple[str, str], figures: Sequence[Figure]) -> str:
    cells = [
        [
            figure.title,
            amount(figure.this, figure.unit),
            amount(figure.other, figure.unit),
            amount(figure.at_most, figure.unit),
            figure.verdict,
        ]
        for figure in figures
    ]
    return table(["Measurement", names[0], names[1], "at most", ""], cells)


NOTES = """
- `ratio` is the median over the rounds of (run of this server / next run of the other server), with its range.
- `*` The generator used at least 95 % of its core, so it limited the result and not the server. The row and its ratio
  count requests per second of server CPU (utime + stime) instead.
- `‡` The same, but the CPU time of a server is unknown: the ratio is only a lower bound.
- `†` nacos-core answers after the write is durable (synced); r-nacos answers without a sync call.
- `server cores` is CPU seconds per second of this server / the other one. `generator busy` is the share of its core
  that the generator used during the runs of each server. A run with an error makes its row invalid.
- Register loads change the metadata with every request, publish loads the content. Reads use 16 keys in turn.
"""


def section(
    names: tuple[str, str],
    facts: dict[str, str],
    settings: dict[str, str],
    loads: Sequence[LoadRow],
    open_loads: Sequence[LoadRow],
    pushes: Sequence[PushRow],
    figures: Sequence[Figure],
) -> str:
    """Return all tables as Markdown."""
    parts = [f"## {names[0]} and {names[1]}, side by side (`make compare`)\n"]
    parts.append("\n".join(f"- {name}: {fact}" for name, fact in (facts | settings).items()) + "\n")
    if loads:
        parts.append("### Closed loop: as many requests as the server answers\n\n" + load_table(names, loads) + NOTES)
    if open_loads:
        text = "### Open loop: latency at a fixed rate, counted from when each request was due\n\n"
        parts.append(text + open_table(names, open_loads))
    if pushes:
        parts.append("### Pushes\n\n" + push_table(names, pushes))
    if figures:
        parts.append("### Start and memory\n\n" + figure_table(names, figures))
    return "\n".join(parts)


def raw_json(value: object) -> str:
    """Return all measurements as JSON, for detailed analysis."""
    return json.dumps(value, default=dataclasses.asdict, indent=1)
