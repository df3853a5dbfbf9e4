"""The missing permissions that members have seen, and their merge into the rows of a report."""

from collections import defaultdict
from collections.abc import Iterable
from itertools import chain, islice
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.access_subject import Subject
from nacos_core.common.names import READER_ROLE, Key
from nacos_core.features.accounts.login_report import merge_clients
from nacos_core.results.access import ClientLogin, RefusedClient

if TYPE_CHECKING:
    from nacos_core._core import Access
    from nacos_core.features.accounts.state import Accounts

SENT_COUNT_MAX: Final = 2000
"""Sightings of one member in one report, whose merge must not hold up a node."""
SENT_OF_CLIENT_COUNT_MAX: Final = 500

_NEEDS: Final = {
    "idle": "a login on an idle connection, whose reads at a start may be unknown: restart it with one",
    "dns": "another way than DNS, if {namespace} is enforced",
    "role": "the role {group} for {name}",
    "input": "valid input for {name!r}: {group}",
}
"""The texts of needs that are no permissions, by kind. Those without a kind bring their own."""


class Sighting(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One need of a client. If it is no permission, it has no action, and the name in its key describes it."""

    application: str
    address: str
    user: str
    action: str
    kind: str
    key: Key
    time_ms: int
    was_refused: bool

    @property
    def client(self) -> tuple[str, str, str]:
        """Application, address and user."""
        return self.application, self.address, self.user

    @property
    def resource(self) -> str:
        """The resource as permissions name it."""
        return name_resource(self.kind, self.key) if self.action else self.key[2]


class MemberPart(msgspec.Struct):
    """The part of one member in a report."""

    complete_since_ms: int | None
    """None: it does not check applications."""
    sightings: list[Sighting]
    first_uses: list[tuple[tuple[str, str, str], int]]
    """When each application, at each address, first sent a valid login of each user."""
    omitted_count: int = 0
    met_needs: list[Sighting] = []
    """The same for clients without a name, for each of their needs."""

    def add_first_use(self, entry: tuple[list[str], int]) -> None:
        """Take in an entry of the core."""
        seen = read_sighting(*entry)
        if seen.application:
            self.first_uses.append((seen.client, seen.time_ms))
        else:
            self.met_needs.append(seen)


def read_sighting(texts: list[str], time_ms: int = 0, refused_count: int = 1) -> Sighting:
    """Convert an entry of the core."""
    subject = Subject(*texts)
    name = _NEEDS[subject.kind].format(**subject._asdict()) if subject.kind in _NEEDS else subject.name
    key = subject.namespace, subject.group, name
    client = subject.application, subject.address, subject.user
    return Sighting(*client, subject.action, subject.kind, key, time_ms, was_refused=refused_count > 0)


def name_resource(kind: str, key: Key) -> str:
    """Return ``namespace:group:type/name``."""
    return f"{key[0]}:{key[1]}:{kind}/{key[2]}"


class Selection:
    """The sightings that a member sends: those of the latest clients, without the permissions granted since."""

    def __init__(self, access: Access, accounts: Accounts) -> None:
        self._access, self._accounts = access, accounts
        self._by_client: defaultdict[tuple[str, str, str], list[Sighting]] = defaultdict(list)
        self._last_ms: defaultdict[tuple[str, str, str], int] = defaultdict(int)

    def add(self, seen: Sighting) -> None:
        """Take in one sighting."""
        if not (seen.user and self._is_granted(seen)):
            self._by_client[seen.client].append(seen)
            self._last_ms[seen.client] = max(self._last_ms[seen.client], seen.time_ms)

    def _is_granted(self, seen: Sighting) -> bool:
        if seen.kind == "role":
            has_role = self._accounts.may_read_all if seen.key[1] == READER_ROLE else self._accounts.is_administrator
            return has_role(seen.user)
        return bool(seen.action) and self._access.may_from(seen.user, seen.address, seen.action, seen.kind, seen.key)

    def cut(self) -> tuple[list[Sighting], int]:
        """Return the sightings, and the number of those that do not fit."""
        clients = sorted(self._last_ms, key=self._last_ms.__getitem__, reverse=True)
        kept = list(
            islice(
                (seen for each in clients for seen in self._by_client[each][:SENT_OF_CLIENT_COUNT_MAX]), SENT_COUNT_MAX
            )
        )
        return kept, sum(map(len, self._by_client.values())) - len(kept)


def _identify(seen: Sighting) -> tuple[object, ...]:
    """Return what tells a program from the others at its address: its name, or else its request."""
    return (seen.application, seen.address) if seen.application else (seen.address, seen.action, seen.kind, seen.key)


class Merge:
    """The rows of a report, without the applications that have got a login since."""

    def __init__(self, access: Access, parts: Iterable[MemberPart]) -> None:
        self._access = access
        self._rows: dict[tuple[str, str, str, str, bool], RefusedClient] = {}
        self.grantable: list[Sighting] = []
        """The needs that a further role would meet."""
        self._first_uses: defaultdict[tuple[object, ...], dict[str, int]] = defaultdict(dict)
        for part in parts:
            named = ((client[:2], client[2], time_ms) for client, time_ms in part.first_uses)
            unnamed = ((_identify(each), each.user, each.time_ms) for each in part.met_needs)
            for identity, user, time_ms in chain(named, unnamed):
                known = self._first_uses[identity]
                known[user] = min(time_ms, known.get(user, time_ms))

    def add(self, seen: Sighting) -> None:
        """Take in one sighting."""
        if not seen.user and self._is_mended(seen):
            return
        is_outside = (
            bool(seen.action) and self._access.denial_reason(seen.user, seen.action, seen.kind, *seen.key) is None
        )
        name = (seen.application, seen.user, seen.action, seen.resource, is_outside)
        row = self._rows.setdefault(name, RefusedClient(*name))
        row.addresses.append(seen.address)
        row.last_seen = max(row.last_seen, seen.time_ms)
        row.was_refused |= seen.was_refused
        if seen.action and not is_outside:
            self.grantable.append(seen)

    def add_ended(self, clients: Iterable[ClientLogin], *, was_refused: bool) -> None:
        """Take in ended logins, each at one address. A client may have logged in at another member since."""
        unmended = (
            it
            for it in clients
            if max(self._first_uses.get((it.application, *it.addresses), {}).values(), default=0) <= it.last_seen
        )
        for it in merge_clients(msgspec.structs.replace(each, is_active=True) for each in unmended):
            name = (it.application, it.user, "", f"a new login, because {it.text}", False)
            self._rows[name] = RefusedClient(*name, it.addresses, it.last_seen, was_refused)

    def list_rows(self) -> list[RefusedClient]:
        """Return the rows by application."""
        return [
            msgspec.structs.replace(row, addresses=sorted({*row.addresses})) for _, row in sorted(self._rows.items())
        ]

    def _is_mended(self, seen: Sighting) -> bool:
        """Return whether the application has come back with a user that has the permission."""
        uses = self._first_uses.get(_identify(seen), {})
        if seen.kind in _NEEDS:
            return seen.kind == "idle" and bool(uses)  # Java opens connections that it never uses
        return any(
            time_ms > seen.time_ms and (not seen.action or self._may(user, seen)) for user, time_ms in uses.items()
        )

    def _may(self, user: str, seen: Sighting) -> bool:
        return self._access.may_from(user, seen.address, seen.action, seen.kind, seen.key)
