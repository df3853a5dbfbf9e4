"""The requests of the older names of commands, whose outputs are released. Programs use ``client.changes`` instead."""

from collections.abc import Callable
from typing import Final

from msgspec.structs import replace

from nacos_core.client.administration import rollouts
from nacos_core.client.administration.remote import Remote, name_override
from nacos_core.client.administration.rollouts import ROLLOUT_PATH, Status
from nacos_core.client.administration.terms import Change, Terms, submittable
from nacos_core.client.administration.values import Values
from nacos_core.client.errors import NotFound
from nacos_core.client.values import require_values
from nacos_core.common.blocking_methods import FoundPart, blocking
from nacos_core.domain.config.rules import known_type
from nacos_core.results.applies import ApplyDetails, ApplySummary
from nacos_core.results.reviews import ReviewRequest
from nacos_core.results.rollouts import RolloutStatus
from nacos_core.results.values import ChangedValue

_APPLY_PATH: Final = "/nacos/v3/admin/cs/apply"


class OlderNames:
    """Requests, rollouts, applies and versions of values by their own numbers."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote
        self._applies = remote.lacking("this server records no applies: it is Nacos, or an older version")

    async def list_requests(self, state: str, namespace: str) -> list[ReviewRequest]:
        """Return the requests with a state."""
        return await rollouts.list_requests(self._remote, state, namespace)

    async def list_rollouts(self, data_id: str, group: str) -> list[RolloutStatus]:
        """Return the active and the latest rollouts."""
        return await rollouts.load(self._remote, self._remote.name_config(data_id, group))

    @submittable
    async def start_rollout(
        self,
        data_id: str,
        group: str,
        content: str,
        terms: Terms,
        *,
        type: str | None,
        encrypted_data_key: str,
        values: bool | None,
    ) -> Change[RolloutStatus]:
        """Start the rollout of one content."""
        remote, key = self._remote.on(terms, has_steps=True), self._remote.name_config(data_id, group)
        await rollouts.load(remote, key)
        if values:
            await require_values(remote.admin)
        has_checks = remote.steps.keys() & {"healthPath", "prometheusUrl", "checkUrl"}
        remote = remote.lacking("this server has no outside checks for rollouts: they need version 0.3.0")
        form = {"content": content, "type": known_type(type) if type else "", "encryptedDataKey": encrypted_data_key}
        form |= key | remote.steps | {"changeMessage": remote.message}
        started = await remote.post(
            f"{ROLLOUT_PATH}/checked" if has_checks else ROLLOUT_PATH, RolloutStatus, values=values, **form
        )
        return replace(remote.conclude(started, started.change_id), state="running", details=started)

    async def steer_rollout(self, data_id: str, group: str, order: str) -> RolloutStatus:
        """Let the rollout of a configuration "pause", "continue" or "abort"."""
        await self.list_rollouts(data_id, group)
        return await self._remote.post(
            f"{ROLLOUT_PATH}/{order}", RolloutStatus, **self._remote.name_config(data_id, group)
        )

    async def follow_rollout(self, rollout: RolloutStatus, progress: Callable[[Status], object]) -> None:
        """Follow a rollout as ``changes.wait`` does, also at a server of 0.2.0."""
        await rollouts.follow(self._remote, rollout, progress)

    async def list_applies(self, namespace: str | None, group: str | None) -> list[ApplySummary]:
        """Return the latest applies."""
        filters = {"namespaceId": namespace or None, "groupName": group or None}
        return await self._applies.get(f"{_APPLY_PATH}/list", list[ApplySummary], **filters)

    async def get_apply(self, number: str) -> ApplyDetails:
        """Return the changes of an apply, by its number or the id of its change."""
        if not number.isdecimal():
            change = (await self._remote.read_change(number)).change
            if not (number := change.id.removeprefix("apply-")).isdecimal():
                raise NotFound(f"{change.change_id} is no direct apply: use `nacos-core changes`")
        return await self._applies.get(_APPLY_PATH, ApplyDetails, id=number)

    @submittable
    async def undo_apply(self, found: ApplyDetails, terms: Terms) -> Change[ApplySummary]:
        """Take an apply back."""
        remote = self._applies.on(name_override(terms))
        done = await remote.post(
            f"{_APPLY_PATH}/undo", ApplySummary, id=found.summary.id, changeMessage=remote.message or None
        )
        return remote.conclude(done, done.change_id)

    async def restore_value(
        self, name: str, restore: int, revision: int | None, dry_run: bool, terms: Terms
    ) -> Change[ChangedValue]:
        """Give a value the text of an earlier revision."""
        return await Values(self._remote)._change(name, {"restore": restore}, revision, dry_run, terms)


class BlockingOlderNames(FoundPart[OlderNames]):
    """The methods of ``OlderNames`` for any thread."""

    list_requests = blocking(OlderNames.list_requests)
    list_rollouts = blocking(OlderNames.list_rollouts)
    start_rollout = blocking(OlderNames.start_rollout)
    steer_rollout = blocking(OlderNames.steer_rollout)
    follow_rollout = blocking(OlderNames.follow_rollout)
    list_applies = blocking(OlderNames.list_applies)
    get_apply = blocking(OlderNames.get_apply)
    undo_apply = blocking(OlderNames.undo_apply)
    restore_value = blocking(OlderNames.restore_value)
