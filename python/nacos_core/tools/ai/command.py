"""``python -m nacos_core ai``: the MCP servers, agent cards, prompts, skills and agent specs of a running server."""

import os
import shlex
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import msgspec

from nacos_core.client.errors import ClientError, NotFound
from nacos_core.client.resources import RemoteResource, list_resources
from nacos_core.common.names import namespace_of
from nacos_core.common.printable import to_lines
from nacos_core.common.text_files import from_system, to_system
from nacos_core.common.windows_names import is_reserved
from nacos_core.errors import DECODING_ERRORS, InvalidParameter, SettingsError
from nacos_core.features.ai import archives
from nacos_core.features.config.difference import unified
from nacos_core.system.platforms import PLATFORM
from nacos_core.tools.ai.files import Selection
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, print_json, print_line, print_table

if TYPE_CHECKING:
    import argparse

    from nacos_core.client.admin import Admin

MAIN_FILES: Final = {
    "mcp": "server.json",
    "agent": "card.json",
    "prompt": "template.txt",
    "skill": "SKILL.md",
    "agentspec": "manifest.json",
}
_USUAL_PROMPT_NAMES: Final = frozenset({"system", "user", "prompt", "template", "instructions", "index", "readme"})
"""Collections have a folder for each prompt, and a file with such a name in each."""
_SKIPPED_LINES_COUNT_MAX: Final = 20
_TEXT_ARGUMENTS: Final = ("name", "message", "description", "tags", "file", "owner", "user", "review", "override")


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core ai",
        description="Show and change the MCP servers, agent cards, prompts, skills and agent specs of a nacos-core.",
        epilog=remote.EPILOG,
    )
    common = remote.server_options(30.0)
    common.add_argument("--namespace", default=remote.default_namespace(), help="namespace id (%(default)s)")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")

    def command(name: str, help: str, *, writes: bool = True) -> "argparse.ArgumentParser":
        one = commands.add_parser(name, parents=[common], help=help, description=help, epilog=remote.EPILOG)
        count = "?" if name == "list" else None
        one.add_argument("kind", metavar="KIND", nargs=count, choices=MAIN_FILES, help=", ".join(MAIN_FILES))
        if name not in ("list", "publish"):
            one.add_argument("name", metavar="NAME")
        if writes:
            review_options.add(one)
        return one

    command("list", "list the resources", writes=False).add_argument("--name", default="", help="a part of the name")
    command("show", "show the settings and the versions of a resource", writes=False)
    add = command("get", "print the main file of a version, or save all its files", writes=False).add_argument
    add("--version", help="default: the latest, or the newest if none is online")
    add("--label", help="the version with this label")
    add("--file", metavar="PATH", help="only this file of the version")
    add("--output", metavar="FOLDER", type=Path, help="save the files in this new or empty folder")
    add = command("diff", "compare two versions, as diff -u does", writes=False).add_argument
    add("old", metavar="OLD")
    add("new", metavar="NEW", nargs="?", help="default: the latest")
    add = command("publish", "add a version from a file, a folder or a zip archive, and put it online").add_argument
    add("path", metavar="PATH", type=Path)
    add("--name", help="default: the name in the files; for a prompt, that of PATH")
    add("--version", help="default: the version in the files, or the next")
    add("-m", "--message", help="message about the changes in this version")
    add(
        "--status",
        choices=("online", "draft", "offline"),
        default="online",
        help="status of the new version (%(default)s)",
    )
    add("--overwrite", action="store_true", help="replace the present draft")
    add = command("online", "give a draft or any other version to applications, as the latest").add_argument
    add("version", metavar="VERSION")
    command("offline", "keep a version, but give it to no application").add_argument("version", metavar="VERSION")
    add = command("label", "point a label at a version, or remove the label").add_argument
    add("label", metavar="LABEL")
    add("version", metavar="VERSION", nargs="?", help="without it, the label is removed")
    add = command("set", "change the settings of a resource").add_argument
    add("--description", help="new description")
    add("--tags", help="all tags, separated by commas")
    add("--scope", choices=("public", "private"), type=str.lower, help="private: for its owner and users with a grant")
    add("--owner", metavar="USER", help="new owner")
    add("--enabled", choices=("true", "false"), help="whether applications get its online versions")
    add = command("grant", "let a user see or change a resource, or take that back").add_argument
    add("user", metavar="USER")
    add("action", metavar="ACTION", choices=("r", "rw", "none"), help="r, rw or none")
    either = command("remove", "delete a version or a whole resource").add_mutually_exclusive_group(required=True)
    either.add_argument("--version", help="delete only this version")
    either.add_argument("--all", action="store_true", help="delete all versions; this cannot be undone")
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    args.namespace = namespace_of(args.namespace)
    for name in _TEXT_ARGUMENTS:
        if text := getattr(args, name, None):
            setattr(args, name, from_system(text))
    return remote.run(f"ai {args.command}", partial(_run, args))


