"""Changes of MCP servers, for HTTP and gRPC."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Final, TypeAlias

from nacos_core.errors import CasMismatch, NacosCoreError, Overloaded
from nacos_core.features.ai.changes import Author
from nacos_core.features.config.discretion import hide_usage
from nacos_core.server import audit
from nacos_core.server.authorization import author_of, config_reader
from nacos_core.server.context import Context
from nacos_core.server.writers import EXPECTED_ERRORS
from nacos_core.system.clock import timestamp

if TYPE_CHECKING:
    from nacos_core.features.config.commands import Transaction
    from nacos_core.replication.proposals import Result
    from nacos_core.server.authorization import Request

    Build: TypeAlias = Callable[[], tuple[str, Transaction]]
    """Returns the id of the server and the command for its current state."""

MCP_TRIES_COUNT: Final = 10
"""How often a change is retried if another client has changed the same server in the meantime."""


def build_author(context: Context, request: "Request") -> Author:
    """Return the user and the time of a change."""
    date = f"{timestamp(context.wall_clock()).partition('.')[0]}Z"
    return Author(author_of(context, request, None), request.client_ip, date)


def change_server(
    context: Context,
    request: "Request",
    build: "Build",
    finish: Callable[[str | Exception], None],
    tries_count: int = MCP_TRIES_COUNT,
) -> None:
    """Append a change to the log, and call ``finish`` with the id of the server or an error.

    If the server has changed in between, the command is built again for its new state.

    Raises:
        McpRefused, ParameterRefused, Unreadable: the first command cannot be built.
    """
    server_id, command = build()

    def complete(result: "Result") -> None:
        match result:
            case CasMismatch() if tries_count > 1:
                try:
                    change_server(context, request, build, finish, tries_count - 1)
                except EXPECTED_ERRORS as error:
                    finish(error)
            case CasMismatch():
                finish(Overloaded("this MCP server is being changed by other requests, try again later"))
            case NacosCoreError():
                finish(hide_usage(config_reader(context, request), command.namespace, result))
            case _:
                finish(server_id)

    audit.propose(context, request, command, complete)
