"""Whatever libyaml is allowed to accept, the port of SnakeYAML reads in the same way."""

import random

import pytest
import yaml

from nacos_core.formats import yaml_native, yaml_syntax
from support.ordinary_site import make_yaml

PIECES = [*"ab1 \n:-,[]{}?#&*!|>'\"\\/%@`\t\r.+~=é😀\x85\x7f", "\r\n", "\n  ", ": ", "- ", "---", "...", "<<", "\\x41"]
SAMPLES = [
    "",
    "a:\n  b: 1 # c\n  d: [e, {f: g}, 'h']\n",
    '- a: "b\\n c"\n- - d\n    e\n---\nf: http://g?h=i&j\n',
    "a: |\n  b\n\n  c\nd: >-\n  e\n   f\n",
    '{"a":1, b: [c,\n d], e}',
]


def describe(node):
    if isinstance(node, yaml.ScalarNode):
        return node.tag, node.value
    return (node.tag, describe(node.value)) if isinstance(node, yaml.Node) else [describe(each) for each in node]


def mutate(chance):
    text = chance.choice(SAMPLES)
    for _ in range(chance.randint(1, 3 if text else 8)):
        at = chance.randint(0, len(text))
        text = text[:at] + chance.choice(PIECES) + text[at + chance.randint(0, 1) :]
    return text


@pytest.mark.parametrize("count", [3000, pytest.param(200_000, marks=pytest.mark.slow)])
def test_both_parsers_agree(count):
    chance, accepted_count = random.Random(count), 0
    for _ in range(count):
        if (roots := yaml_native.compose(text := mutate(chance))) is not None:
            accepted_count += 1
            assert describe(roots) == describe(yaml_syntax.compose(text)), text
    assert accepted_count > count / 4


def test_ordinary_settings_are_parsed_natively_and_deep_ones_are_not():
    assert yaml_native.compose(make_yaml(random.Random(1), 100))
    assert yaml_native.compose("[" * 100_000) is None
