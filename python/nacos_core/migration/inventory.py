"""Lists and removes the objects of a server, for each kind of object."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple, TypeAlias

from nacos_core.client.any_server import configs, services
from nacos_core.client.any_server.model import Accounts, Config, Item, Key, Remark, digest_of
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.client.resources import RemoteResource
from nacos_core.migration import accounts
from nacos_core.migration.resources import KIND as RESOURCES
from nacos_core.migration.resources import VERSIONS, digest_resource, find_resource
from nacos_core.migration.source import RunningServer, Source
from nacos_core.migration.state import State

Keys: TypeAlias = Collection[tuple[str, ...]]


async def list_held(source: Source, kind: str, namespace: str, among: Keys | None = None) -> set[tuple[str, ...]]:
    """Return the keys of the objects of a kind that a source has now; with ``among``, only these.

    Raises:
        ServerRefused: the source does not tell all of them.
    """
    found = set(await _list(source, kind, namespace, among))
    return found if among is None else found.intersection(among)


async def _list(source: Source, kind: str, namespace: str, among: Keys | None) -> Keys:
    match kind:
        case "namespaces":
            return [(each.id,) for each in await source.namespaces()]
        case "configurations":
            return await _list_configs(source, namespace, among)
        case "gray releases":
            grays = await source.load_grays(namespace, await _list_configs(source, namespace, among))
            return [(each.group, each.data_id, each.name) for each in grays]
        case "quotas":
            return [(each.group,) for each in await source.load_quotas([namespace]) if each.namespace == namespace]
        case "services" | "instances":
            if not isinstance(source, RunningServer):
                return []
            return await _list_registry(source.server, kind, namespace, among)
        case "users" | "roles" | "permissions":
            return (await source.accounts()).keys_of(kind)
    return await _list_resources(source, kind, namespace, among)


async def _list_configs(source: Source, namespace: str, among: Keys | None) -> list[Key]:
    listed = [key async for page in source.list_configs(namespace) for key in page]
    if among is None:
        return listed
    wanted = {(key[0], key[1]) for key in among}
    # A removal follows, so the list is not the only witness.
    others = sorted(wanted.difference(listed))
    answers = await run_all(partial(source.has_config, namespace), others)
    return sorted(wanted - {key for key, exists in zip(others, answers, strict=True) if not exists})


async def _list_registry(server: AnyServer, kind: str, namespace: str, among: Keys | None) -> Keys:
    keys = [key async for page in services.list_services(server, namespace) for key in page]
    if kind == "services":
        return keys
    await server.correct_kinds()
    lists = await run_all(partial(services.list_instances, server, namespace), keys)
    wanted, persistent = set(among or ()), list[tuple[str, ...]]()
    for key, instances in zip(keys, lists, strict=True):
        for each in instances:
            item = each.item(namespace, key)
            if not each.ephemeral or (item.key in wanted and await services.find_persistent(server, item)):
                persistent.append(item.key)
    return persistent


async def _list_resources(source: Source, kind: str, namespace: str, among: Keys | None) -> Keys:
    found: list[tuple[str, ...]] = []
    for each in await source.resources(namespace):
        if not isinstance(each, Remark):
            key = each.kind, each.name
            found += [key] if kind == RESOURCES else [(*key, version.name) for version in each.versions]
        elif not each.kind:  # its reason speaks of the source, and this may be the target
            raise ServerRefused("it is older or runs with --ai off")
        elif each.name.endswith("/*"):
            raise ServerRefused(each.reason)
        else:  # it has this resource, but does not tell all of it
            named = {key: f"{namespace}/{key[0]}/{key[1]}" for key in among or ()}
            found += [key for key, name in named.items() if each.name in (name, f"{name} {key[-1]}")]
    return found


class Held(NamedTuple):
    """An object on the target."""

    digest: str
    remove: Callable[[], Awaitable[object]]
    dependents: Sequence[Item] = ()
    """Objects that need it, or that its removal would take along."""


class Inspector:
    """Reads single objects of the target."""

    def __init__(self, target: AnyServer, state: State, digest_config: Callable[[Config], str]) -> None:
        self._target, self._state, self._digest_config = target, state, digest_config
        self._accounts: Accounts | None = None

    async def inspect(self, item: Item) -> Held | None:
        """Return an object; None if the target lacks it.

        Raises:
            ServerRefused: the target does not tell.
        """
        readers = {
            "namespaces": self._read_namespace,
            "configurations": self._read_config,
            "gray releases": self._read_gray,
            RESOURCES: self._read_resource,
            VERSIONS: self._read_resource,
            "quotas": self._read_quota,
            "services": self._read_service,
            "instances": self._read_instance,
        }
        return await readers.get(item.kind, self._read_account)(item)

    async def _read_namespace(self, item: Item) -> Held | None:
        (id,) = item.key
        found = next((each for each in await self._target.namespaces() if each.id == id), None)
        if found is None:
            return None
        there, dependents = RunningServer(self._target), list[Item]()
        for kind in ("configurations", "services"):
            dependents += [Item(kind, id, key) for key in sorted(await list_held(there, kind, id))]
        resources = (each for each in await there.resources(id) if not isinstance(each, Remark))
        dependents += [Item(RESOURCES, id, (each.kind, each.name)) for each in resources if not each.is_served]
        return Held(found.digest(), partial(self._target.remove_namespace, id), dependents)

    async def _read_config(self, item: Item) -> Held | None:
        found = await configs.get_config(self._target, item.namespace, item.pair)
        if found is None:
            return None
        grays = [
            each.item(item.namespace) for each in await configs.load_grays(self._target, item.namespace, [item.pair])
        ]
        remove = partial(configs.remove_config, self._target, item.namespace, item.pair)
        return Held(self._digest_config(found), remove, grays)

    async def _read_gray(self, item: Item) -> Held | None:
        if not self._target.tells_gray(item.key[2]):
            raise ServerRefused(f"{self._target.kind} does not tell such gray releases")
        for each in await configs.load_grays(self._target, item.namespace, [item.pair]):
            if each.name == item.key[2]:
                return Held(each.digest(), partial(configs.remove_gray, self._target, item.namespace, each))
        return None

    async def _read_resource(self, item: Item) -> Held | None:
        """Return a resource or a version. Each change of the resource counts as a change of its versions, too."""
        if not self._target.is_own:
            with suppress(NotFound):
                if not await list_held(RunningServer(self._target), item.kind, item.namespace, [item.key]):
                    return None
            raise ServerRefused(f"this command does not change the AI registry of {self._target.kind}")
        remote = RemoteResource(self._target.admin, item.namespace, *item.pair)
        if (found := await find_resource(remote)) is None:
            return None
        if item.kind == RESOURCES:
            return Held(digest_resource(found), partial(remote.request, "DELETE"))
        if all(each["version"] != item.key[2] for each in found["versions"]):
            return None
        whole = Item(RESOURCES, item.namespace, item.pair)
        base = self._state.find(whole)

        async def remove() -> None:
            await remote.request("DELETE", version=item.key[2])
            if base is not None:
                self._state.put(whole, base._replace(target_digest=digest_resource(await find_resource(remote))))

        is_same = base is not None and base.target_digest == digest_resource(found)
        return Held(digest_of(item.key) if is_same else digest_resource(found), remove)

    async def _read_quota(self, item: Item) -> Held | None:
        for each in await configs.load_quotas(self._target, [item.namespace]):
            if (each.namespace, each.group) == (item.namespace, item.key[0]):
                return Held(each.digest(), partial(configs.remove_quota, self._target, each))
        return None

    async def _read_service(self, item: Item) -> Held | None:
        place = self._target, item.namespace, item.pair
        if (found := await services.get_service(*place)) is None:
            return None
        instances = [each.item(item.namespace, item.pair) for each in await services.list_instances(*place)]
        return Held(services.digest_service(found), partial(services.remove_service, *place), instances)

    async def _read_instance(self, item: Item) -> Held | None:
        place = self._target, item.namespace, item.pair
        found = await services.find_persistent(self._target, item)
        return None if found is None else Held(found.digest(), partial(services.deregister, *place, found))

    async def _read_account(self, item: Item) -> Held | None:
        found = self._accounts = self._accounts or await accounts.load_accounts(self._target)
        remove = partial(accounts.remove, self._target, item.kind, item.key)
        if item.kind == "roles":  # Nacos keeps those of a removed user
            return Held(digest_of(item.key), remove) if item.key in found.bindings else None
        if item.key not in found.keys_of(item.kind):
            return None
        if item.kind == "permissions":
            return Held(digest_of(item.key), remove)
        roles = [Item("roles", "", each) for each in found.bindings if each[1] == item.key[0]]
        return Held(found.digest_password(item.key[0]), remove, roles)
