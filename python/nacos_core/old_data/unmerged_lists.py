"""Lists of unmerged changes that 0.4.0 has stored."""

from msgspec.structs import replace

from nacos_core.features.cluster.unmerged.comparison import digest_config
from nacos_core.features.cluster.unmerged.lists import Item, KeptChange, Mark, UnmergedList


def add_marks(kept: UnmergedList) -> UnmergedList:
    """Complete the changes of a list, so that their types and attributes are compared too."""
    return replace(kept, changes=[_add_mark(each, kept) for each in kept.changes])


def _add_mark(change: KeptChange, kept: UnmergedList) -> KeptChange:
    if change.key is None or change.item is not None:
        return change
    digest = ""
    if (version := kept.versions.get(change.key)) is not None:
        digest = digest_config(change.md5, version.type, version.encrypted_data_key, version.attributes)
    return replace(change, item=Item("config", change.key), marks=(Mark(0, change.time_ms, digest),))
