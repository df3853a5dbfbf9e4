"""``python -m nacos_core migrate``: copy the data of a Nacos server, a database or a dump to a running server."""

import argparse
import getpass
import os
import sys
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final

from nacos_core.client.errors import AccessDenied
from nacos_core.client.servers import parse_servers
from nacos_core.common.names import DEFAULT_NAMESPACE, namespace_of
from nacos_core.errors import SettingsError
from nacos_core.features.accounts.identity import ADMINISTRATOR
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.parser import Parser

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin
    from nacos_core.client.any_server.server import Server
    from nacos_core.migration.report import Report
    from nacos_core.migration.source import Source
    from nacos_core.migration.state import State

_PASSWORD: Final = "NACOS_CORE_SOURCE_PASSWORD"
_TIMEOUT_SECONDS: Final = 60.0
"""Servers copy many configurations in one request."""
_HISTORY_COUNT: Final = 10
_SHOWN_COUNT: Final = 20
_SERVERS: Final = ("http://", "https://")


def build_parser() -> Parser:
    """Build the parser."""
    parser = Parser(
        prog="nacos-core migrate",
        description="Copy namespaces, configurations, services, persistent instances and users to the server of "
        "--server, from a running Nacos 1, 2 or 3, r-nacos or nacos-core, from the database of a Nacos, from a dump "
        "of it, or from an export archive. A later run copies only differences, and removes the copies of objects "
        "that the source has removed. The exit code is 0 if everything arrived.",
        epilog=f"{_PASSWORD} is the password for the source; without it, the command asks. {remote.EPILOG}",
        parents=[remote.server_options(_TIMEOUT_SECONDS)],
    )
    add = parser.add_argument
    add(
        "source",
        metavar="SOURCE",
        help="http://host:8848, mysql://user@host/database, postgresql://..., a dump, or an export archive",
    )
    add("--source-username", metavar="USER", help=f"user of the source ({ADMINISTRATOR}, if {_PASSWORD} is set)")
    add("--source-ca-file", metavar="FILE", help="trusted certificates for a source with https://, or for a database")
    add("--dialect", choices=["mysql", "postgresql"], help="database that wrote the dump (default: as the dump shows)")
    add("--database", metavar="NAME", help="database to read, if a dump has the tables of Nacos in several")
    add(
        "--prefer-tenant",
        choices=["empty", DEFAULT_NAMESPACE],
        help="tenant that counts if Nacos has two versions of a configuration in the default namespace (default: "
        "refuse both)",
    )
    add("--dry-run", action="store_true", help="change nothing, and print what a run would do")
    add("--overwrite", action="store_true", help="also replace what was changed on the target")
    add(
        "--missing",
        choices=["remove", "keep"],
        help="what the source no longer has: also remove unchanged copies that the report named as in doubt, or keep "
        "everything on the target and stop naming it (default: remove only what is certain)",
    )
    add(
        "--namespace",
        metavar="ID",
        action="append",
        default=[],
        help="only this namespace, also if the source does not list it; may be repeated. For an export archive: the "
        f"namespace that gets its configurations ({DEFAULT_NAMESPACE})",
    )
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
    templates = parser.add_mutually_exclusive_group().add_argument
    finished = "copy templates as clients get them, with their secrets (default: refuse them)"
    templates("--finished", action="store_true", help=finished)
    templates("--templates", action="store_true", help="copy templates to a nacos-core that has their named values")
    add("--no-gray", action="store_true", help="skip gray releases, which Nacos tells only one by one")
    add("--no-ldap", action="store_true", help="accept that the roles of LDAP users are not copied")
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
    args.namespace = [namespace_of(each) for each in args.namespace]
    args.source_password = os.environ.get(_PASSWORD)
    if args.source_password is not None and args.source_username is None:
        args.source_username = ADMINISTRATOR
    if args.source_username is not None and args.source_password is None:
        if not sys.stdin.isatty():
            remote.print_message("migrate", f"set {_PASSWORD} to the password of {args.source_username} on the source")
            return remote.USAGE
        args.source_password = getpass.getpass(f"password of {args.source_username} on the source: ")
    if args.follow and (args.dry_run or not args.source.startswith(_SERVERS)):
        remote.print_message("migrate", "--follow needs a running server as the source, and no --dry-run")
        return remote.USAGE
    return remote.run("migrate", partial(_migrate, args), is_endless=args.follow)


