"""The tables of metrics.md, from the declarations in the source.

A running node exports only the metrics of its options and its platform, so this module reads the source instead.
test_monitoring.py compares the result with the output of a cluster.
"""

import ast
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

PACKAGE = Path(__file__).parents[3] / "python" / "nacos_core"
OWN_PREFIX = "nacos_core_"
WITHOUT_PREFIX = "http_server_* grpc_server_* process_* system_* nacos_*"
SECTIONS = {
    "State of the node": "up info current trouble task_* thread_*",
    "Requests": "http_server_* grpc_server_* request* budget_* unsent_*",
    "Clients": "connections grpc_clients *subscriptions config_listeners long_polls push* *_publishers",
    "Configurations and services": "config* batched_* unchanged_* gray_* services* instances beats_* health_*",
    "Cluster": "members raft_* distro_* cluster_* site_* standby_* clock_* compared_* repairs_* failed_commands_*",
    "Disk and memory": "disk_* stored_* history_* memory_*",
    "Backups, encryption and webhooks": "backup* encryption_* tls_* token_* webhook_*",
    "Process": "process_*",
    "Names of Nacos": "nacos_* system_*",
}
"""Headings with the patterns of their metrics. The first matching pattern counts."""


class Metric(NamedTuple):
    name: str
    kind: str
    text: str


def find_metrics(source: str) -> Iterator[Metric]:
    """Yield the calls and tuples that begin with a name, a kind and a text, and the histograms."""
    nodes = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Assign | ast.Call | ast.Tuple)]
    last_text = ""
    for node in sorted(nodes, key=lambda node: (node.lineno, node.col_offset)):
        match node:
            case ast.Assign([ast.Name("text")], ast.Constant(str(text))):
                last_text = text
            case ast.Call(ast.Name("HistogramFamily"), [ast.Constant(str(name)), given, *_]):
                yield Metric(name, "histogram", given.value if isinstance(given, ast.Constant) else last_text)
            case ast.Call(args=parts) | ast.Tuple(parts):
                match parts:
                    case [ast.Constant(str(name)), ast.Constant("gauge" | "counter" as kind), given, *_]:
                        yield Metric(name, kind, given.value if isinstance(given, ast.Constant) else last_text)


def matches(name: str, patterns: str) -> bool:
    return any(fnmatchcase(name, each) for each in patterns.split())


def find_place(metric: Metric) -> tuple[str, int]:
    """Return the heading of a metric, and the position of its pattern there."""
    for heading, patterns in SECTIONS.items():
        for position, pattern in enumerate(patterns.split()):
            if matches(metric.name, pattern):
                return heading, position
    raise LookupError(
        f"the metric {metric.name} has no heading: add it to SECTIONS in docs/scripts/reference/metrics.py"
    )


def list_monitor_values() -> Iterator[str]:
    tree = ast.parse((PACKAGE / "features" / "telemetry" / "api" / "nacos_metrics.py").read_text("utf-8"))
    yield from ("", "| `module` of `nacos_monitor` | `name` |", "|---|---|")
    for node in ast.walk(tree):
        match node:
            case ast.AnnAssign(ast.Name("values"), value=ast.Dict(modules, values)):
                for module, named in zip(modules, values, strict=True):
                    names = ", ".join(f"`{each.value}`" for each in named.keys)
                    yield f"| `{module.value}` | {names} |"


def list_metrics() -> Iterator[str]:
    sources = [path.read_text("utf-8") for path in sorted(PACKAGE.rglob("*.py"), key=Path.as_posix)]
    found = [metric for source in sources if "server.metrics import" in source for metric in find_metrics(source)]
    for heading in SECTIONS:
        yield from ("", f"## {heading}", "", "| Metric | Type | Labels | Meaning |", "|---|---|---|---|")
        for name, kind, text in sorted((each for each in found if find_place(each)[0] == heading), key=find_place):
            meaning, _, labels = text.partition(" Labels: ")
            prefix = "" if matches(name, WITHOUT_PREFIX) else OWN_PREFIX
            yield f"| `{prefix}{name}` | {kind} | {labels.removesuffix('.')} | {meaning} |"
    yield from list_monitor_values()
