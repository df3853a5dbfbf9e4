"""``python -m nacos_core config``: read and change the configurations of a running server."""

import argparse
import sys
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import IO, TYPE_CHECKING, Final

import msgspec

from nacos_core.client.errors import ServerRefused
from nacos_core.client.values import NO_VALUES, has_values
from nacos_core.common.content_types import DEFAULT_TYPE, format_of
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.features.config.references import find_reference
from nacos_core.features.config.rules import known_type
from nacos_core.system.atomic_file import replace_atomically
from nacos_core.tools.changes import following, options
from nacos_core.tools.config import attributes, delivery, gray, in_steps, line_ends, timeline
from nacos_core.tools.config import content as config_content
from nacos_core.tools.config.gray import format_time, key_of
from nacos_core.tools.namespace import add_namespace
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import (
    DONE,
    REFUSED,
    ProgressBar,
    administer,
    connect,
    print_json,
    print_line,
    print_table,
    write,
    write_content,
)

if TYPE_CHECKING:
    from nacos_core.client import Config
    from nacos_core.client.admin import Admin, HistoryEvent

_COMMANDS: Final = "get|set|remove|list|watch|delivery|history|rollback|diff|gray|export|import|plan|apply"
_SHOWN_COUNT: Final = 10
"""Maximum number of configurations listed per reason after an import."""
_NAMESPACE_ABSENT: Final = 22001
_CONFIG: Final = "/nacos/v3/admin/cs/config"


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core config",
        description="Read and change the configurations of a running nacos-core or Nacos server.",
        epilog=f"{remote.EPILOG} `applies` and `undo` are older names of parts of `nacos-core changes`.",
    )
    commands = parser.add_subparsers(dest="command", required=True, metavar=_COMMANDS)
    common = {group: remote.common_options(group) for group in (DEFAULT_GROUP, "")}

    def command(name: str, help: str, *arguments: str, group: str = DEFAULT_GROUP) -> argparse.ArgumentParser:
        added = commands.add_parser(name, parents=[common[group]], help=help, description=help, epilog=remote.EPILOG)
        for argument in arguments:
            added.add_argument(argument, metavar=argument.upper())
        return added

    getting = command("get", "print the content of a configuration as clients get it", "data_id")
    shown = (
        "print the version before this event of the history; for the event that created the configuration, "
        "the first version"
    )
    getting.add_argument("--event", metavar="EVENT", type=_event_number, help=shown)
    getting.add_argument("--template", action="store_true", help="print the stored content, with its references")
    change = command("set", "publish content from the command line, a file or stdin", "data_id")
    config_content.add_arguments(change, "unchanged; for a new configuration, derived from its name")
    change.add_argument(
        "--cas", metavar="MD5", default="", help="publish only if the current content has this MD5 or does not exist"
    )
    change.add_argument("--create-only", action="store_true", help="publish only if the configuration does not exist")
    change.add_argument("--description", help="description; an empty one removes it")
    change.add_argument("--application", help="name of the application; an empty one removes it")
    change.add_argument("--tags", help="separated by commas")
    schema = change.add_mutually_exclusive_group()
    schema.add_argument("--schema", metavar="FILE", type=Path, help="attach the JSON Schema in this file")
    schema.add_argument("--no-schema", action="store_true", help="remove the attached schema (default: keep it)")
    removal = command("remove", "remove a configuration; succeeds if it does not exist", "data_id")
    listing = command("list", "list configurations (default: of all groups)", group="")
    listing.add_argument(
        "data_id", metavar="PATTERN", nargs="?", default="", help="data id; * matches any text, as in app-*"
    )
    listing.add_argument(
        "--content", default="", metavar="PATTERN", help="content; * matches any text, as in *password*"
    )
    listing.add_argument("--tags", default="", help="separated by commas")
    listing.add_argument("--application", default="", help="only those of this application")
    listing.add_argument("--type", default="", help="separated by commas")
    command("watch", "print the content now and after each change, until interrupted", "data_id")
    command("delivery", delivery.SUMMARY, "data_id")
    history = command("history", "list the history of a configuration, newest event first", "data_id")
    history.add_argument("--count", type=int, default=100, help="maximum number of events (%(default)s)")
    rollback = command("rollback", "publish the version that `get --event` prints", "data_id")
    rollback.add_argument("event", metavar="EVENT", type=_event_number)
    help = "also restore a version from before values were extracted, with the passwords of its time"
    rollback.add_argument("--no-values", dest="values", action="store_false", help=help)
    compares = (
        "compare the version before an event (for the event that created the configuration: the first version) "
        "with another version or the current content"
    )
    difference = command("diff", compares, "data_id")
    difference.add_argument("old", metavar="OLD", type=_event_number)
    other = "another event (default: the current content)"
    difference.add_argument("new", metavar="NEW", type=_event_number, nargs="?", help=other)
    gray.add_commands(commands.add_parser("gray", help=gray.SUMMARY))
    export = _add_command(commands, "export", "export a namespace to an archive, or all namespaces to a folder")
    export.add_argument("file", metavar="FILE", type=Path, nargs="?", help="archive to write; - writes to stdout")
    export.add_argument("--folder", metavar="DIR", type=Path, help="write files for `config apply` and `dev --seed`")
    export.add_argument("--namespace", help="namespace id (public; with --folder: all)")
    export.add_argument("--group", default="", help="group name (all)")
    export.add_argument("--data-id", default="", help="only configurations with this data id")
    export.add_argument("--prune", action="store_true", help="delete the folder's configurations that the server lacks")
    finished = "fill in the templates of an archive, as for Nacos; it then has secrets, and the audit log records this"
    export.add_argument("--finished", action="store_true", help=finished)
    export.add_argument("--cache", help=argparse.SUPPRESS)  # accepted like everywhere, but an export is never stale
    imported = command("import", "publish the configurations of an archive")
    imported.add_argument("file", metavar="FILE", type=Path)
    policy = "handling of configurations that already exist (%(default)s)"
    imported.add_argument("--policy", choices=["abort", "skip", "overwrite"], default="abort", help=policy)
    apply, undo = _add_folder_commands(commands)
    for each in (change, removal, rollback, apply, undo):
        each.add_argument("-m", "--message", default="", help="reason for the change, for the history")
    for each in (change, removal, rollback, apply):
        options.add(each, lists_steps=each is not removal)
    for each in (undo, imported):
        review_options.add(each)
    for each in (change, rollback, apply, undo, imported):
        remote.add_force(each)
    return parser


