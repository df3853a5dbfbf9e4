"""What an operator reads and writes of one configuration: its stored form, its history, and changes with terms."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

import msgspec

from nacos_core.client.administration import effects, rollouts
from nacos_core.client.administration.places import Places
from nacos_core.client.administration.remote import Remote, encode
from nacos_core.client.administration.terms import AnyChange, Change, id_of
from nacos_core.client.answers import decode
from nacos_core.client.config import ConfigClient
from nacos_core.client.errors import AccessDenied, NotFound, NotSupported, ServerRefused
from nacos_core.client.threads import run_sync
from nacos_core.common.items import Page
from nacos_core.common.names import DEFAULT_NAMESPACE, KEEP_BASE_HEADER, Key
from nacos_core.common.objections import Objection, Typed
from nacos_core.common.wording import Parameter, action, join
from nacos_core.domain.config import objections
from nacos_core.domain.values.references import list_references
from nacos_core.errors import AlreadyExists, CasMismatch, ConfigRefused, NacosCoreError, SettingsError
from nacos_core.formats.content_types import DEFAULT_TYPE, format_of, type_of_name
from nacos_core.formats.difference import content_name, unified
from nacos_core.results.config import AttachedSchema, Delivery, HistoryEvent, ListedEvent, StoredConfig

_CONFIG: Final = "/nacos/v3/admin/cs/config"
_CHANGES: Final = "/nacos/v3/console/cs/history/versions"
_EVENTS: Final = "/nacos/v3/admin/cs/history/list"
_PAIR: Final = "/nacos/v3/console/cs/history/pair"
VERSION_PATH: Final = "/nacos/v3/console/cs/config/version"


class Publication(msgspec.Struct, kw_only=True):
    """The arguments of ``ConfigClient.publish`` that describe a version."""

    content: str
    type: str | None
    cas_md5: str
    create_only: bool
    encrypted_data_key: str
    description: str | None
    application: str | None
    tags: str | None
    schema: str | None
    values: bool | None


class OneConfig:
    """A configuration at a server.

    Args:
        plain: reads and writes it as applications do, with their permissions.
    """

    def __init__(self, remote: Remote, plain: ConfigClient, data_id: str, group: str) -> None:
        self._remote, self._admin, self._plain = remote, remote.admin, plain
        self._data_id, self._group = data_id, group
        self._key = remote.name_config(data_id, group)

    async def find_event(self, event: AnyChange) -> str:
        """Return the number of the event that a change has made here. A number stays as it is."""
        id = event.id if isinstance(event, HistoryEvent) else id_of(event)
        if "-" not in id:
            return id
        change, key = (
            (await self._remote.read_change(event)).change,
            (self._remote.namespace, self._group, self._data_id),
        )
        for each in change.items:
            if (each.namespace, each.group, each.name) == key and each.type == "config" and each.event_id:
                return str(each.event_id)
        raise NotFound(t"{id} has made no version of {'/'.join(key)}: {action('changes show', id)} shows it")

    async def read_schema(self) -> AttachedSchema:
        """Return the schema, and why it is not enforced."""
        remote = self._remote.lacking("this server checks no schemas: it is Nacos")
        return await remote.get(f"{_CONFIG}/schema", AttachedSchema, **self._key)

    async def read_delivery(self) -> Delivery:
        """Return the clients with their versions."""
        return await self._remote.get("/nacos/v3/console/cs/config/delivery", Delivery, **self._key)

    async def read_history(self, position: str, size: int) -> Page[ListedEvent]:
        """Return a page of the history, whose position is its number."""
        number = int(position or 1)
        events = await self._remote.configs.history(self._data_id, group=self._group, count=size, page=number)
        grays, is_own = await self._find_gray_events(number, size) if events else ({}, False)
        if (is_own or not events) and len(events) < size:  # an empty history may be an evicted one
            await effects.warn_of_gaps(self._remote, self._key)
        listed = [ListedEvent(**msgspec.structs.asdict(each), gray_name=grays.get(each.id)) for each in events]
        return Page(listed, str(number + 1) if len(events) == size else None)

    async def _find_gray_events(self, number: int, size: int) -> tuple[dict[str, str], bool]:
        """Return the names of the gray releases by the ids of their events, and whether the server is nacos-core."""
        with suppress(ServerRefused):
            if (changes := await self._list_changes()) is not None:
                return {str(each["id"]): each["grayName"] for each in changes if each["grayName"]}, True
        try:
            page = await self._admin.request("GET", _EVENTS, self._key | encode(pageNo=number, pageSize=size))
        except ServerRefused:
            return {}, False
        return {str(each["id"]): "" for each in page["pageItems"] if each.get("publishType") == "gray"}, False

    async def _list_changes(self) -> list[dict[str, Any]] | None:
        """Return the events with their releases; None at Nacos."""
        with suppress(NotFound):
            return list(await self._admin.request("GET", _CHANGES, self._key))
        return None

    async def compare(self, old: AnyChange, new: AnyChange | None, *, reveals: bool) -> str:
        """Return the difference between two events, or between one and the present."""
        old = await self.find_event(old)
        new = None if new is None else await self.find_event(new)
        if await self._list_changes() is None:
            now = await self._plain.get(self._data_id, group=self._group) if new is None else None
            return await self._remote.configs.difference(
                self._data_id, old, new, now.content if now else "", group=self._group, reveals=reveals
            )
        # Only the server knows the named secrets, and records a reveal.
        old_version, old_name = await self._name_version(old)
        new_version, new_name = await self._name_version(new)
        query = {"old": old_version, "new": new_version, "secrets": "reveal" if reveals else "hide"}
        pair = await self._remote.send("GET", _PAIR, **self._key, **query)
        before, after = (pair[side]["content"] if pair[side] else "" for side in ("old", "new"))
        return unified(before, after, old_name, new_name, reveals=reveals)

    async def _name_version(self, event_id: str | None) -> tuple[str, str]:
        """Return the names of the version that an event shows: for the server, and for people. None: the present."""
        if event_id is None:
            return "current" if await self._read_current() else "", f"{self._data_id} now"
        operation = (await self._remote.configs.event(self._data_id, event_id, group=self._group)).operation
        version = f"{'after' if operation == 'I' else 'before'}:{event_id}"
        return version, content_name(self._data_id, event_id, operation)

    async def publish(self, wanted: Publication) -> Change[str]:
        """Publish a version."""
        remote = self._remote
        if wanted.cas_md5:
            remote.headers[KEEP_BASE_HEADER] = "true"
        if remote.steps:
            return await self._publish_in_steps(wanted)
        if not remote.review and await self._plain._requests.is_nacos():
            wanted = await self._prepare_for_nacos(wanted)
        version = msgspec.structs.asdict(wanted)
        return remote.conclude(
            await self._plain.publish(self._data_id, group=self._group, message=remote.message, **version)
        )

    async def _prepare_for_nacos(self, wanted: Publication) -> Publication:
        """Add the omitted attributes, which Nacos would reset. Object in its place, because it accepts everything."""
        kept: dict[str, str | None] = {"type": type_of_name(self._data_id)}
        key, old, found = (self._remote.namespace, self._group, self._data_id), "", list[Objection]()
        try:
            if stored := await read_stored(self._remote, self._data_id, self._group):
                kept = {"type": stored.type or kept["type"], "description": stored.description, "schema": stored.schema}
                old = stored.content
            elif key[0] != DEFAULT_NAMESPACE and not self._remote.has_confirmed("unknown-namespace"):
                found += await Places(self._remote).object_to_namespace()
        except NacosCoreError as error:
            unknown = ["type", "description"]
            with suppress(NacosCoreError):  # clients get the type without the admin API, but the user may only write
                config = await self._plain.get(self._data_id, group=self._group)
                kept["type"], unknown = (kept["type"], []) if config is None else (config.type, ["description"])
                old = config.content if config else ""
            needs_login = isinstance(error, AccessDenied) and error.is_anonymous and "type" in unknown  # also to write
            if not needs_login and (lost := [name for name in unknown if getattr(wanted, name) is None]):
                text = f"Nacos would reset the {' and the '.join(lost)} of {key[2]}, which could not be read ({error})"
                remedy = t"give {join(' and ', map(Parameter, lost))}"
                found.append(Objection.of("replaces-content", text, remedy, "/".join(key)))
        omitted = {name: text for name, text in kept.items() if getattr(wanted, name) is None}
        if not wanted.encrypted_data_key:
            type = wanted.type or format_of(self._data_id, kept["type"] or DEFAULT_TYPE)
            typed = None if wanted.cas_md5 else self._remote.terms.get("typed")
            found += await _object_to_content(key, type, wanted, old, typed)
        if wanted.schema and wanted.schema != kept.get("schema"):
            text = f"the schema of {key[2]} would check nothing, because Nacos enforces no schemas"
            found.append(Objection("schema-unenforced", text, "omit it", "/".join(key)))
        await self._remote.settle(found)
        return msgspec.structs.replace(wanted, **omitted)

    async def _publish_in_steps(self, wanted: Publication) -> Change[str]:
        if wanted.create_only and wanted.cas_md5:
            cas, only = Parameter("cas_md5", option="--cas"), Parameter("create_only", True)
            raise SettingsError(t"{cas} and {only} cannot be combined: {cas} updates, {only} creates")
        current = await self._read_current()
        if current and wanted.create_only:
            raise AlreadyExists
        condition = {}
        if wanted.cas_md5 and wanted.cas_md5 != (current and current["md5"]):
            if self._remote.review.keys() & {"reviewAt", "reviewId"}:  # it may be that of a planned content
                condition = {"casMd5": wanted.cas_md5}
            else:
                await self._refuse_mismatch(exists=bool(current))
        described = encode(desc=wanted.description, appName=wanted.application, configTags=wanted.tags)
        version = encode(content=wanted.content, type=wanted.type or "", encryptedDataKey=wanted.encrypted_data_key)
        attributes = described | encode(schema=wanted.schema, values=wanted.values)
        item = {**version, **condition, "attributes": attributes}
        return await self._roll_out("publish", current, item, keeps_base=bool(wanted.cas_md5 or wanted.create_only))

    async def _refuse_mismatch(self, *, exists: bool) -> None:
        """Raise ``CasMismatch`` with the last change, unless the configuration has never existed."""
        if event_ids := [each["id"] for each in await self._list_changes() or () if not each["grayName"]]:
            last = await self._remote.read_change(f"event-{max(event_ids)}")
            raise CasMismatch.after(last.change_id, self._data_id, is_removed=not exists)
        if exists:
            raise CasMismatch

    async def remove(self) -> Change[None]:
        """Remove the configuration. With steps, the server explains why a removal alone has none."""
        if self._remote.steps:
            return await self._roll_out("remove", await self._read_current(), {})
        await self._plain.remove(self._data_id, group=self._group, message=self._remote.message)
        return self._remote.conclude(None)

    async def roll_back(self, event: AnyChange, *, values: bool) -> Change[str]:
        """Publish the version that an event shows."""
        event = await self.find_event(event)
        if self._remote.steps:
            return await self._roll_back_in_steps(event, values=values)
        message = self._remote.message
        md5 = await self._remote.configs.roll_back(
            self._data_id, event, group=self._group, message=message, values=values
        )
        return self._remote.conclude(md5)

    async def _roll_back_in_steps(self, id: str, *, values: bool) -> Change[str]:
        current, events = await self._read_current(), await self._list_changes()
        if events is None:
            raise NotSupported(rollouts.NOT_SUPPORTED)
        formal = [each for each in events if not each["grayName"]]
        event = next((each for each in formal if str(each["id"]) == id.lstrip("0")), None)
        if event is None:
            raise NotFound(f"there is no event {id} of the formal version of {self._data_id}")
        old = await self._read_shown(event)
        latest = current or await self._read_shown(max(formal, key=lambda each: each["id"]))
        if values and (lost := sorted(_list_references(latest) - _list_references(old))):
            plain = Parameter("values", False)
            effect = t"Clients would get its old text, such as a retired password. {plain} confirms that"
            raise ConfigRefused(t"event {id} lacks the reference {lost[0]} of the template. {effect}")
        attributes = old["attributes"] | {"values": old["attributes"].get("values") or "false"}
        if not attributes["schema"].strip():  # a rollback keeps a later schema
            del attributes["schema"]
        version = {name: old[name] for name in ("content", "type", "encryptedDataKey")}
        return await self._roll_out("publish", current, version | {"attributes": attributes})

    async def _roll_out(
        self, action: str, current: Any, version: Mapping[str, object], *, keeps_base: bool = False
    ) -> Change[Any]:
        item = {**self._key, "revision": current["revision"] if current else "", **version}
        return await rollouts.start(self._remote, {action: [item]}, **encode(keepBase=keeps_base or None))

    async def _read_shown(self, event: dict[str, Any]) -> Any:
        name = f"{'after' if event['operation'] == 'I' else 'before'}:{event['id']}"
        return (await self._remote.send("GET", _PAIR, **self._key, new=name))["new"]

    async def _read_current(self) -> Any:
        """Return the current version; None if there is none, or if the server lacks the route and so also steps."""
        with suppress(NotFound):
            return await self._admin.request("GET", VERSION_PATH, self._key)
        return None


async def _object_to_content(
    key: Key, type: str, wanted: Publication, old: str, typed: Typed | None
) -> list[Objection]:
    from nacos_core.client.administration.folders import validation  # it takes long to import

    found = list(objections.object_to_line(key, type, wanted.content, old, typed)) if typed else []
    found += objections.object_to_conflict(key, wanted.content, old)
    why = await validation.find_syntax_error(type, wanted.content)
    if why and not await validation.has_only_old_faults(type, old, wanted.content):
        found.append(objections.object_to_syntax(key, type, why))
    return found


def _list_references(version: dict[str, Any]) -> set[str]:
    return set(list_references(version["content"] if version["attributes"].get("values") else ""))


async def read_stored(remote: Remote, data_id: str, group: str, namespace: str = "") -> StoredConfig | None:
    """Return the stored content, which may be a template, with its attributes."""
    namespace = namespace or remote.namespace
    try:
        found = await remote.admin.request(
            "GET", _CONFIG, remote.name_config(data_id, group) | {"namespaceId": namespace}
        )
    except NotFound as error:
        if error.code != 404:
            return None
        tenant = "" if namespace == DEFAULT_NAMESPACE else namespace
        query = {"tenant": tenant, "group": group, "dataId": data_id, "show": "all"}
        found = await remote.send("GET", "/nacos/v1/cs/configs", **query)
    return decode(found | {"values": "values" in found}, StoredConfig) if found else None


async def read_existing(remote: Remote, data_id: str, group: str) -> StoredConfig:
    """Do as ``read_stored``, but raise ``NotFound`` instead of returning None."""
    if (found := await read_stored(remote, data_id, group)) is None:
        raise NotFound(f"{remote.namespace} has no {data_id} of group {group}")
    return found


async def find_hidden_lines(remote: Remote, data_id: str, group: str, stored: StoredConfig) -> set[str]:
    """Return the lines that the server masks, if it masks more than this client would: it knows the named secrets."""
    return await compare_masks(data_id, stored, await read_masked(remote, data_id, group))


async def read_masked(remote: Remote, data_id: str, group: str) -> dict[str, Any] | None:
    """Return the current version as the server masks it; None if there is none, or the server is Nacos."""
    with suppress(NotFound):
        return dict(
            await remote.admin.request("GET", VERSION_PATH, remote.name_config(data_id, group) | {"secrets": "hide"})
        )
    return None


async def compare_masks(data_id: str, stored: StoredConfig, masked: dict[str, Any] | None) -> set[str]:
    """Do as ``find_hidden_lines`` with the result of ``read_masked``."""
    from nacos_core.formats.masking.hiding import hide  # it takes long to import

    if masked is None or masked["content"] == stored.content:
        return set()
    if masked["content"] == await run_sync(hide, stored.content, stored.type or DEFAULT_TYPE, data_id):
        return set()
    return set(stored.content.splitlines()) - set(masked["content"].splitlines())
