"""``nacos-core naming share``."""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

import click

import nacos_core
from nacos_core.cli.naming.addresses import service_argument
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, check_choice, command, flag
from nacos_core.cli.shared.questions import Forced, choose_force, confirm_namespace
from nacos_core.cli.shared.remote import in_group
from nacos_core.cli.shared.writing import consent_option
from nacos_core.common.addresses import join_address
from nacos_core.common.suggestions import guess_of

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.common.shares import Share
    from nacos_core.results.naming import InstanceWeight, Weights


def _read_percent(text: str) -> float:
    return kinds.number(0, 100)(text.removesuffix("%"))


@command("share")
@service_argument()
@argument("percent", type=_read_percent, required=False, help="share of the calls; without it, nothing changes")
@argument("metadata", metavar="[NAME=VALUE]...", type=kinds.pair, nargs=-1, help="the instances that get the share")
@flag("--reset", help="remove the share, and give all instances their registered weights again")
@consent_option
@in_group()
def share(
    out: Printer,
    client: BlockingClient,
    service: str,
    percent: float | None,
    metadata: Sequence[tuple[str, str]],
    reset: bool,
    group: str,
    force: Forced,
) -> None:
    """Give the instances with some metadata, such as a new version, a share of the calls; or show the share."""
    check_choice({"PERCENT": None if percent is None else str(percent), "--reset": reset})
    if percent is not None:
        if not metadata or len(dict(metadata)) < len(metadata):
            raise click.UsageError("name the instances by their metadata, each name once, as in version=2")
        if joined := next((value for _, value in metadata if re.search(r",[\w.-]+=", value)), None):
            raise click.UsageError(f"separate the pairs by spaces, not by the comma in {joined}")
        confirm_namespace(out, client, force)
        client.naming.share(service, percent, dict(metadata), group=group, force=choose_force(out, force))
    elif reset:
        client.naming.reset_weights(service, group=group)
    found = client.naming.weights(service, group=group)
    if not (found.instances or found.share or reset):
        raise nacos_core.NotFound(
            f"service {service} has no instances in group {group} of namespace {client.namespace}"
        )
    out.result(found, f"share: {found.share or 'none'}")
    if found.instances:
        out.table(("ADDRESS", "WEIGHT", "REGISTERED", "METADATA"), map(_build_row, found.instances))
    if not found.instances and found.share:
        guess = ""
        with suppress(nacos_core.AccessDenied):  # the user may have the permission only for this service
            guess = guess_of(service, (each for each in client.naming.names(group=group) if each != service))
        place = f"group {group} of namespace {client.namespace}"
        out.note(f"{service} has no instances in {place}: the share applies as soon as they register{guess}")
    if found.share:
        for each in _list_notes(service, found, found.share):
            out.note(each)


def _build_row(instance: InstanceWeight) -> tuple[str, ...]:
    weight = "withheld" if instance.is_withheld else f"{instance.weight:g}" if instance.is_up else "not serving"
    pairs = ",".join(f"{name}={value}" for name, value in sorted(instance.metadata.items()))
    return join_address(instance.ip, instance.port), weight, f"{instance.registered_weight:g}", pairs


def _list_notes(service: str, found: Weights, share: Share) -> Iterator[str]:
    """Yield where the calls differ from the share: because of the instances, or for a kind of caller."""
    called = [each for each in found.instances if each.percent]
    if found.instances and not called:
        yield f"no instance of {service} gets calls"
    elif found.unmet:
        yield found.unmet.explain()
    elif called and not any(share.matches(each.metadata) for each in found.instances):
        yield f"no instance has {share.pairs} now: the share stops those that register later"
    if any(each.is_set for each in found.instances):
        yield "weights that were set earlier still count within each version: --reset removes them, and the share"
    if 0 < share.percent < 100:
        yield (
            "this share does not hold for callers that ignore weights, such as Spring Cloud's default load balancer: "
            "set spring.cloud.loadbalancer.nacos.enabled=true there"
        )
    if share.percent and len({each.cluster for each in found.instances}) > 1:
        yield "this share does not hold for callers that keep to one cluster, such as Spring Cloud's NacosLoadBalancer"
    if found.dubbo_bypasses:
        names = ", ".join(found.dubbo_bypasses)
        yield f"this share does not hold for Dubbo consumers that read {names}: set it there too"
