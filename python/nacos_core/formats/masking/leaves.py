"""Reads a content into its single values and comments, each with its path and its place.

Every format is read with ``Tolerance.ANY``, in linear time, and without expanding aliases or entities.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Final

from nacos_core.formats.masking.bracket_leaves import read_json_leaves, read_toml_leaves
from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.leaf import Leaf, Unreadable
from nacos_core.formats.masking.property_leaves import guess_property_leaves, read_property_leaves
from nacos_core.formats.masking.secret_names import ROOT, Path
from nacos_core.formats.masking.xml_leaves import read_xml_leaves
from nacos_core.formats.masking.yaml_leaves import read_yaml_leaves
from nacos_core.formats.parse_errors import Malformed

type _Reader = Callable[[str, Path], list[Leaf]]

_READERS: Final[dict[str, tuple[_Reader, ...]]] = {
    "yaml": (read_yaml_leaves, read_json_leaves),
    "json": (read_json_leaves,),
    "toml": (read_json_leaves, read_toml_leaves),
    "xml": (read_xml_leaves,),
    "html": (),
    "properties": (read_json_leaves, read_xml_leaves, read_property_leaves),
}
"""The formats that are tried for each type. Nothing checks a type by default, so a content may have another one."""
_GUESSES: Final = (read_json_leaves, read_xml_leaves, guess_property_leaves, read_toml_leaves, read_yaml_leaves)
_PIECE_READERS: Final[dict[str, _Reader]] = {
    "yaml": read_yaml_leaves,
    "json": read_json_leaves,
    "toml": read_toml_leaves,
    "properties": read_property_leaves,
    "env": guess_property_leaves,
}


def read_leaves(text: str, type: str, root: Path = ROOT) -> list[Leaf] | None:
    """Return the leaves in their order, or None if the text does not parse. Without a type, each format is tried."""
    return _try_readers(_READERS.get(type, _GUESSES), text, root)


def read_piece_leaves(text: str, type: str) -> list[Leaf] | None:
    """Do the same for a piece. All pieces need one reader: the first that can accept a content that was cut."""
    return _try_readers([_PIECE_READERS[type]], text, ROOT)


def _try_readers(readers: Iterable[_Reader], text: str, root: Path) -> list[Leaf] | None:
    for read in readers:
        spend(10 + len(text) // 32)
        with suppress(Malformed, Unreadable):
            return read(text, root)
    return None
