"""``python -m nacos_core migrate``: copy the data of a Nacos server, a database or a dump to a running server."""

import argparse
import getpass
import os
import sys
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from nacos_core.auth.identity import ADMINISTRATOR
from nacos_core.client.errors import AccessDenied
from nacos_core.client.servers import parse_servers
from nacos_core.config.rules import DEFAULT_NAMESPACE
from nacos_core.errors import SettingsError
from nacos_core.tools import remote
from nacos_core.tools.parser import Parser

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin
    from nacos_core.migration.report import Report
    from nacos_core.migration.server import Server
    from nacos_core.migration.source import Source
    from nacos_core.migration.state import State

_PASSWORD: Final = "NACOS_CORE_SOURCE_PASSWORD"
_TIMEOUT_SECONDS: Final = 60.0
"""Servers copy many configurations in one request."""
_HISTORY_COUNT: Final = 10
_SHOWN_COUNT: Final = 20
_DATABASES: Final = ("mysql", "mariadb", "postgresql", "postgres")


def build_parser() -> Parser:
    """Build the parser."""
    parser = Parser(
        prog="nacos-core migrate",
        description="Copy namespaces, configurations, services, persistent instances and users to the server of "
        "--server, from a running Nacos 1, 2 or 3, r-nacos or nacos-core, from the database of a Nacos, or from a dump "
        "of it. A second run copies only differences.",
        epilog=f"{_PASSWORD} is the password for the source; without it, the command asks. {remote.ADMIN_EPILOG}",
        parents=[remote.server_options(_TIMEOUT_SECONDS)],
    )
    add = parser.add_argument
    add(
        "source",
        metavar="SOURCE",
        help="http://host:8848, mysql://user@host/database, postgresql://user@host/database, or the file of a dump",
    )
    add("--source-username", metavar="USER", help=f"user of the source ({ADMINISTRATOR}, if {_PASSWORD} is set)")
    add("--source-ca-file", metavar="FILE", help="trusted certificates for a source with https://")
    add("--dialect", choices=["mysql", "postgresql"], help="database that wrote the dump (default: as the dump shows)")
    add("--dry-run", action="store_true", help="change nothing, and print what a run would do")
    add("--overwrite", action="store_true", help="also replace what was changed on the target")
    add("--namespace", metavar="ID", action="append", default=[], help="only this namespace; may be repeated")
    add(
        "--history",
        metavar="COUNT",
        type=int,
        nargs="?",
        const=_HISTORY_COUNT,
        default=0,
        help=f"also copy up to this number of earlier contents of new configurations ({_HISTORY_COUNT})",
    )
    add("--follow", action="store_true", help="then keep both servers in step, with all instances, until interrupted")
    add("--no-gray", action="store_true", help="skip gray releases, which Nacos tells only one by one")
    add(
        "--state",
        metavar="FILE",
        type=Path,
        help="file that remembers the last run (default: in the home folder)",
    )
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    remote.use_admin_password(args)
    args.source_password = os.environ.get(_PASSWORD)
    if args.source_password is not None and args.source_username is None:
        args.source_username = ADMINISTRATOR
    if args.source_username is not None and args.source_password is None:
        if not sys.stdin.isatty():
            remote.print_message("migrate", f"set {_PASSWORD} to the password of {args.source_username} on the source")
            return remote.USAGE
        args.source_password = getpass.getpass(f"password of {args.source_username} on the source: ")
    if args.follow and (args.dry_run or not args.source.startswith(("http://", "https://"))):
        remote.print_message("migrate", "--follow needs a running server as the source, and no --dry-run")
        return remote.USAGE
    return remote.run("migrate", partial(_migrate, args), is_endless=args.follow)


async def _migrate(args: argparse.Namespace) -> int:
    from nacos_core.migration.copying import Options
    from nacos_core.migration.migration import Migration
    from nacos_core.migration.report import Report
    from nacos_core.migration.server import open_server
    from nacos_core.migration.source import RunningServer
    from nacos_core.migration.state import State, default_path

    if args.history < 0:
        raise SettingsError(f"--history must not be negative, got {args.history}")
    target_name = parse_servers(args.server)[0].url
    source_name = _source_name(args.source)
    if source_name == target_name:
        raise SettingsError(f"source and target are the same server: {source_name} (--server names the target)")
    async with AsyncExitStack() as stack:
        source = await _open_source(args, stack)
        admin = await stack.enter_async_context(remote.administer(args, DEFAULT_NAMESPACE))
        path = args.state or default_path(source_name, target_name)
        state = stack.enter_context(
            State(None if args.dry_run and not path.exists() else path, source_name, target_name)
        )
        report, bar = Report(), remote.ProgressBar("configurations")
        target = await open_server(admin)
        migration = Migration(
            source,
            target,
            state,
            report,
            Options(is_dry_run=args.dry_run, overwrites=args.overwrite, history_count=args.history),
            random_bytes=os.urandom,
            namespaces=args.namespace,
            with_grays=not args.no_gray,
            with_instances=not args.follow,
            progress=bar,
        )
        bar.wait()
        try:
            await migration.run()
        finally:
            bar.end()
        if args.json:
            remote.print_json({"dryRun": args.dry_run} | report.to_builtins(), is_line=args.follow)
        else:
            _print_report(report, is_dry_run=args.dry_run)
        if isinstance(source, RunningServer) and args.follow:
            await _follow(args, source.server, target, state)
    return remote.REFUSED if report.has_refusals() else remote.DONE


