"""The dotted names of keys, as Spring reads them."""

import re
from typing import Final, NamedTuple

_SECTIONS_COUNT_MAX: Final = 32
_CONDITIONS: Final = ("spring.profiles", "spring.config.activate.onprofile", "spring.config.activate.oncloudplatform")
_level = re.compile(r"(?>[^.\[]++|\[[^\]]*+]?)++")
_index = re.compile(r"\[\d*]")


class ItemName(NamedTuple):
    """A name such as ``hosts[0].port``, split at its first index."""

    list_name: str
    item: str
    """``[0].port``. It is empty for a name without an index."""


def split_item(name: str) -> ItemName:
    """Split a name at its first index."""
    found = _index.search(name)
    return ItemName(name[: found.start()], name[found.start() :]) if found else ItemName(name, "")


def is_item(name: str) -> bool:
    """Return whether a name begins with an index."""
    return _index.match(name) is not None


def join(section: str, name: str) -> str:
    """Return the name of a key below a section. No dot stands before a bracket."""
    name = name.replace(".[", "[")
    return f"{section}.{name}" if section and not name.startswith("[") else section + name


def split_outside_brackets(name: str) -> list[str]:
    """Return ``a`` and ``b[c.d]`` for ``a.b[c.d]``."""
    return _level.findall(name)


def without_brackets(name: str) -> str:
    """Return ``a.b.c.0`` for ``a[b.c][0]``."""
    return name.replace("[", ".").replace("]", "")


def relax(name: str) -> str:
    """Return the form in which Spring takes ``max-size`` for ``maxSize``, and an item for a part of its list."""
    return split_item(name).list_name.replace("-", "").replace("_", "").lower()


def is_condition(name: str) -> bool:
    """Return whether a key selects the profiles for which its document counts."""
    return relax(name) in _CONDITIONS


def list_sections(name: str) -> list[str]:
    """Return ``a.b`` and ``a`` for ``a.b.c``. Only the first levels count, which bounds the work."""
    parts = name.split(".", _SECTIONS_COUNT_MAX)
    return [".".join(parts[:count]) for count in range(len(parts) - 1, 0, -1)]
