"""Configurations of a running server: lists, contents with all attributes, publications, gray releases and quotas."""

import io
import json
import zipfile
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import suppress
from itertools import batched
from typing import Any, Final

from nacos_core.client.any_server.model import (
    Config,
    DecryptedConfig,
    Event,
    FinishedConfig,
    Gray,
    Key,
    Listed,
    Quota,
    digest_of,
)
from nacos_core.client.any_server.server import PAGE_COUNT, AnyServer, run_all
from nacos_core.client.errors import AccessDenied, NotFound, ServerRefused
from nacos_core.client.http.location import is_before
from nacos_core.client.paging import CONFIGS, Listing
from nacos_core.client.values import NO_VALUES, list_values
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.domain.config import archive, metadata_yaml
from nacos_core.domain.config.attributes import ATTRIBUTES, by_api_name, by_field
from nacos_core.domain.values.references import find_reference
from nacos_core.formats.content_types import DEFAULT_TYPE, type_of_name

_CONFIG: Final = {3: "/nacos/v3/admin/cs/config", 1: "/nacos/v1/cs/configs"}
_HISTORY: Final = {3: "/nacos/v3/admin/cs/history", 1: "/nacos/v1/cs/history"}
_CAPACITY: Final = {3: "/nacos/v3/admin/cs/capacity", 1: "/nacos/v1/cs/capacity"}
_EVENTS: Final = Listing("earlier versions", ("id",))
_EXISTS: Final = 410
_CHANGED: Final = "it was changed on the target in the meantime"
_NARROW_TABLES: Final = "it has a character such as an emoji, which MySQL stores only in tables with utf8mb4"
_IN_ARCHIVES_OF_NACOS: Final = {"application", "description"}
_DEFAULT_QUOTA: Final = (200, 100 * 1024)
"""Limits that Nacos shows for namespaces without limits of their own."""
_FAILED_QUOTA_ROW: Final = (
    "bad SQL grammar [INSERT INTO tenant_capacity",
    "near 'usage, max_size, max_aggr_count, max_aggr_size, gmt_create",  # Nacos 2.2 does not name the statement
)
_BETAS_COUNT: Final = 100
"""Beta releases that are read over one connection."""
BULK_BYTES_MAX: Final = 1024 * 1024
"""Contents in one archive. Proxies and old servers refuse large uploads."""


class Changed(Exception):
    """The configuration on the target is not the expected one."""


async def list_configs(server: AnyServer, namespace: str) -> AsyncIterator[dict[Key, Listed]]:
    """Yield the configurations of a namespace, page by page."""
    if not server.has_two_tenants(namespace):
        async for page in list_tenant(server, namespace):
            yield page
        return
    public: dict[Key, Listed] = {}
    async for page in list_tenant(server, namespace, tenant=DEFAULT_NAMESPACE):
        public |= page
    async for page in list_tenant(server, namespace):
        yield {key: server.tenants.join(key, each, public.pop(key, None)) for key, each in page.items()}
    if public:
        server.tenants.add_public(public)
        yield public


async def list_tenant(server: AnyServer, namespace: str, *, tenant: str = "") -> AsyncIterator[dict[Key, Listed]]:
    """Yield the pages of one list of configurations: of the usual tenant of a namespace, or of the named one."""
    path = f"{_CONFIG[3]}/list" if server.version == 3 else _CONFIG[1]
    # In a search with "blur", Nacos reads the namespace as a pattern of SQL: dev_1 also finds dev-1.
    query = {"search": "blur" if server.is_rnacos else "accurate", "dataId": ""} | server.place(namespace, "")
    query |= {"tenant": tenant} if tenant else {}
    page_count = PAGE_COUNT * 2 if server.is_own else PAGE_COUNT
    of_values = ""
    if server.gives_finished and await server.has_values():  # a change of a value leaves the templates as they are
        of_values = " " + digest_of([each.revision for each in await list_values(server.admin, namespace)])
    rows = await server.read_list(CONFIGS, path, query, page_count, lambda it: (_key(it), _read_listed(it, of_values)))
    for items in batched(rows, page_count, strict=False):
        yield dict(items)


def _key(item: dict[str, Any]) -> Key:
    return str(item.get("groupName") or item.get("group") or ""), str(item.get("dataId"))


def _read_listed(item: dict[str, Any], of_values: str) -> Listed:
    content = item.get("content")
    md5 = item.get("md5") or ("" if content is None else _md5(str(content)))
    modified = item.get("modifyTime") or 0
    return Listed(str(item.get("id")), str(md5), f"{md5} {modified}{of_values}" if modified else "")


