"""``nacos-core naming drain``."""

from typing import TYPE_CHECKING, Any, Final

import nacos_core
from nacos_core.cli.naming.addresses import parse_address, service_argument
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, command, flag, option
from nacos_core.cli.shared.exit_codes import DONE, UNKNOWN
from nacos_core.cli.shared.questions import require_consent, should_ask, yes_option
from nacos_core.cli.shared.remote import connected, namespace_option
from nacos_core.common.addresses import join_address
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.common.wording import Message, action
from nacos_core.domain.naming.drain_limits import TIMEOUT_SECONDS_DEFAULT, WAIT_SECONDS_MAX

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.naming import WaitingSubscriber

_CACHES_HELP: Final = "then also wait this long for the caches of callers (35s if Java subscribes, for Spring; or 0)"


@command("drain")
@service_argument(metavar="[SERVICE]", help="only this service (default: all services of the address)")
@argument("address", metavar="IP:PORT", required=False)
@namespace_option(help="namespace id (all; with SERVICE: public)")
@option("--group", metavar="NAME", help=f"group name (all; with SERVICE: {DEFAULT_GROUP})")
@option(
    "--wait-for-caches",
    "caches",
    metavar="TIME",
    type=kinds.seconds(0, WAIT_SECONDS_MAX),
    help=_CACHES_HELP,
)
@flag("--undo", help="bring a drained instance online again")
@yes_option
@connected(TIMEOUT_SECONDS_DEFAULT, timeout_help="time for acknowledgements", passes=["namespace", "timeout"])
def drain(
    out: Printer,
    client: BlockingClient,
    address: str | None,
    caches: float | None,
    undo: bool,
    yes: bool,
    timeout: float,
    **only: Any,
) -> int:
    """Take an address offline, and wait until all subscribers have acknowledged a list without it."""
    address = only.pop("service") if address is None else address
    ip, port = parse_address(address)
    if only.get("service") is not None:
        only["namespace"] = client.namespace
    if undo:
        detail = client.naming.undrain(ip, port, **only)
        out.result({"detail": detail}, detail)
        return DONE
    if should_ask(out, yes):
        _confirm_if_last(out, client, ip, port, only)
    try:
        with out.noting_interrupt(lambda: _describe_unwatched(join_address(ip, port), **only)):
            report = client.naming.drain(ip, port, timeout_seconds=timeout, cache_seconds=caches, **only)
        out.result(report, report.detail, "callers that poll without a subscription cannot be seen")
    except nacos_core.DrainUnconfirmed as error:
        out.result(report := error.report)
    if rows := [(_locate(it), _name(it), it.agent, it.member, it.state) for it in report.waiting]:
        out.table(("SUBSCRIBER", "APPLICATION", "CLIENT", "MEMBER", "STATE"), rows)
    if report.problems:
        out.note(f"it is not known to be safe to stop {address}:", *report.problems)
    return UNKNOWN if report.problems else DONE


def _confirm_if_last(out: Printer, client: BlockingClient, ip: str, port: int, only: dict[str, Any]) -> None:
    address = join_address(ip, port)
    try:
        services = ["/".join(each) for each in client.naming.served_only_by(ip, port, **only)]
    except nacos_core.ServerRefused as error:
        out.note(f"cannot check whether {address} is the last instance of a service: {error}")
    else:
        if not services:
            return
        out.note(f"{address} is the last instance that serves, so callers will have none for:", *services)
    require_consent(out, f"Take {address} offline?")


def _describe_unwatched(address: str, namespace: str | None, group: str | None, service: str | None = None) -> Message:
    arguments = [address] if service is None else [service, address]
    undo = action("naming drain", *arguments, namespace=namespace, group=group, undo=True)
    reach = ", also in services that were drained before" if service is None else ""
    return (
        t"only the wait has ended: {address} stays offline, and callers may still use it. "
        t"{undo} brings it online again{reach}"
    )


def _locate(subscriber: WaitingSubscriber) -> str:
    return join_address(subscriber.ip, subscriber.port) if subscriber.port else subscriber.ip  # a file has no port


def _name(subscriber: WaitingSubscriber) -> str:
    return (
        subscriber.service[2] if subscriber.service and subscriber.application == "unknown" else subscriber.application
    )
