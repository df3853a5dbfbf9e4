"""``nacos-core status``."""

from typing import TYPE_CHECKING, Final

from nacos_core.cli.accounts.logins import name_client
from nacos_core.cli.changes.rows import HEADS, build_row
from nacos_core.cli.shared.commands import command
from nacos_core.cli.shared.exit_codes import DONE, REFUSED
from nacos_core.cli.shared.remote import connected, namespace_option
from nacos_core.client.administration.notes import count_of, format_time
from nacos_core.common.addresses import join_address
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.config import DeliverySummary, StaleClient
    from nacos_core.results.naming import TroubledService, UncheckedInstance

_SHOWN_COUNT: Final = 20
_TIMEOUT_SECONDS: Final = 30.0
"""The server waits for silent members."""


@command("status", epilog="The exit code is 1 in trouble, and if a part could not be checked.")
@namespace_option("only", default="", help="namespace id (all)")
@connected(_TIMEOUT_SECONDS)
def main(out: Printer, client: BlockingClient, only: str) -> int:
    """Show what needs attention: the cluster, services, applications, rejected configurations and open changes."""
    found = client.cluster.overview(namespace=only)
    out.result(out.merge(found, isWell=found.is_well))
    if found.is_well and not found.small_losses:
        out.text("No trouble in the cluster, or in what this user may read.", style="green")
    for title, lines in {"Cluster": found.troubles, "Not checked": found.unknown}.items():
        if lines:
            out.heading(title, "red")
            out.text(*lines)
    if found.ended_logins:
        out.heading("Applications whose login has ended", "red")
        out.text(*(f"{name_client(it)}: {it.text}" for it in found.ended_logins))
    _print_stale(out, found.stale_clients)
    for title, colour, services in (
        ("Services in trouble", "red", found.services),
        ("Services that have lost instances", "yellow", found.small_losses),
    ):
        if services:
            out.heading(title, colour)
            out.table(("SERVICE", "NAMESPACE", "STATE", "HEALTHY", "WHEN", "WHY"), map(_describe_service, services))
    if found.unmet_shares:
        out.heading(t"Shares that are not met: start that version, or change them with {action('naming share')}", "red")
        unmet = [(_name(it.group, it.service), it.namespace, str(it.share), it.explain()) for it in found.unmet_shares]
        out.table(("SERVICE", "NAMESPACE", "SHARE", "WHY"), unmet)
    if found.unchecked_instances:
        out.heading("Persistent instances whose health is not checked", "red")
        remedy = "List their networks in --health-check-networks, or set their check to NONE."
        _print_unchecked(out, found.unchecked_instances, remedy)
    if found.unchecked_endpoints:
        out.heading("Endpoints of MCP servers whose health is not checked", "yellow")
        _print_unchecked(out, found.unchecked_endpoints, "For an IP address, set the check of its cluster to TCP.")
    if found.rejections:
        out.heading(t"Rejected configurations: {action('config delivery')} says why", "red")
        rows = [
            (_name(it.group, it.data_id), it.namespace, count_of(it.rejected_count, "client"))
            for it in found.rejections
        ]
        out.table(("CONFIGURATION", "NAMESPACE", "REJECTED BY"), rows)
    if people := found.interactive_rejections[:_SHOWN_COUNT]:
        out.heading("Configurations that a person has rejected, as in a notebook", "yellow")
        rows = [
            (_name(it.group, it.data_id), it.namespace, count_of(it.interactive_rejected_count, "interactive client"))
            for it in people
        ]
        out.table(("CONFIGURATION", "NAMESPACE", "REJECTED BY"), rows)
    if found.violations:
        out.heading("Contents that violate their schema: correct them, or remove the schema", "red")
        out.text(*(f"{each.item.partition('/')[0]}: {each.text}" for each in found.violations[:_SHOWN_COUNT]))
        if len(found.violations) > _SHOWN_COUNT:
            out.text(f"and {len(found.violations) - _SHOWN_COUNT} more, which --json lists")
    _print_warnings(out, found.warnings)
    for title, changes in {"Open changes": found.open_changes, "Latest changes": found.latest_changes}.items():
        if changes:
            out.heading(title)
            out.table(HEADS, map(build_row, changes))
    return DONE if found.is_well else REFUSED


def _print_warnings(out: Printer, configs: list[DeliverySummary]) -> None:
    if not configs:
        return
    out.heading("Configurations that are applied with a warning", "yellow")
    rows = [
        (_name(it.group, it.data_id), it.namespace, count_of(it.warned_count, "client"), it.warning)
        for it in configs[:_SHOWN_COUNT]
    ]
    out.table(("CONFIGURATION", "NAMESPACE", "FROM", "WARNING"), rows)
    if len(configs) > _SHOWN_COUNT:
        out.text(f"and {len(configs) - _SHOWN_COUNT} more, which --json lists")


def _print_stale(out: Printer, clients: list[StaleClient]) -> None:
    """Print a table for each cause, and its remedy once."""
    for kind, text in sorted({(each.kind, each.text) for each in clients}):
        same = [each for each in clients if (each.kind, each.text) == (kind, text)]
        lacking = "configurations" if kind == "config" else "lists"
        if same[0].is_trouble:
            out.heading(f"Applications with stale {lacking}", "red")
        else:
            out.heading(f"Applications that may have stale {lacking}")
        out.table(("APPLICATION", "CLIENT", "VERSION", "NAMESPACE", "LACKS"), map(_describe_stale, same[:_SHOWN_COUNT]))
        if len(same) > _SHOWN_COUNT:
            out.text(f"and {len(same) - _SHOWN_COUNT} more, which --json lists")
        out.text(f"Each {text}.")


def _print_unchecked(out: Printer, instances: list[UncheckedInstance], remedy: str) -> None:
    rows = [
        (_name(it.group, it.service), it.namespace, join_address(it.ip, it.port), it.reason)
        for it in instances[:_SHOWN_COUNT]
    ]
    out.table(("SERVICE", "NAMESPACE", "ADDRESS", "WHY"), rows)
    if len(instances) > _SHOWN_COUNT:
        out.text(f"and {len(instances) - _SHOWN_COUNT} more, which --json lists")
    out.text(f"They stay healthy when they die. {remedy}")


def _describe_stale(it: StaleClient) -> tuple[str, ...]:
    names = ", ".join(_name(*each) for each in it.names) or "unknown"
    return it.application, it.address, it.version, it.namespace, names


def _describe_service(it: TroubledService) -> tuple[str, ...]:
    healthy = f"{it.healthy_count} of {max(it.expected_count, it.instances_count)}"
    return (
        _name(it.group, it.service),
        it.namespace,
        it.state,
        healthy,
        format_time(it.time or ""),
        it.reason.replace("-", " "),
    )


def _name(group: str, name: str) -> str:
    return name if group == DEFAULT_GROUP else f"{group}/{name}"
