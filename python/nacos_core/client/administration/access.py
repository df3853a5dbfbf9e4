"""``client.access``."""

from datetime import datetime
from typing import Final, Literal

import anyio

from nacos_core.client.administration.remote import Remote, to_ms
from nacos_core.client.answers import decode
from nacos_core.common.blocking_methods import FoundPart, blocking
from nacos_core.results.access import AccessReport, HardeningStep, LoginReport, Overlap
from nacos_core.results.accounts import AccountDetails

_PATH: Final = "/nacos/v3/auth/access"
_POLL_SECONDS: Final = 1.0
NO_OVERLAPS: Final = "this server keeps no old passwords or keys: it is Nacos"


async def send_revocation(remote: Remote, method: str, path: str, /, **fields: object) -> object:
    """Take access away, and warn of the members that may still give it. Return the data of the response."""
    remote = remote.on({})
    data = await remote.send(method, path, **fields)
    remote.conclude(None)
    return data


class Access:
    """The way from an open site to a locked one (access.md)."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote.lacking("this server does not report on access: it is Nacos")

    async def report(self, namespace: str = "", *, since: datetime | None = None, role: str = "") -> AccessReport:
        """Return who is refused or would be. With a namespace, only those that enforcing it would cut off."""
        return await self._remote.get(
            f"{_PATH}/report", AccessReport, namespaceId=namespace, since=since and to_ms(since), role=role or None
        )

    async def enforce(self, namespace: str) -> None:
        """Demand the login and the permissions of applications in one namespace."""
        await self._remote.send("POST", f"{_PATH}/enforcement", namespaceId=namespace)

    async def release(self, namespace: str) -> None:
        """Open an enforced namespace again."""
        await self._remote.send("DELETE", f"{_PATH}/enforcement", namespaceId=namespace)

    async def details(self) -> AccountDetails:
        """Return the last use of users and tokens, the disabled users, and the networks of roles."""
        return await self._remote.get("/nacos/v3/auth/details", AccountDetails)

    async def logins(
        self,
        scope: Literal["old", "old-password", "old-key", "password", "key", "ended"] = "old",
        *,
        user: str = "",
        wait_seconds: float = 0,
    ) -> LoginReport:
        """Return the overlaps, and the clients of all members with a kind of login.

        Args:
            scope: ``old`` selects the clients with an old password or an old signing key. ``password`` and ``key``
                select those that a change without an overlap would cut off, and ``ended`` those that are cut off.
            user: only the clients of this user.
            wait_seconds: wait up to this long until no such client is active.
        """
        remote, deadline = self._remote.lacking(NO_OVERLAPS), anyio.current_time() + wait_seconds
        while True:
            found = await remote.get("/nacos/v3/auth/logins", LoginReport, scope=scope, username=user)
            if found.is_unused or anyio.current_time() >= deadline:
                return found
            await anyio.sleep(_POLL_SECONDS)

    async def rotate_key(self, *, now: bool = False) -> Overlap:
        """Sign tokens with a new key. The old one holds until its tokens have expired; ``now`` ends all logins."""
        remote = self._remote.lacking(NO_OVERLAPS)
        return decode(await send_revocation(remote, "POST", "/nacos/v3/auth/signing-key/rotate", now=now), Overlap)

    async def retire_key(self) -> bool:
        """End the old signing key and its logins. Return whether there was one."""
        return bool(
            await send_revocation(self._remote.lacking(NO_OVERLAPS), "POST", "/nacos/v3/auth/signing-key/retire")
        )

    async def hardening(self) -> list[HardeningStep]:
        """Return the steps to harden a site, as ``doctor --security`` shows them."""
        steps = await self._remote.get(f"{_PATH}/hardening", list[HardeningStep])
        for each in steps:
            each.text = self._remote.reader.render(each.text_parts or each.text)
        return steps


class BlockingAccess(FoundPart[Access]):
    """The methods of ``Access`` for any thread."""

    report = blocking(Access.report)
    enforce = blocking(Access.enforce)
    release = blocking(Access.release)
    details = blocking(Access.details)
    logins = blocking(Access.logins)
    rotate_key = blocking(Access.rotate_key)
    retire_key = blocking(Access.retire_key)
    hardening = blocking(Access.hardening)
