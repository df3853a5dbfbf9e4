"""The options that name a running server, and the client that they open."""

import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractAsyncContextManager, contextmanager, suppress
from functools import partial, wraps
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeAlias

import click

import nacos_core
from nacos_core.cli.shared import credentials, kinds
from nacos_core.cli.shared.commands import combine, flag, option
from nacos_core.cli.shared.own_node import find_own_node
from nacos_core.cli.shared.target import CommandReader, Target
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE, INTERACTIVE_LABEL, namespace_of
from nacos_core.common.wording import Reader, join

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.contexts import Context
    from nacos_core.client.login import Login
    from nacos_core.client.servers import ServerAddress
    from nacos_core.client.session import Session
    from nacos_core.client.tls import Tls

Handler: TypeAlias = Callable[..., int | None]

EPILOG: Final = (
    "NACOS_CORE_SERVER, _NAMESPACE, _USERNAME, _PASSWORD, _CA_FILE, _CERT_FILE and _KEY_FILE in the environment set "
    "the defaults of these options. NACOS_CORE_ADMIN_PASSWORD is the password of user nacos. Exit codes: 0 success, "
    "1 refused or not found, 2 invalid arguments, 3 no server answers, 4 sent but outcome unknown, 130 interrupted."
)
HASHING_SECONDS: Final = 10.0
"""The timeout of commands for which the server hashes a password, or asks other members."""
_READING: Final = ("get", "list", "show", "history", "diff", "watch", "subscribe", "callers", "changes", "doctor")
"""All other commands name their target in a terminal."""
_HARMLESS: Final = (*_READING, "status", "plan", "compare", "export", "delivery", "wait", "report", "backup")
"""All other commands may write, so they refuse a target that is in doubt."""
_LOGIN_IN_URL: Final = re.compile(r"(^|,|//)[^/,]*@")
_COMPLETION_SECONDS: Final = 1.0
_COMPLETED_COUNT_MAX: Final = 500
_PLAIN_NAME: Final = re.compile(r"[\w.:@/-]+")
"""A shell would expand other characters in the names of a server."""


