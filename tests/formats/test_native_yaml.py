"""Whatever libyaml is allowed to accept, the port of SnakeYAML reads in the same way, with the same places."""

import random

import pytest

from nacos_core.formats import yaml_syntax
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.tree import Tolerance, spend_nothing
from nacos_core.formats.yaml_builder import build
from nacos_core.formats.yaml_reader import read_yaml
from support.ordinary_site import make_yaml

PIECES = [*"ab1 \n:-,[]{}?#&*!|>'\"\\/%@`\t\r.+~=é😀\x85\x7f", "\r\n", "\n  ", ": ", "- ", "---", "...", "<<", "\\x41"]
SAMPLES = [
    "",
    "a:\n  b: 1 # c\n  d: [e, {f: g}, 'h']\n",
    '- a: "b\\n c"\n- - d\n    e\n---\nf: http://g?h=i&j\n',
    "a: |\n  b\n\n  c\nd: >-\n  e\n   f\n",
    '{"a":1, b: [c,\n d], e}',
]


class NotNative(Exception):
    pass


def describe(node):
    return node.kind, node.start, node.end, node.text, node.style, node.tag, [describe(each) for each in node.children]


def read_natively(text, monkeypatch):
    """Return the documents, or None if the reader has turned to the port."""

    def refuse(text, spend):
        raise NotNative

    with monkeypatch.context() as patch:
        patch.setattr(yaml_syntax, "parse_like_spring", refuse)
        try:
            return read_yaml(text, Tolerance.NONE)
        except NotNative:
            return None


def mutate(chance):
    text = chance.choice(SAMPLES)
    for _ in range(chance.randint(1, 3 if text else 8)):
        at = chance.randint(0, len(text))
        text = text[:at] + chance.choice(PIECES) + text[at + chance.randint(0, 1) :]
    return text


@pytest.mark.parametrize("count", [3000, pytest.param(200_000, marks=pytest.mark.slow)])
def test_both_parsers_agree(count, monkeypatch):
    chance, accepted_count = random.Random(count), 0
    for _ in range(count):
        if (roots := read_natively(text := mutate(chance), monkeypatch)) is not None:
            accepted_count += 1
            ported = build(yaml_syntax.parse_like_spring, text, Tolerance.NONE, spend_nothing)
            assert list(map(describe, roots)) == list(map(describe, ported)), text
    assert accepted_count > count / 4


def test_ordinary_settings_are_parsed_natively_and_deep_ones_are_not(monkeypatch):
    assert read_natively(make_yaml(random.Random(1), 100), monkeypatch)
    assert read_natively("[" * 100_000, monkeypatch) is None
    with pytest.raises(Malformed, match="nested too deeply"):
        read_yaml("[" * 100_000, Tolerance.ANY)
