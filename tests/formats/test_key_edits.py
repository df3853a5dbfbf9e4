"""Single keys are set and removed, and all other bytes stay."""

import json

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from nacos_core.formats.keys.admission import EDITS_COUNT_MAX
from nacos_core.formats.keys.content import KeyedContent
from nacos_core.formats.keys.editing import edit_keys
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent
from nacos_core.formats.masking import effort
from nacos_core.formats.properties import parse_properties
from nacos_core.formats.validation.schema_process import find_verdict
from nacos_core.results.keys import KeyEdit


def read(format, text, is_template=False, known=()):
    return KeyedContent(StoredContent(text, format, is_template), format, known)


def edit(format, text, *edits, is_template=False):
    return edit_keys(read(format, text, is_template), [KeyEdit(*each) for each in edits])


def shorten(value):
    return repr(value)[:24]


@pytest.mark.parametrize(
    ("format", "before", "edits", "after"),
    [
        ("yaml", "db:\n  pool:  5 # why\n", [("db.pool", "30")], "db:\n  pool:  30 # why\n"),
        ("yaml", "a: 'x'\nb: \"x\"\nc: x", [("a", "it's"), ("b", "y"), ("c", "30")], "a: 'it''s'\nb: \"y\"\nc: \"30\""),
        ("yaml", "a: true\nb: 0.5", [("a", "false"), ("b", "1.10")], "a: false\nb: 1.10"),
        ("yaml", "a:\nb: |\n  x\n\nc: 1", [("a", "7"), ("b", "y\nz")], 'a: 7\nb: "y\\nz"\n\nc: 1'),
        ("yaml", "a: 1", [("b", "1.10"), ("c", "30s"), ("d", "中文")], 'a: 1\nb: "1.10"\nc: 30s\nd: 中文'),
        ("yaml", "a: 1", [("b", "5", "kept"), ("a", "2", "kept")], 'a: 2\nb: "5"'),
        ("yaml", "\ufeffa:\r\n    b: 1\r\n", [("a.c.d", "2")], "\ufeffa:\r\n    b: 1\r\n    c:\r\n        d: 2\r\n"),
        ("yaml", "log:\n  com.a: x\n", [("log.com.b", "z")], "log:\n  com.a: x\n  com.b: z\n"),
        ("yaml", "a.b:\n  c: 1\n", [("a.b.d", "2")], "a.b:\n  c: 1\n  d: 2\n"),
        ("yaml", "a: {b: 1}", [("a.c", "x, y"), ("a.b", "]")], 'a: {b: "]", c: "x, y"}'),
        ("yaml", "# empty\n", [("a.b", "1")], "# empty\na:\n  b: 1\n"),
        ("yaml", "a: 1", [("on", "x"), ("m[x.y]", "1")], 'a: 1\n"on": x\n"m[x.y]": 1'),
        ("yaml", "l:\n- a\n- b\nz: 1", [("l", '["x", 2, {"k": null}]', "json")], 'l: ["x", 2, {"k": null}]\nz: 1'),
        ("yaml", "l[0]: a\nz: 1\nl[1]: b\n", [("l", '["x"]', "json")], 'l: ["x"]\nz: 1\n'),
        ("yaml", "a: 1\n---\nspring.profiles: x\n", [("a@x", "2")], "a: 1\n---\nspring.profiles: x\na: 2\n"),
        ("yaml", "a: ${{ n }}\nb: 1", [("b", "2")], "a: ${{ n }}\nb: 2"),
        ("yaml", "a: 1\nb: 2 # of b\nc: 3", [("b", None)], "a: 1\nc: 3"),
        ("yaml", "a:\n  # stays\n  b:\n    c: 1\nd: 2\n", [("a.b.c", None)], "  # stays\nd: 2\n"),
        ("yaml", "a: 1\r\nl:\r\n- x # goes\r\n- y", [("l", None)], "a: 1"),
        ("yaml", "a: {b: 1, c: 2}\nd: {e: 1}\n", [("a.c", None), ("d.e", None)], "a: {b: 1}\n"),
        ("yaml", "db: none\n", [("db.pool", "5"), ("db", None)], "db:\n  pool: 5\n"),
        ("json", '{"a": 1, "b": "x"}', [("a", "2"), ("b", "2"), ("c", "true")], '{"a": 2, "b": "2", "c": true}'),
        ("json", '{\n  "a": 1\n}', [("b.c", "x")], '{\n  "a": 1,\n  "b": {\n    "c": "x"\n  }\n}'),
        ("json", '{\n  "a": 1, // why\n  "b": {"c": 2}\n}', [("b.c", None)], '{\n  "a": 1 // why\n}'),
        ("json", '{\n  "a": 1,\n  // why\n  "b": 2\n}', [("a", None)], '{\n  // why\n  "b": 2\n}'),
        ("json", '{"a": 1, "b": 2}', [("a", None), ("b", None), ("@type", "x")], '{"@type": "x"}'),
        (
            "properties",
            "a = 1\n\n# z\nz = 1\n",
            [("a", "007"), ("a.b", " x")],
            "a = 007\n\n# z\nz = 1\na.b = \\u0020x\n",
        ),
        ("properties", "a=x\\\n  y\nb", [("a", "C:\\d\n"), ("b", "=")], "a=C:\\\\d\\n\nb=\\="),
        ("properties", "# 中\na=1", [("a", "文😀")], "# 中\na=\\u6587\\ud83d\\ude00"),
        ("properties", "a=中\nb=1", [("b", "文")], "a=中\nb=文"),
        ("properties", "l=a\nz=1", [("l", '["x", {"k": 1}]', "json")], "l[0]=x\nl[1].k=1\nz=1"),
        ("properties", "l[0]=a\n# stays\nl[1]=b\nz=1\nl[2]=c\n", [("l", None)], "# stays\nz=1\n"),
    ],
    ids=shorten,
)
def test_only_the_named_keys_change(format, before, edits, after):
    edited = edit(format, before, *edits)
    assert (edited.content.stored.content, edited.changed) == (after, [each[0] for each in edits])


