"""Copies the resources of the AI registry. As with configurations, one that was changed on the target is refused.

Public MCP servers arrive as configurations, so they keep their ids. Only their other versions and their settings are
added here. The configurations in which Nacos stores everything else are not copied: every reader would see them.
"""

from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Any, Final

from nacos_core.client.any_server.model import Item, Key, Remark, digest_of
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.client.resources import RemoteResource, list_resources
from nacos_core.errors import InvalidParameter
from nacos_core.features.ai import state as stored
from nacos_core.features.ai.kinds import KINDS
from nacos_core.features.ai.lifecycle import AI_TEXT_CHARACTERS_MAX
from nacos_core.migration.copying import ConfigCopier
from nacos_core.migration.inventory import list_held
from nacos_core.migration.ledger import REMOVED_HERE, Ledger
from nacos_core.migration.report import Report
from nacos_core.migration.resource_keys import list_server_keys
from nacos_core.migration.resources import (
    KIND,
    UNREADABLE,
    VERSIONS,
    Resource,
    ResourceVersion,
    digest_resource,
    find_resource,
)
from nacos_core.migration.source import RunningServer, Source
from nacos_core.migration.state import Base

_AT_ONCE_COUNT: Final = 2
"""Resources whose files are in memory at a time."""
_UNFINISHED: Final = "unfinished"
"""The digest of a resource while a run changes it. Released versions left the digests empty."""
_NO_OWNER: Final = ("", "-")
_NO_REGISTRY: Final = "the target is Nacos, or runs with --ai off"
_CHANGED: Final = "the target has another one, which no run left so (--overwrite replaces it)"
_NO_SCOPE: Final = "its scope is not known: copy from the database, or give --unknown-scope public or private"
_NOTES: Final = {
    "review": "versions of AI resources under review become drafts",
    "private": "private AI resources have no configurations for gateways, and grants of Nacos stay behind (`ai grant`)",
}


type _Change = Callable[[], Awaitable[object]]


