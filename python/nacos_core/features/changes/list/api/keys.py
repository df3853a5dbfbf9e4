"""The keys that changes concern. The process for keys compares their versions, so the log holds nothing for this."""

from collections.abc import Hashable, Sequence
from typing import Final

from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.errors import ConfigRefused, NotReady
from nacos_core.features.changes.list.api.rows import RowBuilder
from nacos_core.features.changes.list.edits import pair_edits
from nacos_core.features.changes.list.undo import Undo
from nacos_core.features.config.change_sets import ApplyChanges, ConfigChange, revision_of
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.versions import Version, read_version, to_stored
from nacos_core.features.values.state import Values
from nacos_core.formats.content_types import find_keyed_format
from nacos_core.formats.keys.messages import NameChanges, Named, Reverted, RevertKeys
from nacos_core.replication.commands import md5
from nacos_core.results.changes import ChangedItem, ChangeRow
from nacos_core.server.call import Call
from nacos_core.server.key_reader import KeyReader

NAMED_KEYS_COUNT_MAX: Final = 10
READ_BYTES_MAX: Final = 1024 * 1024
"""Versions that one answer compares anew to name their keys. The next answer goes on with the others."""
MERGED_COUNT_MAX: Final = 100
"""Configurations of one undo whose other keys may have changed."""
_REMEMBERED_COUNT_MAX: Final = 2000
_COMPARISON_BYTES: Final = 4096
"""Stands for the work of a comparison, however short its versions are."""

_Names = tuple[list[str], int]
"""The first keys, and the number of all."""


class KnownKeys:
    """The results of the latest comparisons. The console asks for the same list again and again."""

    def __init__(self) -> None:
        self.names: dict[Hashable, _Names | None] = {}

    def remember(self, versions: Hashable, names: _Names | None) -> None:
        """Keep a result, in place of the oldest one if necessary."""
        self.names[versions] = names
        if len(self.names) > _REMEMBERED_COUNT_MAX:
            del self.names[next(iter(self.names))]


async def name_keys(call: Call, found: Sequence[tuple[ChangeRow, RowBuilder]]) -> None:
    """Add the keys to the listed configurations that were changed, as far as their versions are kept."""
    namer = _Namer(call)
    for row, builder in found:
        shown = {(it.namespace, it.group, it.name): it for it in row.items if _may_have_keys(it)}
        items = [each for each in builder.items if each.type == "config" and each.key in shown]
        for item, edit in pair_edits(call.context.state, builder.change, items):
            if namer.left_bytes <= 0:
                return
            if edit and edit.before and edit.after and (names := await namer.name(item.key, edit.before, edit.after)):
                shown[item.key].keys, shown[item.key].keys_count = names


def _may_have_keys(item: ChangedItem) -> bool:
    return item.type == "config" and item.operation == "U"


class _Namer:
    """Compares versions for one answer."""

    def __init__(self, call: Call) -> None:
        self._context, self._known = call.context, call.context.own(KnownKeys)
        self.left_bytes = READ_BYTES_MAX

    async def name(self, config: Key, before: Version, after: Version) -> _Names | None:
        namespace, _, data_id = config
        old, new = to_stored(before), to_stored(after)
        bytes_count = _COMPARISON_BYTES + len(old.content) + len(new.content)
        if bytes_count > READ_BYTES_MAX or not find_keyed_format(data_id, new.type):
            return None
        secrets = self._context.state[Values].secret_texts(namespace)  # they are masked in names too
        versions = data_id, hash(secrets), *(it._replace(content=md5(it.content).encode()) for it in (old, new))
        if versions not in self._known.names:
            self.left_bytes -= bytes_count
            question = NameChanges(data_id, secrets, old, new, NAMED_KEYS_COUNT_MAX)
            try:
                named = await self._context.own(KeyReader).ask(question, Named)
            except ConfigRefused:
                named = None
            except NotReady:  # the list of changes must work without that process
                self.left_bytes = 0
                return None
            self._known.remember(versions, None if named is None else (named.keys, named.count))
        return self._known.names[versions]


async def keep_later_keys(call: Call, undo: Undo, command: ApplyChanges) -> None:
    """Let an undo take back only its own keys where others have changed since. Otherwise it stays outdated."""
    configs, merged_count = call.context.hub.configs, 0
    for number, change in enumerate(command.changes):
        publication = change.command
        if not isinstance(publication, PublishConfig) or revision_of(configs.get(*publication.key)) == change.base:
            continue
        merged_count += 1
        if merged_count <= MERGED_COUNT_MAX and (merged := await _merge(call, undo, publication, change.base)):
            command.changes[number] = merged


async def _merge(call: Call, undo: Undo, publication: PublishConfig, revision: str) -> ConfigChange | None:
    context, key = call.context, publication.key
    present, own = context.hub.configs.get(*key), undo.find_versions(key)
    if present is None or own is None or revision_of(own[1]) != revision:
        return None
    # The later keys may depend on a new type or schema, so the attributes must be the same all along.
    before, after, now = (read_version(each) for each in (*own, present))
    if not (before and after and now and before.fields == after.fields == now.fields):
        return None
    if not find_keyed_format(key[2], present.type):
        return None
    question = RevertKeys(key[2], context.state[Values].secret_texts(key[0]), *map(to_stored, (before, after, now)))
    try:
        reverted = await context.own(KeyReader).ask(question, Reverted)
    except ConfigRefused, NotReady:
        return None
    if reverted.changed_again:
        undo.changed_again += reverted.changed_again
        return None
    undo.merged.append(key)
    return ConfigChange(replace(publication, content=reverted.content.encode()), revision_of(present))