@pytest.mark.parametrize("edits", [[("a", "0755"), ("b", "yes")], [("c", "x"), ("l", "[1]", "json")]])
def test_present_value_changes_no_byte(edits):
    text = "a: 0755\nb: yes\nc: 'x'\nl:\n- 1\n"
    edited = edit("yaml", text, *edits)
    assert (edited.content.stored.content, edited.changed, edited.warnings) == (text, [], [])


@pytest.mark.parametrize(
    ("format", "text", "edits", "reason"),
    [
        ("yaml", "a: &x 1\nb: *x", [("a", "2")], "has an anchor"),
        ("yaml", "a: &x 1\nb: *x", [("b", "2")], "comes from an alias"),
        ("yaml", "a: &x {k: 1}\nb: *x", [("a.k", "2")], "b.k would get a wrong value"),
        ("yaml", "a: &x {k: 1}\nb:\n  <<: *x\n  k: 2\n", [("b.k", None)], "b.k would get a wrong value"),
        ("yaml", "a: text", [("a.b", "1")], "no section"),
        ("yaml", "a:\n  b: 1", [("a", "1")], "is a section"),
        ("yaml", "a.b: 1", [("a", None)], "a section with keys such as a.b"),
        ("yaml", "pool: 1", [("pol", None)], "did you mean pool"),
        ("yaml", "l: [a]", [("l", "b")], "as JSON"),
        ("yaml", "l: [a]", [("l[0]", "b")], "a list is one key"),
        ("yaml", "l: [a]", [("l[0]", None)], "a list is one key"),
        ("yaml", "l:\n- a # why\n- b", [("l", "[1]", "json")], "comment"),
        ("yaml", "a: 1", [("a", '{"b": 1}', "json")], "cannot add a section"),
        ("yaml", "a: 1", [("a", "Hunter2", "json")], "not JSON"),
        ("yaml", "a: 1", [("a", "NaN", "json")], "write numbers"),
        ("yaml", "a: 1", [("a", "\ud800")], "Unicode"),
        ("yaml", "a: 1", [("a@prod", "2")], "no document for prod"),
        ("yaml", "a: 1", [("a@", "2")], "name a profile after the @"),
        ("properties", "a=1", [("b@", "2")], "name a profile after the @"),
        ("yaml", "a:\n  b${{ c }}: 1", [("a.b${{ c }}", "2")], "its name cannot be written"),
        ("json", '{"${{ c }}": 1}', [('"${{ c }}"', "2")], "its name cannot be written"),
        ("yaml", "spring.profiles: x\na: 2\n---\nb: 1", [("a", "1")], "would override a@x"),
        ("yaml", "a: 1", [("b..c", "2")], "no name"),
        ("yaml", "a: 1", [("b: 1", "2")], "no name"),
        ("yaml", "a: 1", [("b\nc", "2")], "printable"),
        ("yaml", "a: 1", [("a", "2"), ("a", None)], "more than once"),
        ("yaml", "a: 1", [(f"k{number}", "1") for number in range(EDITS_COUNT_MAX + 1)], "1 to 100 keys"),
        ("json", '{"a": 1, "l": []}', [("a", None)], "no value would be left"),
        ("yaml", "a: 1", [("a", None)], "no value would be left"),
        ("yaml", "spring.profiles: x\na: 1", [("spring.profiles@x", "y")], "selects the profiles"),
        ("yaml", "u:\n- {pwd: Hunter2}", [("u", '[{"pwd": "x"}, {"pwd": "******"}]', "json")], "a stored secret"),
        ("yaml", "l:\n  com.shop: a", [("l[com.shop]", "b")], "another spelling of l.com.shop"),
        ("yaml", 'l:\n  "[com.shop]": a', [("l.com.shop", "b")], "another spelling of l"),
        ("properties", "h[0]=a", [("h.0", "b")], "another spelling of h"),
        ("yaml", "a: &x\n  b: 1\nc:\n  <<: *x", [("a.b", None)], "an anchor that is in use"),
        ("yaml", "a: [", [("a", "1")], "cannot be read"),
        ("properties", "a=1\nb=1\na=2", [("a", None)], "more than once"),
        ("properties", "a=1", [("a", "[]", "json")], "no empty list"),
        ("properties", "a=1\\", [("b", "2")], "wrong value"),
    ],
    ids=shorten,
)
def test_uncertain_edit_is_refused_with_its_reason(format, text, edits, reason):
    with pytest.raises(Uncertain, match=reason) as caught:
        edit(format, text, *edits)
    assert "Hunter2" not in str(caught.value)


