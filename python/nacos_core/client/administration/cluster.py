"""``client.cluster``."""

import os
from pathlib import Path
from typing import Final

import anyio
import msgspec

from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.overview import collect
from nacos_core.client.administration.remote import Remote
from nacos_core.client.answers import decode
from nacos_core.client.diagnosis import Finding, diagnose
from nacos_core.client.errors import ServerRefused
from nacos_core.common.blocking_methods import FoundPart, blocking
from nacos_core.common.wording import Parameter, action
from nacos_core.domain.releases import RELEASES
from nacos_core.errors import OutcomeUnknown, SettingsError, for_python
from nacos_core.results.cluster import (
    ClusterEncryption,
    ClusterSecrets,
    ClusterStatus,
    MemberDetail,
    Promotion,
    RaftState,
    SavedChanges,
    Sites,
    UnmergedChanges,
    Upgrade,
)
from nacos_core.results.overview import Overview

_CORE: Final = "/nacos/v3/admin/core"
_PATH: Final = f"{_CORE}/cluster"
_POLL_SECONDS: Final = 0.5


class Cluster:
    """The members and the sites. A member is named by its id or by ``host:port``."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote
        self._sites = remote.lacking("this server has no sites: it is Nacos")
        self._secrets = remote.lacking("this server has one cluster secret at most: it is Nacos")
        self._upgrades = remote.lacking("this server has no such step: it is Nacos")

    async def status(self) -> ClusterStatus:
        """Return the members, the leader and the lag of replication, as one member sees them."""
        members = await self._remote.send("GET", f"{_PATH}/node/list")
        raft = await self._remote.get(f"{_CORE}/raft/state", RaftState)  # Nacos has members of another form
        upgrade = await self._upgrades.get(f"{_PATH}/upgrade", Upgrade)
        status = ClusterStatus(decode(members, list[MemberDetail]), raft, upgrade)
        if any(each.extend_info.site is not msgspec.UNSET for each in status.members):
            status.sites = await self._sites.get(f"{_PATH}/sites", Sites)
        return status

    async def overview(self, *, namespace: str = "") -> Overview:
        """Return what needs attention in all namespaces, or in one, as ``nacos-core status`` does."""
        return await collect(self._remote, namespace)

    async def add(self, address: str) -> None:
        """Add an empty node that waits. One that has a vote already is no error."""
        for each in await self._remote.send("GET", f"{_PATH}/node/list"):
            if (each["address"], each["state"], each["extendInfo"].get("part")) == (address, "UP", "voter"):
                warn(f"{address} is a voter already")
                return
        await self._remote.send("POST", f"{_PATH}/member", address=address)

    async def remove(self, member: str) -> None:
        """Remove a member permanently, unless the majority needs it."""
        await self._remote.send("DELETE", f"{_PATH}/member", member=member)

    async def transfer(self, member: str = "") -> None:
        """Begin to transfer the leadership, by default to the voter with the newest data."""
        await self._remote.send("POST", f"{_CORE}/raft/transfer", member=member or None)

    async def finish_upgrade(self) -> Upgrade:
        """Allow the features of the new version, once all members have it. This ends the way back.

        Raises:
            ServerRefused: a member is older than another one, or has only an earlier upgrade, which is finished.
        """
        found = await self._upgrades.get(f"{_PATH}/upgrade", Upgrade)
        if found.release in RELEASES[:-1]:
            # An older member reports only on the upgrade to its own release, and does not name newer members.
            unfinished = f"the upgrade to {RELEASES[-1]} is not finished, because this member runs {found.release}"
            if found.is_finished:
                raise ServerRefused(f"{unfinished}: restart all members with the new version first")
            warn(unfinished)
        return await self._upgrades.post(f"{_PATH}/upgrade/finish", Upgrade)

    async def resume(self) -> None:
        """Release the work that waits after a restore or a forced promotion."""
        await self._remote.send("POST", f"{_PATH}/resume")

    async def promote(self, site: str, *, force: bool = False, dry_run: bool = False) -> Promotion:
        """Make a site the primary. ``force`` goes on without the other site and the changes that only it has."""
        if not site.strip():
            raise SettingsError(
                t"{Parameter('site', option='SITE')} must name a site: {action('cluster list')} shows them"
            )
        try:
            found = await self._sites.send("POST", f"{_PATH}/sites/promote", site=site, force=force, dryRun=dry_run)
        except OutcomeUnknown as error:
            if dry_run or not force:
                raise
            again = action("cluster promote", site, force=True)
            remedy = (
                t"An interrupted promotion does not go on by itself: when the members of {site} run, repeat {again}"
            )
            raise for_python(OutcomeUnknown(t"{error}. {remedy}")) from None
        return decode(found, Promotion)

    async def unmerged(self) -> UnmergedChanges:
        """Return the changes that only the former primary had at a forced promotion."""
        return decode(await self._sites.send("GET", f"{_PATH}/unmerged"), UnmergedChanges)

    async def save_unmerged(self, folder: str | os.PathLike[str]) -> SavedChanges:
        """Write the unmerged configurations and values into a new folder. Conflicts and secrets go beside it."""
        from nacos_core.client.administration.folders import drift, unmerged

        unmerged.check_new(Path(folder))
        position, found = await drift.read_position(admin := self._remote.admin), await self.unmerged()
        saved = await unmerged.write(admin, f"{_PATH}/unmerged", found.changes, Path(folder), position)
        return SavedChanges(found, *saved)

    async def dismiss_unmerged(self) -> UnmergedChanges:
        """Delete the unmerged changes and their backups on all members, and return them."""
        return decode(await self._sites.send("DELETE", f"{_PATH}/unmerged"), UnmergedChanges)

    async def encryption(self, *, expect: str | None = None, wait_seconds: float = 0) -> ClusterEncryption:
        """Return the keys of all members, and whether plain text and old keys are gone.

        Args:
            expect: the id of a key. The result is incomplete while a member does not use it.
            wait_seconds: wait up to this long for a complete result.
        """
        remote = self._remote.lacking("this server cannot encrypt its data: it is Nacos")
        deadline = anyio.current_time() + wait_seconds
        while True:
            found = await remote.get(f"{_CORE}/encryption", ClusterEncryption)
            for each in found.members:
                if expect is not None and [key.id for key in each.status.keys[:1]] != [expect]:
                    problem = each.status.problem or f"does not use the key {expect} yet"
                    each.status = msgspec.structs.replace(each.status, problem=problem)
                    found.is_complete = False
            if found.is_complete or anyio.current_time() >= deadline:
                return found
            await anyio.sleep(_POLL_SECONDS)

    async def secrets(self) -> ClusterSecrets:
        """Return the ids of the cluster secrets that each member accepts."""
        return await self._secrets.get(f"{_PATH}/secret", ClusterSecrets)

    async def retire_secret(self, *, force: bool = False) -> ClusterSecrets:
        """End the old cluster secret, and return the state before. ``force`` cuts off members without the new one."""
        return decode(await self._secrets.send("POST", f"{_PATH}/secret/retire", force=force), ClusterSecrets)

    async def diagnose(self) -> dict[str, list[Finding]]:
        """Check for each server of this client whether applications on this machine can use it, as ``doctor`` does."""
        from nacos_core.client.administration.namespace_checks import can_be_asked, check_namespace

        admin = self._remote.admin
        found = {
            str(server): await diagnose(
                server,
                environment=os.environ,
                login=admin.login,
                tls=admin.tls,
                timeout_seconds=admin.timeout_seconds,
                reader=admin.reader,
            )
            for server in admin.servers
        }
        if server := next((each for each in admin.servers if can_be_asked(found[str(each)])), None):
            found[str(server)] += await check_namespace(
                Remote(admin.at(server).without_confirmation(), self._remote.namespace)
            )
        return found


class BlockingCluster(FoundPart[Cluster]):
    """The methods of ``Cluster`` for any thread."""

    status = blocking(Cluster.status)
    overview = blocking(Cluster.overview)
    add = blocking(Cluster.add)
    remove = blocking(Cluster.remove)
    transfer = blocking(Cluster.transfer)
    finish_upgrade = blocking(Cluster.finish_upgrade)
    resume = blocking(Cluster.resume)
    promote = blocking(Cluster.promote)
    unmerged = blocking(Cluster.unmerged)
    save_unmerged = blocking(Cluster.save_unmerged)
    dismiss_unmerged = blocking(Cluster.dismiss_unmerged)
    encryption = blocking(Cluster.encryption)
    secrets = blocking(Cluster.secrets)
    retire_secret = blocking(Cluster.retire_secret)
    diagnose = blocking(Cluster.diagnose)
