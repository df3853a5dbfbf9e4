"""``config set`` and ``config remove``."""

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

import nacos_core
from nacos_core.cli.changes.following import report_write, settle
from nacos_core.cli.config.arguments import data_id_argument
from nacos_core.cli.config.content import (
    content_options,
    read_schema,
    take_content,
)
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import check_choice, command, flag, option
from nacos_core.cli.shared.remote import explain_absence, in_group
from nacos_core.cli.shared.writing import force_option, in_steps

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Terms


@command("set")
@data_id_argument
@content_options("unchanged; for a new configuration, derived from its name")
@option("--cas", "cas_md5", metavar="MD5", help="only if the content has this MD5, or has never existed")
@flag("--create-only", help="publish only if the configuration does not exist")
@option("--description", help="description; an empty one removes it")
@option("--application", help="name of the application; an empty one removes it")
@option("--tags", help="separated by commas")
@option("--schema", metavar="FILE", type=kinds.PATH, help="attach the JSON Schema in this file")
@flag("--no-schema", help="remove the attached schema (default: keep it)")
@in_steps()
@in_group()
def publish(
    out: Printer,
    client: BlockingClient,
    data_id: str,
    group: str,
    schema: Path | None,
    no_schema: bool,
    terms: Terms,
    **version: Any,
) -> None:
    """Publish content from the command line, a file or stdin."""
    check_choice({"--schema": schema, "--no-schema": no_schema})
    if version["cas_md5"] == "":  # as from a variable that a script has not set
        raise nacos_core.SettingsError("--cas is empty: give the MD5, or --create-only for a new configuration")
    version["cas_md5"] = version["cas_md5"] or ""
    content = take_content(out, data_id, version, terms)
    version["schema"] = "" if no_schema else schema and read_schema(schema)
    change = client.config.set(data_id, content, group=group, **version, **terms)
    md5 = settle(out, client, change, keys=[(client.namespace, group, data_id)])
    name = f"{data_id} of group {group}"
    done, unchanged = f"published {name}, md5 {md5}", f"{name} is unchanged, md5 {md5}"
    report_write(out, change, {"md5": md5}, piped=md5, done=done, unchanged=unchanged)


@command("remove")
@data_id_argument
@force_option
@in_steps(is_listed=False)
@in_group()
def remove(out: Printer, client: BlockingClient, data_id: str, group: str, terms: Terms) -> None:
    """Remove a configuration; succeeds if it does not exist."""
    change = client.config.unset(data_id, group=group, **terms)
    if change.state != "unchanged":
        settle(out, client, change)
    elif sys.stderr.isatty() and (hints := explain_absence(client, data_id, group)):
        out.note(f"{data_id} is not here: {'; '.join(hints)}")
    unchanged = f"{data_id} of group {group} did not exist in {client.namespace}: nothing was changed"
    piped = "did not exist" if change.state == "unchanged" else "done"
    report_write(out, change, {"removed": True}, piped=piped, done="done", unchanged=unchanged)
