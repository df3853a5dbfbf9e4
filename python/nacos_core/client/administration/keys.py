"""``client.keys`` (docs/reference/keys.md)."""

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, Literal, TypeAlias, Unpack

import msgspec
from msgspec.structs import replace

from nacos_core.client.administration.config import Configurations
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.remote import Remote, encode, name_override, require_unprotected
from nacos_core.client.administration.terms import Change, Terms, submittable
from nacos_core.client.answers import decode
from nacos_core.client.errors import NoSuchRoute, NotFound
from nacos_core.common.blocking_methods import FoundPart, blocking, blocking_items
from nacos_core.common.diagnostics import reword
from nacos_core.common.items import one_page
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.common.wording import Parameter, action
from nacos_core.errors import SettingsError
from nacos_core.results.keys import (
    ConfigKey,
    ItemEdit,
    KeyEdit,
    KeyHistory,
    KeyList,
    KeysChanged,
    KeysRequest,
    Spelling,
)

if TYPE_CHECKING:
    from nacos_core.client.administration.local_keys import LocalKeys

KeyValue: TypeAlias = str | int | float | bool | Sequence[object]
Item: TypeAlias = KeyValue | Mapping[str, object] | None

_PATH: Final = "/nacos/v3/admin/cs/config/key"
_NO_HISTORY: Final = (
    t"this server has no history of keys: it is Nacos. "
    t"{action('config history')} lists the versions of the whole content"
)


