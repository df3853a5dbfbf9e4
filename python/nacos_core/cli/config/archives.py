"""``nacos-core config export`` and ``import``."""

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

import nacos_core
from nacos_core.cli.changes.following import describe_outcome, hint_at_undo, settle
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, command, flag, option
from nacos_core.cli.shared.exit_codes import DONE, REFUSED
from nacos_core.cli.shared.remote import connected, in_group, namespace_option
from nacos_core.cli.shared.target import quote
from nacos_core.cli.shared.writing import consent_option, reviewed
from nacos_core.errors import SettingsError

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.config import Policy
    from nacos_core.client.administration.terms import Terms

_SHOWN_COUNT: Final = 10
"""Maximum number of configurations listed per reason after an import."""
_POLICIES: Final = click.Choice(["abort", "skip", "overwrite"])


@command("export")
@argument("file", type=kinds.PATH, required=False, help="archive to write; - writes to stdout")
@option("--folder", metavar="DIR", type=kinds.PATH, help="write files for `config apply` and `dev --seed`")
@namespace_option(help="namespace id (public; with --folder: all)")
@option("--group", metavar="NAME", default="", help="group name (all)")
@option("--data-id", default="", help="only configurations with this data id")
@flag("--prune", help="delete the folder's configurations that the server lacks")
@flag("--finished", help="fill in the templates of an archive, as for Nacos; it then has secrets, and is audited")
@flag("--reveal", help="write passwords into the folder; the audit log records this")
@connected(passes=["namespace"])
def export(
    out: Printer,
    client: BlockingClient,
    file: Path | None,
    folder: Path | None,
    namespace: str | None,
    prune: bool,
    finished: bool,
    reveal: bool,
    **filters: str,
) -> int:
    """Export a namespace to an archive, or all namespaces to a folder."""
    if file is not None and folder is None and not (prune or reveal):
        if file.is_dir():
            raise SettingsError(
                f"{file} is a folder: give the name of a file, or --folder {quote(str(file))} for single files"
            )
        target = sys.stdout.buffer if str(file) == "-" else file
        with out.progress("export") as bar:
            count = client.config.export_archive(target, finished=finished, progress=bar, **filters)
        if target is file:
            out.result({"file": str(file), "bytes": count}, f"{file}: {count} bytes")
        return DONE
    if file is not None or folder is None:
        raise SettingsError("give either FILE for an archive, or --folder DIR; --prune and --reveal belong to --folder")
    if finished:
        raise SettingsError("a folder has templates and never secrets: --finished belongs to an archive")
    if any(filters.values()):
        raise SettingsError("--folder writes whole namespaces: omit --group and --data-id")
    done = client.config.export_folder(folder, namespace=namespace, prune=prune, reveal=reveal)
    fields = {"folder": str(folder), "namespaces": done.namespaces, "count": done.count}
    out.result(fields, f"{folder}: {done.count} configurations of {', '.join(done.namespaces)}")
    return DONE if done.is_complete else REFUSED


@command("import")
@argument("file", type=kinds.PATH)
@option("--policy", type=_POLICIES, default="abort", help="handling of configurations that already exist (abort)")
@option("--names-encoding", metavar="NAME", help="encoding of file names that are not UTF-8, such as gbk")
@consent_option
@reviewed
@in_group()
def load(
    out: Printer,
    client: BlockingClient,
    file: Path,
    group: str,
    policy: Policy,
    names_encoding: str | None,
    terms: Terms,
) -> int:
    """Publish the configurations of an archive, all or nothing."""
    from nacos_core.domain.config.archive_names import is_system_file
    from nacos_core.results.config import BulkResult

    try:
        with out.progress("import") as bar:
            change = client.config.import_archive(
                file, policy=policy, names_encoding=names_encoding, progress=bar, **terms
            )
        done = settle(out, client, change)
        outcome = describe_outcome(out, change)
        hint_at_undo(out, change)
        if change.state == "unchanged":
            out.hint("nothing was changed")
    except nacos_core.ServerRefused as error:
        if not isinstance(error.data, BulkResult):
            raise
        done, outcome = error.data, {}
    out.result(out.merge(done, outcome), f"{done.succ_count} published")
    hint = "it is there already (--policy skip or overwrite goes on)" if policy == "abort" else ""
    _print_some(out, "skipped", [(f"{it.data_id} {it.group}", it.message) for it in done.skip_data])
    _print_some(out, "not published", [(f"{it.data_id} {it.group}", it.message or hint) for it in done.fail_data])
    others = [(it.get("itemName", ""), it.get("message", "")) for it in done.unrecognized_data]
    _print_some(out, "not recognized", [it for it in others if not (out.is_for_person and is_system_file(it[0]))])
    return REFUSED if done.fail_data else DONE


def _print_some(out: Printer, kind: str, items: list[tuple[str, str]]) -> None:
    out.text(*(f"{kind}: {name}".rstrip() + (why and f": {why}") for name, why in items[:_SHOWN_COUNT]))
    if len(items) > _SHOWN_COUNT:
        out.text(f"{kind}: {len(items) - _SHOWN_COUNT} more, {len(items)} in all (--json names them)")
