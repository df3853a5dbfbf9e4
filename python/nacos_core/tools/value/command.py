"""``python -m nacos_core value``: read and change the named values and secrets of a server (reference/values.md)."""

import argparse
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import msgspec

from nacos_core.client import values
from nacos_core.client.errors import AccessDenied, NoSuchRoute, NotFound, ServerRefused
from nacos_core.common.names import namespace_of
from nacos_core.common.optional_core import require_core
from nacos_core.errors import ConfigRefused, SettingsError
from nacos_core.features.values.changes import check_name
from nacos_core.tools.changes import following, options, steps
from nacos_core.tools.config.gray import describe_hidden, format_time, warn_of_values
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, administer, print_json, print_line, print_table
from nacos_core.tools.value import input as value_input
from nacos_core.tools.value.input import describe_setting

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_SECRET: Final = "(secret)"
_SHOWN_CHARACTERS: Final = 60
_SHOWN_COUNT: Final = 50
"""Configurations that a change lists."""
_EXTRACTION_EPILOG: Final = (
    "WHAT is a proposed name, GROUP/DATA_ID, GROUP/DATA_ID:LINE, or a pattern with *. Exit code 5: secrets remain."
)


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core value",
        description="Read and change named values and secrets. Templates refer to them as ${{ NAME }}.",
        epilog=f"{remote.EPILOG} `rollback` is an older way to do what `nacos-core changes undo` does.",
    )
    names = "|".join(name for name in _HANDLERS if name != "rollback")
    commands = parser.add_subparsers(dest="command", required=True, metavar=names)
    common = remote.server_options()

    def command(name: str, help: str, *, of_one: bool = True) -> Parser:
        listed: dict[str, Any] = {} if name == "rollback" else {"help": help}
        added = commands.add_parser(name, parents=[common], description=help, epilog=remote.EPILOG, **listed)
        added.add_argument("--namespace", default=remote.default_namespace(), help="namespace id (%(default)s)")
        if of_one:
            added.add_argument("name", metavar="NAME", type=_read_name)
        return added

    change = command("set", "create or change a value, and fill in all configurations that use it")
    change.quotes_arguments = False
    add = change.add_argument
    add("text", metavar="TEXT", nargs="?", help="text of a plain value; - reads stdin")
    add("--secret", action="store_true", help="the value is a secret: read it from stdin, or ask for it")
    add("--keep-line-break", action="store_true", help="keep the last line break of stdin (default: remove one)")
    getting = command("get", "print the text of a value")
    getting.add_argument("--reveal", action="store_true", help="also that of a secret; the audit log records this")
    command("list", "list the values of a namespace, and those that are shared with it", of_one=False)
    command("show", "show a value with the configurations that use it")
    command("history", "list the versions of a value, newest first")
    rollback = command("rollback", "give a value the text of an earlier version, also a secret")
    rollback.add_argument("restore", metavar="REVISION", type=int, help="as `value history` lists it")
    share = command("share", "name all other namespaces that may refer to a value, as ${{ NAMESPACE/NAME }}")
    share.add_argument("others", metavar="NAMESPACE", nargs="*")
    share.add_argument("--none", action="store_true", help="end the sharing")
    removal = command("remove", "remove a value that no configuration uses")
    extraction = command(
        "extract", "move the secrets of a namespace into values; clients get the same bytes", of_one=False
    )
    extraction.epilog = f"{_EXTRACTION_EPILOG} {remote.EPILOG}"
    add = extraction.add_argument
    add("only", metavar="WHAT", nargs="*", help="move only these (default: all)")
    add("--skip", metavar="WHAT", action="append", default=[], help="leave these where they are")
    add("--rename", metavar="WHAT=NAME", action="append", default=[], type=_read_rename, help="give these another name")
    add("--yes", action="store_true", help="apply the plan without asking")
    add("--dry-run", action="store_true", help="only print the plan")
    for each in (change, rollback, share):
        each.add_argument("--dry-run", action="store_true", help="change nothing: check it, and show what it fills in")
        remote.add_force(each)
    for each in (change, rollback, share, removal):
        each.add_argument("--revision", type=int, help="only if this is the current revision; 0: if there is none")
    for each in (change, rollback, share, removal, extraction):
        each.add_argument("-m", "--message", default="", help="reason for the change, for the history")
        review_options.add(each) if each is extraction else options.add(each, lists_steps=each in (change, rollback))
    return parser


