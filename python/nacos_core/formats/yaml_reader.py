"""Reads YAML into a tree, with the fastest parser that suits the tolerance."""

from contextlib import suppress

from nacos_core.formats import yaml_native, yaml_syntax
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.tree import Node, Spend, Tolerance, spend_nothing
from nacos_core.formats.yaml_builder import build


def read_yaml(text: str, tolerance: Tolerance, budget: Spend | None = None) -> list[Node]:
    """Return the root of each document. Raise ``Malformed`` as ``yaml_builder.build`` does."""
    spend = budget or spend_nothing
    if tolerance is Tolerance.ANY:
        return yaml_native.read_leniently(text, spend)
    # A budget must allow the same contents on every machine, and some have no libyaml.
    if budget is None and yaml_native.may_read(text):
        with suppress(Malformed):
            roots = build(yaml_native.parse, text, tolerance, spend)
            if not any(yaml_native.is_disputed(each, text) for each in roots):
                return roots
    try:
        return build(yaml_syntax.parse_like_spring, text, tolerance, spend)
    except Malformed:
        if tolerance >= Tolerance.OTHER_PARSERS:
            spend(len(text))  # a budget has paid for the characters only once
            with suppress(Malformed):  # the first error is that which a Java application would have
                return build(yaml_syntax.parse_like_python, text, tolerance, spend)
        raise