async def _run(args: "argparse.Namespace") -> int:
    selection = _read_version(args) if args.command == "publish" else None
    async with remote.administer(args, args.namespace) as admin:
        try:
            if args.command == "list":
                return await _list(args, admin)
            resource = RemoteResource(admin, args.namespace, args.kind, args.name)
            if reader := {"show": _show, "get": _get, "diff": _diff}.get(args.command):
                return await reader(args, resource)
            await (_change(args, resource) if selection is None else _publish(args, resource, selection))
        except NotFound as error:
            if error.code != 404:  # the codes of the registry have five digits
                raise
            raise NotFound(
                "this server has no AI registry: it is Nacos, an older version, or runs with --ai off"
            ) from None
    return DONE


async def _list(args: "argparse.Namespace", admin: "Admin") -> int:
    found = await list_resources(admin, args.namespace, args.kind or "", args.name)
    if not found and (why := await remote.find_missing_namespace(args)):
        raise NotFound(why)
    if args.json:
        print_json(found)
        return DONE
    fields = ("resourceType", "name", "latest", "draft", "scope", "owner", "description")
    rows = [tuple(" ".join(str(each[field] or "").split())[:128] for field in fields) for each in found]
    print_table(("KIND", *(each.upper() for each in fields[1:])), rows)
    return DONE


async def _show(args: "argparse.Namespace", resource: RemoteResource) -> int:
    found = await resource.request("GET")
    if args.json:
        print_json(found)
        return DONE
    shown = found | {"tags": ", ".join(found["tags"]), "enabled": str(found["enabled"]).lower()}
    shown["grants"] = ", ".join(f"{user} {action}" for user, action in found["grants"].items())
    for field in ("description", "tags", "scope", "owner", "grants", "enabled"):
        if shown[field]:
            print_line(f"{field}: {shown[field]}")

    def row(each: Any) -> tuple[str, ...]:
        labels = sorted(label for label, version in found["labels"].items() if version == each["version"])
        return each["version"], each["status"], ", ".join(labels), each["author"], each["message"]

    print_table(("VERSION", "STATUS", "LABELS", "AUTHOR", "MESSAGE"), [row(each) for each in found["versions"][::-1]])
    return DONE


async def _get(args: "argparse.Namespace", resource: RemoteResource) -> int:
    if args.json and not args.output:
        print_json(await resource.request("GET", "/version", version=args.version, label=args.label))
        return DONE
    if args.output and args.output.exists() and not (args.output.is_dir() and not any(args.output.iterdir())):
        raise SettingsError(f"{args.output} is not an empty folder: old files would mix with those of the version")
    version, files = await resource.read(args.version, args.label)
    wanted = args.file or MAIN_FILES[args.kind]
    if wanted not in files:
        raise NotFound(f"{args.name} {version} has no file {wanted}, but {', '.join(files)}")
    if not args.output:
        _write(files[wanted])
        return DONE
    files = {wanted: files[wanted]} if args.file else files
    archives.check_paths(files)  # the server is not trusted with the disk
    if PLATFORM.has_windows_names and (reserved := [path for path in files if any(map(is_reserved, path.split("/")))]):
        raise SettingsError(f"Windows cannot have the file {reserved[0]}: get single files with --file")
    for path, content in files.items():
        file = args.output / to_system(path)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch(0o777 if archives.is_executable(resource.modes, path, content) else 0o666)
        file.write_bytes(content)
    _report(
        args, f"saved {len(files)} files of {args.name} {version} in {args.output}", version=version, files=[*files]
    )
    return DONE


