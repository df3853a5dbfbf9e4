"""``nacos-core naming share``."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

import click

import nacos_core
from nacos_core.cli.naming.addresses import service_argument
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, check_choice, command, flag
from nacos_core.cli.shared.remote import in_group
from nacos_core.common.addresses import join_address

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer


def _read_percent(text: str) -> float:
    return kinds.number(0, 100)(text.removesuffix("%"))


@command("share")
@service_argument()
@argument("percent", type=_read_percent, required=False, help="share of the calls; without it, nothing changes")
@argument("metadata", metavar="[NAME=VALUE]...", type=kinds.pair, nargs=-1, help="the instances that get the share")
@flag("--reset", help="give all instances their registered weights again")
@in_group()
def share(
    out: Printer,
    client: BlockingClient,
    service: str,
    percent: float | None,
    metadata: Sequence[tuple[str, str]],
    reset: bool,
    group: str,
) -> None:
    """Give the instances with some metadata, such as a new version, a share of the calls; or show the shares."""
    check_choice({"PERCENT": None if percent is None else str(percent), "--reset": reset})
    if percent is not None:
        if not metadata or len(dict(metadata)) < len(metadata):
            raise click.UsageError("name the instances by their metadata, each name once, as in version=2")
        client.naming.share(service, percent, dict(metadata), group=group)
    elif reset:
        client.naming.reset_weights(service, group=group)
    found = client.naming.weights(service, group=group)
    if not found.instances:
        raise nacos_core.NotFound(
            f"service {service} has no instances in group {group} of namespace {client.namespace}"
        )
    rows = [
        (
            join_address(each.ip, each.port),
            f"{each.weight:g}",
            f"{each.registered_weight:g}",
            f"{each.percent:.3g}%",
            ",".join(f"{name}={value}" for name, value in sorted(each.metadata.items())),
        )
        for each in found.instances
    ]
    out.result(found)
    out.table(("ADDRESS", "WEIGHT", "REGISTERED", "CALLS", "METADATA"), rows)
    if percent is not None:
        out.note("the weights are fixed: repeat this command after instances have come or gone")
