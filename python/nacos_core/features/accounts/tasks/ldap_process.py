"""Process that checks one login with an LDAP directory. The node starts this file as a program.

The timeouts of libldap do not cover every step: before version 2.6.9 it waits for a TLS handshake in an endless loop. A
thread cannot be ended, but a process can, and its connections end with it. ``ldap.py`` is the node's side.

The process reads a ``Question`` as JSON from stdin and writes an ``Answer`` to stdout.
"""

import faulthandler
import sys
from contextlib import suppress
from typing import Any

import msgspec


class Question(msgspec.Struct, frozen=True, kw_only=True):
    """A login, and the directory that checks it."""

    user: str
    password: str
    url: str
    is_encrypted: bool
    ca_file: str | None
    bind_dn: str
    bind_password: str
    user_base: str
    user_attribute: str
    group_base: str
    entries_count_max: int
    step_seconds: int
    """Timeout of each connection and operation."""
    total_seconds: int


class Answer(msgspec.Struct, frozen=True):
    """The result of a login."""

    name: str | None = None
    """Name of the user as the directory spells it. None: the login is wrong, or there is a problem."""
    groups: list[str] = []
    problem: str = ""
    """Why the login could not be checked."""


class _Unusable(Exception):
    """The settings do not allow a connection."""


def _check_login(asked: Question) -> Answer:
    import ldap

    if not asked.password:
        return Answer()  # directories accept a login without a password, as nobody
    manager = own = None
    try:
        manager = _connect(asked)
        manager.simple_bind_s(asked.bind_dn, asked.bind_password)
        found = _search(manager, asked, asked.user_base, {asked.user_attribute: asked.user}, asked.user_attribute)
        if len(found) != 1:
            return Answer()
        dn, name = found[0]
        own = _connect(asked)
        own.simple_bind_s(dn, asked.password)
        groups = _search(manager, asked, asked.group_base, {"member": dn, "uniqueMember": dn, "memberUid": name}, "cn")
    except (ldap.INVALID_CREDENTIALS, ldap.UNWILLING_TO_PERFORM, ldap.INAPPROPRIATE_AUTH) as error:
        return Answer(problem=f"it refuses --ldap-bind-dn: {_explain(error)}") if own is None else Answer()
    except (ldap.LDAPError, _Unusable) as error:
        return Answer(problem=_explain(error))
    finally:
        for connection in (manager, own):
            if connection is not None:
                with suppress(ldap.LDAPError):
                    connection.unbind_s()
    return Answer(name, [group for _, group in groups])


def _connect(asked: Question) -> Any:
    import ldap

    connection = ldap.initialize(asked.url)
    connection.set_option(ldap.OPT_PROTOCOL_VERSION, 3)
    connection.set_option(ldap.OPT_REFERRALS, 0)
    connection.set_option(ldap.OPT_NETWORK_TIMEOUT, asked.step_seconds)
    connection.set_option(ldap.OPT_TIMEOUT, asked.step_seconds)
    if not asked.is_encrypted:
        return connection
    connection.set_option(ldap.OPT_X_TLS_REQUIRE_CERT, ldap.OPT_X_TLS_DEMAND)
    if asked.ca_file is not None:
        connection.set_option(ldap.OPT_X_TLS_CACERTFILE, asked.ca_file)
    else:  # a new context does not inherit the authorities of ldap.conf
        for option in (ldap.OPT_X_TLS_CACERTFILE, ldap.OPT_X_TLS_CACERTDIR):
            if path := ldap.get_option(option):
                connection.set_option(option, path)
    try:
        connection.set_option(ldap.OPT_X_TLS_NEWCTX, 0)
    except ValueError:
        raise _Unusable(f"cannot load the authorities of {asked.ca_file or 'ldap.conf'}") from None
    if asked.url.startswith("ldap://"):
        connection.start_tls_s()
    return connection


def _search(connection: Any, asked: Question, base: str, wanted: dict[str, str], shown: str) -> list[tuple[str, str]]:
    """Return the entries below ``base`` with any of the wanted values: the name of each, and its value of ``shown``."""
    import ldap
    from ldap.filter import escape_filter_chars

    parts = "".join(f"({attribute}={escape_filter_chars(value)})" for attribute, value in wanted.items())
    found = connection.search_ext_s(
        base, ldap.SCOPE_SUBTREE, f"(|{parts})", [shown], timeout=asked.step_seconds, sizelimit=asked.entries_count_max
    )
    # Directories return the names of attributes in their own spelling, and references to others without a name.
    return [
        (dn, values[0].decode("utf-8", "replace"))
        for dn, attributes in found
        if dn is not None
        for values in attributes.values()
    ]


def _explain(error: Exception) -> str:
    detail = error.args[0] if error.args and isinstance(error.args[0], dict) else {}
    return " ".join(str(detail[key]) for key in ("desc", "info") if key in detail) or str(error) or type(error).__name__


def main() -> None:
    """Answer one question."""
    asked = msgspec.json.decode(sys.stdin.buffer.read(), type=Question)
    # Ends the process even if the node was killed, and even inside a library.
    faulthandler.dump_traceback_later(asked.total_seconds, exit=True)
    sys.stdout.buffer.write(msgspec.json.encode(_check_login(asked)))
