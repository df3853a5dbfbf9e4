"""What ``sync`` and ``run`` share."""

import os
from collections.abc import Iterator, Sequence
from contextlib import AbstractAsyncContextManager, contextmanager
from functools import wraps
from typing import TYPE_CHECKING, Any, Final

from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import combine, option
from nacos_core.cli.shared.credentials import ADMIN_VARIABLE
from nacos_core.cli.shared.remote import Handler, ServerOptions, namespace_option, server_options
from nacos_core.client.administration.notes import format_time
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core import Client
    from nacos_core.cli.shared.printer import Printer

type Opening = AbstractAsyncContextManager[Client]

_OWN_SECRETS: Final = ("NACOS_CORE_PASSWORD", ADMIN_VARIABLE)


def as_application(handler: Handler) -> Handler:
    """Add the options of a server, and give the command that server and a client which counts as an application."""

    @wraps(handler)
    def run(
        out: Printer, /, namespace: str | None, cache: str | None, label: Sequence[tuple[str, str]], **options: Any
    ) -> int | None:
        from nacos_core.client.labels import connection_labels
        from nacos_core.client.session import Session

        may_write = bool(options.get("register"))
        server = ServerOptions.take(options, may_write=may_write)
        if may_write:
            server.check_namespace(namespace)
        out.target = server.build_target(namespace, options["group"])
        if server.uses_token and server.context and server.context.expires_ms and not options.get("once"):
            end = format_time(server.context.expires_ms)
            out.note(f"the session of the context ends at {end}: for longer work, use an access token")
        labels = connection_labels(options.pop("application") or f"nacos-core {out.command}", dict(label))
        return handler(out, server, server.plan_client(Session, namespace, cache, labels)(), **options)

    return combine(
        namespace_option(),
        option("--group", metavar="NAME", default=DEFAULT_GROUP, help=f"group name ({DEFAULT_GROUP})"),
        option("--cache", metavar="FOLDER", type=kinds.FILE_NAME, help="start from this cache if no server responds"),
        option("--application", metavar="NAME", help="name in the lists of clients and callers"),
        option(
            "--label", metavar="NAME=VALUE", type=kinds.pair, multiple=True, help="for gray releases; may be repeated"
        ),
        server_options(),
    )(run)


@contextmanager
def share_login() -> Iterator[dict[str, str]]:
    """Provide the variable with which a Python child logs in. Programs print their environment, but not a file."""
    from nacos_core.client.environment import PASSWORD_FILE_VARIABLE

    if not (password := os.environ.get("NACOS_CORE_PASSWORD")):
        yield {}
        return
    with PLATFORM.share_secret(os.fsencode(password)) as path:
        yield {PASSWORD_FILE_VARIABLE: path}


def inherit_variables() -> dict[str, str]:
    """Return the variables for another program, which does not need the password of this one."""
    return {name: text for name, text in PLATFORM.read_given_environment().items() if name not in _OWN_SECRETS}