def _md5(content: str) -> str:
    import hashlib

    return hashlib.md5(content.encode("utf-8", "replace"), usedforsecurity=False).hexdigest()


async def load_configs(server: AnyServer, namespace: str, listed: dict[Key, Listed]) -> list[Config]:
    """Return configurations with all attributes. Those that were removed in the meantime are missing."""
    found = await _load_stored(server, namespace, listed)
    ids = [listed[each.key].id for each in found if each.values]
    if not (server.gives_finished and ids):
        return found
    return [each for each in found if not each.values] + await _load_finished(server, namespace, ids)


async def _load_finished(server: AnyServer, namespace: str, ids: list[str]) -> list[Config]:
    """Return templates as clients get them. The audit log of the server records this."""
    file = io.BytesIO()
    await server.configs_of(namespace).export(file, ids=ids, finished=True)
    try:
        return [_from_archive(each, FinishedConfig) for each in archive.unpack(file.getvalue()).configs]
    except (archive.ArchiveRefused, metadata_yaml.MetadataIllegal) as error:
        raise ServerRefused(f"cannot read the finished contents of {namespace}: {error}") from None


async def _load_stored(server: AnyServer, namespace: str, listed: dict[Key, Listed]) -> list[Config]:
    """An export of nacos-core has all attributes. One of Nacos has no tags, so each configuration is a request."""
    if server.is_own:
        file = io.BytesIO()
        await server.configs_of(namespace).export(file, ids=[each.id for each in listed.values()])
        with suppress(archive.ArchiveRefused, metadata_yaml.MetadataIllegal):  # some were removed in the meantime
            unpacked = archive.unpack(file.getvalue())
            if len(unpacked.configs) == len(listed) and not unpacked.converted:
                return [_from_archive(each) for each in unpacked.configs]
    if server.is_rnacos:
        found = await run_all(lambda key: get_config(server, namespace, key), listed)
        return [each for each in found if each is not None]
    keys = list(listed)
    items = await server.admin.read_many(
        _CONFIG[server.version], [_detail_query(server, namespace, key) for key in keys]
    )
    return [_read_config(key, item) for key, item in zip(keys, items, strict=True) if _is_config(item)]


def _detail_query(server: AnyServer, namespace: str, key: Key) -> dict[str, str]:
    query = server.locate(namespace, key)
    return query | {"show": "all"} if server.version == 1 else query


def _is_config(item: object) -> bool:
    return isinstance(item, dict) and item.get("content") is not None


def _from_archive(each: archive.ArchivedConfig, kind: type[Config] = Config) -> Config:
    return kind(
        each.group,
        each.data_id,
        each.content,
        each.type or DEFAULT_TYPE,
        each.encrypted_data_key or "",
        **{field: getattr(each, field) for field in ATTRIBUTES},
    )


async def get_config(server: AnyServer, namespace: str, key: Key) -> Config | None:
    """Return a configuration with all attributes, or None if it does not exist."""
    query = _detail_query(server, namespace, key)
    if server.is_rnacos:  # its lists tell contents, and nothing tells attributes
        query |= {"search": "accurate", "pageNo": "1", "pageSize": "1"}
        items = (await server.admin.request("GET", _CONFIG[1], query)).get("pageItems") or []
        return next((_read_config(key, {"type": type_of_name(key[1])} | _known(each)) for each in items), None)
    try:
        found = await server.admin.request("GET", _CONFIG[server.version], query)
    except NotFound:
        return None
    return _read_config(key, found) if _is_config(found) else None


def _known(item: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in item.items() if value is not None}


def _is_decrypted(item: dict[str, Any]) -> bool:
    """Return whether Nacos returned the plain text. The MD5 is then still that of the encrypted content."""
    return bool(item.get("encryptedDataKey") and item.get("md5") and item["md5"] != _md5(str(item["content"])))


def _read_config(key: Key, item: dict[str, Any]) -> Config:
    def text(name: str) -> str:
        return str(item.get(name) or "")

    kind = DecryptedConfig if _is_decrypted(item) else Config
    return kind(
        *key,
        text("content"),
        text("type") or DEFAULT_TYPE,
        text("encryptedDataKey"),
        **by_field(item),
    )


# --- changes


async def create_configs(server: AnyServer, namespace: str, configs: Sequence[Config]) -> dict[Key, str]:
    """Publish configurations that do not exist yet. Return the reasons for those that were not published."""
    refused: dict[Key, str] = {}
    single = [each for each in configs if not _is_for_archive(server, each)]
    for batch in _batches(each for each in configs if _is_for_archive(server, each)):
        reasons, retried = await _import_batch(server, namespace, batch)
        refused |= reasons
        single += retried

    async def create(config: Config) -> None:
        try:
            await publish(server, namespace, config, is_new=True)
        except AccessDenied:
            raise
        except (ServerRefused, Changed) as error:
            refused[config.key] = str(error)

    await run_all(create, single)
    return refused


