"""``nacos-core naming``: list, watch and register the services of a running server."""

import sys
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import msgspec

import nacos_core
from nacos_core.cli.naming import past
from nacos_core.cli.naming.addresses import parse_address, service_argument
from nacos_core.cli.naming.drain import drain
from nacos_core.cli.naming.share import share
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, argument, check_choice, combine, flag, option
from nacos_core.cli.shared.questions import Forced, confirm_namespace
from nacos_core.cli.shared.remote import explain_missing_namespace, in_group, require_namespace
from nacos_core.cli.shared.writing import consent_option
from nacos_core.client.errors import ClientError
from nacos_core.common.addresses import join_address
from nacos_core.common.wording import action
from nacos_core.domain.naming.model import NOT_READY_KEY

if TYPE_CHECKING:
    from nacos_core import BlockingClient, Instance, Service
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client import ServiceName

type Place = tuple[str, int, str]

_instance_options: Final = combine(
    service_argument(),
    argument("address", metavar="IP:PORT"),
    option("--cluster", metavar="NAME", default="DEFAULT", help="cluster of the instance (DEFAULT)"),
)
main: Final = Group(
    "naming", "List and watch the services of a running nacos-core or Nacos server, and register instances."
)


@main.command("register", is_endless=True)
@_instance_options
@option("--weight", metavar="WEIGHT", type=kinds.number(0, 10_000), default=1.0, help="share of the requests (1.0)")
@option("--metadata", metavar="NAME=VALUE", type=kinds.pair, multiple=True, help="may be repeated")
@flag("--persistent", help="keep the instance until it is deregistered")
@consent_option
@in_group(passes=["server"])
def register(
    out: Printer,
    client: BlockingClient,
    service: str,
    address: str,
    weight: float,
    metadata: Sequence[tuple[str, str]],
    persistent: bool,
    server: str,
    force: Forced,
    **place: Any,
) -> None:
    """Register an instance until interrupted; a persistent instance stays registered."""
    from nacos_core.cli.shared.signals import wait_for_signal

    (ip, port), pairs = parse_address(address), dict(metadata)
    confirm_namespace(out, client, force)
    client.naming.register(service, ip, port, weight=weight, ephemeral=not persistent, metadata=pairs, **place)
    server = client.server or server  # there is no connection if the request went over HTTP
    with suppress(KeyboardInterrupt):
        fields = {"registered": address, "service": service, "server": server}
        out.result(fields, f"registered {address} as {service} at {server}")
        if not persistent:
            wait_for_signal()
    if not persistent:
        client.naming.deregister(service, ip, port, **place)
        print(f"deregistered {address}", file=sys.stderr)


@main.command("deregister")
@_instance_options
@in_group()
def deregister(out: Printer, client: BlockingClient, service: str, address: str, group: str, cluster: str) -> None:
    """Remove a persistent instance, or one whose member is unreachable."""
    ip, port = parse_address(address)
    hosts = client.naming.list(service, group=group, clusters=cluster).hosts
    is_listed = False  # clients do not get disabled instances
    if not any((each.ip, each.port, each.ephemeral) == (ip, port, False) for each in hosts):
        with suppress(ClientError):  # the admin API may be closed to this user
            hosts = tuple(_by_place(*hosts, *client.naming.stored(service, group=group, clusters=cluster)).values())
            is_listed = True
    ephemeral = [each for each in hosts if (each.ip, each.port, each.ephemeral) == (ip, port, True)]
    if not all(map(_is_unreachable, ephemeral)):
        raise ClientError(f"{address} is ephemeral: it stays until the client that registered it disconnects")
    if ephemeral:
        client.naming.remove_unreachable(service, ip, port, group=group)
    else:
        client.naming.deregister(service, ip, port, group=group, cluster=cluster, ephemeral=False)
    has_existed = not is_listed or any((each.ip, each.port) == (ip, port) for each in hosts)
    out.result({"deregistered": address}, "done" if has_existed else "did not exist")


