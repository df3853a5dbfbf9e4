"""The dotted names of keys, as Spring reads them."""

import re
from itertools import islice
from typing import Final, NamedTuple

_SECTIONS_COUNT_MAX: Final = 32
_CONDITIONS: Final = ("spring.profiles", "spring.config.activate.onprofile", "spring.config.activate.oncloudplatform")
_level = re.compile(r"(?>[^.\[]++|\[[^\]]*+]?)++")
_logger = re.compile(r"(logging\.level)(?:\.([^\[\]]++)|\[([^\[\]]++)])", re.IGNORECASE)
_step = re.compile(r"\[([0-9]{1,9})]|\[[^\]]*+]?|[^.\[]++")
_index = re.compile(r"\[\d*]")


class ItemName(NamedTuple):
    """A name such as ``hosts[0].port``, split at its first index."""

    list_name: str
    item: str
    """``[0].port``. It is empty for a name without an index."""


def split_item(name: str) -> ItemName:
    """Split a name at its first index."""
    found = "[" in name and _index.search(name)
    return ItemName(name[: found.start()], name[found.start() :]) if found else ItemName(name, "")


def split_key(key: str) -> tuple[str, str]:
    """Return the name and the profiles of a key."""
    name, at, scope = key.rpartition("@")
    return (name, scope) if at and name and not name.endswith(".") else (key, "")  # `@type` is a usual name in JSON


def split_logger(name: str) -> tuple[str, str]:
    """Return ``logging.level`` and the logger whose level a name sets. Any other name has no logger."""
    found = _logger.fullmatch(name)
    return (found[1], found[2] or found[3]) if found else (name, "")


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


def split_levels(item: str) -> list[int | str]:
    """Return ``0``, ``a`` and ``[b.c]`` for ``[0].a[b.c]``. Only the first levels are split, which bounds the work."""
    found = list(islice(_step.finditer(item), _SECTIONS_COUNT_MAX))
    levels: list[int | str] = [int(each[1]) if each[1] else each[0] for each in found]
    rest = item[found[-1].end() :].lstrip(".") if found else ""
    return [*levels, rest] if rest else levels


def without_brackets(name: str) -> str:
    """Return ``a.b.c.0`` for ``a[b.c][0]``."""
    return name.replace("[", ".").replace("]", "")


def relax(name: str) -> str:
    """Return the form in which Spring takes ``max-size`` for ``maxSize``, and an item for a part of its list."""
    return split_item(name).list_name.replace("-", "").replace("_", "").lower()


def is_condition(name: str) -> bool:
    """Return whether a key selects the profiles for which its document counts."""
    return name[:1] in "sS-_" and relax(name) in _CONDITIONS


def list_sections(name: str) -> list[str]:
    """Return ``a.b`` and ``a`` for ``a.b.c``. Only the first levels count, which bounds the work."""
    parts = name.split(".", _SECTIONS_COUNT_MAX)
    return [".".join(parts[:count]) for count in range(len(parts) - 1, 0, -1)]