class Keys:
    """The single keys of YAML, properties, JSON, TOML and env files. A write leaves all other bytes as they are.

    Secrets are masked unless ``reveal`` is set, which the audit log records. With ``dry_run``, a write is only checked.
    """

    def __init__(self, remote: Remote, configs: Configurations) -> None:
        self._remote, self._configs = remote, configs

    @one_page
    async def list(self, data_id: str, *, group: str = DEFAULT_GROUP, reveal: bool = False) -> Sequence[ConfigKey]:
        """Iterate over the keys of a configuration, in their order."""
        return await self._read(data_id, group, None, reveal=reveal)

    async def get(self, data_id: str, key: str, *, group: str = DEFAULT_GROUP, reveal: bool = False) -> ConfigKey:
        """Return a key with its value. If that has a mask, ``is_hidden`` is set, and the client logs a warning.

        ``value`` is a text, and ``typed`` has the type that applications read. ``set`` takes both.

        Raises:
            NotFound: the configuration or the key does not exist.
        """
        _check_name(key)
        (found,) = await self._read(data_id, group, key, reveal=reveal)
        if found.key != key:
            warn(f"{key} is written as {found.key}, which is the same key for Spring")
        if found.is_hidden:
            warn(t"the value of {key} is masked: {Parameter('reveal', True)} gives it with its secret")
        return found

    async def history(self, data_id: str, key: str, *, group: str = DEFAULT_GROUP, reveal: bool = False) -> KeyHistory:
        """Return the changes of a key, newest first, and how far back they reach."""
        _check_name(key)
        query = self._name(data_id, group, key, reveal=reveal)
        return await self._remote.lacking(_NO_HISTORY).get(f"{_PATH}/history", KeyHistory, **query)

    async def set(
        self,
        data_id: str,
        key: str | Mapping[str, KeyValue],
        value: KeyValue | None = None,
        *,
        remove: Sequence[str] = (),
        group: str = DEFAULT_GROUP,
        spelling: Spelling | Mapping[str, Spelling] = "kept",
        exact: bool = False,
        dry_run: bool = False,
        **terms: Unpack[Terms],
    ) -> Change[KeysChanged]:
        """Set one key, or all keys of a mapping as one change. The configuration must exist.

        Args:
            value: a number, a boolean and a list keep their type. A ``str`` is read as ``spelling`` says.
            remove: keys that the same change removes.
            spelling: with ``kept``, a ``str`` becomes a text, unless it fits the number or boolean that it replaces.
                A mapping gives single keys their own spellings.
            exact: add a key such as ``maxSize`` beside ``max-size``. Otherwise the existing key is changed.
        """
        if isinstance(key, Mapping) and value is not None:
            raise SettingsError("give either a key with its value, or a mapping of keys to values")
        given = key.items() if isinstance(key, Mapping) else [(key, value)]
        edits = []
        for name, each in given:
            own = spelling if isinstance(spelling, str) else spelling.get(name, "kept")
            is_kept = await self._has_vacancy(data_id, group, name, each)
            edits.append(KeyEdit(name, json.dumps(each), "json") if is_kept else _to_edit(name, each, own))
        wanted = KeysRequest([*edits, *_to_removals(remove)], exact=exact)
        return await self._change(data_id, group, wanted, dry_run, terms)

    async def remove(
        self,
        data_id: str,
        key: str | Sequence[str],
        *,
        group: str = DEFAULT_GROUP,
        dry_run: bool = False,
        **terms: Unpack[Terms],
    ) -> Change[KeysChanged]:
        """Remove one key, or several as one change. Each must exist."""
        return await self._change(data_id, group, KeysRequest(_to_removals(key)), dry_run, terms)

    async def add_item(
        self,
        data_id: str,
        key: str,
        *items: Item,
        index: int | None = None,
        group: str = DEFAULT_GROUP,
        spelling: Spelling = "kept",
        dry_run: bool = False,
        **terms: Unpack[Terms],
    ) -> Change[KeysChanged]:
        """Add items to the end of a list, unless it has them. The other items and their comments stay.

        Args:
            index: put them before the item with this index, counted from 0, even if the list has them.
        """
        indexes = [None if index is None else index + number for number in range(len(items))]
        edits = [_to_item_edit(key, "add", each, at, spelling) for each, at in zip(items, indexes, strict=True)]
        return await self._change(data_id, group, KeysRequest(items=edits), dry_run, terms)

    async def remove_item(
        self,
        data_id: str,
        key: str,
        *items: Item,
        index: int | None = None,
        group: str = DEFAULT_GROUP,
        spelling: Spelling = "kept",
        dry_run: bool = False,
        **terms: Unpack[Terms],
    ) -> Change[KeysChanged]:
        """Remove these items from a list, or the one with this ``index``, counted from 0. Each must exist."""
        _check_name(key)
        if bool(items) == (index is not None):
            raise SettingsError(t"give either the items to remove, or {Parameter('index')}")
        edits = [_to_item_edit(key, "remove", each, None, spelling) for each in items]
        wanted = KeysRequest(items=edits or [ItemEdit(key, "remove", index=index)])
        return await self._change(data_id, group, wanted, dry_run, terms)

    async def _has_vacancy(self, data_id: str, group: str, key: str, value: object) -> bool:
        """Return whether a key is null or an empty section already. Elsewhere, None is usually a mistake."""
        _check_name(key)
        if value is not None and value != {}:
            return False
        with suppress(NotFound):
            (found,) = await self._read(data_id, group, key, reveal=False)
            return found.type == ("null" if value is None else "section")
        return False

    async def _read(self, data_id: str, group: str, key: str | None, *, reveal: bool) -> Sequence[ConfigKey]:
        query = self._name(data_id, group, key, reveal=reveal)
        try:
            data = await self._remote.admin.request("GET", f"{_PATH}/list", query)
        except NoSuchRoute:
            return _add_typed(await self._open_locally(data_id, group).read(key, reveals=reveal))
        return _add_typed(decode(data, KeyList).keys)

    @submittable
    async def _change(
        self, data_id: str, group: str, wanted: KeysRequest, dry_run: bool, terms: Terms
    ) -> Change[KeysChanged]:
        remote = self._remote.on(name_override(terms), has_steps=True)
        query = remote.name_config(data_id, group) | encode(changeMessage=remote.reason or None, dryRun=dry_run or None)
        optional = {name: each for name, each in (("items", wanted.items), ("exact", wanted.exact)) if each}
        body = msgspec.json.encode({"edits": wanted.edits, "plan": remote.steps or None, **optional})
        try:
            done = decode(await remote.admin.send_json(_PATH, query, body), KeysChanged)
        except NoSuchRoute:
            return await self._open_locally(data_id, group).change(wanted, terms, is_dry_run=dry_run)
        require_unprotected(done.refusal)
        if done.diagnostics:  # a node of 0.8.0 sends only texts
            done.set_diagnostics([reword(each, remote.reader) for each in done.diagnostics])
        done.objections = remote.select_unconfirmed(done.objections)
        done.meetings = [reword(each, remote.reader) for each in done.meetings]
        others = (each for each in done.objections if "key" not in each.arguments)  # those are warnings too
        warn(*(done.diagnostics or done.warnings), *others)
        if done.state in ("unchanged", "checked"):
            return Change("", done.state, done, meetings=tuple(done.meetings))
        change = remote.conclude(done, done.change_id)
        return change if done.state == "done" else replace(change, state="running", details=None)

    def _name(self, data_id: str, group: str, key: str | None, *, reveal: bool) -> dict[str, str]:
        return self._remote.name_config(data_id, group) | encode(key=key, secrets="reveal" if reveal else "hide")

    def _open_locally(self, data_id: str, group: str) -> LocalKeys:
        from nacos_core.client.administration.local_keys import LocalKeys  # the readers take long to import

        return LocalKeys(self._remote, self._configs, data_id, group)


