"""The overlap of two cluster secrets on this member: its end, its trouble, and its entries in the audit log."""

from typing import Final

import trio

from nacos_core.common.wording import action
from nacos_core.consensus.peers.secrets import Secrets, identify
from nacos_core.features.cluster.members.secret_status import RETIRE_TOPIC, STATUS_TOPIC
from nacos_core.results.cluster import MemberSecret
from nacos_core.server.feature import Host
from nacos_core.system.clock import timestamp
from nacos_core.system.troubles import Trouble

_ENDS: Final = Trouble.of(
    "old_secret_ends",
    (
        t"the old cluster secret will expire, which cuts off members without the new one: see "
        t"{action('cluster secret status')}, then run {action('cluster secret retire')}"
    ),
)


class OverlapWatch:
    """Answers the questions about the secrets, and ends the overlap in time."""

    def __init__(self, host: Host) -> None:
        self._context = host.context
        self._secrets = Secrets(None) if host.cluster is None else host.cluster.secrets
        host.context.cluster_query.answer(STATUS_TOPIC, self._describe)
        host.context.cluster_query.answer(RETIRE_TOPIC, self._retire)
        if self._secrets.overlap is not None:
            host.context.standing.sources.append(self._list_troubles)
            self._secrets.listeners.append(self._audit)
            host.keep_running("members", self._run)

    async def _run(self) -> None:
        self._audit()
        while self._secrets.old is not None:
            await trio.sleep(1)  # the end is a date, and the clock may be set
            self._secrets.expire()

    def _describe(self, _: None) -> MemberSecret:
        secrets = self._secrets
        until_ms = None if secrets.old is None else secrets.ends_ms
        return MemberSecret("", identify(secrets.current), identify(secrets.old), until_ms)

    def _retire(self, old_ids: list[str]) -> bool:
        return all(map(self._secrets.retire, old_ids))

    def _list_troubles(self) -> list[Trouble]:
        secrets = self._secrets
        if secrets.overlap is None or secrets.old is None:
            return []
        return [_ENDS] if self._context.wall_clock() >= (secrets.overlap.began_ms + secrets.ends_ms) // 2 else []

    def _audit(self) -> None:
        overlaps, self._secrets.unaudited = self._secrets.unaudited, []
        for each in overlaps:
            until = f" until {timestamp(self._secrets.ends_ms)}" if each.state == "accepted" else ""
            if self._context.auditor is not None:
                detail = f"{each.state}{until}; the new one is {each.new_id}"
                self._context.auditor.note(None, "cluster.secret.overlap", f"cluster secret {each.old_id}", detail)
