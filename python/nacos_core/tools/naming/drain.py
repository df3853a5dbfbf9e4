"""``nacos-core naming drain``: take an instance offline, and wait until it is safe to stop its process."""

import argparse
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.client.errors import ServerRefused
from nacos_core.common.names import DEFAULT_GROUP, namespace_of
from nacos_core.features.naming.drain_limits import TIMEOUT_SECONDS_DEFAULT, WAIT_SECONDS_MAX
from nacos_core.results.naming import DrainReport, WaitingSubscriber
from nacos_core.tools.changes.options import parse_duration
from nacos_core.tools.naming.addresses import format_address, parse_address
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.remote import DONE, UNKNOWN, print_json, print_line, print_message, print_table

if TYPE_CHECKING:
    from nacos_core.tools.shared.parser import Parser

_HELP: Final = "take an address offline, and wait until all subscribers have acknowledged a list without it"
_PATH: Final = "/nacos/v3/admin/ns/instance/drain"
_ANSWER_SECONDS: Final = 15.0
"""Time for the server beyond the waits that it was asked for."""


def add_parser(commands: "argparse._SubParsersAction[Parser]") -> None:
    """Add the subcommand."""
    common = remote.server_options(timeout_seconds=TIMEOUT_SECONDS_DEFAULT, timeout_help="time for acknowledgements")
    parser = commands.add_parser("drain", parents=[common], help=_HELP, description=_HELP, epilog=remote.EPILOG)
    add = parser.add_argument
    add("--namespace", help=f"namespace id (all; with SERVICE: {remote.default_namespace()})")
    add("--group", help=f"group name (all; with SERVICE: {DEFAULT_GROUP})")
    add("--cache", help=argparse.SUPPRESS)  # accepted like everywhere
    add("service", metavar="[SERVICE]", help="only this service (default: all services of the address)")
    # With nargs="?", argparse would not allow an option between the two.
    add("address", metavar="IP:PORT").required = False
    add(
        "--wait-for-caches",
        metavar="SECONDS",
        type=_read_wait,
        default=0.0,
        help="then also wait this long for the caches of callers; Spring's load balancer needs 35",
    )
    add("--undo", action="store_true", help="bring a drained instance online again")


def _read_wait(text: str) -> float:
    return remote.number(0, WAIT_SECONDS_MAX)(str(parse_duration(text)) if text.endswith(("s", "m")) else text)


async def run(args: argparse.Namespace) -> int:
    """Drain the instance, or undo that. Return the exit code."""
    if args.address is None:
        args.service, args.address = None, args.service
    ip, port = parse_address(args.address)
    namespace = namespace_of(remote.default_namespace() if args.namespace is None else args.namespace)
    query = {"ip": ip, "port": str(port)} | ({"groupName": args.group} if args.group else {})
    if args.service is not None:
        query |= {"namespaceId": namespace, "serviceName": args.service}
    elif args.namespace is not None:
        query |= {"namespaceId": namespace}
    async with remote.administer(args, namespace) as admin:
        if args.undo:
            detail = await admin.request("DELETE", _PATH, query, read_seconds=_ANSWER_SECONDS)
            print_json({"detail": detail}) if args.json else print_line(detail)
            return DONE
        query |= {"timeoutSeconds": str(args.timeout), "cacheSeconds": str(args.wait_for_caches)}
        try:
            read_seconds = args.timeout + args.wait_for_caches + _ANSWER_SECONDS
            data = await admin.request("POST", _PATH, query, read_seconds=read_seconds)
        except ServerRefused as error:
            if not isinstance(error.data, dict):
                raise
            data = error.data
    report = msgspec.convert(data, DrainReport)
    print_json(data) if args.json else _print_report(report)
    for warning in report.warnings:
        print_message("naming drain", warning)
    if report.problems:
        print_message("naming drain", f"it is not known to be safe to stop {args.address}:", *report.problems)
    return UNKNOWN if report.problems else DONE


def _print_report(report: DrainReport) -> None:
    if not report.problems:
        print_line(report.detail)
        print_line("callers that poll without a subscription cannot be seen")
    if report.waiting:
        rows = [(format_address(it.ip, it.port), _name(it), it.agent, it.member, it.state) for it in report.waiting]
        print_table(("SUBSCRIBER", "APPLICATION", "CLIENT", "MEMBER", "STATE"), rows)


def _name(subscriber: WaitingSubscriber) -> str:
    return subscriber.service[2] if subscriber.service and subscriber.app_name == "unknown" else subscriber.app_name