def _add_typed(keys: Sequence[ConfigKey]) -> Sequence[ConfigKey]:
    """Add the typed values that JSON cannot carry."""
    from nacos_core.formats.keys.outline import Single  # most programs do without keys
    from nacos_core.formats.keys.typed import to_typed

    for each in keys:
        if each.typed is None and each.type != "list":
            each.typed = to_typed(Single(each.type, each.value))
        elif each.typed is None:
            with suppress(ValueError):  # a list that is shown as it is written
                each.typed = json.loads(each.value)
    return keys


def _check_name(key: object) -> None:
    if not isinstance(key, str):
        raise SettingsError(f"a key must be a text, got a {type(key).__name__}")
    if not key:  # a server would take an empty parameter for none
        raise NotFound("the name of the key is empty")


def _to_removals(keys: str | Sequence[str]) -> list[KeyEdit]:
    names = [keys] if isinstance(keys, str) else list(keys)
    for each in names:
        _check_name(each)
    return [KeyEdit(each, None) for each in names]


def _to_edit(key: str, value: object, spelling: Spelling) -> KeyEdit:
    """Return the edit that sets a key. Its errors quote no value, which may be a secret."""
    _check_name(key)
    if value is None:
        raise SettingsError(f"the value of {key} is None: to remove the key, use remove")
    if isinstance(value, Mapping):
        raise SettingsError(f"the value of {key} is a mapping: set each of its keys, as {key}.NAME")
    return KeyEdit(key, *_spell(key, value, spelling))


def _to_item_edit(
    key: str, action: Literal["add", "remove"], item: object, index: int | None, spelling: Spelling
) -> ItemEdit:
    _check_name(key)
    text, spelling = _spell(key, item, spelling)
    return ItemEdit(key, action, text, index, spelling)


def _spell(key: str, value: object, spelling: Spelling) -> tuple[str, Spelling]:
    if isinstance(value, str):
        return value, spelling
    try:
        return json.dumps(value, ensure_ascii=False, allow_nan=False), "json"
    except TypeError, ValueError:
        kinds = "a text, a finite number, a boolean, or a list of such values"
        given = value if isinstance(value, float) else f"a {type(value).__name__}"
        raise SettingsError(f"the value of {key} must be {kinds}, got {given}") from None


class BlockingKeys(FoundPart[Keys]):
    """The methods of ``Keys`` for any thread."""

    list = blocking_items(Keys.list)
    get = blocking(Keys.get)
    history = blocking(Keys.history)
    set = blocking(Keys.set)
    remove = blocking(Keys.remove)
    add_item = blocking(Keys.add_item)
    remove_item = blocking(Keys.remove_item)
