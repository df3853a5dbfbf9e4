"""Results about the applications that would be refused, and about their logins."""

from typing import Literal, TypeAlias

import msgspec

from nacos_core.common.wording import HTTP, Message, Parts, keep_data
from nacos_core.results.accounts import Right
from nacos_core.results.conversions import OptionalTime, Time

EndCause: TypeAlias = Literal["expired", "password", "key", "disabled", "access-token"]


class RefusedClient(msgspec.Struct, rename="camel"):
    """One missing permission of an application."""

    application: str
    """The name that it reports; empty if it has none."""
    user: str
    """Empty: it has no valid login."""
    action: str
    """Empty if the need is no permission. Then ``resource`` describes it."""
    resource: str
    is_outside_networks: bool
    """The user has the permission, but not at these addresses."""
    addresses: list[str] = []
    last_seen: int = 0
    """Milliseconds since 1970."""
    was_refused: bool = False
    """A request has really failed."""

    last_seen_at = OptionalTime("last_seen")


class ProposedRole(msgspec.Struct, rename="camel"):
    """A new role with the permissions that an application lacks."""

    role: str
    user: str
    is_new_user: bool
    """The application has no login, so the user is a proposal too."""
    permissions: list[Right]
    networks: list[str]
    """Those to which the other roles of the user are limited."""


class Overlap(msgspec.Struct, rename="camel"):
    """A time in which an old password or key holds beside the new one."""

    user: str
    """Empty: it is the key that signs tokens."""
    until: int
    """Milliseconds since 1970."""

    ends_at = Time("until")


class ClientLogin(msgspec.Struct, rename="camel"):
    """The login of an application, at one or several addresses."""

    application: str
    """The name that it reports; empty if it has none."""
    user: str
    is_active: bool
    """It is connected, or has just sent a request over HTTP."""
    has_old_password: bool = False
    has_old_key: bool = False
    cause: str = ""
    """Why the login has ended: expired, password, key, disabled or access-token. Empty: it holds."""
    expired: int = 0
    """The expiry of an expired token, in milliseconds since 1970. Of several, the first."""
    text: str = ""
    """The cause and the remedy."""
    addresses: list[str] = []
    last_seen: int = 0

    expired_at = OptionalTime("expired")
    last_seen_at = OptionalTime("last_seen")


class LoginReport(msgspec.Struct, rename="camel"):
    """Who uses a password or a key, on all members."""

    overlaps: list[Overlap] = []
    clients: list[ClientLogin] = []
    unknown: list[str] = []
    """Why clients may be missing."""
    warnings: list[str] = []

    @property
    def is_unused(self) -> bool:
        """Whether all members have answered, and none has an active client."""
        return not self.unknown and not any(each.is_active for each in self.clients)


class AccessReport(msgspec.Struct, rename="camel"):
    """Who is refused, or would be under ``--auth on``."""

    refused: list[RefusedClient]
    proposed_roles: list[ProposedRole]
    enforced: list[str]
    """The enforced namespaces."""
    complete_since: int | None
    """No later request is missing. None: the next three fields say why the report is incomplete."""
    missing_members: list[str]
    """Addresses of the members that are silent or too old."""
    unchecked_members: list[str]
    """Addresses of the members with ``--auth off`` or ``--auth console``."""
    omitted_count: int
    """Entries that do not fit into one report."""
    dns_clients: list[RefusedClient] = []
    """``--auth on`` serves them, but an enforced namespace does not."""
    role_addresses: list[str] = []
    """Where programs have logged in with the role that the request names, since the start of the members."""
    old_logins: LoginReport = msgspec.field(default_factory=LoginReport)
    """The overlaps, and who still uses an old password or key."""

    complete_from = OptionalTime("complete_since")


class HardeningStep(msgspec.Struct, rename="camel"):
    """One step of the guide to harden a site."""

    name: str
    is_done: bool
    text: str
    """Its aim. For a missing step also the remedy."""
    text_parts: Parts = ()
    """The text with its actions as data; empty if it names none."""

    @classmethod
    def of(cls, name: str, message: Message, *, is_done: bool) -> HardeningStep:
        """Build one whose message may name actions."""
        return cls(name, is_done, HTTP.render(message), keep_data(message))
