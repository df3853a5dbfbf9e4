"""``nacos-core login``."""

import os
import re
import sys
from functools import partial
from typing import TYPE_CHECKING, Final

import click

from nacos_core.cli.shared import credentials, kinds
from nacos_core.cli.shared.commands import argument, command, flag, option
from nacos_core.cli.shared.remote import HASHING_SECONDS, certificate_options, context_option
from nacos_core.client.administration.notes import format_time

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.contexts import Context

_LOOPBACK: Final = re.compile(r"localhost|127[.\d]+|::1")


@command("login", has_secrets=True)
@argument("url", required=False, help="one or more servers, separated by commas (default: those of the context)")
@context_option(help="name of the context (default: one with this server, or else the name of the host)")
@option("--namespace", metavar="ID", help="namespace of commands that name none (public)")
@option("--username", metavar="USER", envvar="NACOS_CORE_USERNAME", help="user (default: as before, or else ask)")
@option("--password", metavar="TEXT", envvar="NACOS_CORE_PASSWORD", help="without it, a terminal asks")
@flag("--password-stdin", help="read the password, or an access token, from stdin")
@certificate_options
@option("--timeout", metavar="TIME", type=kinds.seconds(0.001), default=HASHING_SECONDS, help="of one request (10)")
def main(
    out: Printer,
    url: str | None,
    context: str | None,
    namespace: str | None,
    username: str | None,
    password: str | None,
    password_stdin: bool,
    timeout: float,
    **files: str | None,
) -> None:
    """Log in once, and save the server and its token as a context."""
    from msgspec.structs import replace

    from nacos_core.client import contexts
    from nacos_core.client.signing_in import sign_in

    wanted = _choose(url, context)
    paths = {name: os.path.abspath(each) for name, each in files.items() if each}
    wanted = replace(wanted, namespace=namespace or wanted.namespace, **paths)
    if password_stdin:
        password = sys.stdin.readline().rstrip("\r\n")
    saved = sign_in(wanted, partial(_ask, out, wanted, username, password), timeout)
    is_first = not contexts.list_names()
    contexts.save(saved)
    if is_first:
        contexts.use(saved.name)

    until = f", until {format_time(saved.expires_ms)}" if saved.expires_ms else ""
    out.text(f"Logged in to {saved.server} as {saved.username}{until}." if saved.token else "The server has no logins.")
    if contexts.find_chosen() == saved.name:
        out.text(f"Commands use the context {saved.name}.")
    else:
        out.text(f"`nacos-core context use {saved.name}` makes it the current context.")


def _choose(url: str | None, name: str | None) -> Context:
    """Return the context to renew, or a new one. Nothing of another server is kept."""
    from nacos_core.client import contexts
    from nacos_core.client.servers import parse_servers

    if url is None:
        if not (name := name or contexts.find_chosen()):
            raise click.UsageError("name the server: nacos-core login URL")
        return contexts.load(name)
    if re.search(r"(^|,|//)[^/,]*@", url):
        raise click.UsageError("a context keeps no password: remove the login from the address")
    servers, known = parse_servers(url), contexts.list_names()
    candidates = (contexts.load(each) for each in known if name in (None, each))
    if same := next((each for each in candidates if parse_servers(each.server) == servers), None):
        return same
    if name is None:
        name = re.sub(r"[^\w.-]", "_", servers[0].host)
        if name in known:
            raise click.UsageError(f"the context {name} has another server: choose a name with --context")
    contexts.find_file(name)  # refuses a name before the password is typed
    return contexts.Context(name, url)


def _ask(out: Printer, context: Context, username: str | None, password: str | None) -> tuple[str, str]:
    from nacos_core.client.servers import parse_servers

    remote = [each for each in parse_servers(context.server) if not _LOOPBACK.fullmatch(each.host)]
    if not all(each.is_secure for each in remote):
        out.note("without https://, others in the network can read the password and the token")
    # The administrator's variable belongs to a node of this machine, so it leaves the machine only for a typed user.
    may_use_variable = bool(username) or not remote
    username = username or context.username
    if not username and not password and out.can_ask():
        username = out.prompt("User [nacos]:")
    if not password and not may_use_variable:
        password = credentials.ask_password(username or "nacos")
    username, password, _ = credentials.complete(username or "nacos", password, may_ask=True)
    return str(username), str(password)
