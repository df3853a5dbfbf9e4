"""Names the services that lose instances by a revocation, in its receipt."""

from collections.abc import Iterable, Iterator
from typing import Final

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.consensus.membership.topics import json_topic
from nacos_core.features.accounts import commands
from nacos_core.features.accounts.access_tokens import name_user
from nacos_core.features.accounts.overlaps import Login, read_label
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks.authentication import Authenticator
from nacos_core.features.naming.history import Part
from nacos_core.server.authorization import may_read_all
from nacos_core.server.context import Context
from nacos_core.server.receipts import Draft

_JUST_NOW_MS: Final = 3000
_SERVICES_COUNT_MAX: Final = 2000
_NAMED_COUNT_MAX: Final = 20


class Revoked(msgspec.Struct, array_like=True):
    """The subjects of the revocations of one request."""

    users: set[str] = set()
    roles: set[str] = set()
    has_key: bool = False
    has_closed: bool = False
    """It has closed the connections of its users."""


class Endangered(msgspec.Struct, array_like=True):
    """The services that lose instances at one member."""

    beating: list[Key] = []
    """Their heartbeats are refused from now on."""
    connected: list[Key] = []
    """Their clients cannot register again."""
    closed: list[Key] = []


ENDANGERED_TOPIC: Final = json_topic("endangered-services", Revoked, Endangered)


class Losses:
    """Finds the instances of this member that a revocation affects."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._reported: set[tuple[Key, str, int]] = set()
        """Service, address and time of the departures that an earlier command has caused."""

    async def find(self, revoked: Revoked) -> Endangered:
        """Answer ``ENDANGERED_TOPIC``."""
        authenticator = self._context.authenticator
        if not isinstance(authenticator, Authenticator):
            return Endangered()
        closed = self._take_closed() if revoked.has_closed else set()
        beating = set(self._list_beating(authenticator, revoked))
        connected: set[Key] = set()
        await self._context.background.for_each(self._scan_connected(authenticator.accounts, revoked), connected.update)
        return Endangered(*(sorted(each)[:_SERVICES_COUNT_MAX] for each in (beating, connected, closed)))

    def _take_closed(self) -> set[Key]:
        since_ms = self._context.wall_clock() - _JUST_NOW_MS
        found = self._context.hub.history.departures(since_ms, _SERVICES_COUNT_MAX, only_idle=False)
        events = msgspec.json.decode(found, type=Part).events
        earlier = self._reported
        self._reported = {(it.service, it.address, it.time) for it in events if it.reason == "connection-dropped"}
        return {service for service, _, _ in self._reported - earlier}

    def _list_beating(self, authenticator: Authenticator, revoked: Revoked) -> Iterator[Key]:
        now_ms = self._context.wall_clock()
        # The core has no label for a request with a password, nor for the first one with a token.
        latest = sorted(authenticator.uses, key=lambda it: it[3].last_ms)
        logins = {login.user: login for _, _, login, use in latest if use.active_until_ms > now_ms}
        for (namespace, group, name), user, label, may_write in self._context.hub.access.list_keepers(now_ms):
            login = read_label(label) if label else logins.get(user, Login(user))
            if self._is_affected(authenticator.accounts, revoked, login, may_write=may_write):
                yield namespace, group, name

    def _scan_connected(self, accounts: Accounts, revoked: Revoked) -> Iterator[list[Key]]:
        """Yield the affected services of each connection."""
        hub, is_enforced = self._context.hub, self._context.settings.auth is True
        for connection, client_id in hub.connections.clients():
            services = {row[:3] for row in hub.naming.client_published(client_id) or ()}
            rows = hub.access.list_logins("", connection, 1)[1] if services else []
            yield [
                key
                for (_, address, accepted, _), _ in rows
                if accepted and (login := read_label(accepted))
                for key in services
                if is_enforced or hub.access.is_enforced(key[0])
                if self._is_affected(
                    accounts, revoked, login, may_write=hub.access.may_from(login.user, address, "w", "naming", key)
                )
            ]

    def _is_affected(self, accounts: Accounts, revoked: Revoked, login: Login, *, may_write: bool) -> bool:
        """Return whether a login is refused because of this revocation, and not only because of an earlier one."""
        cause = accounts.judge(login, self._context.wall_clock()).cause
        if login.user in revoked.users:
            return bool(cause) or not may_write
        if cause:
            return revoked.has_key and cause == "key"
        return not may_write and any(accounts.has_or_had_role(login.user, each) for each in revoked.roles)


def _find_revoked(draft: Draft) -> Revoked:
    found = Revoked()
    for command in draft.commands:
        match command:
            case commands.RemoveUser(user=user) | commands.DisableUser(user=user):
                found.users.add(user)
                found.has_closed = True
            case commands.RemoveToken(name=name):
                found.users.add(name_user(name))
                found.has_closed = True
            case commands.UnbindRole(role=role, user=""):
                found.roles.add(role)
                found.has_closed = True  # its tokens are removed
            case (
                commands.SetPassword(user=user)
                | commands.SetAdministratorPassword(user=user)
                | commands.RotatePassword(user=user)
                | commands.RetirePassword(user=user)
                | commands.UnbindRole(user=user)
            ):
                found.users.add(user)
            case commands.ForbidRole(role=role) | commands.LimitRole(role=role):
                found.roles.add(role)
            case commands.SetAdministrator(user=user):
                found.users.add(user)
                found.has_key = True
            case commands.RotateSigningKey() | commands.RetireSigningKey():
                found.has_key = True
    return found


async def warn_of_lost_instances(context: Context, draft: Draft) -> list[str]:
    """Return the warnings of a request that has taken access away."""
    revoked = _find_revoked(draft)
    if revoked == Revoked() or not may_read_all(context, draft.request):
        return []
    warnings, remedy = [], "restart their applications with a valid login and the right to write"
    with trio.move_on_after(draft.wait_seconds):
        answers = (await context.cluster_query.ask_all(ENDANGERED_TOPIC, revoked)).by_id.values()
        if names := _name(key for each in answers for key in each.beating):
            warnings.append(
                f"instances of {names} will leave, because their heartbeats are refused from now on: {remedy}"
            )
        if names := _name(key for each in answers for key in each.connected):
            warnings.append(
                f"instances of {names} stay only until their clients reconnect, as after the restart of a member, "
                f"because a new registration is refused: {remedy}"
            )
        if names := _name(key for each in answers for key in each.closed):
            warnings.append(f"instances of {names} have left, because their connections were closed")
    return warnings


def _name(services: Iterable[Key]) -> str:
    names = sorted({"/".join(key) for key in services})
    rest_count = len(names[_NAMED_COUNT_MAX:])
    return ", ".join(names[:_NAMED_COUNT_MAX]) + (f" and {rest_count} more services" if rest_count else "")
