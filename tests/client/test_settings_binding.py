"""Each value of a content reaches the settings, or a warning names it, whatever the class and the names are."""

import json
import logging
from dataclasses import make_dataclass
from logging.handlers import BufferingHandler
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from nacos_core.client.model import Refusal
from support.settings import LIBRARIES, build, declare

KINDS = st.recursive(
    st.sampled_from([str, Any, dict, str | list[str]]),
    lambda inner: st.one_of(
        inner.map(lambda each: list[each]),
        inner.map(lambda each: dict[str, each]),
        st.tuples(inner, inner).map(
            lambda pair: make_dataclass("Part", [("a", pair[0], None), ("b_c", pair[1], None)])
        ),
    ),
    max_leaves=4,
)
STEPS = st.lists(st.sampled_from([".a", ".a", ".A", ".b-c", ".bC", ".x", "[0]", "[0]", "[1]", ".0", "[a]"]), max_size=3)
NAMES = st.lists(STEPS.map(lambda steps: "value" + "".join(steps)), min_size=1, max_size=4, unique=True)


def dot(name: str) -> str:
    return name.replace("[", ".").replace("]", "")


@given(KINDS, NAMES, st.sampled_from(LIBRARIES), st.booleans(), st.booleans())
def test_no_value_is_lost_in_silence(kind, names, library, is_json, spring) -> None:
    values = {name: f"marker{number}" for number, name in enumerate(names)}
    properties = "\n".join(f"{name}={value}" for name, value in values.items())
    contents = {"a.json": json.dumps(values)} if is_json else {"a.properties": properties}
    logger, handler = logging.getLogger("nacos_core.client.live"), BufferingHandler(100)
    logger.addHandler(handler)
    try:
        result = build(contents, declare(library, {"value": kind}), spring=spring)
    finally:
        logger.removeHandler(handler)
    if isinstance(result, Refusal):
        assert result.error.__cause__ is None
        assert "marker" not in str(result.error)
        return
    warnings = [each.getMessage() for each in handler.buffer]
    ignored = tuple(dot(name) for each in handler.buffer if "ignoring" in each.msg for name in each.args[0].split(", "))
    lost = [name for name, value in values.items() if value not in repr(result)]
    assert [name for name in lost if not dot(name).startswith(ignored)] == []
    assert "marker" not in "".join(warnings)
