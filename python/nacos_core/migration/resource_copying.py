"""Copies the resources of the AI registry. As with configurations, one that was changed on the target is refused.

Public MCP servers arrive as configurations, so they keep their ids. Only their other versions and their settings are
added here. The configurations in which Nacos stores everything else are not copied: every reader would see them.
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import Any, Final

from nacos_core.client.any_server.model import Item, Key, Remark, digest_of
from nacos_core.client.any_server.server import Server, run_all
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
from nacos_core.migration.resources import KIND, UNREADABLE, VERSIONS, Resource, Version, digest_resource, find_resource
from nacos_core.migration.source import RunningServer, Source
from nacos_core.migration.state import Base

_AT_ONCE_COUNT: Final = 2
"""Resources whose files are in memory at a time."""
_UNFINISHED: Final = "unfinished"
"""The digest of a resource while a run changes it. Released versions left the digests empty."""
_NO_REGISTRY: Final = "the target is Nacos, an older version, or runs with --ai off"
_CHANGED: Final = "the target has another one, which no run left so (--overwrite replaces it)"
_NOTES: Final = {
    "review": "versions of AI resources under review become drafts",
    "scope": "Nacos does not tell the scope of some AI resources: they are public (`ai set --scope private`)",
    "private": "private AI resources have no configurations for gateways, and grants of Nacos stay behind (`ai grant`)",
}


class ResourceCopier:
    """Copies the resources of one namespace after the other."""

    def __init__(self, source: Source, target: Server, ledger: Ledger, configs: ConfigCopier) -> None:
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
            else:
                self._report.note(f"{each.name}: {each.reason}")
        for each in resources:
            for item in _items_of(namespace, each):
                self._ledger.see(item)
        if resources and not await self._has_registry(namespace):
            for each in resources:
                await self._leave_behind(namespace, each)
            resources = []
        self._configs.skipped |= {
            (namespace, *key) for each in resources if not each.is_served for key in each.storage()
        }
        copies = [_Copy(self._target, namespace, each, self._report) for each in resources]
        await run_all(_Copy.look, copies)
        await self._configs.copy(namespace)
        await run_all(partial(self._copy, namespace), copies, _AT_ONCE_COUNT)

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

    async def _copy(self, namespace: str, copy: "_Copy") -> None:
        result = "refused"
        try:
            if not copy.problems:
                result = await self._apply(namespace, copy)
        except ServerRefused as error:
            copy.problems.append(str(error))
        name = f"{namespace}/{copy.resource.kind}/{copy.resource.name}"
        self._report.add(KIND, "refused" if copy.problems else result, name, "; ".join(copy.problems))

    async def _apply(self, namespace: str, copy: "_Copy") -> str:
        """Copy a resource if it differs and the target is as the last run left it. Return the result for the report."""
        resource, before, options = copy.resource, copy.before, self._options
        item, *versions = _items_of(namespace, resource)
        base = self._state.find(item)
        if base is None:
            is_free = before is None
        else:
            is_free = base == Base("", "") or base.target_digest in (_UNFINISHED, digest_resource(before))
        is_different = await copy.run(is_trial=True)
        if is_different and not is_free and not options.overwrites:
            raise ServerRefused(_CHANGED if before else REMOVED_HERE)
        kept = base if before else None
        if is_different and not options.is_dry_run:
            self._state.put(item, Base.of_copy("", _UNFINISHED, kept))
            keys: set[Key] = resource.storage() if resource.is_served else set()
            await self._configs.rewrite(namespace, keys, partial(copy.run, is_trial=False))
        after = await copy.find()
        result = "new" if before is None else "changed" if is_different or after != before else "equal"
        if after and not options.is_dry_run:
            earlier = {each["version"] for each in before["versions"]} if before else set()
            present = {each["version"] for each in after["versions"]}
            for each in (each for each in versions if each.key[2] in present):
                describe = Base.of_equal if each.key[2] in earlier else Base.of_copy
                self._state.put(each, describe(digest_of(each.key), digest_of(each.key), self._state.find(each)))
            self._remember(item, kept, result, digest_resource(after))
        return result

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

    def __init__(self, target: Server, namespace: str, resource: Resource, report: Report) -> None:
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
        present = {each["version"]: each["status"] for each in there["versions"]} if there else {}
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

    def _status_of(self, version: Version) -> str:
        if version.status in ("reviewing", "reviewed"):
            self._note(_NOTES["review"])
            return "draft"
        return version.status

    async def _compare(
        self, version: Version, present: str | None, has_draft: bool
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
        resource, request, there = self.resource, self._remote.request, await self._remote.request("GET")
        scope = resource.scope or "PUBLIC"
        if resource.scope is None and KINDS[resource.kind].default_scope == "PRIVATE":
            self._note(_NOTES["scope"])
        if resource.owner in ("", "-") and there["owner"]:  # made without a login, so everybody saw it
            scope = "PUBLIC"
        elif scope == "PRIVATE" and resource.grants is None:
            self._note(_NOTES["private"])
        wanted: dict[str, Any] = {
            "description": resource.description or None,
            "scope": scope,
            "enabled": resource.enabled,
        }
        wanted |= {"owner": None if resource.owner in ("", "-") else resource.owner}
        tags: dict[str, Any] = {} if resource.tags is None else {"tags": list(dict.fromkeys(resource.tags))}
        labels = {label: name for label, name in resource.labels.items() if statuses.get(name, "draft") != "draft"}
        if statuses.get(latest := labels.get("latest", "")) != "online":
            labels.pop("latest", None)
        present = {each["version"]: each["status"] for each in there["versions"]}
        changes: list[Callable[[], Awaitable[object]]] = []
        description = wanted.pop("description")
        if settings := {name: value for name, value in {**wanted, **tags}.items() if value not in (None, there[name])}:
            changes.append(partial(request, "PUT", **settings))
        for name in sorted(statuses, key=lambda each: each != latest):
            if present[name] == "draft" and statuses[name] == "offline":
                changes.append(partial(request, "PUT", "/version", version=name, status="online", latest=False))
            if present[name] != statuses[name]:
                changes.append(partial(request, "PUT", "/version", version=name, status=statuses[name], latest=False))
        if labels != {label: name for label, name in there["labels"].items() if label != "latest" or label in labels}:
            changes.append(partial(request, "PUT", labels=labels))
        if resource.grants is not None:
            for user in sorted(resource.grants | there["grants"]):
                if resource.grants.get(user) != there["grants"].get(user):
                    changes.append(partial(self._remote.grant, user, resource.grants.get(user, "")))
        if not is_trial:
            for change in changes:
                await change()
        # By default, it is the one in the files of the latest version, which is known only now.
        if description in (None, (there if is_trial else await request("GET"))["description"]):
            return bool(changes)
        if not is_trial:
            await request("PUT", description=description)
        return True


def _items_of(namespace: str, resource: Resource) -> list[Item]:
    """Return the identity of a resource, and then those of its versions."""
    key = resource.kind, resource.name
    return [Item(KIND, namespace, key), *(Item(VERSIONS, namespace, (*key, each.name)) for each in resource.versions)]