class ResourceCopier:
    """Copies the resources of one namespace after the other."""

    def __init__(self, source: Source, target: AnyServer, ledger: Ledger, configs: ConfigCopier) -> None:
        self._source, self._target, self._ledger, self._configs = source, target, ledger, configs
        self._state, self._report, self._options = ledger.state, ledger.report, ledger.options

    async def copy_with_configs(self, namespace: str) -> None:
        """Copy the configurations of a namespace, and its resources."""
        resources = []
        for each in await self._source.resources(namespace):
            if not isinstance(each, Remark):
                resources.append(each)
            elif each.kind:
                self._report.add(KIND, "refused", each.name, each.reason)
                self._configs.skip(namespace, each.storage)
            else:
                self._report.note(f"{each.name}: {each.reason}")
        for each in resources:
            for item in _items_of(namespace, each):
                self._ledger.see(item)
        resources = [each for each in resources if self._settle_scope(namespace, each)]
        has_registry = bool(resources) and await self._has_registry(namespace)
        for each in resources:
            # Without a registry, clients still read the configurations of a node, such as the latest prompts.
            if not each.is_served and (has_registry or self._source.kind != "nacos-core"):
                self._configs.skip(namespace, each.storage())
            elif each.is_served and each.server_id:
                self._configs.allow(namespace, list_server_keys(each.server_id))
        if not has_registry:
            for each in resources:
                await self._leave_behind(namespace, each)
            resources = []
        copies = [_Copy(self._target, namespace, each, self._report) for each in resources]
        await run_all(_Copy.look, copies)
        if isinstance(self._source, RunningServer):  # Nacos has no scopes for those that it has not converted yet
            for server_id in self._source.server_ids.get(namespace) or ():
                self._configs.allow(namespace, list_server_keys(server_id))
        await self._configs.copy(namespace)
        await run_all(partial(self._copy, namespace), copies, _AT_ONCE_COUNT)

    def _settle_scope(self, namespace: str, resource: Resource) -> bool:
        """Give a resource the chosen scope if it has none. Return False if it is refused for want of a choice."""
        if resource.scope is None and KINDS[resource.kind].default_scope == "PRIVATE":
            if not self._options.unknown_scope:
                self._report.add(KIND, "refused", _items_of(namespace, resource)[0].name, _NO_SCOPE)
                self._configs.skip(namespace, resource.storage())
                return False
            resource.scope = self._options.unknown_scope.upper()
        return True

    async def _leave_behind(self, namespace: str, resource: Resource) -> None:
        """Report a resource for a target that takes only configurations."""
        item = _items_of(namespace, resource)[0]
        if resource.is_served and all(each.status == "online" for each in resource.versions):
            self._report.note(f"owners and labels of MCP servers stay behind: {_NO_REGISTRY}")
        elif await self._has_original(item):
            self._report.add(KIND, "equal", item.name)
        else:
            self._report.add(KIND, "refused", item.name, _NO_REGISTRY)

    async def _has_original(self, item: Item) -> bool:
        """Return whether a resource is an unchanged copy of one that the target still has."""
        base = self._state.find(item)
        if base is None or not isinstance(self._source, RunningServer) or not self._source.server.is_own:
            return False
        found = await find_resource(RemoteResource(self._source.server.admin, item.namespace, *item.pair))
        if digest_resource(found) != base.source_digest:
            return False
        return bool(await list_held(RunningServer(self._target), KIND, item.namespace, [item.key]))

    async def _has_registry(self, namespace: str) -> bool:
        if self._target.is_own:
            with suppress(NotFound):
                await list_resources(self._target.admin, namespace, "mcp", "?")  # no name has this part
                return True
        return False

    async def _copy(self, namespace: str, copy: _Copy) -> None:
        result = "refused"
        try:
            if not copy.problems:
                result = await self._apply(namespace, copy)
        except ServerRefused as error:
            copy.problems.append(str(error))
        name = f"{namespace}/{copy.resource.kind}/{copy.resource.name}"
        self._report.add(KIND, "refused" if copy.problems else result, name, "; ".join(copy.problems))

    async def _apply(self, namespace: str, copy: _Copy) -> str:
        """Copy a resource if it differs and the target is as the last run left it. Return the result for the report."""
        before, options = copy.before, self._options
        item, *versions = _items_of(namespace, copy.resource)
        base = self._state.find(item)
        is_different = await copy.run(is_trial=True)
        if is_different and not options.overwrites and not _is_as_left(before, base):
            raise ServerRefused(_CHANGED if before else REMOVED_HERE)
        kept = base if before else None
        if is_different and not options.is_dry_run:
            await self._write(item, copy, kept)
        after = await copy.find()
        result = _name_result(before, after, is_different=is_different)
        if after and not options.is_dry_run:
            self._remember_versions(versions, before, after)
            self._remember(item, kept, result, digest_resource(after))
        return result

    async def _write(self, item: Item, copy: _Copy, base: Base | None) -> None:
        # This takes many requests. If the run ends in between, the next one must not take its work for an edit.
        self._state.put(item, Base.of_copy("", _UNFINISHED, base))
        keys: set[Key] = copy.resource.storage() if copy.resource.is_served else set()
        await self._configs.rewrite(item.namespace, keys, partial(copy.run, is_trial=False))

    def _remember_versions(self, versions: list[Item], before: Any, after: Any) -> None:
        """Store which versions of the source the target has now, and whether this run has copied them."""
        earlier, present = _list_statuses(before), _list_statuses(after)
        for item in versions:
            name, digest = item.key[2], digest_of(item.key)
            if name in present:
                describe = Base.of_equal if name in earlier else Base.of_copy
                self._state.put(item, describe(digest, digest, self._state.find(item)))

    def _remember(self, item: Item, base: Base | None, result: str, digest: str) -> None:
        if result != "equal":
            self._state.put(item, Base.of_copy("", digest, base))
        elif base is None:
            self._ledger.notice_equal(KIND, item.namespace)
            self._state.put(item, Base("", digest))
        elif base.target_digest in ("", _UNFINISHED, digest):
            self._state.put(item, Base.of_equal(base.source_digest, digest, base))
        else:  # the target has added something, such as a version, so it is no longer a mere copy
            self._state.put(item, Base(base.source_digest, digest))


