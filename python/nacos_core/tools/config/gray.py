"""``python -m nacos_core config gray``: list, start, promote and stop gray releases (docs/reference/gray.md)."""

import argparse
import hashlib
import sys
from collections.abc import Collection, Iterable
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.common.names import Key
from nacos_core.errors import InvalidParameter, NacosCoreError, SettingsError
from nacos_core.features.config.rules import known_type
from nacos_core.tools.config import content
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, administer, print_json, print_line, print_table

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin
    from nacos_core.client.values import User

SUMMARY: Final = "list, start, promote and stop gray releases, which only some clients get"
_CONFIG: Final = "/nacos/v3/admin/cs/config"
_VERSIONS: Final = "/nacos/v3/console/cs/config/gray/versions"
_ALL: Final = "/nacos/v3/console/cs/config/gray/all"
_CHANGES: Final = "/nacos/v3/console/cs/history/versions"
_EVENTS: Final = "/nacos/v3/admin/cs/history/list"


def add_commands(parser: argparse.ArgumentParser) -> None:
    """Add one subcommand per operation to the parser of ``config gray``."""
    commands = parser.add_subparsers(dest="command", required=True, metavar="list|start|promote|stop")
    common = remote.common_options()

    def command(name: str, help: str) -> argparse.ArgumentParser:
        added = commands.add_parser(name, parents=[common], help=help, description=help, epilog=remote.EPILOG)
        added.add_argument("data_id", metavar="DATA_ID")
        return added

    command("list", "list the releases of a configuration; a client gets the first one that selects it")
    start = command("start", "publish content to some clients; this replaces a release of the same name")
    content.add_arguments(start, "that of the formal version")
    start.add_argument("--same-content", action="store_true", help="change only the rule of a running release")
    rule = start.add_mutually_exclusive_group(required=True)
    rule.add_argument("--percent", help="select this share of the clients, from 0 to 100")
    rule.add_argument("--labels", metavar="EXPRESSION", help="select clients by their labels, as in env=test")
    rule.add_argument("--ips", metavar="ADDRESSES", help="select clients by IP addresses, separated by commas")
    rule.add_argument("--tag", help="select the clients that send this tag")
    start.add_argument("--name", help="name of a release by percent or labels (default: percent, label)")
    start.add_argument("--priority", help="of a release by percent or labels; the highest wins (default: 0, 1000)")
    remote.add_force(start)
    promote = command("promote", "make the content of a release the formal version for all clients")
    promote.add_argument("--force", action="store_true", help="also if the formal version changed during the release")
    stop = command("stop", "end a release; its clients return to the formal version")
    for each in (promote, stop):
        each.add_argument("release", metavar="RELEASE", nargs="?", help="name of the release (default: the only one)")
    for each in (start, promote, stop):
        each.add_argument("-m", "--message", default="", help="reason for the change, for the history")
        review_options.add(each)


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    parser = Parser(prog="nacos-core config gray", description=f"{SUMMARY.capitalize()}.", epilog=remote.EPILOG)
    add_commands(parser)
    args = parser.parse_args(arguments)
    name = f"config gray {args.command}"
    if args.command == "start" and not args.same_content:
        content.read_stdin(args, name)
    handler = {"list": _list, "start": _start, "promote": _promote, "stop": _stop}[args.command]
    return remote.run(name, partial(handler, args), key=(args.namespace, args.group, args.data_id))


def key_of(args: argparse.Namespace) -> dict[str, str]:
    """Return the parameters that name the configuration of a command in version 3 of the API."""
    return {"namespaceId": args.namespace, "groupName": args.group, "dataId": args.data_id}


def _change_of(args: argparse.Namespace) -> dict[str, str]:
    return key_of(args) | ({"changeMessage": args.message} if args.message else {})


