"""``nacos-core migrate``: copy the data of a Nacos server, a database or a dump to a running server."""

import getpass
import os
from collections.abc import Sequence
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import click

import nacos_core
from nacos_core.cli.shared import kinds, remote
from nacos_core.cli.shared.commands import argument, check_choice, command, flag, option
from nacos_core.cli.shared.exit_codes import DONE, INTERRUPTED, REFUSED
from nacos_core.client.errors import AccessDenied, NoSuchRoute
from nacos_core.client.paging import IncompleteList
from nacos_core.client.servers import parse_servers
from nacos_core.common.names import DEFAULT_NAMESPACE, namespace_of
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.errors import SettingsError

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.any_server.server import AnyServer
    from nacos_core.client.http.api import AdminApi
    from nacos_core.migration.follow import Event
    from nacos_core.migration.report import Report
    from nacos_core.migration.source import Source
    from nacos_core.migration.state import State

_PASSWORD: Final = "NACOS_CORE_SOURCE_PASSWORD"
_TIMEOUT_SECONDS: Final = 60.0
"""Servers copy many configurations in one request."""
_HISTORY_COUNT: Final = 10
_SHOWN_COUNT: Final = 20
_SERVERS: Final = ("http://", "https://")


_TENANT_HELP: Final = (
    "tenant that counts if Nacos has two versions of a configuration in the default namespace (default: refuse both)"
)
_MISSING_HELP: Final = (
    "what the source no longer has: also remove unchanged copies that the report named as in doubt, or keep "
    "everything on the target and stop naming it (default: remove only what is certain)"
)
_SCOPE_HELP: Final = "scope of the AI resources for which the source tells none (default: refuse them)"
_NAMESPACE_HELP: Final = (
    "only this namespace, also if the source does not list it; may be repeated. For an export archive: the "
    f"namespace that gets its configurations ({DEFAULT_NAMESPACE})"
)
_HISTORY_HELP: Final = f"also copy up to this number of earlier contents of new configurations ({_HISTORY_COUNT})"
_SOURCE_HELP: Final = "http://host:8848, mysql://user@host/database, postgresql://..., a dump, or an export archive"


class _Options(NamedTuple):
    target: remote.ServerOptions
    source_username: str | None
    source_password: str | None
    namespace: list[str]
    source: str
    source_ca_file: str | None
    dialect: str | None
    database: str | None
    prefer_tenant: str | None
    dry_run: bool
    overwrite: bool
    missing: str | None
    unknown_scope: str | None
    names_encoding: str | None
    history: int
    follow: bool
    finished: bool
    templates: bool
    no_gray: bool
    no_ldap: bool
    state: Path | None


