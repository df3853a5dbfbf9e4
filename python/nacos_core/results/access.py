"""Results about the applications that would be refused."""

import msgspec

from nacos_core.results.accounts import Right
from nacos_core.results.aliases import OptionalTime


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

    complete_from = OptionalTime("complete_since")


class HardeningStep(msgspec.Struct, rename="camel"):
    """One step of the guide to harden a site."""

    name: str
    is_done: bool
    text: str
    """Its aim. For a missing step also the remedy."""