def _add_command(commands: "argparse._SubParsersAction[Parser]", name: str, help: str) -> Parser:
    of_server = remote.server_options()
    return commands.add_parser(name, parents=[of_server], help=help, description=help, epilog=remote.EPILOG)


def _add_folder_commands(commands: "argparse._SubParsersAction[Parser]") -> tuple[Parser, Parser]:
    """Add the commands of docs/reference/git.md, and return those that write."""
    plan = _add_command(commands, "plan", "show the differences between a folder and the server")
    apply = _add_command(commands, "apply", "make the server match a folder, all or nothing")
    for each in (plan, apply):
        add = each.add_argument
        add("folder", metavar="DIR", type=Path, help="folder with configs/ and namespaces/ID/configs/")
        add("--namespace", help="only this namespace of the folder (all)")
        add("--group", default="", help="only this group, also for --prune (all)")
        add("--prune", action="store_true", help="remove configurations that the folder lacks, within its namespaces")
        add("--reveal", action="store_true", help="show secrets; the server records this")
        add("--no-check", action="store_true", help="do not check types and schemas; the server may still do so")
        ends = "auto: CRLF in a file counts as LF, unless the server's version has CRLF (on Windows: auto, else exact)"
        add("--line-ends", choices=line_ends.MODES, default=line_ends.DEFAULT, help=ends)
        stops = "fail if this would undo a change that was made on the server since the last apply, or may do so"
        add("--stop-on-drift", action="store_true", help=stops)
        add(
            "--accept-drift", metavar="CODE", default="", help="undo the changes for which a stop has printed this code"
        )
    plan.add_argument("--exit-code", action="store_true", help="exit with code 5 if there are differences")
    apply.add_argument("-y", "--yes", action="store_true", help="remove without asking")
    one_by_one = "give up all or nothing: for very many changes, or while members are being upgraded"
    apply.add_argument("--one-by-one", action="store_true", help=one_by_one)
    older = partial(commands.add_parser, parents=[remote.server_options()], epilog=remote.EPILOG)  # no help: unlisted
    applies = older("applies", description="list the latest applies, or the changes of one")
    applies.add_argument("apply", metavar="APPLY", type=_apply_number, nargs="?")
    undo = older("undo", description="take an apply back as a whole")
    undo.add_argument("apply", metavar="APPLY", type=_apply_number)
    for name in ("namespace", "group"):
        applies.add_argument(f"--{name}", help=f"only those with changes in this {name} (all)")
        undo.add_argument(f"--{name}", help=f"refuse if it has changes outside of this {name}")
    return apply, undo