@command("migrate", epilog=f"{_PASSWORD} is the password for the source; without it, the command asks. {remote.EPILOG}")
@argument("source", type=kinds.FILE_NAME, help=_SOURCE_HELP)
@option("--source-username", "user", metavar="USER", help=f"user of the source (nacos, if {_PASSWORD} is set)")
@option("--source-ca-file", metavar="FILE", type=kinds.FILE_NAME, help="trusted certificates for the source")
@option("--dialect", type=click.Choice(["mysql", "postgresql"]), help="database that wrote the dump (as it shows)")
@option("--database", metavar="NAME", help="database to read, if a dump has the tables of Nacos in several")
@option("--prefer-tenant", type=click.Choice(["empty", DEFAULT_NAMESPACE]), help=_TENANT_HELP)
@flag("--dry-run", help="change nothing, and print what a run would do")
@flag("--overwrite", help="also replace what was changed on the target")
@option("--missing", type=click.Choice(["remove", "keep"]), help=_MISSING_HELP)
@option("--unknown-scope", type=click.Choice(["public", "private"]), help=_SCOPE_HELP)
@option("--names-encoding", metavar="NAME", help="encoding of an export archive's file names, such as gbk")
@option("--namespace", metavar="ID", multiple=True, help=_NAMESPACE_HELP)
@option("--history", metavar="[COUNT]", default=0, alone=str(_HISTORY_COUNT), help=_HISTORY_HELP)
@flag("--follow", help="then keep both servers in step, with all instances, until interrupted")
@flag("--finished", help="copy templates as clients get them, with their secrets (default: refuse them)")
@flag("--templates", help="copy templates to a nacos-core that has their named values")
@flag("--no-gray", help="skip gray releases, which Nacos tells only one by one")
@flag("--no-ldap", help="accept that the roles of LDAP users are not copied")
@option("--state", metavar="FILE", type=kinds.PATH, help="remembers the last run (default: in the home folder)")
@remote.server_options(_TIMEOUT_SECONDS)
def main(out: Printer, user: str | None, namespace: Sequence[str], **options: Any) -> int:
    """Copy namespaces, configurations, services, persistent instances and users to the server of --server.

    The source is a running Nacos 1, 2 or 3, r-nacos or nacos-core, the database of a Nacos, a dump of it, or an export
    archive. A later run copies only differences, and removes the copies of objects that the source has removed. The
    exit code is 0 if everything arrived.
    """
    import anyio

    from nacos_core.cli.shared.signals import until_signalled

    target = remote.ServerOptions.take(options)
    out.target = target.build_target()
    out.hint(f"target: {target.describe()}")
    args = _Options(target, *_read_login(out, user), [namespace_of(each) for each in namespace], **options)
    check_choice({"--finished": args.finished, "--templates": args.templates})
    if args.follow and (args.dry_run or not args.source.startswith(_SERVERS)):
        raise SettingsError("--follow needs a running server as the source, and no --dry-run")
    out.is_stream = args.follow
    try:
        return anyio.run(until_signalled, partial(_migrate, out, args), DONE if args.follow else INTERRUPTED)
    except NoSuchRoute as error:
        raise nacos_core.NotSupported(anyio.run(error.explain)) from None
    except IncompleteList as error:
        raise IncompleteList(f"{error}. What this run has copied stays, and the next one copies the rest") from None


def _read_login(out: Printer, user: str | None) -> tuple[str | None, str | None]:
    if (password := os.environ.get(_PASSWORD)) is not None:
        return ADMINISTRATOR if user is None else user, password
    if user is not None and not out.can_ask():
        raise SettingsError(f"set {_PASSWORD} to the password of {user} on the source")
    return user, None if user is None else getpass.getpass(f"password of {user} on the source: ")


async def _migrate(out: Printer, args: _Options) -> int:
    from nacos_core.client.any_server.server import open_server
    from nacos_core.migration.ledger import Options
    from nacos_core.migration.migration import Migration
    from nacos_core.migration.report import Report
    from nacos_core.migration.source import RunningServer
    from nacos_core.migration.state import State, default_path

    if args.history < 0:
        raise SettingsError(f"--history must not be negative, got {args.history}")
    target_name = parse_servers(args.target.server)[0].url
    source_name = _source_name(args.source)
    if source_name == target_name:
        raise SettingsError(f"source and target are the same server: {source_name} (--server names the target)")
    async with AsyncExitStack() as stack:
        report = Report()
        source = await _open_source(args, stack, report)
        admin = await stack.enter_async_context(_administer(args.target, "--ca-file"))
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
        with out.progress("configurations") as bar:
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
                    unknown_scope=args.unknown_scope or "",
                ),
                random_bytes=os.urandom,
                namespaces=args.namespace,
                with_grays=not args.no_gray,
                with_instances=not args.follow,
                with_ldap=not args.no_ldap,
                progress=bar,
                login=args.target.username or "",
            )
            await migration.run()
        out.result({"dryRun": args.dry_run} | report.to_builtins())
        _print_report(out, report, is_dry_run=args.dry_run)
        if isinstance(source, RunningServer) and args.follow:
            await _follow(out, args, source.server, target, state, migration.skipped)
    return REFUSED if report.has_refusals() else DONE


