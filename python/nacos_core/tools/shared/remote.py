"""Options, exit codes and output functions shared by all commands that connect to a running server.

Results go to stdout, everything else to stderr. ``exit_codes`` defines the exit codes.
"""

import argparse
import json
import logging
import math
import os
import sys
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import anyio

from nacos_core import limits
from nacos_core.client.errors import AccessDenied, NoSuchRoute, ServerRefused, Unreachable
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE, FORCE_HEADER, Key, namespace_of
from nacos_core.common.printable import escape_json, to_line
from nacos_core.common.text_files import NotText, decode
from nacos_core.errors import NacosCoreError, OutcomeUnknown, ParameterRefused, SettingsError
from nacos_core.features.config import rules
from nacos_core.system.platforms import PLATFORM
from nacos_core.tools.shared import credentials
from nacos_core.tools.shared.exit_codes import DONE as DONE
from nacos_core.tools.shared.exit_codes import INTERRUPTED
from nacos_core.tools.shared.exit_codes import REFUSED as REFUSED
from nacos_core.tools.shared.exit_codes import UNKNOWN as UNKNOWN
from nacos_core.tools.shared.exit_codes import UNREACHABLE as UNREACHABLE
from nacos_core.tools.shared.exit_codes import USAGE as USAGE
from nacos_core.tools.shared.own_node import find_own_node
from nacos_core.tools.shared.parser import Parser

if TYPE_CHECKING:
    from contextlib import AbstractAsyncContextManager

    from nacos_core.client import Client
    from nacos_core.client.admin import Admin
    from nacos_core.client.login import Login
    from nacos_core.client.servers import ServerAddress
    from nacos_core.client.tls import Tls


NAMESPACES_PATH: Final = "/nacos/v3/admin/core/namespace/list"

LONG_COUNT: Final = 1000
"""Longer lists are slow to load, so a progress bar is shown."""

EPILOG: Final = (
    "NACOS_CORE_SERVER, _NAMESPACE, _USERNAME, _PASSWORD, _CA_FILE, _CERT_FILE and _KEY_FILE in the environment set "
    "the defaults of these options. NACOS_CORE_ADMIN_PASSWORD is the password of user nacos. Exit codes: 0 success, "
    "1 refused or not found, 2 invalid arguments, 3 no server answers, 4 sent but outcome unknown, 130 interrupted."
)

SUBMITTED: Final = 20202
"""The server has stored the change for review."""
_TIMEOUT_HELP: Final = "timeout of one request"
_WATCHING_COMMANDS: Final = ("watch", "subscribe")
"""They need gRPC. Over HTTP they would print the first state and then miss all changes."""


def default_namespace() -> str:
    """Return the namespace of commands that name none: that of the clients in this environment."""
    return os.environ.get("NACOS_CORE_NAMESPACE") or DEFAULT_NAMESPACE


def common_options(
    group: str = DEFAULT_GROUP, *, timeout_seconds: float = 5.0, timeout_help: str = _TIMEOUT_HELP
) -> Parser:
    """Return the options of commands for configurations and services. ``group`` is the default; empty: all groups."""
    common = Parser(add_help=False, parents=[server_options(timeout_seconds, timeout_help)])
    add = common.add_argument
    add("--namespace", default=default_namespace(), help="namespace id (%(default)s)")
    add("--group", default=group, help=f"group name ({group or 'all'})")
    add("--cache", metavar="FOLDER", help="cache responses in this folder and use them while no server responds")
    return common


def server_options(timeout_seconds: float = 5.0, timeout_help: str = _TIMEOUT_HELP) -> Parser:
    """Return the options that every command has."""
    common = Parser(add_help=False)
    common.set_defaults(complete=credentials.complete, headers=None)
    add = common.add_argument
    servers = "URLs of one or more servers, separated by commas; a path replaces /nacos (%(default)s)"
    server = os.environ.get("NACOS_CORE_SERVER", find_own_node(os.environ).url)
    add("--server", metavar="URL", default=server, help=servers)
    add("--json", action="store_true", help="print JSON; commands that watch print one line per change")
    add("--username", default=os.environ.get("NACOS_CORE_USERNAME"), help="user for the login (nacos)")
    add(
        "--password",
        default=os.environ.get("NACOS_CORE_PASSWORD"),
        help="password; without it, a terminal asks. NACOS_CORE_PASSWORD keeps it out of the process list",
    )
    for option, text in (
        ("--ca-file", "trusted certificates for https:// (default: those of the system)"),
        ("--cert-file", "certificate of this client, for servers that ask for one"),
        ("--key-file", "key of that certificate, if it is in a file of its own"),
    ):
        variable = "NACOS_CORE_" + option.strip("-").replace("-", "_").upper()
        add(option, metavar="FILE", default=os.environ.get(variable), help=text)
    add(
        "--timeout",
        metavar="SECONDS",
        type=number(0.001, 86_400),
        default=timeout_seconds,
        help=f"{timeout_help} (%(default)s)",
    )
    return common


