"""``python -m nacos_core naming``: list, watch and register the services of a running server."""

import argparse
import sys
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

import msgspec

from nacos_core.client.errors import ClientError, NoSuchRoute
from nacos_core.common.names import namespace_of
from nacos_core.errors import SettingsError
from nacos_core.features.naming.model import Instance
from nacos_core.tools.naming import drain, nearest, past
from nacos_core.tools.naming.addresses import format_address, parse_address
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, REFUSED, connect, print_json, print_line, print_table
from nacos_core.tools.shared.signals import wait_for_signal

if TYPE_CHECKING:
    from nacos_core.client import Client, Service, ServiceName
    from nacos_core.client.admin import Admin

_PAGE_COUNT = 1000


class _Details(msgspec.Struct, rename="camel"):
    cluster_map: dict[str, object]


class _Stored(Instance, frozen=True, kw_only=True):
    """An instance as operators see it."""

    site: str | msgspec.UnsetType = msgspec.UNSET
    unreachable: bool | msgspec.UnsetType = msgspec.UNSET


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core naming",
        description="List and watch the services of a running nacos-core or Nacos server, and register instances.",
        epilog=remote.EPILOG,
    )
    common = remote.common_options()
    commands = parser.add_subparsers(
        dest="command",
        required=True,
        metavar="register|deregister|list|subscribe|watch|history|callers|dismiss|drain|nearest",
    )

    def command(name: str, help: str) -> argparse.ArgumentParser:
        return commands.add_parser(name, parents=[common], help=help, description=help, epilog=remote.EPILOG)

    register = command("register", "register an instance until interrupted; a persistent instance stays registered")
    deregister = command("deregister", "remove a persistent instance, or one whose member is unreachable")
    for each in (register, deregister):
        each.add_argument("service", metavar="SERVICE")
        each.add_argument("address", metavar="IP:PORT")
        each.add_argument("--cluster", default="DEFAULT", help="cluster of the instance (%(default)s)")
    register.add_argument(
        "--weight", type=remote.number(0, 10_000), default=1.0, help="share of the requests (%(default)s)"
    )
    register.add_argument("--metadata", metavar="NAME=VALUE", action="append", default=[], help="may be repeated")
    register.add_argument("--persistent", action="store_true", help="keep the instance until it is deregistered")
    listing = command("list", "list all instances of a service, also disabled ones, or the services of a group")
    listing.add_argument("service", metavar="SERVICE", nargs="?")
    listing.add_argument("--clusters", default="", help="separated by commas")
    listing.add_argument("--healthy", action="store_true", help="only the instances that clients get as healthy")
    subscribe = command("subscribe", "print the instances of a service now and after each change, until interrupted")
    watch = command(
        "watch",
        "print added, removed and changed instances of a service, or added and removed services, until interrupted",
    )
    subscribe.add_argument("service", metavar="SERVICE")
    named = (
        "name of a service, to watch its instances; or a pattern with *, as in order*, to watch services (%(default)s)"
    )
    watch.add_argument("service", metavar="SERVICE", nargs="?", default="*", help=named)
    past.add_parsers(command)
    drain.add_parser(commands)
    nearest.add_parser(command)
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    handler = {
        "register": _register,
        "deregister": _deregister,
        "list": _list,
        "subscribe": _subscribe,
        "watch": _watch,
        "history": past.show_history,
        "callers": past.show_callers,
        "dismiss": past.dismiss,
        "drain": drain.run,
        "nearest": nearest.run,
    }[args.command]
    is_endless = args.command in ("register", "subscribe", "watch")
    return remote.run(f"naming {args.command}", partial(handler, args), is_endless=is_endless)


async def _register(args: argparse.Namespace) -> int:
    ip, port = parse_address(args.address)
    metadata = dict(_parse_pair(text) for text in args.metadata)
    async with connect(args) as client:
        await client.naming.register(
            args.service,
            ip,
            port,
            group=args.group,
            cluster=args.cluster,
            weight=args.weight,
            ephemeral=not args.persistent,
            metadata=metadata,
        )
        server = client.server or args.server  # there is no connection if the request went over HTTP
        if args.json:
            result = {"registered": args.address, "service": args.service, "server": server}
            print_json(result, is_line=True)
        else:
            print_line(f"registered {args.address} as {args.service} at {server}")
        if args.persistent:
            return DONE
        await wait_for_signal()
        await client.naming.deregister(args.service, ip, port, group=args.group, cluster=args.cluster)
    print(f"deregistered {args.address}", file=sys.stderr)
    return DONE


