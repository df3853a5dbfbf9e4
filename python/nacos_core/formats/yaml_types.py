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


def is_merge(key: Node) -> bool:
    """Return whether a key is ``<<``. For most keys, this is far quicker than ``type_of``."""
    return (key.text == "<<" or bool(key.tag)) and type_of(key) == "merge"


def type_of(node: Node) -> str:
    """Return a type such as ``str``, ``int`` or ``map``. A tag that YAML does not define begins with ``!``."""
    if node.tag.startswith(TAG_PREFIX):
        return node.tag.removeprefix(TAG_PREFIX)
    if node.tag not in ("", "!"):
        return f"!{node.tag}"
    if node.kind != "scalar":
        return "map" if node.kind == "mapping" else "seq"
    # For SnakeYAML a lone ``!`` makes the text decide even within quotes, although the standard says the opposite.
    is_implicit = not node.style or node.tag == "!"
    if not is_implicit or len(node.text) > _IMPLICIT_CHARACTERS_MAX:
        return "str"
    found = _IMPLICIT_TYPES.fullmatch(node.text)
    return found.lastgroup or "str" if found else "str"