async def _import_batch(server: AnyServer, namespace: str, batch: list[Config]) -> tuple[dict[Key, str], list[Config]]:
    """Import one archive. Return the reasons for refused configurations, and those to publish one by one."""
    try:
        result = await server.configs_of(namespace).import_(pack(batch), policy="SKIP")
    except AccessDenied:
        raise
    except ServerRefused:  # one invalid configuration can be enough: find out which
        return {}, batch
    reasons = {_key(each): str(each.get("message") or "the server refuses it") for each in result.get("failData") or []}
    skipped = {_key(each) for each in result.get("skipData") or []}
    retried = []
    for config in batch:
        if config.key not in skipped:
            continue
        if server.is_own or await get_config(server, namespace, config.key) is not None:
            reasons[config.key] = "it was created in the meantime"
        else:  # Nacos also skips one that its database refuses, and tells the reason only for a publication
            retried.append(config)
    return reasons, retried


def _is_for_archive(server: AnyServer, config: Config) -> bool:
    """Return whether the import of this server would store a configuration as it is."""
    if "/" in config.group + config.data_id or config.content.startswith("\ufeff"):
        return False
    has_more = config.encrypted_data_key or any(
        getattr(config, field) for field in ATTRIBUTES.keys() - _IN_ARCHIVES_OF_NACOS
    )
    return server.is_own or not has_more


def _batches(configs: Iterable[Config]) -> Iterable[list[Config]]:
    batch: list[Config] = []
    characters_count = 0
    for each in configs:
        if batch and characters_count + len(each.content) > BULK_BYTES_MAX:
            yield batch
            batch, characters_count = [], 0
        batch.append(each)
        characters_count += len(each.content)
    if batch:
        yield batch


def pack(configs: Sequence[Config]) -> bytes:
    """Return an archive that Nacos and nacos-core can import."""
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_STORED) as packed:
        for each in configs:
            packed.writestr(zipfile.ZipInfo(f"{each.group}/{each.data_id}"), each.content)
        metadata = metadata_yaml.write(map(_metadata, configs), quotes_words=True)  # as in the recordings of Nacos
        packed.writestr(zipfile.ZipInfo(archive.METADATA_V2), "".join(metadata))
    return file.getvalue()


def _metadata(config: Config) -> dict[str, str | None]:
    named = {"dataId": config.data_id, "group": config.group, "type": config.type or DEFAULT_TYPE}
    return by_api_name(config.attributes()) | named | {"encryptedDataKey": config.encrypted_data_key or None}


async def publish(
    server: AnyServer, namespace: str, config: Config, *, is_new: bool = False, expected: str | None = None
) -> None:
    """Publish a configuration with all attributes.

    Args:
        is_new: only if it does not exist. Nacos does not know this condition.
        expected: only if this is the MD5 of the current content.

    Raises:
        Changed: the condition is not met.
        ServerRefused: the configuration is not valid there.
    """
    has_values = await server.has_values()
    if config.values and not has_values:
        raise ServerRefused(f"it is a template, but {NO_VALUES}")
    if expected is not None and is_before(server.release, 2, 3):  # it ignores the condition
        current = await get_config(server, namespace, config.key)
        if current is not None and _md5(current.content) != expected:
            raise Changed(_CHANGED)
    form = _build_form(server, config, has_values=has_values)
    if is_new and server.is_own:
        form["createOnly"] = "true"
    headers = {} if expected is None else {"casMd5": expected}
    try:
        for place in server.locate_all(namespace, config.key):
            await server.admin.request("POST", _CONFIG[server.version], place | form, headers)
    except ServerRefused as error:
        raise _explain_refusal(error, server, config, has_condition=expected is not None) from None


def _build_form(server: AnyServer, config: Config, *, has_values: bool) -> dict[str, str]:
    """Return the parameters of a publication. Empty attributes are sent too, which removes those of the target."""
    form = {"content": config.content, "type": config.type or DEFAULT_TYPE}
    for field, attribute in ATTRIBUTES.items():
        if field != "values" or has_values:
            name = attribute.name if server.version == 3 else attribute.v1_name or attribute.name
            form[name] = getattr(config, field)
    form["encryptedDataKey"] = config.encrypted_data_key
    return form