def _apply_number(text: str) -> str:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"{text!r} is not the number of an apply: `config applies` lists them")
    return text


def _event_number(text: str) -> str:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"{text!r} is not an event number: `config history` lists them")
    return text


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    if arguments[:1] == ["gray"]:
        return gray.main(arguments[1:])
    args = build_parser().parse_args(arguments)
    name = f"config {args.command}"
    if hasattr(args, "message") and args.override:
        args.message = review_options.add_reason(args.message, args.override)
    if args.command in ("plan", "apply", "applies", "undo"):
        from nacos_core.tools.config import apply as config_apply  # it takes long to import

        return remote.run(name, partial(following.run_to_end, config_apply.HANDLERS[args.command], args))
    if args.command == "set":
        config_content.read_stdin(args, name)
    handler = {
        "get": _get,
        "set": _set,
        "remove": _remove,
        "list": _list,
        "watch": _watch,
        "delivery": delivery.show,
        "history": _history,
        "rollback": _roll_back,
        "diff": _difference,
        "export": _export,
        "import": _import,
    }[args.command]
    key = (args.namespace or remote.default_namespace(), args.group, getattr(args, "data_id", ""))
    return remote.run(name, partial(following.run_to_end, handler, args), is_endless=args.command == "watch", key=key)


async def _get(args: argparse.Namespace) -> int:
    if args.event is not None:
        async with administer(args, args.namespace) as admin:
            event = await admin.event(args.data_id, args.event, group=args.group)
        print_json(msgspec.to_builtins(event)) if args.json else write_content(event.content or "")
        return DONE
    if args.template:
        return await _get_template(args)
    async with connect(args) as client:
        config = await client.config.get(args.data_id, group=args.group)
    if config is None:
        return await _report_absent(args)
    _warn_if_stale(config)
    if args.json:
        print_json(msgspec.to_builtins(config) | ({} if config.is_stale else await _describe_schema(args)))
    else:
        write_content(config.content)
    return DONE


async def _get_template(args: argparse.Namespace) -> int:
    async with administer(args, args.namespace) as admin:
        found = await attributes.read_details(admin, args)
    if not found:
        return await _report_absent(args)
    if args.json:
        print_json({name: found.get(name) for name in ("content", "type", "md5")} | {"values": "values" in found})
    else:
        write_content(found["content"])
    return DONE


async def _describe_schema(args: argparse.Namespace) -> dict[str, object]:
    """Return the schema and why it is not enforced; nothing if the server does not report them to this user."""
    try:
        async with administer(args, args.namespace) as admin:
            found = await admin.request("GET", f"{_CONFIG}/schema", key_of(args))
    except NacosCoreError:  # Nacos has no such route
        return {}
    return {"schema": found["schema"], "whySchemaIsNotEnforced": found["whyNotEnforced"]}