def add_force(parser: argparse.ArgumentParser) -> None:
    """Add the option of the commands that store or fill in templates."""
    text = "also if a place of a template cannot carry the text of its value, or a content in steps does not parse"
    parser.add_argument("--force", dest="headers", action="store_const", const={FORCE_HEADER: "true"}, help=text)


def number(lowest: float, highest: float) -> Callable[[str], float]:
    """Return a parser for a number between ``lowest`` and ``highest``."""

    def parse(text: str) -> float:
        try:
            value = float(text)
        except ValueError:
            value = math.nan
        if not lowest <= value <= highest:
            raise argparse.ArgumentTypeError(f"{text!r} is not a number from {lowest:g} to {highest:g}")
        return value

    return parse


def connect(args: argparse.Namespace) -> "AbstractAsyncContextManager[Client]":
    """Open a client with the given options."""
    from nacos_core.client.http_fallback import FallbackSession
    from nacos_core.client.opening import run_client
    from nacos_core.client.session import Session
    from nacos_core.tools.shared.review_options import read_terms

    servers, tls, login = _prepare(args)
    with_fallback = partial(FallbackSession, writes_as_user=bool(read_terms(args)), headers=args.headers)
    return run_client(
        Session if args.command in _WATCHING_COMMANDS else with_fallback,
        servers,
        namespace=args.namespace,
        login=login,
        tls=tls,
        cache=args.cache,
        request_timeout_seconds=args.timeout,
        labels={"nacos-core.command": args.command},  # so its reads are no sign of a caller
    )


def administer(args: argparse.Namespace, namespace: str) -> "Admin":
    """Return a client of the HTTP API for administrators with the given options."""
    from nacos_core.client.admin import Admin

    servers, tls, login = _prepare(args)
    return Admin(servers, namespace, login, timeout_seconds=args.timeout, tls=tls, headers=args.headers)


def choose_tls(args: argparse.Namespace, servers: "Sequence[ServerAddress]") -> "Tls | None":
    """Return the TLS settings of the options. The own node needs none: its certificate is known."""
    from nacos_core.client.tls import tls_for

    own = find_own_node(os.environ)
    is_pinned = args.ca_file is None and args.server == own.url and os.access(own.tls_cert, os.R_OK)
    ca_file = own.tls_cert if is_pinned else args.ca_file
    option_names = (getattr(args, "ca_option", "--ca-file"), "--cert-file")
    return tls_for(servers, ca_file, args.cert_file, args.key_file, option_names=option_names, is_pinned=is_pinned)


def _prepare(args: argparse.Namespace) -> "tuple[Sequence[ServerAddress], Tls | None, Login | None]":
    from nacos_core.client.login import Anonymous, Login
    from nacos_core.client.servers import parse_servers
    from nacos_core.tools.shared.review_options import add_terms, read_terms

    servers = parse_servers(args.server)
    tls = choose_tls(args, servers)
    terms = read_terms(args)
    timeout = max(limits.CLIENT_CONNECT_SECONDS, args.timeout)
    if args.username is None:
        return servers, tls, add_terms(Anonymous(), terms, tls, timeout) if terms else None
    origin = credentials.origin_of(args)
    login = Login(args.username, args.password, tls, timeout_seconds=timeout, origin=origin)
    return servers, tls, add_terms(login, terms, tls, timeout) if terms else login