def _explain_refusal(error: ServerRefused, server: AnyServer, config: Config, *, has_condition: bool) -> Exception:
    """Return the error for a refused publication."""
    # Nacos has no code for a failed compare-and-set, only a text.
    if error.code == _EXISTS or (has_condition and "cas" in str(error).lower()):
        return Changed(_CHANGED)
    needs_four_bytes = max(config.content, default="") > "\uffff"
    if error.code == 500 and not server.is_own and needs_four_bytes:
        return ServerRefused(f"{error} ({_NARROW_TABLES})", error.code)
    return error


async def remove_config(server: AnyServer, namespace: str, key: Key) -> None:
    """Remove a configuration."""
    for place in server.locate_all(namespace, key):
        await server.admin.request("DELETE", _CONFIG[server.version], place)


# --- history


async def load_history(server: AnyServer, namespace: str, key: Key, count: int) -> list[Event]:
    """Return the versions before the current one, oldest first."""
    query = server.locate(namespace, key)
    path = f"{_HISTORY[3]}/list" if server.version == 3 else _HISTORY[1]
    query_of_list = query | {"search": "accurate"}
    rows = await server.read_list(
        _EVENTS, path, query_of_list, is_enough=lambda rows: sum(map(_is_update, rows)) >= count
    )
    ids = [str(each["id"]) for each in rows if _is_update(each)]
    queries = [query | {"nid": id} for id in reversed(ids[:count])]
    events = await server.admin.read_many(_HISTORY[server.version], queries)
    contents = (str(each["content"]) for each in events if each and each.get("content"))
    has_values = await server.has_values()  # clients of the target would get an old template as plain text
    return [Event(each) for each in contents if not (has_values and find_reference(each))]


def _is_update(event: dict[str, Any]) -> bool:
    """Return whether an event replaced the regular content. The history also has the changes of gray releases."""
    return str(event.get("opType")).strip() == "U" and event.get("publishType") != "gray"


# --- gray releases


async def load_grays(server: AnyServer, namespace: str, keys: Iterable[Key]) -> list[Gray]:
    """Return the gray releases of configurations. Nacos tells only beta releases, one request for each."""
    if server.is_own:
        query = {"namespaceId": namespace}
        listed = await server.admin.request("GET", "/nacos/v3/console/cs/config/gray/all", query)
        keys = sorted({_key(each) for each in listed or []}.intersection(keys))
        found = await run_all(lambda key: _load_own_grays(server, namespace, key), keys)
    elif server.is_rnacos:
        return []
    else:
        every = list(keys)
        parts = [every[at : at + _BETAS_COUNT] for at in range(0, len(every), _BETAS_COUNT)]
        found = await run_all(lambda part: _load_betas(server, namespace, part), parts)
    return [each for releases in found for each in releases]


async def _load_own_grays(server: AnyServer, namespace: str, key: Key) -> list[Gray]:
    query = server.locate(namespace, key)
    listed = await server.admin.request("GET", "/nacos/v3/admin/cs/config/gray/list", query)
    found = []
    for each in listed or []:
        named = query | {"grayName": str(each["grayName"])}
        release = await server.admin.request("GET", "/nacos/v3/admin/cs/config/gray", named)
        found.append(read_gray(key, release))
    return found


async def _load_betas(server: AnyServer, namespace: str, keys: Sequence[Key]) -> list[Gray]:
    """A configuration can have two different ones, if it is in two tenants and neither is preferred."""
    places = [(key, each) for key in keys for each in server.locate_all(namespace, key)]
    queries = [query for _, query in places]
    if server.version == 3:
        items = await server.admin.read_many(f"{_CONFIG[3]}/beta", queries)
    else:
        items = await server.admin.read_many(_CONFIG[1], [query | {"beta": "true"} for query in queries])
    found: dict[Key | Gray, Gray] = {}
    for (key, _), item in zip(places, items, strict=True):
        if _is_config(item) and not _is_decrypted(item):
            gray = read_gray(key, item)
            found.setdefault(key if server.tenants.preferred else gray, gray)
    return list(found.values())


def read_gray(key: Key, item: dict[str, Any]) -> Gray:
    """Return a gray release. Its rule is JSON, or for beta releases of old versions a list of addresses."""
    try:
        rule = json.loads(item.get("grayRule") or "{}")
    except ValueError:
        rule = {}
    return Gray(
        *key,
        name=str(item.get("grayName") or "beta"),
        kind=str(rule.get("type") or "beta"),
        rule=str(rule.get("expr") or item.get("betaIps") or ""),
        priority=int(rule.get("priority") or 0),
        content=str(item.get("content") or ""),
        encrypted_data_key=str(item.get("encryptedDataKey") or ""),
        is_template=bool(item.get("values")),
    )