async def _set(args: argparse.Namespace) -> int:
    content = config_content.read_content(args, "config set")
    schema = "" if args.no_schema else args.schema and config_content.read_schema(args.schema, "config set")
    if args.steps:
        return await in_steps.publish(args, content, schema)
    async with administer(args, args.namespace) as admin, connect(args) as client:
        before = await timeline.read_latest(admin, args)
        kept = await attributes.read_kept(client, args)
        md5 = await client.config.publish(
            args.data_id,
            content,
            group=args.group,
            type=kept.type if args.type is None else known_type(args.type),
            cas_md5=args.cas,
            create_only=args.create_only,
            encrypted_data_key=args.encrypted_data_key,
            description=kept.description if args.description is None else args.description,
            application=args.application,
            tags=args.tags,
            schema=kept.schema if schema is None else schema,
            message=args.message,
            values=args.values,
        )
        if kept.warning:
            remote.print_message("config set", kept.warning)
        if not args.json:  # scripts read the plain MD5
            print_line(f"published {args.data_id} of group {args.group}, md5 {md5}" if sys.stdout.isatty() else md5)
        named = await timeline.report_new(admin, args, before)
        if args.json:
            print_json({"md5": md5} | named)
        if schema or args.type:
            await _warn_if_unenforced(admin, args)
        await config_content.warn_if_unfilled(admin, args, content, "config set")
        await gray.warn_of_releases(admin, args, "config set")
        is_own = not await client._session.is_nacos()
        await _warn_of_syntax(admin, args, content, args.type or kept.type)
        if is_own:
            await following.warn_of_open(admin, "config set", key_of(args))
        if is_own and (missing := await remote.find_missing_namespace(args)):
            remote.print_message("config set", f"published, but {missing}")
    return DONE


async def _warn_of_syntax(admin: "Admin", args: argparse.Namespace, content: str, type: str | None) -> None:
    """Print a warning if a published content does not parse. A template is known only when it is filled in."""
    from nacos_core.features.config.schema import TYPES, Subject, ValidationResult  # it takes long to import
    from nacos_core.tools.config.validation import find_invalid

    with suppress(NacosCoreError):  # the user may only write
        type = type or (await attributes.read_details(admin, args)).get("type")
    type = known_type(args.type) if args.type else format_of(args.data_id, type or DEFAULT_TYPE)
    if len(content) > TYPES.get(type, 0) or args.encrypted_data_key or find_reference(content):
        return
    subject = Subject(args.namespace, args.group, args.data_id, type, "", content.encode(), sets_schema=False)
    for _, verdict, why in await find_invalid([subject]):
        if verdict is ValidationResult.TYPE:
            remote.print_message("config set", f"published, but {args.data_id} is not valid {type}: {why}")


async def _warn_if_unenforced(admin: "Admin", args: argparse.Namespace) -> None:
    try:
        why = (await admin.request("GET", f"{_CONFIG}/schema", key_of(args)))["whyNotEnforced"]
    except NacosCoreError as error:  # the publication has succeeded
        if args.schema:
            remote.print_message("config set", f"cannot tell whether the server enforces the schema: {error}")
        return
    if why:
        remote.print_message("config set", f"the schema of {args.data_id} is stored, but not enforced: {why}")


async def _remove(args: argparse.Namespace) -> int:
    if args.steps:
        return await in_steps.remove(args)
    async with administer(args, args.namespace) as admin, connect(args) as client:
        before = await timeline.read_latest(admin, args)
        await client.config.remove(args.data_id, group=args.group, message=args.message)
        named = await timeline.report_new(admin, args, before)
    print_json({"removed": True, **named}) if args.json else print_line("done")
    return DONE


async def _list(args: argparse.Namespace) -> int:
    found, bar = [], ProgressBar("listed")
    async with administer(args, args.namespace) as admin:
        pages = admin.search(
            data_id=args.data_id,
            group=args.group,
            content=args.content,
            tags=args.tags,
            application=args.application,
            types=args.type,
        )
        async for config, count in pages:
            found.append(config)
            if count > remote.LONG_COUNT:
                bar(len(found), count)
    if len(found) > remote.LONG_COUNT:
        bar.end()
    if args.json:
        print_json([msgspec.to_builtins(each) for each in found])
    else:
        rows = [(each.data_id, each.group, each.type, each.md5, each.application) for each in found]
        print_table(("DATA ID", "GROUP", "TYPE", "MD5", "APPLICATION"), rows)
    return DONE if found else await _explain_empty(args)