async def _deregister(args: argparse.Namespace) -> int:
    ip, port = parse_address(args.address)
    async with connect(args) as client:
        current = await client.naming.list(args.service, group=args.group, clusters=args.cluster)
        if not any((each.ip, each.port, each.ephemeral) == (ip, port, False) for each in current.hosts):
            with suppress(ClientError, msgspec.ValidationError):  # the admin API may be closed to this user
                current = await _add_stored(current, args, args.cluster)
        ephemeral = [each for each in current.hosts if (each.ip, each.port, each.ephemeral) == (ip, port, True)]
        if any(not _is_unreachable(each) for each in ephemeral):
            why = f"{args.address} is ephemeral: it stays until the client that registered it disconnects"
            remote.print_message("naming deregister", why)
            return REFUSED
        if ephemeral:
            await _remove_unreachable(args, ip, port)
        else:
            await client.naming.deregister(
                args.service, ip, port, group=args.group, cluster=args.cluster, ephemeral=False
            )
    print_json({"deregistered": args.address}) if args.json else print_line("done")
    return DONE


async def _remove_unreachable(args: argparse.Namespace, ip: str, port: int) -> None:
    namespace = namespace_of(args.namespace)
    query = {"namespaceId": namespace, "groupName": args.group, "serviceName": args.service, "ephemeral": "true"}
    async with remote.administer(args, namespace) as admin:
        await admin.request("DELETE", "/nacos/v3/admin/ns/instance", query | {"ip": ip, "port": str(port)})


def _is_unreachable(instance: Instance) -> bool:
    return isinstance(instance, _Stored) and bool(instance.unreachable)


async def _list(args: argparse.Namespace) -> int:
    async with connect(args) as client:
        if args.service is not None:
            service = await client.naming.list(
                args.service, group=args.group, clusters=args.clusters, healthy_only=args.healthy
            )
            exists = service.hosts or service.is_stale or args.service in await _service_names(client, args.group)
            if exists and not service.is_stale and not args.healthy:
                service = await _with_disabled(service, args)
            _print_service(service, args)
            if exists:
                return DONE
            missing = f"there is no service {args.service} in group {args.group}"
            remote.print_message("naming list", await remote.find_missing_namespace(args) or missing)
            return REFUSED
        names = await _service_names(client, args.group)
    if args.json:
        print_json(names)
    else:
        for name in names:
            print_line(name)
    if not names and (missing := await remote.find_missing_namespace(args)):
        remote.print_message("naming list", missing)
        return REFUSED
    return DONE


async def _with_disabled(service: "Service", args: argparse.Namespace) -> "Service":
    """Like ``_add_stored``, with a warning if that fails."""
    try:
        return await _add_stored(service, args, args.clusters)
    except (ClientError, msgspec.ValidationError) as error:
        lack = "disabled instances are missing, and a protection threshold may hide unhealthy ones"
        remote.print_message("naming list", f"{lack}, because the admin API failed: {error}")
        return service


async def _add_stored(service: "Service", args: argparse.Namespace, clusters: str) -> "Service":
    """Add the data that clients do not get: sites, hidden instances, and the health that protection hides."""
    namespace, key = namespace_of(args.namespace), (args.group, args.service)
    wanted = [name for part in clusters.split(",") if (name := part.strip())]
    async with remote.administer(args, namespace) as admin:
        found = msgspec.convert(await _list_stored(admin, namespace, key, wanted), list[_Stored])
    by_place = {(each.ip, each.port, each.cluster): each for each in (*service.hosts, *found)}
    return msgspec.structs.replace(service, hosts=tuple(by_place.values()))