class ServerOptions(NamedTuple):
    """The options that every command for a server has."""

    server: str
    username: str | None
    password: str | None
    ca_file: str | None
    cert_file: str | None
    key_file: str | None
    timeout: float
    origin: str = ""
    """The variable that the login comes from, if no option has asked for one."""
    context: Context | None = None
    """Only one that has these servers."""

    @classmethod
    def take(cls, options: dict[str, Any], *, may_ask: bool = True, may_write: bool = True) -> ServerOptions:
        """Remove these options from those of a command, and complete the login."""
        given = cls(*(options.pop(name) for name in cls._fields[:-2]))
        server, context = _choose_context(given.server, options.pop("context"), may_write=may_write)
        given = given._replace(server=server, context=context)
        if context:
            given = given._replace(ca_file=given.ca_file or context.ca_file)
            if not (given.cert_file or given.key_file):
                given = given._replace(cert_file=context.cert_file, key_file=context.key_file)
            # The password of the local node goes to no other server.
            is_local_administrator = os.environ.get(credentials.ADMIN_VARIABLE) and context.owns(
                find_own_node(os.environ).url
            )
            is_its_user = not given.username or (context.token and given.username == context.username)
            if given.password:
                given = given._replace(username=given.username or context.username)
            elif is_its_user and not is_local_administrator:
                return given._replace(username=None, password=None)
        username, password, origin = credentials.complete(given.username, given.password, may_ask=may_ask)
        return given._replace(username=username, password=password, origin=origin)

    @property
    def uses_token(self) -> bool:
        """Whether the login is that of the context."""
        return bool(self.password is None and self.context and self.context.token)

    def choose_namespace(self, named: str | None) -> str:
        """Return the namespace of the option, the variable or the context."""
        saved = self.context.namespace if self.context else None
        return namespace_of(os.environ.get("NACOS_CORE_NAMESPACE") or saved if named is None else named)

    def check_namespace(self, named: str | None) -> None:
        """Refuse a write for which a variable would replace the namespace of ``--context``."""
        from nacos_core.client import contexts

        if named is None and self.context and is_typed("context"):
            contexts.check_namespace(self.context)

    def build_target(self, namespace: str | None = None, group: str | None = None) -> Target:
        """Return the options with which a pasted command reaches this server, and this namespace and group."""
        from nacos_core.client import contexts

        options, inherited = dict[str, str](), dict[str, str]()
        url = _LOGIN_IN_URL.sub(r"\1", self.server)
        if self.context:  # also the current one, because another may be current when the command is pasted
            options["context"] = self.context.name
        if is_typed("server") or (not self.context and contexts.find_chosen()):
            options["server"] = url
        elif not self.context and url != find_own_node({}).url:
            inherited["server"] = url
        for name in ("ca_file", "cert_file", "key_file"):
            if is_typed(name) and (file := getattr(self, name)):
                options[name] = file

        chosen = self.choose_namespace(namespace)
        if {chosen, self.choose_namespace(None)} != {DEFAULT_NAMESPACE}:
            (inherited if namespace is None else options)["namespace"] = chosen
        if group and group != DEFAULT_GROUP:
            options["group"] = group
        return Target(options, inherited)

    def describe(self) -> str:
        """Return the name of the cluster for people."""
        from nacos_core.client.servers import parse_servers

        url = ", ".join(each.url for each in parse_servers(self.server))  # the first one may be down
        return f"{self.context.name} ({url})" if self.context else url

    def prepare(self, ca_option: str = "--ca-file") -> tuple[tuple[ServerAddress, ...], Tls | None, Login | None]:
        """Return the parts of a client. The own node needs no authority, because its certificate is known."""
        from nacos_core.client.login import Login, SavedLogin
        from nacos_core.client.servers import parse_servers
        from nacos_core.client.tls import tls_for
        from nacos_core.limits import CLIENT_CONNECT_SECONDS

        servers, own = parse_servers(self.server), find_own_node(os.environ)
        is_pinned = self.ca_file is None and self.server == own.url and os.access(own.tls_cert, os.R_OK)
        files = own.tls_cert if is_pinned else self.ca_file, self.cert_file, self.key_file
        tls = tls_for(servers, *files, option_names=(ca_option, "--cert-file"), is_pinned=is_pinned)
        if self.username is None or self.password is None:
            return servers, tls, SavedLogin(self.context) if self.context and self.uses_token else None
        seconds = max(CLIENT_CONNECT_SECONDS, self.timeout)
        return servers, tls, Login(self.username, self.password, tls, timeout_seconds=seconds, origin=self.origin)

    def plan_client(
        self, session: Callable[..., Session], namespace: str | None, cache: str | None, labels: Mapping[str, str]
    ) -> Callable[[], AbstractAsyncContextManager[nacos_core.Client]]:
        """Return a function that opens an asynchronous client."""
        from nacos_core.client.opening import run_client

        servers, tls, login = self.prepare()
        open = partial(run_client, session, servers, namespace=self.choose_namespace(namespace), login=login, tls=tls)
        return partial(open, cache=cache, request_timeout_seconds=self.timeout, labels=labels)

    def connect(
        self, command: str, namespace: str | None, cache: str | None = None, reader: Reader | None = None
    ) -> BlockingClient:
        """Open the client of a command. ``reader`` spells the texts of its results."""
        from nacos_core.client.http.fallback import FallbackSession
        from nacos_core.client.session import Session

        # Over HTTP, these would print the first state and then miss all changes.
        session = partial(Session, waits_for_server=False) if command in ("watch", "subscribe") else FallbackSession
        labels = {"nacos-core.command": command}  # so its reads are no sign of a caller
        if command == "watch" and sys.stdout.isatty():
            labels[INTERACTIVE_LABEL] = "true"
        return nacos_core.BlockingClient(
            self.plan_client(partial(session, reader=reader or CommandReader({})), namespace, cache, labels)
        )


def is_typed(name: str) -> bool:
    """Return whether an option of the running command stands in its command line."""
    running = click.get_current_context(silent=True)
    return running is not None and running.get_parameter_source(name) is click.core.ParameterSource.COMMANDLINE


def _check_empty_scope(server: ServerOptions, options: Mapping[str, Any]) -> None:
    """Notice a variable that a script has not set. An empty group means all, and an empty namespace ``public``."""
    if options.get("prune") and options.get("group") == "" and is_typed("group"):
        raise nacos_core.SettingsError("--group is empty, so --prune would cover all groups: name one, or omit it")
    if options.get("namespace") == "" and is_typed("namespace"):
        usual = server.choose_namespace(None)
        if usual != DEFAULT_NAMESPACE:
            raise nacos_core.SettingsError(f"--namespace is empty: name {DEFAULT_NAMESPACE}, or omit it for {usual}")


