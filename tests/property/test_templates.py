"""Whatever a value contains, the readers of each format get exactly its text, and the same keys."""

import json
import tomllib
from xml.etree import ElementTree

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from nacos_core._core import Template
from nacos_core.common import properties

WORD = "WORD"
PLACES = {
    "yaml": [
        "a: @\nb: 1",
        "a: x@/@ y # c\r\nb:\r\n- @\r\n- k: &n !!str @\r\n  l: *n",
        "a: {b: [@, {c: x@}], d: '@''s', e: \"\\t@\"}",
        'a: one\n  @ "two"\n\n  @\nb: \'x\n  @ y\'\nc: "x @\n  y"',
        "a: |\n  x @\n   y\n\nb: >- # c\n  @\n  x\n\n  y\n   z\nc:\n- |+\n  @\n\n- d: |2\n     @\n  e: 1",
        "a: 1\n---\nb:\n  @\n",
    ],
    "json": ['{"a": @, "b": ["x\\"@", @, {"c": "@@"}]}'],
    "toml": ['a = @ # c\n[t]\nb = ["x@", \'@\',\n  {c = @}]\nd = """\n"@""x\\\n  @"""\ne = \'\'\'\n@\n"\'\'\''],
    "xml": ["<a b='@' c=\"x@\"><!-- c --><d>]@]</d><e><![CDATA[]]@>@]]></e></a>"],
    "properties": ["a=@\nb @\nc : x\\\n  @\n# c\nd=x@y"],
}
READERS = {
    "yaml": lambda text: list(yaml.safe_load_all(text)),
    "json": json.loads,
    "toml": tomllib.loads,
    "xml": lambda text: [[each.tag, each.attrib, each.text or ""] for each in ElementTree.fromstring(text).iter()],
    "properties": lambda text: properties.parse_properties(text.split("\n")),
}
WORDS = [
    *"\"'#\\\n\r\t ,:=-!&*|>[]{}<@%`?~é\x85\u2028\ufeff😀",
    ": ",
    " #",
    "]]>",
    "${{ x }}",
    "---",
    "no",
    "010",
    "1",
    ".5",
]
texts = st.lists(st.sampled_from([*WORDS, "a", "2026-01-02", "e3", "0x"]), min_size=1, max_size=4).map("".join)


def fill(content, type, text, is_secret=True):
    return Template(content.encode(), type).fill({("", "v"): (text, is_secret)}).decode()


def replace_word(value, text):
    if isinstance(value, dict):
        return {key: replace_word(each, text) for key, each in value.items()}
    if isinstance(value, list):
        return [replace_word(each, text) for each in value]
    return value.replace(WORD, text) if isinstance(value, str) else value


@pytest.mark.parametrize(("type", "places"), [(type, each) for type, all in PLACES.items() for each in all])
@given(st.lists(texts, min_size=10, max_size=10))
def test_reader_gets_exactly_the_text(type, places, some):
    template, read = places.replace("@", "${{ v }}"), READERS[type]
    for text in some:
        assert read(fill(template, type, text)) == replace_word(read(fill(template, type, WORD)), text)


@pytest.mark.parametrize(
    ("text", "is_secret", "written"),
    [("5432", False, "5432"), ("5432", True, '"5432"'), ("010", False, '"010"'), ("10.0.0.5", True, "10.0.0.5")],
)
def test_only_a_plain_number_stays_a_number(text, is_secret, written):
    assert fill("a: ${{ v }} # ${{ old }}", "yaml", text, is_secret) == f"a: {written} # ${{{{ old }}}}"


@pytest.mark.parametrize(
    ("type", "places"),
    [
        *(("yaml", each) for each in ("@: 1", "a: {@}", "[a, @]: 1", "? @\n: 1", 'a: "\\@"', "a: &n @\n*n : 1")),
        *(("json", each) for each in ('{"@": 1}', '{"a": 1@}', '["\\u00@"]')),
        *(("toml", each) for each in ("@ = 1", "[@]", "a = {@ = 1}")),
        *(("xml", each) for each in ("<@/>", "<a>&@;</a>", "<a xmlns='@'/>")),
        ("html", "<script>@</script>"),
        ("properties", "a.@=1"),
        ("text", "${{ a b }}"),
    ],
)
def test_reference_outside_a_value_is_refused(type, places):
    with pytest.raises(ValueError, match="line 1"):
        Template(places.replace("@", "${{ v }}").encode(), type)


@given(st.lists(st.sampled_from([*WORDS, "${{ v }}", '"""', "<!", "/*"]), max_size=12).map("".join), texts)
def test_malformed_content_is_filled_or_refused(content, text):
    for type in (*PLACES, "html"):
        try:
            template = Template(content.encode(), type)
        except ValueError:
            continue
        assert isinstance(template.fill(dict.fromkeys(template.references, (text, False))), bytes)
