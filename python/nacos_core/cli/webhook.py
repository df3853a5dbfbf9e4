"""``nacos-core webhook``."""

import os
import sys
from typing import TYPE_CHECKING, Final, Unpack

import click

from nacos_core.cli.shared.commands import Group, argument, combine, option
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected, live_names
from nacos_core.features.webhooks.rules import FORMATS, TYPES

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.webhooks import WebhookSettings
    from nacos_core.results.webhooks import ListedWebhook

_ROBOT_VARIABLE: Final = "WEBHOOK_ROBOT_SECRET"
_NAMES: Final = live_names(lambda client, _: (each.name for each in client.webhooks.list()))

_of_one: Final = combine(argument("name", shell_complete=_NAMES), connected(HASHING_SECONDS))
_settings: Final = combine(
    option("--format", type=click.Choice(FORMATS), help="shape of the requests (standard)"),
    option("--events", metavar="LIST", help=f"types, separated by commas (all): {', '.join(TYPES)}"),
    option("--namespaces", metavar="LIST", help="namespace ids, separated by commas (all)"),
    option("--groups", metavar="LIST", help="groups, separated by commas; '!dubbo' leaves one out (all)"),
    option(
        "--differences/--no-differences",
        default=None,
        help="send the changed lines, with masks for recognized passwords (only the names of their keys)",
    ),
    option(
        "--robot-secret", help=f"secret of a DingTalk or Feishu robot; with --format, {_ROBOT_VARIABLE} can give it"
    ),
)
main: Final = Group("webhook", "Send events of the server to other programs and to chats.")


@main.command("list")
@connected(HASHING_SECONDS)
def list_webhooks(out: Printer, client: BlockingClient) -> None:
    """List the webhooks and the state of their deliveries."""

    def row(each: ListedWebhook) -> tuple[object, ...]:
        places = (",".join(each.namespaces) or "all") + (f"/{','.join(each.groups)}" if each.groups else "")
        counts = each.delivered_count, each.waiting_count, each.dropped_count
        events = (",".join(each.events) or "all") + (" with differences" if each.differences else "")
        return each.name, each.address, each.format, events, places, *counts, each.error

    heads = ("NAME", "ADDRESS", "FORMAT", "EVENTS", "NAMESPACES", "DELIVERED", "WAITING", "DROPPED", "ERROR")
    out.items(client.webhooks.list(), heads, row)


@main.command("add")
@argument("name")
@argument("url", help="receiver; its address must be within --webhook-networks")
@_settings
@connected(HASHING_SECONDS)
def add(out: Printer, client: BlockingClient, name: str, url: str, **settings: Unpack[WebhookSettings]) -> None:
    """Add a webhook and print its secret; it cannot be shown again."""
    added, is_signed = (
        client.webhooks.create(name, url, **_add_secret(settings)),
        settings["format"] in (None, "standard"),
    )
    out.result(added, added.secret if is_signed else f"added {name}")
    if is_signed and sys.stdout.isatty() and not out.is_json:
        out.note("the receiver verifies requests with this; it cannot be shown again")


@main.command("change")
@option("--url", metavar="URL", help="receiver")
@_settings
@_of_one
def change(
    out: Printer, client: BlockingClient, name: str, url: str | None, **settings: Unpack[WebhookSettings]
) -> None:
    """Change a webhook; its secret and its waiting events stay."""
    client.webhooks.update(name, url=url, **_add_secret(settings))
    out.result({"changed": name}, f"changed {name}")


@main.command("test")
@_of_one
def send_test(out: Printer, client: BlockingClient, name: str) -> None:
    """Send a test event and print the result."""
    client.webhooks.test(name)
    out.result({"delivered": name}, f"delivered to {name}")


@main.command("remove")
@_of_one
def remove(out: Printer, client: BlockingClient, name: str) -> None:
    """Remove a webhook and its waiting events."""
    client.webhooks.remove(name)
    out.result({"removed": name}, f"removed {name}")


def _add_secret(settings: WebhookSettings) -> WebhookSettings:
    """Without the format of a robot, the variable may be meant for another webhook."""
    if settings["robot_secret"] is None and settings["format"] in ("dingtalk", "feishu"):
        return settings | {"robot_secret": os.environ.get(_ROBOT_VARIABLE)}
    return settings