def _write(content: bytes) -> None:
    """Print a content unchanged, but keep its control characters away from a terminal."""
    if sys.stdout.isatty():
        content = to_lines(content.decode(errors="backslashreplace").replace("\r\n", "\n").expandtabs()).encode()
    sys.stdout.buffer.write(content)
    sys.stdout.buffer.flush()


async def _diff(args: "argparse.Namespace", resource: RemoteResource) -> int:
    (old_name, old), (new_name, new) = await resource.read(args.old), await resource.read(args.new)
    parts = []
    for path in sorted(each for each in old | new if old.get(each) != new.get(each)):
        names = (
            f"{old_name}/{path}" if path in old else "/dev/null",
            f"{new_name}/{path}" if path in new else "/dev/null",
        )
        try:
            before, after = (_text_of(args.kind, each.get(path, b"")) for each in (old, new))
            parts.append(unified(before, after, *names) or f"Files {names[0]} and {names[1]} differ\n")
        except UnicodeDecodeError:
            parts.append(f"Binary files {names[0]} and {names[1]} differ\n")
    print_json({"difference": "".join(parts)}) if args.json else _write("".join(parts).encode())
    return DONE


def _text_of(kind: str, content: bytes) -> str:
    """Return a text to compare. The server stores the documents of MCP servers and agents in one line."""
    return (msgspec.json.format(content) + b"\n" if content and kind in ("mcp", "agent") else content).decode()


async def _publish(args: "argparse.Namespace", resource: RemoteResource, selection: Selection) -> None:
    from nacos_core.features.ai.kinds import KINDS

    files, skipped = selection.files, selection.skipped
    warnings = await _check_prompt_name(args, resource) if args.is_named_by_file else []
    options = {"status": args.status, "message": args.message, "overwrite": args.overwrite}
    version = await resource.add(files, modes=selection.modes, version=args.version, **options)
    warnings += KINDS[args.kind].list_warnings(files)
    if (found := await _find(resource)) and found["scope"] == "PRIVATE" and found["owner"]:
        subject = shlex.join([args.kind, args.name, *(["--namespace", args.namespace] * (args.namespace != "public"))])
        warnings.append(
            f"it is private, so only {found['owner']}, administrators and users with a grant see it:"
            f" share it with `ai set {subject} --scope public` or `ai grant {subject} USER r`"
        )
    done = "the draft" if args.status == "draft" else args.status
    fields = {"version": version, "files": sorted(files), "skipped": skipped, "warnings": warnings}
    _report(args, f"{args.kind} {args.name} {version} is {done}", **fields)
    notes = []
    if skipped or len(files) > 1 or args.path.is_dir():
        notes.append(f"files sent: {len(files)} ({sum(map(len, files.values()))} bytes), skipped: {len(skipped)}")
    notes += [f"skipped {path}: {reason}" for path, reason in skipped.items()][:_SKIPPED_LINES_COUNT_MAX]
    if len(skipped) > _SKIPPED_LINES_COUNT_MAX:
        notes.append(f"skipped {len(skipped) - _SKIPPED_LINES_COUNT_MAX} more: --json lists all")
    for each in (*notes, *warnings):
        remote.print_message("ai publish", each)


async def _check_prompt_name(args: "argparse.Namespace", resource: RemoteResource) -> list[str]:
    """Keep two prompts whose files have one name from becoming versions of each other unnoticed. Return a warning."""
    if await _find(resource) is None:
        return []
    path = args.path.resolve()
    twins = (folder / path.name for folder in path.parent.parent.glob("*/") if folder != path.parent)
    if args.name.lower() in _USUAL_PROMPT_NAMES and (twin := next(filter(os.path.exists, twins), None)):
        raise SettingsError(
            f"the prompt {args.name} exists, and {twin} would get this name too:"
            f" give --name {path.parent.name} for a prompt of its own, or --name {args.name} for a new version"
        )
    return [f"{args.path} became a version of the existing prompt {args.name}: give --name to choose the prompt"]


