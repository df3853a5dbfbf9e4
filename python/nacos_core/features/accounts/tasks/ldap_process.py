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
    groups: list[str]
    """The groups that give roles: distinguished names, or the ``cn`` of entries directly below ``group_base``."""
    entries_count_max: int
    step_seconds: int
    """Timeout of each connection and operation."""
    total_seconds: int


class Answer(msgspec.Struct, frozen=True):
    """The result of a login."""

    name: str | None = None
    """Name of the user as the directory spells it. None: the login is wrong, or there is a problem."""
    groups: list[str] = []
    """Those of the question that list the user."""
    other_groups: list[str] = []
    """If there is none: the distinguished names of the user's groups, for the log."""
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
        login = [(asked.user_attribute, asked.user)]
        found = _search(manager, asked, asked.user_base, ldap.SCOPE_SUBTREE, login, asked.user_attribute)
        if len(found) != 1 or not all(found.values()):
            return Answer()
        ((dn, names),) = found.items()
        own = _connect(asked)
        own.simple_bind_s(dn, asked.password)
        return _find_groups(manager, asked, dn, names)
    except (
        ldap.INVALID_CREDENTIALS,
        ldap.UNWILLING_TO_PERFORM,
        ldap.INAPPROPRIATE_AUTH,
        ldap.CONSTRAINT_VIOLATION,  # a locked account
    ) as error:
        return Answer(problem=f"it refuses --ldap-bind-dn: {_explain(error)}") if own is None else Answer()
    except (ldap.LDAPError, _Unusable) as error:
        return Answer(problem=_explain(error))
    finally:
        for connection in (manager, own):
            if connection is not None:
                with suppress(ldap.LDAPError):
                    connection.unbind_s()


def _find_groups(manager: Any, asked: Question, dn: str, names: list[str]) -> Answer:
    """Ask each group that gives a role whether it lists the user, who may be in more groups than one search returns."""
    import ldap

    listing = [("member", dn), ("uniqueMember", dn), *(("memberUid", each) for each in names)]
    groups, others = list[str](), list[str]()
    for group in asked.groups:
        if meant := _find_meant(manager, asked, group):
            with suppress(ldap.NO_SUCH_OBJECT):
                if _search(manager, asked, meant, ldap.SCOPE_BASE, listing, "cn"):
                    groups.append(group)
    if not groups:
        with suppress(ldap.SIZELIMIT_EXCEEDED, ldap.ADMINLIMIT_EXCEEDED):
            others = [*_search(manager, asked, asked.group_base, ldap.SCOPE_SUBTREE, listing, "cn")]
    return Answer(names[0], groups, others)


def _find_meant(manager: Any, asked: Question, group: str) -> str:
    """Return the distinguished name of a group of the settings; empty if there is no such group, or several.

    A ``cn`` is unique only among siblings, and anybody with a branch of their own can use it again there.
    """
    import ldap
    from ldap.dn import is_dn, str2dn

    if "=" in group and is_dn(group):
        return group
    found = [*_search(manager, asked, asked.group_base, ldap.SCOPE_ONELEVEL, [("cn", group)], "cn")]
    if len(found) > 1:  # a further cn of another group does not count against the name of an entry
        found = [each for each in found if [it[1].casefold() for it in str2dn(each)[0]] == [group.casefold()]]
    return found[0] if len(found) == 1 else ""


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


def _search(
    connection: Any, asked: Question, base: str, scope: int, wanted: list[tuple[str, str]], shown: str
) -> dict[str, list[str]]:
    """Return the values of ``shown`` by the name of each entry that has any of the wanted values."""
    from ldap.filter import escape_filter_chars

    parts = "".join(f"({attribute}={escape_filter_chars(value)})" for attribute, value in wanted)
    found = connection.search_ext_s(
        base, scope, f"(|{parts})", [shown], timeout=asked.step_seconds, sizelimit=asked.entries_count_max
    )
    # Directories return the names of attributes in their own spelling, and references to others without a name.
    return {
        dn: [value.decode("utf-8", "replace") for values in attributes.values() for value in values]
        for dn, attributes in found
        if dn is not None
    }


def _explain(error: Exception) -> str:
    detail = error.args[0] if error.args and isinstance(error.args[0], dict) else {}
    return " ".join(str(detail[key]) for key in ("desc", "info") if key in detail) or str(error) or type(error).__name__


def main() -> None:
    """Answer one question."""
    asked = msgspec.json.decode(sys.stdin.buffer.read(), type=Question)
    # Ends the process even if the node was killed, and even inside a library.
    faulthandler.dump_traceback_later(asked.total_seconds, exit=True)
    sys.stdout.buffer.write(msgspec.json.encode(_check_login(asked)))
