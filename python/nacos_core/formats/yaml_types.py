"""The types that Spring Boot gives to the values of YAML."""

import re
from typing import Final

from nacos_core.formats.tree import Node

TAG_PREFIX: Final = "tag:yaml.org,2002:"
_IMPLICIT_TYPES: Final = re.compile(
    r"""(?P<bool> yes|Yes|YES|no|No|NO|true|True|TRUE|false|False|FALSE|on|On|ON|off|Off|OFF )
      | (?P<int> [-+]? (?: 0b_*[01][01_]* | 0_*[0-7][0-7_]* | 0x_*[0-9a-fA-F][0-9a-fA-F_]* | 0
                         | [1-9][0-9_]*(?::[0-5]?[0-9])* ) )
      | (?P<float> [-+]? (?: (?:[0-9][0-9_]*\.[0-9_]* | \.[0-9_]+) (?:[eE][-+]?[0-9]+)? | [0-9][0-9_]*[eE][-+]?[0-9]+
                           | [0-9][0-9_]*(?::[0-5]?[0-9])+\.[0-9_]* | \.(?:inf|Inf|INF) ) | \.(?:nan|NaN|NAN) )
      | (?P<merge> << )
      | (?P<null> ~|null|Null|NULL| )""",
    re.VERBOSE,
)
"""The types of values without quotes. Spring keeps dates as text."""
_IMPLICIT_CHARACTERS_MAX: Final = 1024
_is_own_tag = re.compile(rf"!.+|{re.escape(TAG_PREFIX)}\w++(?>\.[\w$]++)++").fullmatch


def is_merge(key: Node) -> bool:
    """Return whether a key is ``<<``. For most keys, this is far quicker than ``type_of``."""
    return (key.text == "<<" or bool(key.tag)) and type_of(key) == "merge"


def has_own_tag(node: Node) -> bool:
    """Return whether a mapping or list names a class of its reader, as ``!SHARDING`` and ``!!org.shop.Rule`` do.

    Before a scalar, such a tag is more likely the start of a password without quotes.
    """
    return bool(node.tag) and node.kind != "scalar" and _is_own_tag(node.tag) is not None


def type_of(node: Node) -> str:
    """Return a type such as ``str``, ``int`` or ``map``. A scalar's tag that YAML does not define begins with ``!``."""
    if node.tag not in ("", "!") and not has_own_tag(node):
        return node.tag.removeprefix(TAG_PREFIX) if node.tag.startswith(TAG_PREFIX) else f"!{node.tag}"
    if node.kind != "scalar":
        return "map" if node.kind == "mapping" else "seq"
    # For SnakeYAML a lone ``!`` makes the text decide even within quotes, although the standard says the opposite.
    is_implicit = not node.style or node.tag == "!"
    if not is_implicit or len(node.text) > _IMPLICIT_CHARACTERS_MAX:
        return "str"
    found = _IMPLICIT_TYPES.fullmatch(node.text)
    return found.lastgroup or "str" if found else "str"