def format_time(stamp: int | str) -> str:
    """Return milliseconds since 1970 as a time in UTC. Texts stay as they are."""
    if isinstance(stamp, str):
        return stamp
    return datetime.fromtimestamp(stamp / 1000, tz=UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


async def warn_of_releases(admin: "Admin", args: argparse.Namespace, command: str, own_name: str = "") -> None:
    """Print a warning if gray releases hide a change from some clients. ``own_name``: the release that carries it."""
    try:
        names = [each["grayName"] for each in await admin.request("GET", f"{_CONFIG}/gray/list", key_of(args))]
    except (NacosCoreError, KeyError, TypeError):  # the change has succeeded; Nacos has no such list
        return
    for name in names:
        text = f"the gray release {name} is running, and its clients do not get this version (see `config gray list`)"
        if name != own_name:
            remote.print_message(command, text)


async def warn_of_namespace(admin: "Admin", namespace: str, command: str) -> None:
    """Print a warning for each gray release of a namespace, after many of its configurations were replaced."""
    for key, name in await _find_all(admin, namespace):
        _warn(command, key, name)


async def warn_of_changed(admin: "Admin", keys: Collection[Key], command: str) -> None:
    """Print a warning for each gray release of the configurations with these namespaces, groups and data ids."""
    for key, name in await _find_all(admin, "*"):
        if key in keys:
            _warn(command, key, name)


async def _find_all(admin: "Admin", namespace: str) -> list[tuple[Key, str]]:
    try:
        found = await admin.request("GET", _ALL, {"namespaceId": namespace})
        return [((each["namespaceId"], each["groupName"], each["dataId"]), each["grayName"]) for each in found]
    except (NacosCoreError, KeyError, TypeError):  # the change has succeeded; Nacos has no such list
        return []


async def warn_of_values(admin: "Admin", changed: Iterable[tuple[str, str]], command: str) -> None:
    """Print a warning for each gray release that hides a change of the values with these namespaces and names."""
    from nacos_core.client import values

    for namespace, name in changed:
        with suppress(NacosCoreError):  # the change has succeeded, and may have removed the value
            for text in describe_hidden((await values.read_value(admin, namespace, name)).users):
                remote.print_message(command, text)


def describe_hidden(users: Iterable["User"]) -> list[str]:
    """Return a warning for each gray release whose clients do not get the change of a value with these users."""
    return [_describe_running(each.key, name) for each in users for name in each.hidden_by]


def _warn(command: str, key: Key, name: str) -> None:
    remote.print_message(command, _describe_running(key, name))


def _describe_running(key: Key, name: str) -> str:
    return f"the gray release {name} of {'/'.join(key)} runs, and its clients keep its content"


async def list_changes(admin: "Admin", args: argparse.Namespace) -> list[dict[str, Any]] | None:
    """Return the changes of a configuration. Only this server has that route: return None for Nacos."""
    try:
        return list(await admin.request("GET", _CHANGES, key_of(args)))
    except NotFound:
        return None


async def find_gray_events(admin: "Admin", args: argparse.Namespace) -> tuple[dict[str, str], bool]:
    """Return the names of the gray releases by the ids of their events, and whether the server is nacos-core.

    A name is empty if the server hides it.
    """
    with suppress(ServerRefused):
        if (changes := await list_changes(admin, args)) is not None:
            return {str(each["id"]): each["grayName"] for each in changes if each["grayName"]}, True
    try:
        page = await admin.request("GET", _EVENTS, key_of(args) | {"pageNo": "1", "pageSize": str(args.count)})
    except ServerRefused:
        return {}, False
    return {str(each["id"]): "" for each in page["pageItems"] if each.get("publishType") == "gray"}, False


async def _load(admin: "Admin", args: argparse.Namespace) -> list[dict[str, Any]]:
    """Return the releases. This fails with Nacos, which would ignore our rules and publish to all clients."""
    try:
        found = await admin.request("GET", _VERSIONS, key_of(args))
    except NotFound:
        raise ServerRefused("this server cannot manage gray releases: it is Nacos, or an older version") from None
    # A server that does not compare with the formal version leaves the last field out.
    return [each["release"] | each["version"] | {"formalChange": each.get("formalChange", {})} for each in found]


def _choose(releases: list[dict[str, Any]], args: argparse.Namespace, name: str | None) -> dict[str, Any]:
    chosen = [each for each in releases if name in (None, each["grayName"])]
    if len(chosen) == 1:
        return chosen[0]
    config = f"{args.data_id} of group {args.group} in namespace {args.namespace}"
    names = ", ".join(each["grayName"] for each in releases)
    if chosen:
        raise SettingsError(f"{config} has several gray releases; name one of {names}")
    raise NotFound(f"{config} has no gray release" + (f" {name}, but {names}" if releases else ""))


async def _list(args: argparse.Namespace) -> int:
    async with administer(args, args.namespace) as admin:
        releases = await _load(admin, args)
    if args.json:
        print_json(releases)
        return DONE
    rows = [
        (each["grayName"], each["kind"], each["rule"], str(each["priority"]), each["md5"], format_time(each["time"]))
        for each in releases
    ]
    print_table(("RELEASE", "KIND", "RULE", "PRIORITY", "MD5", "WHEN"), rows)
    for each in releases:
        if each["formalChange"]:
            remote.print_message("config gray list", _describe_change(each))
    return DONE


async def _start(args: argparse.Namespace) -> int:
    from nacos_core.features.config import gray

    given = {"betaIps": args.ips, "tag": args.tag, "grayLabels": args.labels, "grayPercent": args.percent}
    given |= {"grayName": args.name, "grayPriority": args.priority}
    form = {name: value for name, value in given.items() if value}
    if (args.ips or args.tag) and (args.name or args.priority):
        raise SettingsError("releases by --ips or --tag have a fixed name and priority")
    try:
        terms = gray.parse_terms(args.ips, args.tag, form.get)
    except InvalidParameter as error:
        raise SettingsError(str(error)) from None
    if terms is None:  # all clients would get the content
        raise SettingsError("the rule is empty: give --percent, --labels, --ips or --tag a value")
    if not args.same_content:
        form |= {"content": content.read_content(args, "config gray start")}
        form |= {"type": known_type(args.type) if args.type else "", "encryptedDataKey": args.encrypted_data_key}
    elif args.content is not None or args.file or args.type or args.encrypted_data_key or args.values is not None:
        raise SettingsError("--same-content cannot be combined with a content, its type, its key or --values")
    async with administer(args, args.namespace) as admin:
        releases = await _load(admin, args)
        form |= await content.read_template_flag(admin, args)
        if args.same_content:
            old = _choose(releases, args, terms.name)
            args.values = bool(old["attributes"].get("values"))
            form["values"] = str(args.values).lower()
            form |= {name: old[name] for name in ("content", "type", "encryptedDataKey")} | {"casMd5": old["md5"]}
            if args.priority is None and old["kind"] == terms.kind and not (args.ips or args.tag):
                form["grayPriority"] = str(old["priority"])
        await admin.request("POST", _CONFIG, _change_of(args) | form)
        await content.warn_if_unfilled(admin, args, form["content"], "config gray start", terms.name)
    md5 = hashlib.md5(form["content"].encode(), usedforsecurity=False).hexdigest()
    is_new = all(each["grayName"] != terms.name for each in releases)
    _print_result(args, "started" if is_new else "replaced", terms.name, md5)
    return DONE


async def _promote(args: argparse.Namespace) -> int:
    async with administer(args, args.namespace) as admin:
        release = _choose(await _load(admin, args), args, args.release)
        if release["formalChange"] is not None and not args.force:
            text = "a promotion would undo that. See `config history`, then use --force"
            raise ServerRefused(f"{_describe_change(release)}; {text}")
        form = _change_of(args) | {"grayName": release["grayName"], "casMd5": release["md5"]}
        await admin.request("POST", f"{_CONFIG}/gray/promote", form)
        _print_result(args, "promoted", release["grayName"], release["md5"])
        await warn_of_releases(admin, args, "config gray promote")
    return DONE


async def _stop(args: argparse.Namespace) -> int:
    async with administer(args, args.namespace) as admin:
        name = _choose(await _load(admin, args), args, args.release)["grayName"]
        await admin.request("DELETE", f"{_CONFIG}/gray", _change_of(args) | {"grayName": name})
    print_json({"grayName": name, "removed": True}) if args.json else print_line(f"stopped the gray release {name}")
    return DONE


def _describe_change(release: dict[str, Any]) -> str:
    change, start = release["formalChange"], f"after the gray release {release['grayName']} began"
    if not change:
        return f"this server does not report whether the formal version changed {start}"
    user = f" by {change['user']}" if change["user"] else ""
    return f"the formal version was changed{user} at {format_time(change['time'])}, {start}"


def _print_result(args: argparse.Namespace, done: str, name: str, md5: str) -> None:
    if args.json:
        print_json({"grayName": name, "md5": md5})
    else:  # scripts read the plain MD5
        print_line(f"{done} the gray release {name} of {args.data_id}, md5 {md5}" if sys.stdout.isatty() else md5)