@main.command("list")
@service_argument(required=False)
@option("--clusters", default="", help="separated by commas")
@flag("--healthy", help="only the instances that clients get as healthy")
@in_group()
def list_services(
    out: Printer, client: BlockingClient, service: str | None, group: str, clusters: str, healthy: bool
) -> None:
    """List all instances of a service, also disabled ones, or the services of a group."""
    if service is None:
        names = list(client.naming.names(group=group))
        out.result(names, *names)
        with suppress(ClientError):  # Nacos, or a server of an earlier release
            for each in client.naming.shares() if client.places.is_own_server(over_grpc=True) else ():
                if each.group == group:
                    out.note(f"{each.service} has a share: {each.share}")
        if not names:
            require_namespace(client)
        return

    found = client.naming.list(service, group=group, clusters=clusters, healthy_only=healthy)
    exists = found.hosts or found.withheld or found.is_stale or service in client.naming.names(group=group)
    if not healthy:
        found = msgspec.structs.replace(found, hosts=found.hosts + found.withheld)
    if exists and not found.is_stale and not healthy:
        try:
            hosts = _by_place(*found.hosts, *client.naming.stored(service, group=group, clusters=clusters))
            found = msgspec.structs.replace(found, hosts=tuple(hosts.values()))
        except ClientError as error:
            lack = "disabled instances are missing, and a protection threshold may hide unhealthy ones"
            out.note(f"{lack}, because the admin API failed: {error}")
    unchecked, weighted = set[Place](), set[Place]()
    with suppress(ClientError):  # a user of the client API, or a server of an earlier release
        if found.hosts and not found.is_stale and client.places.is_own_server(over_grpc=True):  # it costs no request
            if any(not each.ephemeral for each in found.hosts):
                answer = client.naming.unchecked(service, group=group)
                named = [each for each in (*answer.instances, *answer.mcp_endpoints) if each.group == group]
                unchecked = {(it.ip, it.port, it.cluster_name) for it in named}
            weights = client.naming.weights(service, group=group).instances
            weighted = {(it.ip, it.port, it.cluster) for it in weights if it.is_set}
    _print_service(out, found, unchecked, weighted)
    if found.share:
        out.note(t"{service} has a share: {str(found.share)}. {action('naming share', service)} shows its weights")
    if not exists:
        require_namespace(client)
        raise nacos_core.NotFound(f"there is no service {service} in group {group} of namespace {client.namespace}")


@main.command("subscribe", is_endless=True)
@service_argument()
@in_group()
def subscribe(out: Printer, client: BlockingClient, service: str, group: str) -> None:
    """Print the instances of a service now and after each change, until interrupted."""
    with client.naming.subscribe(service, group=group) as states:
        for each in states:
            _print_service(out, each)
            out.text("")


@main.command("watch", is_endless=True)
@service_argument(default="*", help="a service, to watch its instances; or a pattern with *, to watch services (*)")
@in_group()
def watch(out: Printer, client: BlockingClient, service: str, group: str) -> None:
    """Print added, removed and changed instances of a service, or added and removed services, until interrupted."""
    if "*" in service or "*" in group:
        _watch_services(out, client, service, group)
        return
    known = _by_place()
    with client.naming.subscribe(service, group=group) as states:
        for state in states:
            _warn_if_stale(out, state)
            now = _by_place(*state.hosts)
            for place, instance in sorted((known | now).items()):
                if known.get(place) != now.get(place):
                    mark, change = (
                        ("-", "gone") if place not in now else ("~", "changed") if place in known else ("+", "came")
                    )
                    out.result({"change": change, "instance": instance}, f"{mark} {'  '.join(_row(instance))}".rstrip())
            known = now


def _watch_services(out: Printer, client: BlockingClient, pattern: str, group: str) -> None:
    known: frozenset[ServiceName] = frozenset()
    with client.naming.watch(pattern, group=group) as states:
        for now in states:
            for it in sorted(known ^ now):
                mark, change = ("+", "came") if it in now else ("-", "gone")
                out.result({"change": change, "service": it.name, "group": it.group}, f"{mark} {it.name}  {it.group}")
            known = now