async def _prepare_templates(args: _Options, source: Source, target: AnyServer) -> None:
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
    out: Printer, args: _Options, source: AnyServer, target: AnyServer, state: State, skipped: set[tuple[str, str, str]]
) -> None:
    from nacos_core.migration.follow import Follower, to_builtins

    def notify(event: Event) -> None:
        place = f" on {event.target}" if event.target else ""
        reason = f": {event.reason}" if event.reason else ""
        out.result(to_builtins(event), f"{event.change} {event.kind} {event.name}".rstrip() + place + reason)

    if args.namespace:
        named = ", ".join(args.namespace)
        out.note(f"changes and instances cross only in the namespaces of --namespace: {named}")
    out.note("following both servers; Ctrl-C ends, and copied instances stay for 5 minutes")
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


async def _open_source(args: _Options, stack: AsyncExitStack, report: Report) -> Source:
    if args.database and "://" in args.source:
        raise SettingsError("--database is for dumps: an address names its database itself")
    if args.source.startswith(_SERVERS):
        return await _open_running(args, stack)
    from nacos_core.migration import files
    from nacos_core.migration.database import HISTORY_TABLE, TABLES, Database
    from nacos_core.migration.live_database import read_database
    from nacos_core.migration.sql_text import read_rows

    is_file = "://" not in args.source
    if is_file and files.is_export(Path(args.source)):
        return await _open_archive(args, stack, report)
    database = stack.enter_context(Database())
    tables = {name: columns for name, columns in TABLES.items() if args.history or name != HISTORY_TABLE}
    rows = (
        read_rows(Path(args.source), tables, args.dialect or "", args.database or "")
        if is_file
        else read_database(args.source, args.source_username, args.source_password, tables, args.source_ca_file)
    )
    await database.load(rows, args.prefer_tenant or "")
    return database


async def _open_running(args: _Options, stack: AsyncExitStack) -> Source:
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
        remedy = f"{advice} --source-username and {_PASSWORD}"
        raise SettingsError(f"{admin.servers[0].url}: {error} ({remedy})") from None
    return source


async def _open_archive(args: _Options, stack: AsyncExitStack, report: Report) -> Source:
    from nacos_core.migration import export_archive
    from nacos_core.migration.database import Database

    if len(args.namespace) > 1:
        raise SettingsError("an export archive has the configurations of one namespace: give --namespace once")
    if not args.namespace:
        report.note(f"an archive does not name its namespace: it is {DEFAULT_NAMESPACE}, unless --namespace names one")
    unpacked = export_archive.unpack(Path(args.source), args.names_encoding)
    database = stack.enter_context(Database("an export archive", export_archive.absent_attributes(unpacked)))
    namespace = (args.namespace or [DEFAULT_NAMESPACE])[0]
    await database.load(export_archive.read_archive(unpacked, namespace, is_public=args.unknown_scope == "public"))
    return database


def _source_admin(args: _Options) -> AdminApi:
    """The certificate of this client is only for the target."""
    login = args.source_username, args.source_password
    server = remote.ServerOptions(args.source, *login, args.source_ca_file, None, None, args.target.timeout)
    return _administer(server, "--source-ca-file")


def _administer(server: remote.ServerOptions, ca_option: str) -> AdminApi:
    from nacos_core.client.http.api import AdminApi

    servers, tls, login = server.prepare(ca_option)
    return AdminApi(servers, login, timeout_seconds=server.timeout, tls=tls)


def _print_report(out: Printer, report: Report, *, is_dry_run: bool) -> None:
    from nacos_core.migration.report import KINDS, RESULTS

    rows = [(kind, *(str(report.counts[kind][result]) for result in RESULTS)) for kind in KINDS if report.counts[kind]]
    out.table(("", *(result.upper() for result in RESULTS)), rows)
    named_results = ("new", "changed", "removed", "refused") if is_dry_run else ("removed", "refused")
    for kind in KINDS:
        for result in named_results:
            names = report.names[kind, result]
            for each in names[:_SHOWN_COUNT]:
                detail = f": {each['reason']}" if "reason" in each else f" ({kind})" if result == "removed" else ""
                out.text(f"{result}: {each['name']}{detail}")
            if (rest := report.counts[kind][result] - _SHOWN_COUNT) > 0:
                out.text(f"{result}: {rest} more {kind} (--json names them)")
    for note in report.notes:
        out.text(f"note: {note}")
