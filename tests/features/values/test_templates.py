"""Whatever a value contains, the readers of each format get exactly its text, and the same keys."""

import json
import tomllib
from urllib.parse import parse_qs, unquote, urlsplit
from xml.etree import ElementTree

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from nacos_core._core import Template
from nacos_core.formats import properties
from support.templates import PLACES, WORD, WORDS, fill, replace_word

READERS = {
    "yaml": lambda text: list(yaml.safe_load_all(text)),
    "json": json.loads,
    "toml": tomllib.loads,
    "xml": lambda text: [[each.tag, each.attrib, each.text or ""] for each in ElementTree.fromstring(text).iter()],
    "properties": lambda text: properties.parse_properties(text),
}
texts = st.lists(st.sampled_from([*WORDS, "a", "2026-01-02", "e3", "0x"]), min_size=1, max_size=4).map("".join)


@pytest.mark.sweep(2)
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


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("type", "places"),
    [
        *(("yaml", each) for each in ("#@\na: 1", "a: 1 # @\nb: 2", "a: [1, # @\n 2]")),
        ("toml", "a = 1 #@\nb = 2"),
        ("properties", "#@\na=1"),
        ("xml", "<a><!--@-@-->b<!-- c --></a>"),
    ],
)
@given(st.lists(texts, min_size=10, max_size=10))
def test_value_in_a_comment_changes_nothing_for_readers(type, places, some):
    template, read = places.replace("@", "${{ v | comment }}"), READERS[type]
    assert fill(template, type, "p@ss: #1") == places.replace("@", "p@ss: #1")
    for text in some:
        assert read(fill(template, type, text)) == read(places.replace("@", "x"))


@pytest.mark.parametrize("text", ["a*/b", "/", "*", "", "---", "a\\u"])
def test_text_that_could_end_a_comment_is_omitted(text):
    assert fill("/* *${{ v | comment }}/ */ 1", "json", text) == "/* *(omitted)/ */ 1"


def test_reference_for_comments_is_quoted_elsewhere():
    assert fill("a: ${{ v | comment }}", "yaml", "b\nc: 1") == 'a: "b\\nc: 1"'


@given(texts)
def test_password_in_a_url_is_percent_encoded(text):
    url = urlsplit(yaml.safe_load(fill("a: db://ann:${{ v | url }}@h/?p=${{v|url}}", "yaml", text))["a"])
    assert (unquote(url.password), url.hostname, parse_qs(url.query)) == (text, "h", {"p": [text]})


@given(st.lists(st.sampled_from(["a", "\n", "\n", " ", "# ", "---", "b: ", "-"]), max_size=8).map("".join))
def test_literal_block_keeps_its_style_for_several_lines(inner):
    text = f"x{inner}\ny"
    for line_break in ("\n", "\r\n"):
        filled = fill("a:\n- b: |-\n    ${{ v }}\n  c: 1\n".replace("\n", line_break), "yaml", text)
        assert (yaml.safe_load(filled), "|-" in filled) == ({"a": [{"b": text, "c": 1}]}, True)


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
        ("text", "${{ a | upper }}"),
        *(("yaml", f"a: x{each}@") for each in "\x85\u2028\u2029"),
        ("yaml", "# c\u2028a: @"),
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