@contextmanager
def _explaining_absence(client: BlockingClient, options: Mapping[str, Any], *, is_inside: bool) -> Iterator[None]:
    """Add to ``NotFound`` that the namespace does not exist, and where the configuration does."""
    try:
        yield
    except nacos_core.NotFound as error:
        is_about_event = options.get("event") or options.get("old")  # a hint would seem to mean that event
        if is_inside and "group" in options and options.get("data_id") and not is_about_event:
            hints = explain_absence(client, options["data_id"], options["group"])
        else:
            hints = [client.places.explain_missing_namespace()] if is_inside else []
        if added := [each for each in hints if each not in str(error)]:
            raise nacos_core.NotFound(
                join("; ", (error if error.diagnostic else str(error).rstrip("."), *added)), error.code
            ) from None
        raise


def explain_absence(client: BlockingClient, data_id: str, group: str) -> list[str]:
    """Return the hints for a configuration that may be missing."""
    return list(filter(None, (client.places.explain_miss(data_id, group), client.places.explain_missing_namespace())))


def find_default_server() -> tuple[str, Context | None]:
    """Return the servers and the context of a command without options."""
    return _choose_context(os.environ.get("NACOS_CORE_SERVER"), None, may_write=True)


def _choose_context(server: str | None, name: str | None, *, may_write: bool) -> tuple[str, Context | None]:
    """Return the servers of a command, and its context if that is for them."""
    from nacos_core.client import contexts
    from nacos_core.client.administration.notes import warn

    name, own = name or os.environ.get(contexts.VARIABLE), find_own_node(os.environ)
    if server is None and not name and own != find_own_node({}):
        server = own.url
    if chosen := name or contexts.read_current():
        found = contexts.load(chosen)
        if server is None or found.owns(server):
            return server or found.server, found
        if name:
            source = "--server" if is_typed("server") else "NACOS_CORE_SERVER"
            is_overridden = is_typed("server") and not is_typed("context")  # an option wins over a variable
            if may_write and not is_overridden:
                raise nacos_core.SettingsError(contexts.explain_conflict(found, source, server))
            warn(f"ignoring the context {name}, because {source} names another server")
    return own.url if server is None else server, None


def complete_context(context: click.Context, parameter: click.Parameter, typed: str) -> list[str]:
    """Offer the names of the contexts."""
    from nacos_core.client import contexts

    return [each for each in contexts.list_names() if each.startswith(typed)]


def _variable(name: str, metavar: str, help: str) -> Callable[[Handler], Handler]:
    read = partial(os.getenv, "NACOS_CORE_" + name.strip("-").replace("-", "_").upper())
    kind = kinds.FILE_NAME if metavar == "FILE" else str
    return option(name, section="server", metavar=metavar, type=kind, default=read, help=help)


context_option: Final = partial(
    option,
    "--context",
    metavar="NAME",
    type=kinds.filled,
    default=None,
    shell_complete=complete_context,
    help="a server that `nacos-core login` has saved (the current one)",
)
certificate_options: Final = combine(
    _variable("--ca-file", "FILE", "trusted certificates for https:// (default: those of the system)"),
    _variable("--cert-file", "FILE", "certificate of this client, for servers that ask for one"),
    _variable("--key-file", "FILE", "key of that certificate, if it is in a file of its own"),
)


def server_options(
    timeout_seconds: float = 5.0, timeout_help: str = "timeout of one request"
) -> Callable[[Handler], Handler]:
    """Add the options of ``ServerOptions``, and ``--json``."""
    add = partial(option, section="server")
    servers = "URLs of one or more servers, separated by commas; a path replaces /nacos (http://127.0.0.1:8848)"
    timeout = f"{timeout_help} ({timeout_seconds:g})"
    return combine(
        context_option(section="server"),
        _variable("--server", "URL", servers),
        flag("--json", help="print JSON; commands that watch print one line per change"),
        _variable("--username", "USER", "user for the login (nacos)"),
        _variable(
            "--password", "TEXT", "without it, a terminal asks. NACOS_CORE_PASSWORD keeps it out of the process list"
        ),
        certificate_options,
        add("--timeout", metavar="TIME", type=kinds.seconds(0.001), default=timeout_seconds, help=timeout),
    )