async def _migrate(args: argparse.Namespace) -> int:
    from nacos_core.client.any_server.server import open_server
    from nacos_core.migration.ledger import Options
    from nacos_core.migration.migration import Migration
    from nacos_core.migration.report import Report
    from nacos_core.migration.source import RunningServer
    from nacos_core.migration.state import State, default_path

    if args.history < 0:
        raise SettingsError(f"--history must not be negative, got {args.history}")
    target_name = parse_servers(args.server)[0].url
    source_name = _source_name(args.source)
    if source_name == target_name:
        raise SettingsError(f"source and target are the same server: {source_name} (--server names the target)")
    async with AsyncExitStack() as stack:
        report, bar = Report(), remote.ProgressBar("configurations")
        source = await _open_source(args, stack, report)
        admin = await stack.enter_async_context(remote.administer(args, DEFAULT_NAMESPACE))
        target = await open_server(admin)
        target.tenants.preferred = args.prefer_tenant or ""
        await _prepare_templates(args, source, target)
        ids = await source.server.cluster_id() if isinstance(source, RunningServer) else "", await target.cluster_id()
        if ids[0] == ids[1] != "":
            raise SettingsError(
                f"{source_name} and {target_name} belong to the same cluster (--server names the target)"
            )
        path = args.state or default_path(ids[0] or source_name, ids[1] or target_name)
        state = stack.enter_context(State(path, source_name, target_name, ids, is_read_only=args.dry_run))
        state.take_over(args.state or default_path(source_name, target_name))
        migration = Migration(
            source,
            target,
            state,
            report,
            Options(
                is_dry_run=args.dry_run,
                overwrites=args.overwrite,
                history_count=args.history,
                missing=args.missing or "",
                copies_templates=args.templates,
            ),
            random_bytes=os.urandom,
            namespaces=args.namespace,
            with_grays=not args.no_gray,
            with_instances=not args.follow,
            with_ldap=not args.no_ldap,
            progress=bar,
            login=args.username or "",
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
            await _follow(args, source.server, target, state, migration.skipped)
    return remote.REFUSED if report.has_refusals() else remote.DONE


async def _prepare_templates(args: argparse.Namespace, source: "Source", target: "Server") -> None:
    from nacos_core.migration.source import RunningServer

    if not (args.finished or args.templates):
        return
    if not isinstance(source, RunningServer):
        raise SettingsError("--finished and --templates need a running server as the source")
    for name, server in (("source", source.server), ("target", target)):
        server.gives_finished = args.finished
        if args.templates and not await server.has_values():
            raise SettingsError(f"--templates needs named values, which the {name} lacks: use --finished")


async def _follow(
    args: argparse.Namespace, source: "Server", target: "Server", state: "State", skipped: set[tuple[str, str, str]]
) -> None:
    from nacos_core.migration.follow import Event, Follower, to_builtins

    def notify(event: Event) -> None:
        if args.json:
            remote.print_json(to_builtins(event), is_line=True)
        else:
            place = f" on {event.target}" if event.target else ""
            reason = f": {event.reason}" if event.reason else ""
            remote.print_line(f"{event.change} {event.kind} {event.name}".rstrip() + place + reason)

    if args.namespace:
        named = ", ".join(args.namespace)
        remote.print_message("migrate", f"changes and instances cross only in the namespaces of --namespace: {named}")
    remote.print_message("migrate", "following both servers; Ctrl-C ends, and copied instances stay for 5 minutes")
    follower = Follower(
        source, target, state, wanted=args.namespace, notify=notify, skipped=skipped, copies_templates=args.templates
    )
    await follower.run()


def _source_name(source: str) -> str:
    """Return the address of the source without a password, or the path of the file.

    Raises:
        SettingsError: it is neither an address nor a file.
    """
    from nacos_core.migration.database_address import SCHEMES, parse_address
    from nacos_core.migration.files import check_file

    scheme, separator, _ = source.removeprefix("jdbc:").partition("://")
    if source.startswith(_SERVERS):
        return parse_servers(source)[0].url
    if separator and scheme in SCHEMES:
        address = parse_address(source, None, None)
        return f"{scheme}://{address.host}:{address.port or ''}/{address.name}"
    if separator:
        raise SettingsError(f"{scheme}:// is no source: use http://, https://, mysql:// or postgresql://, or a file")
    return str(check_file(source).resolve())


async def _open_source(args: argparse.Namespace, stack: AsyncExitStack, report: "Report") -> "Source":
    if args.database and "://" in args.source:
        raise SettingsError("--database is for dumps: an address names its database itself")
    if args.source.startswith(_SERVERS):
        from nacos_core.client.any_server.configs import list_tenant
        from nacos_core.client.any_server.server import open_server
        from nacos_core.migration.source import RunningServer

        admin = await stack.enter_async_context(_source_admin(args))
        try:
            source = RunningServer(await open_server(admin))
            source.server.tenants.preferred = args.prefer_tenant or ""
            # Check the login with a list of configurations: Nacos 1 and 2 list their namespaces without one.
            async for _ in list_tenant(source.server, DEFAULT_NAMESPACE):
                break
        except AccessDenied as error:
            advice = "log in with" if args.source_password is None else "check"
            address = "" if admin.servers[0].url in str(error) else f"{args.source}: "
            raise SettingsError(f"{address}{error} ({advice} --source-username and {_PASSWORD})") from None
        return source
    from nacos_core.migration import export_archive, files
    from nacos_core.migration.database import HISTORY_TABLE, TABLES, Database
    from nacos_core.migration.live_database import read_database
    from nacos_core.migration.sql_text import read_rows

    is_file = "://" not in args.source
    if is_file and files.is_export(Path(args.source)):
        if args.namespace[1:]:
            raise SettingsError("an export archive has the configurations of one namespace: give --namespace once")
        if not args.namespace:
            report.note(
                f"an archive does not name its namespace: it is {DEFAULT_NAMESPACE}, unless --namespace names one"
            )
        unpacked = export_archive.unpack(Path(args.source))
        database = stack.enter_context(Database("an export archive", export_archive.absent_attributes(unpacked)))
        await database.load(export_archive.read_archive(unpacked, (args.namespace or [DEFAULT_NAMESPACE])[0]))
        return database
    database = stack.enter_context(Database())
    tables = {name: columns for name, columns in TABLES.items() if args.history or name != HISTORY_TABLE}
    rows = (
        read_rows(Path(args.source), tables, args.dialect or "", args.database or "")
        if is_file
        else read_database(args.source, args.source_username, args.source_password, tables, args.source_ca_file)
    )
    await database.load(rows, args.prefer_tenant or "")
    return database


def _source_admin(args: argparse.Namespace) -> "Admin":
    own = {
        "server": args.source,
        "username": args.source_username,
        "password": args.source_password,
        "ca_file": args.source_ca_file,
        "ca_option": "--source-ca-file",
        "cert_file": None,  # the certificate of this client is for the target
        "key_file": None,
    }
    return remote.administer(argparse.Namespace(**vars(args) | own), DEFAULT_NAMESPACE)


def _print_report(report: "Report", *, is_dry_run: bool) -> None:
    from nacos_core.migration.report import KINDS, RESULTS

    rows = [(kind, *(str(report.counts[kind][result]) for result in RESULTS)) for kind in KINDS if report.counts[kind]]
    remote.print_table(("", *(result.upper() for result in RESULTS)), rows)
    named_results = ("new", "changed", "removed", "refused") if is_dry_run else ("removed", "refused")
    for kind in KINDS:
        for result in named_results:
            names = report.names[kind, result]
            for each in names[:_SHOWN_COUNT]:
                detail = f": {each['reason']}" if "reason" in each else f" ({kind})" if result == "removed" else ""
                remote.print_line(f"{result}: {each['name']}{detail}")
            if (rest := report.counts[kind][result] - _SHOWN_COUNT) > 0:
                remote.print_line(f"{result}: {rest} more {kind} (--json names them)")
    for note in report.notes:
        remote.print_line(f"note: {note}")
