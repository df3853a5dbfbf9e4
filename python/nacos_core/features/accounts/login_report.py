"""The question to members about their clients' logins, and the merge of their answers."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Final, Literal, NamedTuple, TypeAlias

import msgspec

from nacos_core.consensus.membership.topics import json_topic
from nacos_core.features.accounts.overlaps import Login, Verdict, format_utc
from nacos_core.results.access import ClientLogin, EndCause, LoginReport, Overlap

Scope: TypeAlias = Literal["old", "old-password", "old-key", "password", "key", "ended"]

SENT_COUNT_MAX: Final = 2000
"""Clients of one member in one report."""

_TEXTS: Final[Mapping[EndCause | str, str]] = {
    "expired": (
        "its login expired at {} and was not renewed: restart it. The Java client 3.0 never renews on two processors, "
        "so give it -DclientWorkerThreadCount=4, or use 3.1.1 or later. Go's 2.2.9 never renews: upgrade it"
    ),
    "password": "its user has a new password: restart it with that one",
    "key": "its token has a retired signing key, or that of another cluster: restart it",
    "disabled": "its user is disabled: enable the user or give it another one, and restart it",
    "access-token": "its access token has expired or was removed: restart it with a new one",
}


class LoginQuestion(NamedTuple):
    """Selects logins."""

    scope: Scope
    user: str = ""
    namespace: str = ""
    """Leaves out the connections that have nothing standing there."""
    since_ms: int = 0

    def wants(self, login: Login, verdict: Verdict) -> bool:
        """Return whether a login belongs to the answer."""
        if self.user not in ("", login.user):
            return False
        if verdict.cause:
            return self.scope == "ended"
        return {
            "old": verdict.has_old_password or verdict.has_old_key,
            "old-password": verdict.has_old_password,
            "old-key": verdict.has_old_key,
            "password": bool(login.fingerprint),
            "key": bool(login.key_id),
        }.get(self.scope, False)

    def select(self, overlaps: Iterable[Overlap]) -> list[Overlap]:
        """Return the overlaps that it is about."""
        if self.scope.endswith("key"):
            return [each for each in overlaps if not each.user]
        if self.scope.endswith("password"):
            return [each for each in overlaps if each.user and self.user in ("", each.user)]
        return list(overlaps)


class MemberLogins(msgspec.Struct):
    """The answer of one member. Each client has one address."""

    clients: list[ClientLogin] = []
    is_complete: bool = True
    is_refusing: bool = False
    """Applications need their logins there."""


LOGINS_TOPIC: Final = json_topic("logins", LoginQuestion, MemberLogins)
SETTING_TOPIC: Final = json_topic("administrator-setting", str, bool)
FORMER_TOPIC: Final = json_topic("administrator-former", str, bool)
"""Asks with the fingerprint of the administrator's password whether a member is configured with another one."""


def explain(client: ClientLogin) -> str:
    """Return why a login has ended, with the remedy."""
    return _TEXTS.get(client.cause, client.cause).format(format_utc(client.expired))


def merge_clients(clients: Iterable[ClientLogin]) -> list[ClientLogin]:
    """Return one row for the clients that differ only in their addresses and times."""
    rows: dict[tuple[str, str, bool, bool, bool, str], ClientLogin] = {}
    for it in clients:
        name = it.application, it.user, it.is_active, it.has_old_password, it.has_old_key, it.cause
        row = rows.setdefault(name, ClientLogin(*name, it.expired))
        row.addresses += it.addresses
        row.expired, row.last_seen = min(row.expired, it.expired), max(row.last_seen, it.last_seen)
    for name, row in rows.items():
        active = None if row.is_active else rows.get((*name[:2], True, *name[3:]))
        row.addresses, row.text = sorted({*row.addresses} - {*(active.addresses if active else ())}), explain(row)
    return [row for _, row in sorted(rows.items()) if row.addresses]


def build_report(overlaps: list[Overlap], parts: Mapping[str, MemberLogins], missing: Sequence[str]) -> LoginReport:
    """Merge the answers of the members, which are given by address."""
    unknown = [f"no answer from {', '.join(missing)}"] if missing else []
    unknown += [f"{address} has more clients than fit" for address, it in sorted(parts.items()) if not it.is_complete]
    return LoginReport(overlaps, merge_clients(each for part in parts.values() for each in part.clients), unknown)
