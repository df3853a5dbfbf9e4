"""The events of libyaml, which is many times faster than ``yaml_syntax``.

libyaml accepts more than SnakeYAML. So where the verdict matters, it gets only texts without the features in which they
differ, and never decides that a text is invalid. tests/formats/test_native_yaml.py compares both parsers.
"""

import re
from collections.abc import Iterator
from itertools import chain, islice
from typing import Any, Final

from nacos_core.formats.tree import Node, Spend, Tolerance
from nacos_core.formats.yaml_builder import build

_DISPUTED: Final = re.compile(
    r"""[\t\x85\u2028\u2029\ufeff\r\n\\:,\[{|>-]  # a search skips to these characters several times faster
    (?: (?<=[\t\x85\u2028\u2029\ufeff]) | (?<=\r)(?!\n)
      | (?<=\\)[/uU]                    # escapes
      | (?<=\n)(?:%|---\S|\.\.\.)       # directives and ends of documents
      | (?<=[\n:,\[{-])\ *+[&*!?]       # anchors, aliases, tags and explicit keys
      | (?<=[|>])[-+\d]*+\#             # a comment directly after the head of a block
    )""",
    re.VERBOSE,
)
_EVENT_STEPS_COUNT: Final = 5
_BATCH_COUNT: Final = 64
"""Events that are paid for at once."""


def read_leniently(text: str, spend: Spend) -> list[Node]:
    """Return the documents with ``Tolerance.ANY``. Masking runs within a node, where speed counts."""
    return build(parse, text, Tolerance.ANY, spend)


def parse(text: str, spend: Spend) -> Iterator[Any]:
    """Return the events. Without libyaml they come from PyYAML. Both raise ``yaml.YAMLError``."""
    import yaml

    if text.startswith("\ufeff"):  # libyaml would not count it, and all places would be off by one
        text = f"\n{text[1:]}"
    events = iter(getattr(yaml, "CBaseLoader", yaml.BaseLoader)(text).get_event, None)

    def take_batch() -> list[Any]:
        batch = list(islice(events, _BATCH_COUNT))
        spend(_EVENT_STEPS_COUNT * len(batch))
        return batch

    return chain.from_iterable(iter(take_batch, []))


def is_present() -> bool:
    """Return whether PyYAML has libyaml."""
    import yaml

    return bool(yaml.__with_libyaml__)


def may_read(text: str) -> bool:
    """Return whether the text has nothing that SnakeYAML is known to read in another way."""
    return not _DISPUTED.search(f"\n{text}")


def is_disputed(node: Node, text: str) -> bool:
    """Return whether SnakeYAML may read the brackets within a node in another way than libyaml has."""
    previous_end = node.start
    for each in node.children:
        if each.kind != "scalar":
            if is_disputed(each, text):
                return True
        elif node.is_flow and not each.style:
            # They also give another place to a value that is omitted behind its colon.
            written = text[previous_end : each.start] if each.is_omitted else each.text
            if "?" in written or ":" in written:
                return True
        previous_end = each.end
    return False