def _read_name(text: str) -> str:
    try:
        check_name(text)
    except ConfigRefused:  # its message quotes the text, which may be NAME=SECRET
        raise argparse.ArgumentTypeError(
            "use letters, digits and _ . - only; --namespace names the namespace"
        ) from None
    return text


def _read_rename(text: str) -> tuple[str, tuple[str, str]]:
    """Return the pattern, and the namespace and name of the reference."""
    old, _, new = text.rpartition("=")
    if not old:
        raise argparse.ArgumentTypeError("write WHAT=NAME")
    namespace, _, name = new.rpartition("/")
    return old, (namespace, _read_name(name))


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    args.namespace = namespace_of(args.namespace)
    name = f"value {args.command}"
    if args.command == "set":
        try:
            args.text = value_input.read_text(args)
        except SettingsError as error:
            remote.print_message(name, str(error))
            return remote.USAGE
    return remote.run(name, partial(following.run_to_end, _run, args))


async def _run(args: argparse.Namespace) -> int:
    if getattr(args, "dry_run", False) and review_options.read_terms(args):
        raise SettingsError("--dry-run changes nothing, and needs no review: omit the options for it")
    async with administer(args, args.namespace) as admin:
        try:
            return await _HANDLERS[args.command](admin, args)
        except NoSuchRoute:
            if await admin.identify():
                raise ServerRefused(values.NO_VALUES) from None
            raise


async def _set(admin: "Admin", args: argparse.Namespace) -> int:
    from nacos_core.features.config import hiding  # it takes long to import

    if args.secret:
        if "#{" in args.text or "}" in args.text.partition("${")[2]:
            why = "Spring applications take a part of this secret for a placeholder or an expression"
            remote.print_message("value set", f"{why}: if they use it, choose one without braces")
        return await _change(admin, args, {"value": args.text, "secret": True})
    with suppress(NotFound, AccessDenied):  # the user may have only the right to write
        if (await values.read_value(admin, args.namespace, args.name)).value.is_secret:
            raise SettingsError(f"{args.name} is a secret: use `{describe_setting(args.namespace, args.name)}`")
    if args.text and hiding.hide_value(args.name, args.text) != args.text:
        remote.print_message("value set", f"{args.name} looks like a secret, but is a plain value: use --secret")
    return await _change(admin, args, {"value": args.text})


async def _roll_back(admin: "Admin", args: argparse.Namespace) -> int:
    return await _change(admin, args, {"restore": args.restore})


async def _share(admin: "Admin", args: argparse.Namespace) -> int:
    if args.none == bool(args.others):
        raise SettingsError("name all namespaces that may use the value, or give --none")
    return await _change(admin, args, {"sharedWith": args.others})


async def _remove(admin: "Admin", args: argparse.Namespace) -> int:
    if args.steps:
        return await _change(admin, args, {"value": None})
    _print_change(args, await values.remove_value(admin, args.namespace, args.name, _read_terms(args)))
    return DONE


async def _extract(admin: "Admin", args: argparse.Namespace) -> int:
    require_core("building templates")
    from nacos_core.tools.value.extract import extract  # it takes long to import

    return await extract(admin, args)


async def _change(admin: "Admin", args: argparse.Namespace, wanted: dict[str, Any]) -> int:
    """Make a change. ``wanted`` has the members of a value in an apply."""
    if args.steps:
        await warn_of_values(admin, [(args.namespace, args.name)], f"value {args.command}")
        base = {"namespaceId": args.namespace, "name": args.name, "revision": args.revision}
        return await following.follow(admin, args, await steps.start(admin, args, {"values": [base | wanted]}))
    fields = {name: _to_parameter(each) for name, each in wanted.items()}
    fields |= _read_terms(args) | ({"dryRun": "true"} if args.dry_run else {})
    _print_change(args, await values.set_value(admin, args.namespace, args.name, fields))
    await following.warn_of_open(admin, f"value {args.command}", {"namespaceId": args.namespace, "name": args.name})
    return DONE


def _to_parameter(value: object) -> str:
    return ",".join(value) if isinstance(value, list) else "true" if value is True else str(value)


def _read_terms(args: argparse.Namespace) -> dict[str, str]:
    terms = {"revision": "" if args.revision is None else str(args.revision), "changeMessage": args.message}
    return {name: text for name, text in terms.items() if text}