def connected(timeout_seconds: float = 5.0, *, passes: Iterable[str] = (), **more: str) -> Callable[[Handler], Handler]:
    """Add the options of a server, and give the command a client for its ``--namespace``.

    Args:
        passes: those options of the client that the command gets, too.
    """
    has_one_namespace = "namespace" not in passes

    def decorate(handler: Handler) -> Handler:
        @wraps(handler)
        def run(out: Printer, /, **options: Any) -> int | None:
            from nacos_core.cli.shared.signals import interrupting

            before, name = dict(options), out.command.split()[-1]
            may_write = name not in _HARMLESS
            server = ServerOptions.take(options, may_write=may_write)
            chosen = before | {"server": server.server, "context": server.context}
            passed = {each: chosen[each] for each in passes}
            namespace, cache = options.pop("namespace", None), options.pop("cache", None)
            is_inside = bool(namespace) or ("namespace" in before and has_one_namespace)
            is_inside |= name == "drain" and options["address"] is not None  # the service is in one namespace
            if may_write and is_inside:
                server.check_namespace(namespace)
            if may_write:
                _check_empty_scope(server, before)
            out.target = server.build_target(namespace, options.get("group"))
            with interrupting(), server.connect(name, namespace, cache, out.reader) as client:
                if name not in _READING:
                    inside = f", namespace {client.namespace}" if is_inside else ""
                    out.hint(f"target: {server.describe()}{inside}")
                with _explaining_absence(client, options, is_inside=is_inside):
                    return handler(out, client, **options, **passed)

        vars(run).update(epilog=EPILOG, has_one_namespace=has_one_namespace)
        return server_options(timeout_seconds, **more)(run)

    return decorate


def live_names(
    read: Callable[[BlockingClient, str], Iterable[str]],
) -> Callable[[click.Context, click.Parameter, str], list[str]]:
    """Return a completion that asks the server. ``read`` gets the typed text. It never asks for a password."""

    def complete(context: click.Context, parameter: click.Parameter, typed: str) -> list[str]:
        with suppress(nacos_core.NacosCoreError, click.UsageError):
            options = {str(each.name): each.get_default(context) for each in context.command.params}
            options |= {name: each for name, each in context.params.items() if each is not None}
            server = ServerOptions.take(options | {"timeout": _COMPLETION_SECONDS}, may_ask=False, may_write=False)
            with (
                context.scope(cleanup=False),
                server.connect("completion", context.params.get("namespace")) as client,
            ):
                names = islice(read(client, typed), _COMPLETED_COUNT_MAX)
                return sorted({each for each in names if each.startswith(typed) and _PLAIN_NAME.fullmatch(each)})
        return []

    return complete


NAMESPACES: Final = live_names(lambda client, _: (each.id for each in client.namespaces.list()))
namespace_option: Final = partial(
    option, "--namespace", metavar="ID", shell_complete=NAMESPACES, help="namespace id (public)"
)


def in_group(group: str = DEFAULT_GROUP, **more: Any) -> Callable[[Handler], Handler]:
    """Do as ``connected``, with the options for configurations and services. An empty default means all groups."""
    cache = "cache responses in this folder and use them while no server responds"
    return combine(
        namespace_option(),
        option("--group", metavar="NAME", default=group, help=f"group name ({group or 'all'})"),
        option("--cache", metavar="FOLDER", type=kinds.FILE_NAME, help=cache),
        connected(**more),
    )


def explain_missing_namespace(client: BlockingClient, namespace: str = "") -> str:
    """Return a text if this namespace, or that of the client, is known not to exist. It explains an empty result."""
    try:
        if (namespace := namespace_of(namespace or client.namespace)) != DEFAULT_NAMESPACE:
            client.namespaces.get(namespace)
    except nacos_core.NacosCoreError as error:
        return str(error) if isinstance(error, nacos_core.NotFound) else ""
    return ""


def require_namespace(client: BlockingClient, namespace: str = "") -> None:
    """Raise ``NotFound`` with that text. An empty list would say that nothing is there."""
    if missing := explain_missing_namespace(client, namespace):
        raise nacos_core.NotFound(missing)
