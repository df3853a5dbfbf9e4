"""The tables and the chart of `make site-bench`."""

from collections.abc import Sequence
from dataclasses import dataclass
from html import escape
from typing import Any

from compare_report import table

Phase = dict[str, Any]
"""One line of `nacos-load site`."""

METHOD = """
Each client has its own gRPC connection and accepts gzip. It registers one instance, subscribes to 10 services of 10
instances, listens to 5 configurations, and sends a health check every 5 s. Every fourth client also subscribes to a
service of 200 instances. The generator shares the processors with the servers. Each size is measured once, on new
servers.

| Phase | What happens |
|---|---|
| storm | all clients start within 5 s |
| idle | only health checks, for 10 s |
| configuration | a configuration changes that all clients listen to |
| deployment | the large service replaces 5 instances per second, for 10 s |
| churn | 15 % of the other clients register with new addresses within 10 s |
| member killed | the leader of three nodes gets SIGKILL, and its clients connect to the other two |
| after the kill | 30 s in which no list may lose an instance |

A phase ends when every client has the right addresses in all its lists and the right configuration, or 60 s after its
last action. A delay is the time from when a change was due until a subscriber has it, along with all earlier changes of
that service. A timeout is a call without a response for 10 s. Wrong are lists and clients that are not up to date at
the end of a phase, and lists that lack instances after the kill. `nacos-load site --help` shows how to load any other
server.
"""


@dataclass(frozen=True)
class Result:
    """The phases of one run, by name. Later phases are missing if the run has failed."""

    server: str
    clients_count: int
    nodes_count: int
    phases: dict[str, Phase]
    is_clean: bool

    @property
    def title(self) -> str:
        nodes = "one node" if self.nodes_count == 1 else f"{self.nodes_count} nodes"
        return f"{self.server}, {self.clients_count:,} clients, {nodes}"

    @property
    def peak_mib(self) -> float | None:
        """Return the highest memory of any node."""
        return max((peak for phase in self.phases.values() for peak in phase["peak_mib"]), default=None)

    def value(self, phase: str, key: str) -> float | None:
        return self.phases.get(phase, {}).get(key)

    def cores(self, name: str) -> float | None:
        phase = self.phases.get(name)
        return phase["server_cpu_seconds"] / phase["seconds"] if phase else None


def number(value: float | None) -> str:
    if value is None:
        return "–"
    return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2}f}"


def tables(results: Sequence[Result]) -> list[str]:
    """Return the capacity table, and the phases of each run."""
    note = "Memory is that of the largest node. Cores are processor seconds per second, of all nodes together.\n"
    parts = ["### Capacity\n", capacity_table(results), note]
    head = ["Phase", "seconds", "server CPU s", "generator CPU s", "MiB, all nodes", "peak", "MB received", "pushes"]
    head += ["delay ms, p50", "p99", "timeouts", "repeated connections", "wrong"]
    for result in results:
        parts += [f"### {result.title}\n", table(head, [phase_cells(phase) for phase in result.phases.values()])]
    return parts


def capacity_table(results: Sequence[Result]) -> str:
    head = ["Server", "clients", "nodes", "MiB per node, idle", "peak", "cores, idle", "deployment", "churn"]
    head += ["p99 delay ms, deployment", "churn", "errors"]
    return table(head, [capacity_cells(result) for result in results])


def capacity_cells(result: Result) -> list[str]:
    idle_mib = max(result.phases.get("idle", {}).get("memory_mib", []), default=None)
    values = [idle_mib, result.peak_mib, *(result.cores(name) for name in ("idle", "deployment", "churn"))]
    values += [result.value(name, "delay_p99_ms") for name in ("deployment", "churn")]
    errors_count = sum(phase["errors"] for phase in result.phases.values())
    errors = f"{errors_count:,}" if errors_count or result.is_clean else "the run broke off"
    return [result.server, f"{result.clients_count:,}", str(result.nodes_count), *map(number, values), errors]


def phase_cells(phase: Phase) -> list[str]:
    usage = [phase["seconds"], phase["server_cpu_seconds"], phase["generator_cpu_seconds"]]
    usage += [sum(phase["memory_mib"]), sum(phase["peak_mib"]), phase["received_mb"]]
    wrong_count = phase["wrong_lists"] + phase["short_lists"] + phase["unready_clients"]
    cells = [phase["phase"], *map(number, usage), f"{phase['pushes']:,}"]
    cells += [number(phase["delay_p50_ms"]), number(phase["delay_p99_ms"])]
    return cells + [f"{count:,}" for count in (phase["timeouts"], phase["repeated_connections"], wrong_count)]