async def _list_stored(admin: "Admin", namespace: str, key: tuple[str, str], wanted: list[str]) -> list[object]:
    """Return the instances of the wanted clusters, or of all. Nacos lists one at a time, and refuses unknown ones."""
    from nacos_core.client.any_server import services
    from nacos_core.client.any_server.server import Server

    server = Server(admin, 3)
    try:
        details = await services.load_service(server, namespace, key)
    except NoSuchRoute:
        server = Server(admin, 1)
        details = await services.load_service(server, namespace, key)
    clusters = msgspec.convert(details, _Details).cluster_map
    found: list[object] = []
    for cluster in sorted(clusters.keys() & (wanted or clusters)):
        found += await services.load_cluster(server, namespace, key, cluster)
    return found


async def _service_names(client: "Client", group: str) -> list[str]:
    names: list[str] = []
    while True:
        number = len(names) // _PAGE_COUNT + 1
        page = await client.naming.services(group=group, page=number, page_size=_PAGE_COUNT)
        names += page.names
        if not page.names or len(names) >= page.count:
            return names


async def _subscribe(args: argparse.Namespace) -> int:
    async with connect(args) as client, client.naming.subscribe(args.service, group=args.group) as states:
        async for service in states:
            _print_service(service, args, is_line=True)
    return DONE


async def _watch(args: argparse.Namespace) -> int:
    if "*" in args.service or "*" in args.group:
        return await _watch_services(args)
    known: dict[tuple[str, int, str], Instance] = {}
    async with connect(args) as client, client.naming.subscribe(args.service, group=args.group) as states:
        async for service in states:
            _warn_if_stale(service)
            current = {(each.ip, each.port, each.cluster): each for each in service.hosts}
            for place in sorted(known.keys() | current.keys()):
                before, now = known.get(place), current.get(place)
                if now is None and before is not None:
                    _print_change("-", "gone", before, args)
                elif now is not None and before is None:
                    _print_change("+", "came", now, args)
                elif now is not None and now != before:
                    _print_change("~", "changed", now, args)
            known = current
    return DONE


async def _watch_services(args: argparse.Namespace) -> int:
    known: frozenset[ServiceName] = frozenset()
    async with connect(args) as client, client.naming.watch(args.service, group=args.group) as states:
        async for current in states:
            for each in sorted(known ^ current):
                is_added = each in current
                if args.json:
                    result = {"change": "came" if is_added else "gone", "service": each.name, "group": each.group}
                    print_json(result, is_line=True)
                else:
                    print_line(f"{'+' if is_added else '-'} {each.name}  {each.group}")
            known = current
    return DONE


def _print_change(mark: str, change: str, instance: "Instance", args: argparse.Namespace) -> None:
    if args.json:
        print_json({"change": change, "instance": msgspec.to_builtins(instance)}, is_line=True)
    else:
        print_line(f"{mark} {'  '.join(_row(instance))}".rstrip())


def _print_service(service: "Service", args: argparse.Namespace, *, is_line: bool = False) -> None:
    _warn_if_stale(service)
    if args.json:
        print_json(msgspec.to_builtins(service), is_line=is_line)
        return
    hosts = sorted(service.hosts, key=lambda each: (each.ip, each.port, each.cluster))
    sites = [each.site or "" if isinstance(each, _Stored) else "" for each in hosts]
    has_sites, rows = any(sites), []
    for each, site in zip(hosts, sites, strict=True):
        *first, metadata = _row(each)
        state = "unreachable" if _is_unreachable(each) else "" if each.enabled else "disabled"
        # Scripts split rows at spaces, so the state must never take the place of empty metadata.
        rows.append((*first, *[site or "-"] * has_sites, metadata or ("-" if state else ""), state))
    print_table(("ADDRESS", "CLUSTER", "WEIGHT", "HEALTHY", *["SITE"] * has_sites, "METADATA", "STATE"), rows)
    if is_line:
        print_line("")


def _row(instance: "Instance") -> tuple[str, ...]:
    metadata = ",".join(f"{name}={value}" for name, value in sorted(instance.metadata.items()))
    is_healthy = "yes" if instance.healthy else "no"
    return format_address(instance.ip, instance.port), instance.cluster, f"{instance.weight:g}", is_healthy, metadata


def _warn_if_stale(service: "Service") -> None:
    if service.is_stale:
        remote.print_message("naming", "no server answers; showing the cached instances")


def _parse_pair(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not name or not equals:
        raise SettingsError(f"{text!r} is not NAME=VALUE")
    return name, value
