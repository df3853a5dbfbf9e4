"""``client.access``."""

from datetime import datetime
from typing import Final

from nacos_core.client.administration.remote import Remote, to_ms
from nacos_core.common.blocking_methods import FoundPart, blocking
from nacos_core.results.access import AccessReport, HardeningStep
from nacos_core.results.accounts import AccountDetails

_PATH: Final = "/nacos/v3/auth/access"


class Access:
    """The way from an open site to a locked one (access.md)."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote.lacking("this server does not report on access: it is Nacos, or an older version")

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

    async def hardening(self) -> list[HardeningStep]:
        """Return the steps to harden a site, as ``doctor --security`` shows them."""
        return await self._remote.get(f"{_PATH}/hardening", list[HardeningStep])


class BlockingAccess(FoundPart[Access]):
    """The methods of ``Access`` for any thread."""

    report = blocking(Access.report)
    enforce = blocking(Access.enforce)
    release = blocking(Access.release)
    details = blocking(Access.details)
    hardening = blocking(Access.hardening)