for _each in (past.history, past.callers, past.dismiss, drain, share):
    main.add_command(_each)


@main.command("nearest")
@service_argument(required=False, help="without it: all services of the namespace")
@option("--min", metavar="COUNT", type=int, help="list only the own site while this many instances serve there")
@flag("--off", help="list all sites, whatever the namespace says")
@flag("--unset", help="remove the minimum; a service then follows its namespace")
@consent_option
@in_group()
def nearest(
    out: Printer,
    client: BlockingClient,
    service: str | None,
    group: str,
    min: int | None,
    off: bool,
    unset: bool,
    force: Forced,
) -> None:
    """Show or set for which services clients get only the instances of their own site."""
    check_choice({"--min": min, "--off": off, "--unset": unset})
    if min is not None or off or unset:
        confirm_namespace(out, client, force)
        client.naming.set_nearest(service, group=group, minimum=0 if off else min)
    found = client.naming.nearest(service, group=group)
    out.result(found)
    if rows := [(each.service or "*", each.group or "*", each.minimum or "off") for each in found.rules]:
        out.table(("SERVICE", "GROUP", "MINIMUM"), rows)
    else:
        out.text("no minimum is set, so clients get the instances of all sites")
    if rows and len(found.sites) < 2:
        out.note("this has no effect until the cluster has two sites")
    if found.divided_services:
        effect = "Java clients there get an empty list for it, even if they name it: use --off for these services"
        out.note(f"one site lacks a cluster of {', '.join(found.divided_services)}. {effect}")
    if missing := explain_missing_namespace(client):  # only a warning: clients can register there anyway
        out.note(missing)


def _by_place(*instances: Instance) -> dict[Place, Instance]:
    return {(each.ip, each.port, each.cluster): each for each in instances}


def _is_unreachable(instance: Instance) -> bool:
    return bool(getattr(instance, "unreachable", False))


def _print_service(
    out: Printer, service: Service, unchecked: Collection[Place] = (), weighted: Collection[Place] = ()
) -> None:
    _warn_if_stale(out, service)
    hosts = sorted(service.hosts, key=lambda each: (each.ip, each.port, each.cluster))
    sites = [getattr(each, "site", "") for each in hosts]
    has_sites, rows, withheld = any(sites), [], _by_place(*service.withheld)
    for each, site in zip(hosts, sites, strict=True):
        *first, metadata = _row(each)
        state = "unreachable" if _is_unreachable(each) else "" if each.enabled else "disabled"
        state = "not-ready" if state == "disabled" and NOT_READY_KEY in each.metadata else state
        state = state or ("unchecked" if (each.ip, each.port, each.cluster) in unchecked else "")
        if state == "unchecked" and each.healthy:
            first[-1] = "unknown"
        for mark, places in (("withheld", withheld), ("weight-set", weighted)):
            if (each.ip, each.port, each.cluster) in places:
                state = f"{state},{mark}".lstrip(",")
        # Scripts split rows at spaces, so the state must never take the place of empty metadata.
        rows.append((*first, *[site or "-"] * has_sites, metadata or ("-" if state else ""), state))
    out.result(service)
    out.table(("ADDRESS", "CLUSTER", "WEIGHT", "HEALTHY", *["SITE"] * has_sites, "METADATA", "STATE"), rows)


def _warn_if_stale(out: Printer, service: Service) -> None:
    if service.is_stale:
        out.note("no server answers; showing the cached instances")


def _row(instance: Instance) -> tuple[str, ...]:
    metadata = ",".join(f"{name}={value}" for name, value in sorted(instance.metadata.items()))
    is_healthy = "yes" if instance.healthy else "no"
    return join_address(instance.ip, instance.port), instance.cluster, f"{instance.weight:g}", is_healthy, metadata
