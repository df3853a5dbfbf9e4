"""Decides as which user a command logs in. The rule is the same for all commands (docs/reference/commands.md)."""

import os
import sys
from getpass import getpass
from typing import Final

import click

from nacos_core.system.platforms import PLATFORM

ADMIN_VARIABLE: Final = "NACOS_CORE_ADMIN_PASSWORD"


def complete(username: str | None, password: str | None, *, may_ask: bool) -> tuple[str | None, str | None, str]:
    """Return both user and password or neither, and the variable that they come from if no option asked for a login."""
    admin_password = os.environ.get(ADMIN_VARIABLE)
    if not (username or password or admin_password):
        return None, None, ""
    from nacos_core.domain.accounts import ADMINISTRATOR

    if password:  # scripts and compose files leave unused variables empty
        return username or ADMINISTRATOR, password, ""
    if admin_password and (not username or username == ADMINISTRATOR):
        return ADMINISTRATOR, admin_password, "" if username else ADMIN_VARIABLE
    return (username, ask_password(username), "") if username and may_ask else (None, None, "")


def ask_password(user: str) -> str:
    """Ask in the terminal. Raise a usage error if there is none."""
    if not _has_terminal():
        raise click.UsageError(f"user {user} needs a password: set NACOS_CORE_PASSWORD, or give --password")
    try:
        password = getpass(f"Password of {user}: ")
    except EOFError:
        password = ""
    if not password:
        raise click.UsageError("no password was typed")
    return password


def _has_terminal() -> bool:
    """Return whether ``getpass`` can ask. Without a terminal it would read the content that is piped to the command."""
    if sys.stdin is not None and sys.stdin.isatty():
        return True
    return PLATFORM.has_terminal_beside_input() and sys.stderr.isatty()