async def _explain_empty(args: argparse.Namespace) -> int:
    """Print why nothing was found. Only a missing namespace is a failure."""
    if missing := await remote.find_missing_namespace(args):
        remote.print_message(f"config {args.command}", missing)
        return REFUSED
    remote.print_message(f"config {args.command}", f"no configuration in namespace {args.namespace} matches")
    return DONE


async def _watch(args: argparse.Namespace) -> int:
    async with connect(args) as client, client.config.watch(args.data_id, group=args.group) as states:
        async for config in states:
            if args.json:
                print_json(None if config is None else msgspec.to_builtins(config), is_line=True)
            elif config is None:
                print_line(f"--- {args.data_id} does not exist")
            else:
                _warn_if_stale(config)
                print_line(f"--- {config.data_id} {config.md5} {format_time(config.last_modified_ms)}")
                write(f"{config.content}\n")
    return DONE


async def _history(args: argparse.Namespace) -> int:
    async with administer(args, args.namespace) as admin:
        events = await admin.history(args.data_id, group=args.group, count=args.count)
        grays, is_own = await gray.find_gray_events(admin, args) if events else ({}, False)
        if is_own and len(events) < args.count:
            await timeline.warn_of_gaps(admin, args)
    if args.json:
        print_json([msgspec.to_builtins(each) | {"grayName": grays.get(each.id)} for each in events])
    else:
        rows = [
            (
                each.id,
                _operation_name(each, grays.get(each.id)),
                format_time(each.time),
                each.source_ip,
                each.source_user,
                " ".join(each.message.split()),
            )
            for each in events
        ]
        print_table(("EVENT", "WHAT", "WHEN", "FROM", "WHO", "WHY"), rows)
    if events:
        return DONE
    why = await remote.find_missing_namespace(args) or f"{args.data_id} of group {args.group} has no history"
    remote.print_message("config history", why)
    return REFUSED


async def _roll_back(args: argparse.Namespace) -> int:
    if args.steps:
        return await in_steps.roll_back(args)
    async with administer(args, args.namespace) as admin:
        before = await timeline.read_latest(admin, args)
        md5 = await admin.roll_back(
            args.data_id, args.event, group=args.group, message=args.message, values=args.values
        )
        named = await timeline.report_new(admin, args, before)
        await gray.warn_of_releases(admin, args, "config rollback")
    if args.json:
        print_json({"md5": md5} | named)
    else:  # the first release removes a configuration on rollback to its first event
        print_line(md5 or f"this server removed {args.data_id}: it did not exist before event {args.event}")
    return DONE


async def _difference(args: argparse.Namespace) -> int:
    async with administer(args, args.namespace) as admin:
        now = await _read_stored(admin, args) if args.new is None else ""
        text = await admin.difference(args.data_id, args.old, args.new, now, group=args.group)
    if args.json:
        print_json({"diff": text})
    else:
        write(text)
    return DONE


async def _read_stored(admin: "Admin", args: argparse.Namespace) -> str:
    """Return the current content as the history has it. Clients get a template filled in, with its secrets."""
    if await gray.list_changes(admin, args) is not None:
        return str((await attributes.read_details(admin, args)).get("content", ""))
    async with connect(args) as client:
        config = await client.config.get(args.data_id, group=args.group)
    return "" if config is None else config.content


async def _export(args: argparse.Namespace) -> int:
    if (args.file is None) == (args.folder is None) or (args.prune and args.folder is None):
        raise SettingsError("give either FILE for an archive, or --folder DIR; --prune belongs to --folder")
    if args.folder is not None and args.finished:
        raise SettingsError("a folder has templates and never secrets: --finished belongs to an archive")
    if args.folder is not None:
        from nacos_core.tools.config import folder

        return await folder.export(args)
    args.namespace = remote.default_namespace() if args.namespace is None else args.namespace
    is_stdout = str(args.file) == "-"
    if not is_stdout:
        remote.check_target(args.file)
    async with administer(args, args.namespace) as admin:
        is_empty = not [found async for found in admin.search(data_id=args.data_id, group=args.group, count=1)]
    if is_empty and await _explain_empty(args) != DONE:
        return REFUSED
    with nullcontext(sys.stdout.buffer) if is_stdout else _open_target(args.file) as file:
        bar = ProgressBar("export")
        bar.wait()
        try:
            async with administer(args, args.namespace) as admin:
                count = await admin.export(
                    file, data_id=args.data_id, group=args.group, finished=args.finished, progress=bar
                )
        finally:
            bar.end()
    if not is_stdout:
        print_json({"file": str(args.file), "bytes": count}) if args.json else print_line(f"{args.file}: {count} bytes")
    return DONE


