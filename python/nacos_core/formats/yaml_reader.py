"""Reads YAML into a tree, with the fastest parser that suits the tolerance."""

from contextlib import suppress
from typing import Final

from nacos_core.formats import yaml_native, yaml_syntax
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.tree import Node, Spend, Tolerance, spend_nothing
from nacos_core.formats.yaml_builder import build

_NATIVE_PRICE: Final = 4
"""A budget must allow the same contents on every machine. On one without libyaml, its steps take longer."""


def read_yaml(text: str, tolerance: Tolerance, budget: Spend | None = None) -> list[Node]:
    """Return the root of each document. Raise ``Malformed`` as ``yaml_builder.build`` does."""
    spend = budget or spend_nothing
    if tolerance is Tolerance.ANY:
        return yaml_native.read_leniently(text, spend)
    if (budget or yaml_native.is_present()) and (roots := _read_natively(text, tolerance, spend)) is not None:
        return roots
    try:
        return build(yaml_syntax.parse_like_spring, text, tolerance, spend)
    except Malformed:
        if tolerance >= Tolerance.OTHER_PARSERS:
            spend(len(text))  # a budget has paid for the characters only once
            with suppress(Malformed):  # the first error is that which a Java application would have
                return build(yaml_syntax.parse_like_python, text, tolerance, spend)
        raise


def _read_natively(text: str, tolerance: Tolerance, spend: Spend) -> list[Node] | None:
    """Return the documents of an ordinary text. For any other, return None and refund its steps."""
    paid_count = 0

    def pay(steps_count: int) -> None:
        nonlocal paid_count
        paid_count += _NATIVE_PRICE * steps_count
        spend(_NATIVE_PRICE * steps_count)

    if yaml_native.may_read(text):
        with suppress(Malformed):
            roots = build(yaml_native.parse, text, tolerance, pay)
            if not any(yaml_native.is_disputed(each, text) for each in roots):
                return roots
    spend(-paid_count)
    return None