def _print_change(args: argparse.Namespace, changed: values.Changed) -> None:
    is_dry_run, name = getattr(args, "dry_run", False), f"{args.namespace}/{args.name}"
    if args.command in ("set", "rollback") and (changed.apply_id is not None or is_dry_run):
        for text in (*describe_hidden(changed.users), *changed.warnings):
            remote.print_message(f"value {args.command}", text)
    if args.json:
        print_json(msgspec.to_builtins(changed))
        return
    if changed.apply_id is None and not is_dry_run:
        print_line(f"{name} is unchanged.")
        return
    if args.command in ("set", "rollback"):
        _print_users(f"{name} {'would fill' if is_dry_run else 'fills'} in", changed.users, changed.users_count)
    if is_dry_run:
        print_line("The checks have passed. Nothing was changed.")
    else:
        print_line(following.describe_applied(changed.apply_id, changed.change_id))


def _print_users(head: str, users: list[values.User], count: int, count_max: int = _SHOWN_COUNT) -> None:
    print_line(f"{head} {count or 'no'} configuration{'' if count == 1 else 's'}{':' if count else '.'}")
    for each in users[:count_max]:
        print_line(f"  {each.name}")
    if len(users) > count_max:
        print_line(f"  {len(users) - count_max} more, which --json names")
    if count > len(users):
        print_line(f"  {count - len(users)} that this user may not view")


async def _get(admin: "Admin", args: argparse.Namespace) -> int:
    text = (await values.read_value(admin, args.namespace, args.name)).value.value
    if text is None and not args.reveal:
        raise ServerRefused(f"{args.name} is a secret: --reveal prints it, and the audit log records that")
    if text is None:
        text = await values.reveal_value(admin, args.namespace, args.name)
    print_json({"value": text}) if args.json else remote.write_content(text)
    return DONE


async def _list(admin: "Admin", args: argparse.Namespace) -> int:
    found = await values.list_values(admin, args.namespace)
    if args.json:
        print_json(msgspec.to_builtins(found))
    else:
        rows = [
            (
                each.name if each.namespace_id == args.namespace else f"{each.namespace_id}/{each.name}",
                _shorten(each.value),
                str(each.users_count),
                ",".join(each.shared_with),
                format_time(each.time),
                each.user or "",
            )
            for each in found
        ]
        print_table(("NAME", "VALUE", "USERS", "SHARED WITH", "WHEN", "WHO"), rows)
    if not found and (missing := await remote.find_missing_namespace(args)):
        raise ServerRefused(missing)
    return DONE


async def _show(admin: "Admin", args: argparse.Namespace) -> int:
    found = await values.read_value(admin, args.namespace, args.name)
    if args.json:
        print_json(msgspec.to_builtins(found))
        return DONE
    value = found.value
    print_line(f"{value.namespace_id}/{value.name}, revision {value.revision}")
    print_line(f"value:   {_SECRET if value.value is None else value.value}")
    print_line(f"changed: {format_time(value.time)}{f' by {value.user}' if value.user else ''}")
    for name, text in (("message", value.message), ("shared", ", ".join(value.shared_with))):
        if text:
            print_line(f"{name + ':':8} {text}")
    _print_users("It fills in", found.users, value.users_count, len(found.users))
    return DONE


async def _history(admin: "Admin", args: argparse.Namespace) -> int:
    found = await values.read_value(admin, args.namespace, args.name)
    versions = [msgspec.convert(found.value, values.Version, from_attributes=True), *found.history]
    if args.json:
        print_json(msgspec.to_builtins(versions))
        return DONE
    rows = [
        (
            str(each.revision),
            "(removed)" if each.is_removal else _shorten(each.value),
            format_time(each.time),
            each.user or "",
            each.message,
        )
        for each in versions
    ]
    print_table(("REVISION", "VALUE", "WHEN", "WHO", "WHY"), rows)
    return DONE


def _shorten(text: str | None) -> str:
    if text is None:
        return _SECRET
    return text if len(text) <= _SHOWN_CHARACTERS else f"{text[:_SHOWN_CHARACTERS]}..."


_HANDLERS: Final[dict[str, Callable[["Admin", argparse.Namespace], Awaitable[int]]]] = {
    "set": _set,
    "get": _get,
    "list": _list,
    "show": _show,
    "history": _history,
    "rollback": _roll_back,
    "share": _share,
    "remove": _remove,
    "extract": _extract,
}