@contextmanager
def _open_target(path: Path) -> Iterator[IO[bytes]]:
    """Replace the file atomically: after a failure, its old content remains. Write directly to pipes and devices."""
    is_device = path.exists() and not path.is_file()
    with path.open("wb") if is_device else replace_atomically(path) as file:
        yield file


async def _import(args: argparse.Namespace) -> int:
    content = remote.read_bytes(args.file)
    bar = ProgressBar("import")
    try:
        async with administer(args, args.namespace) as admin:
            if _has_templates(content) and not await has_values(admin):
                raise ServerRefused(f"{args.file} has templates, but {NO_VALUES}. Export it with --finished")
            try:
                result = await admin.import_(content, policy=args.policy.upper(), progress=bar)
            except ServerRefused as error:
                if error.code != _NAMESPACE_ABSENT:
                    raise
                # Servers accept publishing to any namespace, but importing only into namespaces that were created.
                await add_namespace(admin, args.namespace)
                result = await admin.import_(content, policy=args.policy.upper(), progress=bar)
                remote.print_message("config import", f"namespace {args.namespace} did not exist, and was created")
            if args.policy == "overwrite":
                await gray.warn_of_namespace(admin, args.namespace, "config import")
    finally:
        bar.end()
    failed, skipped = result.get("failData") or [], result.get("skipData") or []
    unrecognized = result.get("unrecognizedData") or []
    for one in result.get("convertedData") or []:
        remote.print_message("config import", f"{one.get('group')}/{one.get('dataId')}: {one.get('message')}")
    if args.json:
        print_json(result)
    else:
        print_line(f"{result.get('succCount', 0)} published")
        hint = ": it is there already (--policy skip or overwrite goes on)" if args.policy == "abort" else ""
        for kind, items in (("skipped", skipped), ("not published", failed), ("not recognized", unrecognized)):
            for one in items[:_SHOWN_COUNT]:
                why = f": {one['message']}" if one.get("message") else hint if kind == "not published" else ""
                print_line(f"{kind}: {one.get('itemName') or one.get('dataId')} {one.get('group', '')}".rstrip() + why)
            if len(items) > _SHOWN_COUNT:
                print_line(f"{kind}: {len(items) - _SHOWN_COUNT} more, {len(items)} in all (--json names them)")
    return REFUSED if failed else DONE


def _has_templates(content: bytes) -> bool:
    from nacos_core.features.config import archive, metadata_yaml

    try:
        return any(each.values.lower() not in ("", "false") for each in archive.unpack(content).configs)
    except (archive.ArchiveRefused, metadata_yaml.MetadataIllegal):  # the server says what is wrong
        return False


async def _report_absent(args: argparse.Namespace) -> int:
    missing = await remote.find_missing_namespace(args)
    why = f": {missing}" if missing else ""
    remote.print_message(f"config {args.command}", f"{args.data_id} of group {args.group} is not there{why}")
    return REFUSED


def _warn_if_stale(config: "Config") -> None:
    if config.is_stale:
        remote.print_message("config", "no server answers; showing the cached content")


def _operation_name(event: "HistoryEvent", gray_name: str | None) -> str:
    if gray_name is None:
        return {"I": "made", "U": "changed", "D": "removed"}.get(event.operation, event.operation)
    done = {"I": "started", "U": "changed", "D": "ended"}.get(event.operation, event.operation)
    return f"{done} gray release {gray_name}".rstrip()
