"""Decides as which user a command logs in. The rule is the same for all commands (docs/reference/commands.md)."""

import argparse
import os
import sys
from getpass import getpass
from typing import Final

from nacos_core.errors import SettingsError
from nacos_core.features.accounts.identity import ADMINISTRATOR
from nacos_core.system.platforms import PLATFORM

ADMIN_VARIABLE: Final = "NACOS_CORE_ADMIN_PASSWORD"


def complete(args: argparse.Namespace) -> None:
    """Set ``username`` and ``password`` of the options to both or neither. Ask for a missing password in a terminal.

    Raises:
        SettingsError: a user has no password.
    """
    admin_password = os.environ.get(ADMIN_VARIABLE) or None
    args.username = args.username or None  # scripts and compose files leave unused variables empty
    if args.username is None and args.password:
        args.username = ADMINISTRATOR
    elif args.username is None:
        args.username, args.password = admin_password and ADMINISTRATOR, admin_password
        args.unasked_login = (args.username, args.password)
    elif not args.password:
        args.password = admin_password if args.username == ADMINISTRATOR and admin_password else _ask(args.username)


def origin_of(args: argparse.Namespace) -> str:
    """Return the variable that the login comes from if no option asked for one; otherwise an empty text."""
    return ADMIN_VARIABLE if getattr(args, "unasked_login", None) == (args.username, args.password) else ""


def _ask(user: str) -> str:
    if not _has_terminal():
        raise SettingsError(f"user {user} needs a password: set NACOS_CORE_PASSWORD, or give --password")
    try:
        password = getpass(f"Password of {user}: ")
    except EOFError:
        password = ""
    if not password:
        raise SettingsError("no password was typed")
    return password


def _has_terminal() -> bool:
    """Return whether ``getpass`` can ask. Without a terminal it would read the content that is piped to the command."""
    if sys.stdin is not None and sys.stdin.isatty():
        return True
    return PLATFORM.has_terminal_beside_input() and sys.stderr.isatty()