async def _find(resource: RemoteResource) -> Any:
    """Return a resource; None if it is absent, or cannot be read. A warning must not fail a publication."""
    with suppress(ClientError):
        return await resource.request("GET")
    return None


async def _change(args: "argparse.Namespace", resource: RemoteResource) -> None:
    version, done = getattr(args, "version", None), "is changed"
    match args.command:
        case "online" | "offline":
            await resource.request("PUT", "/version", version=version, status=args.command)
            done = f"is {args.command}"
        case "label":
            labels = (await resource.request("GET"))["labels"]
            if version is None and (args.label == "latest" or args.label not in labels):
                raise InvalidParameter(f"{args.name} has no label {args.label} that can be removed")
            kept = {label: name for label, name in labels.items() if label not in ("latest", args.label)}
            await resource.request("PUT", labels=kept if version is None else kept | {args.label: version})
            done = f"has {'no' if version is None else 'the'} label {args.label}"
        case "set":
            settings = {name: getattr(args, name) for name in ("description", "tags", "scope", "owner", "enabled")}
            if all(each is None for each in settings.values()):
                raise SettingsError(f"give one of {', '.join(f'--{name}' for name in settings)}")
            await resource.request("PUT", **settings)
        case "grant":
            await resource.grant(args.user, "" if args.action == "none" else args.action)
        case _:
            if not args.all and not args.version.strip():  # such as an unset variable in a script
                raise SettingsError("--version is empty: give --all to delete all versions")
            await resource.request("DELETE", version=version)
            done = "is deleted"
    _report(args, " ".join(filter(None, (args.kind, args.name, version, done))), version=version)


def _report(args: "argparse.Namespace", text: str, **fields: object) -> None:
    print_json({"resourceType": args.kind, "name": args.name, **fields}) if args.json else print_line(from_system(text))


def _read_version(args: "argparse.Namespace") -> Selection:
    """Return the files of ``publish``, and fill in the name and the version that they give."""
    from nacos_core.features.ai.packages import AGENT_SPEC, SKILL, normalize_version

    path, main = args.path, MAIN_FILES[args.kind]
    selection = Selection(main)
    files, args.is_named_by_file = selection.files, args.kind == "prompt" and not args.name
    try:
        if path.is_dir():
            selection.read_folder(path)
        elif (content := remote.read_bytes(path)).startswith(b"PK\x03\x04"):
            selection.read_archive(content)
        else:
            files[main] = content
        if main not in files:
            raise InvalidParameter(f"it has no {main}")
        package = {"skill": SKILL, "agentspec": AGENT_SPEC}.get(args.kind)
        text_names = [main] if package else list(files)
        for name in text_names:
            files[name] = remote.decode_text(files[name], name, "ai publish").encode()
        archives.check_files(files)
        if package:
            args.name = args.name or package.read_name(files)
            args.version = args.version or next(map(normalize_version, package.read_heading(files).versions), None)
        elif not args.name:
            args.name = from_system(path.resolve().stem) if args.kind == "prompt" else _read_name(files[main])
    except (InvalidParameter, *DECODING_ERRORS) as error:
        raise SettingsError(f"{path}: {error}") from None
    return selection


class _Named(msgspec.Struct):
    name: str | None = None
    server: Any = None
    """The API of the MCP registry wraps a ``server.json`` in it."""


def _read_name(document: bytes) -> str:
    found = msgspec.json.decode(document, type=_Named)
    name = found.name or (found.server.get("name") if isinstance(found.server, dict) else None)
    if not isinstance(name, str) or not name.strip():
        raise InvalidParameter("it has no field `name`: add it, or give --name")
    return name
