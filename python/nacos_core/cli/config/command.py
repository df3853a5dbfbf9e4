"""``nacos-core config``: the commands that read one configuration, and the list of all."""

import sys
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import nacos_core
from nacos_core.cli.config.arguments import EVENT, EVENT_HELP, data_id_argument
from nacos_core.cli.shared.commands import Group, flag, option
from nacos_core.cli.shared.remote import in_group
from nacos_core.client.administration.notes import format_time

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer

main: Final = Group(
    "config",
    "Read and change the configurations of a running nacos-core or Nacos server.",
)


@main.command("get")
@data_id_argument
@option("--event", metavar="EVENT", type=EVENT, help=f"print {EVENT_HELP}")
@flag("--template", help="print the stored content, with its references")
@in_group()
def get(out: Printer, client: BlockingClient, data_id: str, group: str, event: str | None, template: bool) -> None:
    """Print the content of a configuration as clients get it."""
    if event is not None:
        found = client.config.event(data_id, event, group=group)
        out.content(found, found.content or "")
    elif template and (stored := client.config.stored(data_id, group=group)):
        fields = {"content": stored.content, "type": stored.type, "md5": stored.md5, "values": stored.values}
        out.content(fields, stored.content)
    elif not template and (config := client.config.get(data_id, group=group)):
        _warn_if_stale(out, config)
        shown: object = config
        if out.is_json and not config.is_stale:
            with suppress(nacos_core.NacosCoreError):  # the server may not report it to this user
                schema = client.config.schema(data_id, group=group)
                shown = out.merge(config, schema=schema.schema, whySchemaIsNotEnforced=schema.why_not_enforced)
        out.content(shown, config.content)
        if sys.stderr.isatty() and not config.is_stale:  # a script does not pay for this request
            with suppress(nacos_core.NacosCoreError):  # it warns if no leader confirms the data
                list(client.namespaces.list())
    else:
        raise nacos_core.NotFound(f"{data_id} of group {group} is not there: looked in namespace {client.namespace}")


main.add_from("nacos_core.cli.config.publishing", set="publish", remove="remove")
main.add_from("nacos_core.cli.config.listing", list="list_configs")


@main.command("watch", is_endless=True)
@data_id_argument
@in_group()
def watch(out: Printer, client: BlockingClient, data_id: str, group: str) -> None:
    """Print the content now and after each change, until interrupted."""
    with client.config.watch(data_id, group=group) as states:
        for config in states:
            if config is None:
                out.result(None, f"--- {data_id} does not exist")
            else:
                _warn_if_stale(out, config)
                out.result(config, f"--- {data_id} {config.md5} {format_time(config.last_modified_ms)}")
                out.raw(f"{config.content}\n")


main.add_from("nacos_core.cli.config.past", history="history", rollback="roll_back", diff="compare")
main.add_from("nacos_core.cli.config.keys", key="main")
main.add_from("nacos_core.cli.config.edit", edit="edit")
main.add_from("nacos_core.cli.config.promotion", compare="compare", promote="promote")
main.add_from("nacos_core.cli.config.delivery", delivery="show")
main.add_from("nacos_core.cli.config.gray", gray="main")
main.add_from("nacos_core.cli.config.archives", **{"export": "export", "import": "load"})
main.add_from("nacos_core.cli.config.folders", plan="plan", apply="apply")


def _warn_if_stale(out: Printer, config: nacos_core.Config) -> None:
    if config.is_stale:
        out.note("no server answers; showing the cached content")