async def publish_gray(server: AnyServer, namespace: str, gray: Gray) -> None:
    """Publish a gray release.

    Raises:
        ServerRefused: the target does not know this kind of rule.
    """
    form = {"content": gray.content, "encryptedDataKey": gray.encrypted_data_key}
    form |= {"values": "true"} if gray.is_template else {}
    headers = {}
    match gray.kind:
        case "beta":
            headers["betaIps"] = gray.rule
        case "tag":
            form["tag"] = gray.rule
        case "label" | "percent" if server.is_own:
            form["grayLabels" if gray.kind == "label" else "grayPercent"] = gray.rule
            form |= {"grayName": gray.name, "grayPriority": str(gray.priority)}
        case _:
            raise ServerRefused(f"{server.kind} has no gray releases of the kind {gray.kind}", 400)
    for place in server.locate_all(namespace, (gray.group, gray.data_id)):
        await server.admin.request("POST", _CONFIG[server.version], place | form, headers)


async def remove_gray(server: AnyServer, namespace: str, gray: Gray) -> None:
    """Stop a gray release. On Nacos, that is always the beta release."""
    for place in server.locate_all(namespace, (gray.group, gray.data_id)):
        if server.is_own:
            await server.admin.request("DELETE", f"{_CONFIG[3]}/gray", place | {"grayName": gray.name})
        elif server.version == 3:
            await server.admin.request("DELETE", f"{_CONFIG[3]}/beta", place)
        else:
            await server.admin.request("DELETE", _CONFIG[1], place | {"beta": "true"})


# --- quotas


async def load_quotas(server: AnyServer, namespaces: Iterable[str]) -> list[Quota]:
    """Return the quotas that differ from the default ones."""
    if server.is_own:
        found = await server.admin.request("GET", "/nacos/v3/console/cs/quotas", {})
        quotas = (
            Quota(each["namespace"], each["group"], each["ownCountMax"], each["ownBytesMax"])
            for each in found["quotas"]
        )
        return [each for each in quotas if each.count_max or each.bytes_max]

    async def load(namespace: str) -> Quota | None:
        try:
            found = await server.admin.request("GET", _CAPACITY[server.version], server.place(namespace))
        except ServerRefused as error:
            # r-nacos has none, and Nacos 1.x none for the default namespace
            if isinstance(error, NotFound) or (server.version == 1 and namespace == DEFAULT_NAMESPACE):
                return None
            if _lacks_quota_row(error):
                return None
            raise
        limits = (int((found or {}).get("quota") or 0), int((found or {}).get("maxSize") or 0))
        own = [0 if limit == default else limit for limit, default in zip(limits, _DEFAULT_QUOTA, strict=True)]
        return Quota(namespace, group="", count_max=own[0], bytes_max=own[1]) if any(own) else None

    return [each for each in await run_all(load, namespaces) if each is not None]


def _lacks_quota_row(error: ServerRefused) -> bool:
    """Return whether Nacos has failed to create the default quota of a namespace that has none.

    From 2.2.1 to 2.5.0, its INSERT does not quote the word ``usage``, which MySQL reserves.
    """
    return any(text in str(error) for text in _FAILED_QUOTA_ROW)


async def set_quota(server: AnyServer, quota: Quota) -> None:
    """Set the limits of a namespace or a group.

    Raises:
        ServerRefused: the server cannot store this quota.
    """
    if quota.group and not server.is_own:  # Nacos would give these limits to the whole namespace
        raise ServerRefused("Nacos has no quotas for a group within a namespace", 400)
    if server.version == 1 and quota.namespace == DEFAULT_NAMESPACE:
        raise ServerRefused(f"{server.kind} has no quota for the default namespace", 400)
    form = server.place(quota.namespace, quota.group or None)
    form |= {"quota": str(quota.count_max), "maxSize": str(quota.bytes_max)}
    try:
        await server.admin.request("POST", _CAPACITY[server.version], form)
    except ServerRefused as error:
        if not _lacks_quota_row(error):
            raise
        statement = f"INSERT INTO tenant_capacity (tenant_id) VALUES ('{quota.namespace}')"
        text = f"Nacos {server.release} cannot create a quota in MySQL: run `{statement}` there, and repeat this run"
        raise ServerRefused(text, error.code) from None


async def remove_quota(server: AnyServer, quota: Quota) -> None:
    """Give a namespace or a group the default limits again."""
    await set_quota(server, Quota(quota.namespace, quota.group, 0, 0))