def link_traffic(result: Result) -> str:
    """Return a table of the traffic between two sites, with the headers of all frames."""
    rows = [
        [name, *map(number, (phase["seconds"], *phase["link_mb"], phase["received_mb"]))]
        for name, phase in result.phases.items()
    ]
    head = ["Phase", "seconds", "MB to the standby", "MB from it", "MB to all clients"]
    return table(head, rows)


def ratios(ours: Result, other: Result) -> str:
    """Return a table of the phases of two equal runs: each value of both, and the first divided by the second."""

    def values(phase: Phase) -> list[float | None]:
        return [phase["server_cpu_seconds"], phase["seconds"], phase["delay_p99_ms"], max(phase["peak_mib"], default=0)]

    def cell(own: float | None, others: float | None) -> str:
        return f"{number(own)} / {number(others)} = **{own / others:.2f}**" if own is not None and others else "–"

    names = [name for name in ours.phases if name in other.phases]
    rows = [[name, *map(cell, values(ours.phases[name]), values(other.phases[name]), strict=True)] for name in names]
    head = ["Phase", "server CPU s", "seconds", "delay ms, p99", "peak MiB of a node"]
    return f"### {ours.title}, divided by {other.server}\n\n{table(head, rows)}"


PANELS = (
    ("All clients start: processor time", "s", "storm", "server_cpu_seconds"),
    ("Large deployment: processor time", "s", "deployment", "server_cpu_seconds"),
    ("Large deployment: delay, p99", "ms", "deployment", "delay_p99_ms"),
    ("Large deployment: data sent", "MB", "deployment", "received_mb"),
    ("15 % register anew: delay, p99", "ms", "churn", "delay_p99_ms"),
)
"""Title, unit, phase and key of each group of bars. The peak memory follows as the last one."""
MARGIN, PANEL_WIDTH, PANEL_HEIGHT, HEAD_HEIGHT = 24, 390, 86, 66
NAME_WIDTH, BAR_WIDTH = 96, 190
# The chart has its own background, because the theme of a page may differ from that of the system.
STYLE = """
text { font: 13px system-ui, -apple-system, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
.head { font-size: 16px; font-weight: 600 } .title { font-weight: 600 } .name { fill: #59636e }
.card { fill: #fff; stroke: #d1d9e0 } .first { fill: #0969da } .other { fill: #8c959f }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc } .name { fill: #9198a1 }
  .card { fill: #0d1117; stroke: #3d444d } .first { fill: #4493f8 } .other { fill: #6e7681 }
}
"""


def chart(results: Sequence[Result]) -> str:
    """Return an SVG picture that compares two runs of the same size. The first run is highlighted."""
    panels = [(title, unit, [each.value(phase, key) for each in results]) for title, unit, phase, key in PANELS]
    panels.append(("Peak memory", "MiB", [each.peak_mib for each in results]))
    width, height = 2 * (MARGIN + PANEL_WIDTH) - MARGIN, HEAD_HEIGHT + len(panels) // 2 * PANEL_HEIGHT
    head = f"A site of {results[0].clients_count:,} clients on one node. Shorter is better."
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}">',
        f"<title>{head}</title>",
        f"<style>{STYLE}</style>",
        f'<rect class="card" x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="6"/>',
        text("head", MARGIN, 34, head),
    ]
    for at, (title, unit, values) in enumerate(panels):
        left, top = MARGIN + at % 2 * PANEL_WIDTH, HEAD_HEIGHT + at // 2 * PANEL_HEIGHT
        lines.append(text("title", left, top + 6, title))
        largest = max(value or 0 for value in values) or 1
        for row, (result, value) in enumerate(zip(results, values, strict=True)):
            x, y, length = left + NAME_WIDTH, top + 17 + 22 * row, max(1, round(BAR_WIDTH * (value or 0) / largest))
            lines += [
                text("name", left, y + 13, result.server),
                f'<rect class="{"other" if row else "first"}" x="{x}" y="{y}" width="{length}" height="16" rx="2"/>',
                text("value", x + length + 6, y + 13, f"{number(value)} {unit}"),
            ]
    return "\n".join([*lines, "</svg>\n"])


def text(style: str, x: int, y: int, content: str) -> str:
    return f'<text class="{style}" x="{x}" y="{y}">{escape(content)}</text>'