async def _follow(args: argparse.Namespace, source: "Server", target: "Server", state: "State") -> None:
    from nacos_core.migration.follow import Event, Follower, to_builtins

    def notify(event: Event) -> None:
        if args.json:
            remote.print_json(to_builtins(event), is_line=True)
        else:
            place = f" on {event.target}" if event.target else ""
            reason = f": {event.reason}" if event.reason else ""
            remote.print_line(f"{event.change} {event.kind} {event.name}".rstrip() + place + reason)

    remote.print_message("migrate", "following both servers; Ctrl-C ends, and copied instances stay for 5 minutes")
    await Follower(source, target, state, args.namespace, notify).run()


def _source_name(source: str) -> str:
    """Return the address of the source without a password, or the path of the file.

    Raises:
        SettingsError: it is neither an address nor a file.
    """
    scheme, separator, _ = source.partition("://")
    if separator and scheme in ("http", "https"):
        return parse_servers(source)[0].url
    if separator and scheme in _DATABASES:
        try:
            parts = urlsplit(source)
            return f"{scheme}://{parts.hostname}:{parts.port or ''}{parts.path}"
        except ValueError:
            raise SettingsError(f"invalid address of a database: {source.rpartition('@')[2]}") from None
    if separator:
        raise SettingsError(f"{source!r} is no source: use http://, https://, mysql:// or postgresql://, or a file")
    path = Path(source)
    if not path.is_file():
        text = f"there is no file {source}: name a dump, or a server as in http://{source.removesuffix('/')}"
        raise SettingsError(text)
    return str(path.resolve())


async def _open_source(args: argparse.Namespace, stack: AsyncExitStack) -> "Source":
    scheme, separator, _ = args.source.partition("://")
    if separator and scheme in ("http", "https"):
        from nacos_core.migration.server import open_server
        from nacos_core.migration.source import RunningServer

        admin = await stack.enter_async_context(_source_admin(args))
        try:
            source = RunningServer(await open_server(admin))
            async for _ in source.list_configs(DEFAULT_NAMESPACE):  # Nacos 1 and 2 list namespaces to anybody
                break
        except AccessDenied as error:
            text = f"{args.source}: {error} (log in with --source-username and {_PASSWORD})"
            raise SettingsError(text) from None
        return source
    from nacos_core.migration.database import HISTORY_TABLE, TABLES, Database
    from nacos_core.migration.live_database import read_database
    from nacos_core.migration.sql_text import read_rows

    database = stack.enter_context(Database())
    tables = {name: columns for name, columns in TABLES.items() if args.history or name != HISTORY_TABLE}
    if separator:
        await database.load(read_database(args.source, args.source_username, args.source_password, tables))
    else:
        await database.load(read_rows(Path(args.source), tables, args.dialect or ""))
    return database


def _source_admin(args: argparse.Namespace) -> "Admin":
    own = {
        "server": args.source,
        "username": args.source_username,
        "password": args.source_password,
        "ca_file": args.source_ca_file,
        "cert_file": None,  # the certificate of this client is for the target
        "key_file": None,
    }
    return remote.administer(argparse.Namespace(**vars(args) | own), DEFAULT_NAMESPACE)


def _print_report(report: "Report", *, is_dry_run: bool) -> None:
    from nacos_core.migration.report import KINDS, RESULTS

    rows = [(kind, *(str(report.counts[kind][result]) for result in RESULTS)) for kind in KINDS if report.counts[kind]]
    remote.print_table(("", *(result.upper() for result in RESULTS)), rows)
    for kind in KINDS:
        for result in ("new", "changed", "refused") if is_dry_run else ("refused",):
            names = report.names[kind, result]
            for each in names[:_SHOWN_COUNT]:
                reason = f": {each['reason']}" if "reason" in each else ""
                remote.print_line(f"{result}: {each['name']}{reason}")
            if (rest := report.counts[kind][result] - _SHOWN_COUNT) > 0:
                remote.print_line(f"{result}: {rest} more {kind} (--json names them)")
    for note in report.notes:
        remote.print_line(f"note: {note}")