class _Copy:
    """Makes one resource on the target equal to that of the source. It removes no version."""

    def __init__(self, target: AnyServer, namespace: str, resource: Resource, report: Report) -> None:
        self.resource, self._namespace, self._note = resource, namespace, report.note
        self._remote = RemoteResource(target.admin, namespace, resource.kind, resource.name)
        self.problems: list[str] = []
        """Why versions stay behind."""
        self.before: Any = None

    async def find(self) -> Any:
        """Return the resource on the target; None if it has none."""
        return await find_resource(self._remote)

    async def look(self) -> None:
        """Record the state of the target before this run, or the reason why it cannot be read."""
        try:
            self.before = await self.find()
        except ServerRefused as error:
            self.problems.append(str(error))

    async def run(self, *, is_trial: bool) -> bool:
        """Return whether anything differs. Change it, unless this is a trial."""
        there, is_different, statuses = await self.find(), False, dict[str, str]()
        present = _list_statuses(there)
        self.problems = [] if self.resource.versions else ["it has no versions"]
        for each in sorted(self.resource.versions, key=lambda each: self._status_of(each) == "draft"):
            try:
                if change := await self._compare(each, present.get(each.name), "draft" in statuses.values()):
                    is_different = True
                    if not is_trial:
                        await change()
                statuses[each.name] = self._status_of(each)
            except (InvalidParameter, ServerRefused) as error:
                self.problems.append(f"{each.name}: {error}")
            except UNREADABLE as error:
                self.problems.append(f"{each.name}: its data is not understood: {error!r}")
        if statuses and not (is_trial and is_different):
            is_different |= await self._settle(statuses, is_trial)
        return is_different

    def _status_of(self, version: ResourceVersion) -> str:
        if version.status in ("reviewing", "reviewed"):
            self._note(_NOTES["review"])
            return "draft"
        return version.status

    async def _compare(
        self, version: ResourceVersion, present: str | None, has_draft: bool
    ) -> Callable[[], Awaitable[None]] | None:
        """Return the change that gives the target the files of a version; None if it has them."""
        kind, status, name = KINDS[self.resource.kind], self._status_of(version), self.resource.name
        if status not in ("draft", "online", "offline") or (status == "draft" and has_draft):
            raise InvalidParameter("a resource may have one draft" if status == "draft" else f"its status is {status}")
        if kind.name == "mcp" and present == "online" == status:
            return None
        kind.check_name(name)
        kind.check_version(version.name)
        # Also keeps a version on the target from being removed for one that would be refused.
        files = await version.load()
        wanted = kind.prepare(stored.Resource(self._namespace, kind.name, name), version.name, files).files
        is_usable = present is not None and (status != "draft" or present == "draft")
        if is_usable and (await self._remote.read(version.name))[1] == wanted:
            return None

        async def change() -> None:
            if present not in (None, "draft"):
                await self._remote.request("DELETE", version=version.name)
            await self._remote.add(
                files,
                version=version.name,
                status="draft" if status == "draft" else "offline",  # until the scope is right
                overwrite="draft" in (status, present),
                message=(version.message or "")[:AI_TEXT_CHARACTERS_MAX],
                author=None if version.author == "-" else version.author,
            )

        return change

    async def _settle(self, statuses: dict[str, str], is_trial: bool) -> bool:
        """Give the target the settings, then the statuses, then the labels. Return whether any differed."""
        there = await self._remote.request("GET")
        labels = self._choose_labels(statuses)
        changes = [
            *self._plan_settings(there),
            *self._plan_statuses(there, statuses, self._name_latest(statuses)),
            *self._plan_labels(there, labels),
            *self._plan_grants(there),
        ]
        if not is_trial:
            for change in changes:
                await change()
            # By default, the description is the one in the files of the latest version, which is known only now.
            there = await self._remote.request("GET")
        description = self.resource.description
        if not description or description == there["description"]:
            return bool(changes)
        if not is_trial:
            await self._remote.request("PUT", description=description)
        return True

    def _plan_settings(self, there: Any) -> Iterator[_Change]:
        resource = self.resource
        if resource.scope == "PRIVATE" and resource.grants is None:
            self._note(_NOTES["private"])
        wanted: dict[str, Any] = {"scope": resource.scope or "PUBLIC", "enabled": resource.enabled}
        if resource.owner not in _NO_OWNER:
            wanted["owner"] = resource.owner
        if resource.tags is not None:
            wanted["tags"] = list(dict.fromkeys(resource.tags))
        different = {name: value for name, value in wanted.items() if value not in (None, there[name])}
        if different:
            yield partial(self._remote.request, "PUT", **different)

    def _name_latest(self, statuses: dict[str, str]) -> str:
        """Return the version with the label ``latest``; empty if that is a draft or stays behind."""
        name = self.resource.labels.get("latest", "")
        return "" if statuses.get(name, "draft") == "draft" else name

    def _plan_statuses(self, there: Any, statuses: dict[str, str], latest: str) -> Iterator[_Change]:
        present = _list_statuses(there)
        set_status = partial(self._remote.request, "PUT", "/version")
        for name in sorted(statuses, key=lambda each: each != latest):  # the latest one first
            if present[name] == "draft" and statuses[name] == "offline":  # a draft cannot go offline at once
                yield partial(set_status, version=name, status="online", latest=False)
            if present[name] != statuses[name]:
                yield partial(set_status, version=name, status=statuses[name], latest=False)

    def _choose_labels(self, statuses: dict[str, str]) -> dict[str, str]:
        """Return the labels of the copied versions. A draft can have none, and the latest version must be online."""
        labels = {label: name for label, name in self.resource.labels.items() if statuses.get(name, "draft") != "draft"}
        if statuses.get(labels.get("latest", "")) != "online":
            labels.pop("latest", None)
        return labels

    def _plan_labels(self, there: Any, labels: dict[str, str]) -> Iterator[_Change]:
        present = dict(there["labels"])
        if "latest" not in labels:  # the target has chosen one by itself
            present.pop("latest", None)
        if labels != present:
            yield partial(self._remote.request, "PUT", labels=labels)

    def _plan_grants(self, there: Any) -> Iterator[_Change]:
        grants = self.resource.grants
        if grants is None:
            return
        for user in sorted(grants | there["grants"]):
            if grants.get(user) != there["grants"].get(user):
                yield partial(self._remote.grant, user, grants.get(user, ""))


def _list_statuses(found: Any) -> dict[str, str]:
    """Return the status of each version of a resource on the target, which may be None."""
    return {each["version"]: each["status"] for each in found["versions"]} if found else {}


def _is_as_left(found: Any, base: Base | None) -> bool:
    """Return whether a resource on the target, or its absence, is as the last run left it."""
    if base is None:
        return found is None
    return base == Base("", "") or base.target_digest in (_UNFINISHED, digest_resource(found))


def _name_result(before: Any, after: Any, *, is_different: bool) -> str:
    if before is None:
        return "new"
    # The configurations of a public MCP server have arrived since ``before``, and may have changed it.
    return "changed" if is_different or after != before else "equal"


def _items_of(namespace: str, resource: Resource) -> list[Item]:
    """Return the identity of a resource, and then those of its versions."""
    key = resource.kind, resource.name
    return [Item(KIND, namespace, key), *(Item(VERSIONS, namespace, (*key, each.name)) for each in resource.versions)]