def test_value_neither_adds_nor_replaces_a_reference():
    for edits, reason in ((("b", "${{ n }}"), "would begin a reference"), (("a", "x"), "would replace a reference")):
        with pytest.raises(Uncertain, match=reason):
            edit("yaml", "a: ${{ n }}\nb: 1", edits, is_template=True)
    plain = edit("yaml", "b: x", ("b", "${{ n }}")).content
    assert (plain.stored, plain.find("b").value) == (('b: "${{ n }}"', "yaml", False), "${{ n }}")


@pytest.mark.parametrize(
    ("key", "value", "warning"),
    [
        ("db.pol", "1", "db.pol is a new key, and resembles db.pool"),
        ("db.maxSize", "1", "is written as db.max-size"),
        ("bd.pool", "1", None),
        ("spring.db.pool", "1", "resembles db.pool"),
        ("db.opol", "1", "resembles db.pool"),
        ("db.port", "1", None),
        ("db.shard2", "1", None),
        ("db.pool", "007", "the type of db.pool changes from number to text"),
        ("db.shard1", "2", "db.shard1@x still overrides db.shard1"),
        ("db.pool@x", "2", None),
    ],
)
def test_warnings(key, value, warning):
    text = "db:\n  pool: 5\n  max-size: 1\n  shard1: 1\n---\nspring.profiles: x\ndb.shard1: 3"
    warnings = edit("yaml", text, (key, value)).warnings
    assert [warning in each.text for each in warnings] == ([True] if warning else [])


def test_keys_show_no_more_than_the_masked_content():
    text = 'password: "a\\tb"\nurl: "redis://u:two@h"\nn: 5\nl: [x-named-text1]\nx-named-text1: 1\nr: "${{ n }}"'
    text += "\npin: &p 123456\ncopy: *p"
    content = read("yaml", text, is_template=True, known=["x-named-text1"])
    assert [(each.key, each.value, each.type, each.is_hidden) for each in content.list_keys()] == [
        ("password", "******", "text", True),
        ("url", "redis://u:******@h", "text", True),
        ("n", "5", "number", False),
        ("l", '["******"]', "list", True),
        ("******", "1", "number", False),
        ("r", "${{ n }}", "text", False),
        ("pin", "******", "text", True),
        ("copy", "******", "text", True),
    ]
    assert content.find("x-named-text1") is None
    assert "x-named-text1" not in str(content.explain_missing("x-named-text2"))
    assert content.find("password", reveals=True).value == "a\tb"


def test_content_that_is_masked_as_a_whole_shows_no_names(monkeypatch, new_readings):
    monkeypatch.setattr(effort, "STEPS_COUNT_MAX", 10)
    content = read("yaml", "private: 1")
    with pytest.raises(Uncertain, match="only with its secrets"):
        content.list_keys()
    assert "private" not in str(content.explain_missing("privat"))
    assert content.find("private", reveals=True).value == "1"


AWKWARD = [
    "007",
    "no",
    "a: b",
    "#x",
    "中文",
    "a\nb\n",
    "",
    " ",
    "~",
    "1e3",
    "2026-01-01",
    "- a",
    "*a",
    "@a@",
    "1:30",
    "<<",
]
TEXTS = st.sampled_from(AWKWARD) | st.text() | st.text(" \\\n\"'#:=a1.,-\x85\u2028")
PARSERS = {
    "yaml": ("s:\n  a: x\n  q: 'x'\n  f: {a: x}\n", lambda text: yaml.safe_load(text)["s"]),
    "json": ('{"s": {"a": "x", "q": "x", "f": {"a": "x"}}}', lambda text: json.loads(text)["s"]),
}


@given(TEXTS)
def test_any_text_reads_back_as_it_was_given(text):
    edits = [(key, text, "kept") for key in ("s.a", "s.q", "s.f.a", "s.new")]
    for format, (before, parse) in PARSERS.items():
        after = edit(format, before, *edits).content.stored.content
        assert parse(after) == {"a": text, "q": text, "f": {"a": text}, "new": text}
        assert find_verdict(format, "", after.encode()) == ("fits", "")
    after = edit("properties", "s.a x\ns.q : x\ns.f.a=中", *edits).content.stored.content
    assert parse_properties(after) == [{key: text for key, _, _ in edits}]
