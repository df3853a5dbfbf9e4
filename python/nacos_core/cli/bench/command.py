"""``nacos-core bench``."""

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import nacos_core
from nacos_core.cli.bench.loads import LOADS, Measurement, Target, measure
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import command, option
from nacos_core.cli.shared.exit_codes import DONE, REFUSED
from nacos_core.cli.shared.questions import Forced
from nacos_core.cli.shared.remote import HASHING_SECONDS, ServerOptions, is_typed, server_options
from nacos_core.cli.shared.signals import interrupting
from nacos_core.cli.shared.writing import force_option
from nacos_core.common.optional_core import require_core

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer


@command("bench", epilog="The exit code is 1 if a measured request fails.")
@option(
    "--seconds", metavar="TIME", type=kinds.seconds(0.1, 60), default=3.0, help="duration of each load, 0.1 to 60 (3)"
)
@force_option
@server_options(HASHING_SECONDS)
def main(out: Printer, seconds: float, force: Forced, **options: Any) -> int:
    """Measure reads, writes, registrations and the delay of pushes, over gRPC.

    It starts a node of its own, with its data in a temporary folder. It measures another server, which may be Nacos,
    only if you type --server or --context: their defaults and environment variables do not apply. There it works in a
    new namespace, and removes that again. Its writes stay in the audit log, and webhooks get their events.
    """
    require_core("the benchmark")
    if is_typed("server") or is_typed("context"):
        from nacos_core.cli.bench.other_server import borrow_namespace

        server = ServerOptions.take(options)
        name, opened = server.describe(), borrow_namespace(out, server, force)
    else:
        name, opened = f"nacos-core {nacos_core.__version__} on this machine", _start_node()
    found: list[Measurement] = []
    with interrupting(), opened as target:
        for load in LOADS:
            with out.progress(load.name) as show:
                show(len(found), len(LOADS))
                found.append(measure(load, target, seconds))
        _print(out, name, found)  # also if the namespace cannot be removed
    return REFUSED if any(each.errors_count for each in found) else DONE


@contextmanager
def _start_node() -> Iterator[Target]:
    from nacos_core.system.memory import freeze_gc

    # A node without a named folder would not sync its writes.
    with tempfile.TemporaryDirectory(prefix="nacos-core-bench-") as folder, nacos_core.open_node(data=folder) as node:
        freeze_gc()
        assert node.grpc_port, "it has sockets"
        yield Target(node.host, node.grpc_port)


def _print(out: Printer, server: str, found: list[Measurement]) -> None:
    out.result({"server": server, "loads": found}, server)
    rows = [
        (
            it.name,
            it.connections_count,
            it.per_second and f"{it.per_second:,.0f}",
            f"{it.p50_ms:.2f}",
            f"{it.p99_ms:.2f}",
        )
        for it in found
    ]
    out.table(("LOAD", "CLIENTS", "PER SECOND", "P50 MS", "P99 MS"), rows)
    if limited := [each.name for each in found if each.is_generator_limit]:
        out.text(f"The generator was the limit for {' and '.join(limited)}, so the server can do more.")
    for each in found:
        if each.errors_count:
            out.note(f"{each.errors_count} {each.name} have failed, so their figures do not count", *each.errors)