def run(name: str, work: Callable[[], Awaitable[int]], *, is_endless: bool = False, key: Key | None = None) -> int:
    """Run ``work`` until it ends or a signal cancels it, and return the exit code.

    Args:
        is_endless: the command normally ends by a signal, which is then a success.
        key: the configuration that the command is about, to explain why a server refused its name.
    """
    code = DONE if is_endless else INTERRUPTED
    # The client also runs under trio, but trio takes 0.1 s longer to import.
    return anyio.run(_until_signalled, partial(run_reporting_errors, name, work, key), code, backend="asyncio")


@contextmanager
def _print_outages(name: str) -> Iterator[None]:
    """Print when a watch or a registration loses its server, and when it works again."""

    class Printer(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            print_message(name, record.getMessage())

    logger, printer = logging.getLogger("nacos_core.client.outages"), Printer()
    level = logger.level
    logger.setLevel(logging.INFO)
    logger.addHandler(printer)
    try:
        yield
    finally:
        logger.removeHandler(printer)
        logger.setLevel(level)


async def run_reporting_errors(name: str, work: Callable[[], Awaitable[int]], key: Key | None = None) -> int:
    """Run ``work``, print its error to stderr, and return the exit code."""
    try:
        with _print_outages(name):
            return await work()
    except SettingsError as error:
        print_message(name, *str(error).split("\n  "))  # our own list of mistakes, unlike the texts of servers
        return USAGE
    except NoSuchRoute as error:
        return _fail(name, await error.explain(), REFUSED)
    except Unreachable as error:
        return _fail(name, error, UNREACHABLE)
    except OutcomeUnknown as error:
        return _fail(name, error, UNKNOWN)
    except AccessDenied as error:
        remedy = f"the server needs a login: give --username, or set {credentials.ADMIN_VARIABLE}"
        return _fail(name, f"{error} ({remedy})" if error.is_anonymous else error, REFUSED)
    except ServerRefused as error:
        if error.code == SUBMITTED:
            is_json = any(getattr(each, "json", False) for each in getattr(work, "args", ()))
            print_json({"request": error.data}) if is_json else print_line(str(error))
            return DONE
        why = _explain_names(key)
        return _fail(name, f"{str(error).rstrip('.')}: {why}" if why else error, REFUSED)
    except NacosCoreError as error:
        return _fail(name, error, REFUSED)
    except UnicodeEncodeError:  # Python passes invalid UTF-8 as surrogates (PEP 383)
        return _fail(name, "an argument is not UTF-8", USAGE)
    except BrokenPipeError:
        raise  # the reader of the pipe has closed it: ``cli`` handles this
    except OSError as error:
        return _fail(name, error, REFUSED)


def _fail(name: str, error: object, code: int) -> int:
    print_message(name, str(error))
    return code


def _explain_names(key: Key | None) -> str:
    """Return the reason why servers refuse these names; empty if the names are valid."""
    try:
        if key is not None:
            rules.check_key(namespace_of(key[0]), key[1], key[2])
    except ParameterRefused as error:
        return error.detail
    return ""


def print_message(name: str, text: str, *details: str) -> None:
    """Print a line about a command to stderr, and an indented line for each detail. Control characters are escaped."""
    print("\n  ".join(map(to_line, (f"nacos-core {name}: {text}", *details))), file=sys.stderr, flush=True)


async def _until_signalled(work: Callable[[], Awaitable[int]], code: int) -> int:
    async def cancel_at_a_signal() -> None:
        await anext(received)
        tasks.cancel_scope.cancel()

    failure: Exception | None = None
    with PLATFORM.open_signal_receiver() as received:  # before ``work`` starts
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(cancel_at_a_signal)
            try:
                code = await work()
            except Exception as error:
                failure = error  # raised below, because the task group would wrap it in an exception group
            tasks.cancel_scope.cancel()
    if failure is not None:
        raise failure
    return code


async def find_missing_namespace(args: argparse.Namespace) -> str:
    """Return an error text if the namespace of the options does not exist; empty if it exists or this is unknown."""
    namespace = namespace_of(args.namespace)
    if namespace == DEFAULT_NAMESPACE:
        return ""
    try:
        async with administer(args, DEFAULT_NAMESPACE) as admin:
            known = [str(each["namespace"]) for each in await admin.request("GET", NAMESPACES_PATH, {})]
    except (NacosCoreError, KeyError, TypeError):  # the text only explains a response that was already received
        return ""
    if namespace in known:
        return ""
    near = next((name for name in known if name.lower() == namespace.lower()), None)
    return f"there is no namespace {namespace}" + (f"; is {near} meant?" if near else "")


def warn_of_white_space(secret: str, name: str) -> None:
    """Print a warning for a secret of one line with white space around it. Nobody can see that later."""
    if secret != secret.strip() and "\n" not in secret.strip():
        print_message(name, "the secret begins or ends with white space, which is stored as a part of it")


def read_bytes(file: Path) -> bytes:
    """Read a file given on the command line.

    Raises:
        SettingsError: the file cannot be read.
    """
    try:
        return file.read_bytes()
    except OSError as error:
        raise SettingsError(f"cannot read {file}: {error.strerror}") from None


def read_text(file: Path, name: str) -> str:
    """Read a text file given on the command line. Print a note if the text was converted.

    Args:
        name: name of the command.

    Raises:
        SettingsError: the file cannot be read or is not a text.
    """
    return decode_text(read_bytes(file), str(file), name)


def decode_text(data: bytes, source: str, name: str) -> str:
    """Decode ``data`` like ``read_text``. ``source`` names its origin in messages."""
    try:
        text, note = decode(data)
    except NotText as error:
        raise SettingsError(f"{source} is {error}") from None
    if note:
        print_message(name, f"{source}: {note}")
    return text


def check_target(path: Path) -> None:
    """Raise ``SettingsError`` if the path cannot be created as a file."""
    path = path.resolve()
    if not path.parent.is_dir():
        raise SettingsError(f"folder {path.parent} does not exist")
    if path.is_dir():
        raise SettingsError(f"{path} is a folder: give the name of a file")


async def confirm(question: str) -> bool:
    """Ask in the terminal, and return whether the answer is yes. Unlike ``input``, this ends at a signal."""
    print(f"{question} [y/N] ", end="", file=sys.stderr, flush=True)
    return (await PLATFORM.read_line()).strip().lower() in ("y", "yes")


def print_line(text: str) -> None:
    """Print a line of the result immediately, with control characters escaped."""
    print(to_line(text), flush=True)


def write(text: str) -> None:
    """Print content unchanged."""
    print(text, end="", flush=True)


def write_content(content: str) -> None:
    """Write the content unchanged. In a terminal, add a missing newline so that the prompt starts on its own line."""
    needs_end = sys.stdout.isatty() and content and not content.endswith("\n")
    write(f"{content}\n" if needs_end else content)


def print_json(value: Any, *, is_line: bool = False) -> None:
    """Print the result as JSON. ``is_line`` prints it on one line, for commands that print several results."""
    print(escape_json(json.dumps(value, ensure_ascii=False, indent=None if is_line else 2)), flush=True)


def print_table(heads: tuple[str, ...], rows: Sequence[tuple[str, ...]]) -> None:
    """Print a table with aligned columns."""
    whole = [heads, *(tuple(map(to_line, row)) for row in rows)]
    widths = [max(len(row[column]) for row in whole) for column in range(len(heads))]
    for row in whole:
        print_line("  ".join(text.ljust(width) for text, width in zip(row, widths, strict=True)).rstrip())


class ProgressBar:
    """Progress bar on stderr. It is shown only in a terminal."""

    WIDTH = 30

    def __init__(self, label: str) -> None:
        self._what = label
        self._is_shown = sys.stderr.isatty()
        self._last = ""

    def __call__(self, done: int, whole: int | None) -> None:
        """Show ``done`` of ``whole`` bytes. None: the total is unknown."""
        if not self._is_shown:
            return
        if whole:
            filled = self.WIDTH * done // whole
            line = f"{self._what} [{'#' * filled}{'.' * (self.WIDTH - filled)}] {100 * done // whole} %"
        else:
            line = f"{self._what} {done / 1_000_000:.1f} MB"
        if line != self._last:
            self._last = line
            print(f"\r{line}", end="", file=sys.stderr, flush=True)

    def wait(self) -> None:
        """Show the bar before the first progress is known."""
        if self._is_shown:
            print(f"\r{self._what} ...", end="", file=sys.stderr, flush=True)

    def end(self) -> None:
        """End the line of the bar."""
        if self._is_shown:
            print(file=sys.stderr)
