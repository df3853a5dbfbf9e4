"""Prints the summary of `make bench`: the times of each group, and the ratio of plain Python to the core."""

import platform
from collections import defaultdict
from typing import Any

import pytest

AT_LEAST = {
    "log: append, 1,000 x 256 B, in memory": 8.0,
    "log: check_and_append, 1,000 x 256 B, in memory": 8.0,
    "log: append, 16 times 1,000 x 256 B, with the file write": 3.0,
    "log: check_and_append, 16 times 1,000 x 256 B, with the file write": 3.0,
    "digest: one changed instance in 10,000": 1000.0,
}
"""The minimum ratio of plain Python to the core."""


def pytest_sessionfinish(session: pytest.Session) -> None:
    """Print the summary, but only after a complete and successful run."""
    measured = getattr(session.config, "_benchmarksession", None)
    if measured is None or not measured.benchmarks or session.testsfailed or session.config.option.keyword:
        return
    groups: dict[str, dict[str, Any]] = defaultdict(dict)
    for bench in measured.benchmarks:
        parameters = bench.params or {}
        groups[bench.group][str(parameters.get("kind", parameters.get("count", "")))] = bench.stats
    if not {*AT_LEAST} <= {*groups}:
        return
    print(f"\n{_section(groups)}")


def _section(groups: dict[str, dict[str, Any]]) -> str:
    lines = [
        "## Core compared with plain Python (`make bench`)",
        "",
        f"CPython {platform.python_version()} on {platform.machine()}. Medians, interquartile ranges in brackets.",
        "",
        "| Benchmark | core | plain Python | ratio | at least |  |",
        "|---|---|---|---|---|---|",
    ]
    for group, kinds in groups.items():
        if {"core", "plain"} <= {*kinds}:
            core, plain = kinds["core"], kinds["plain"]
            ratio, wanted = plain.median / core.median, AT_LEAST.get(group)
            verdict = "" if wanted is None else "reached" if ratio >= wanted else "MISSED"
            at_least = "–" if wanted is None else f"{wanted:,g}"
            lines.append(f"| {group} | {_time(core)} | {_time(plain)} | {ratio:,.1f} | {at_least} | {verdict} |")
        else:
            lines.extend(
                f"| {group}, {name} at once | {_time(stats)} | – | – | – |  |" for name, stats in kinds.items()
            )
    return "\n".join(lines)


def _time(stats: Any) -> str:
    return f"{stats.median * 1e6:,.1f} µs ({stats.iqr * 1e6:,.1f})"
