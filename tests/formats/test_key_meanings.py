"""After an edit of a key or an item, applications read what its author meant."""

import json

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from formats.test_key_edits import edit, read, shorten
from nacos_core.formats.keys.editing import edit_keys
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.properties import parse_properties
from nacos_core.results.keys import ItemEdit, KeyEdit


def list_codes(edited):
    return [each.code + "?" * (each.severity == "objection") for each in edited.warnings]


@pytest.mark.parametrize("format", ["yaml", "json"])
@pytest.mark.parametrize(
    ("old", "text", "meant", "codes"),
    [
        *(("true", each, False, []) for each in ("False", "no", "off", "OFF", "oFF", "0", "n")),
        *(("0.5", each, 0.0001, []) for each in ("1.0e-4", "1e-4", "1E-4", "0.0001", ".0001")),
        ("5", "1e5", 1e5, []),
        ("5", "+1_000", 1000, []),
        ("5", "9" * 19, int("9" * 19), []),
        ("1.9", "1.10", 1.1, ["loses-digits"]),
        ("1.9", "0.12345678901234567891", 0.12345678901234568, ["loses-digits?"]),
        *(("5", each, each, ["type-changes?"]) for each in ("1O", "007", "1e999", "", ".", "٣")),
        ("true", "maybe", "maybe", ["type-changes?"]),
        ('"False"', "false", "false", ["stays-text"]),
        ('"auto"', "false", "false", ["stays-text?"]),
        ("8080", "${PORT:8080}", "${PORT:8080}", ["type-changes"]),
        ("null", "19.90", "19.90", ["stays-text"]),
        ('"false"', "false", "false", ["stays-text"]),
        ('"1O"', "10", "10", ["stays-text?"]),
        ('"8080"', "9090", "9090", []),
        ('"de"', "no", "no", []),
        ('"a\\n"', "a", "a\n", ["line-break-kept"]),
        ("null", "False", False, []),
        ("null", "0.00001", 0.00001, []),
        ("null", "1e-05", 0.00001, []),
        ("null", "1234567890123456789", 1234567890123456789, []),
        *(("null", each, each, ["stays-text?"]) for each in ("off", "[1]", "1" * 20)),
        *(("null", each, each, []) for each in ("007", "12e345", "+49170")),
    ],
    ids=shorten,
)
def test_reader_gets_the_intended_value_and_type(format, old, text, meant, codes):
    before, parse = (f"a: {old}", yaml.safe_load) if format == "yaml" else (f'{{"a": {old}, "z": 1}}', json.loads)
    edited = edit(format, before, ("a", text))
    assert (repr(parse(edited.content.stored.content)["a"]), list_codes(edited)) == (repr(meant), codes)


@pytest.mark.parametrize(
    ("format", "before", "change", "after", "codes"),
    [
        ("yaml", "a: yes", ("a", "off"), "a: off", []),
        ("yaml", "a: True", ("a", "off"), "a: false", []),
        ("yaml", "a: 0644", ("a", "0755"), "a: 0755", []),
        ("yaml", "a: 2026-01-01", ("a", "2027-02-03"), "a: 2027-02-03", []),
        ("yaml", "a: 2026-01-01", ("a", "2027-02-31"), 'a: "2027-02-31"', []),
        ("yaml", "a: x", ("a", "off", "boolean"), "a: false", ["type-changes"]),
        ("properties", "a=5", ("a", "1O"), "a=1O", ["unlike-before?"]),
        ("properties", "a=true", ("a", "flase"), "a=flase", ["unlike-before?"]),
        ("properties", "a=true", ("a", "off"), "a=off", []),
        ("properties", "a=1", ("l", '["x"]'), 'a=1\nl=["x"]', ["stays-text?"]),
        ("yaml", "logging.level.root: OFF", ("logging.level.root", "info"), "logging.level.root: info", []),
        ("properties", "a=1.9", ("a", "1.10"), "a=1.10", []),
        ("properties", "\u3000pool=5", ("pool", "6"), "\u3000pool=5\npool=6", ["similar-key"]),
        ("properties", "db.min-idle=1", ("db.MIN_IDLE", "7"), "db.min-idle=7", ["other-spelling?"]),
        ("yaml", "a-b: 1\naB: 2", ("aB", "3"), "a-b: 1\naB: 3", ["two-spellings"]),
        ("env", "DB__POOL=5\n", ("db.pool", "6"), "DB__POOL=5\ndb.pool=6\n", ["similar-key"]),
        ("env", "DB_POOL=5\n", ("db.pool", "6"), "DB_POOL=5\ndb.pool=6\n", ["similar-key"]),
        ("toml", "db.pool = 5\n", ("DB__POOL", "6"), "db.pool = 5\nDB__POOL = 6\n", ["similar-key"]),
        ("env", "DB__POOL=5\n", ("DB__PORT", "6"), "DB__POOL=5\nDB__PORT=6\n", []),
        ("properties", "m[a-b]=1", ("m[aB]", "2"), "m[a-b]=1\nm[aB]=2", ["similar-key"]),
        (
            "properties",
            "logging.level.root=a",
            ("logging.level.ROOT", "b"),
            "logging.level.root=b",
            ["other-spelling?"],
        ),
        ("yaml", "a: 1\nb: x${a}", ("a", None), "b: x${a}", ["still-used?"]),
        ("yaml", "a:\nb: 1", ("a", "null"), "a:\nb: 1", []),
        ("yaml", "a: 1\nb: x${a:2}", ("a", None), "b: x${a:2}", []),
    ],
    ids=shorten,
)
def test_spelling_follows_the_content(format, before, change, after, codes):
    edited = edit(format, before, change)
    assert (edited.content.stored.content, list_codes(edited)) == (after, codes)


def test_two_spellings_of_one_key_are_refused_in_one_change():
    with pytest.raises(Uncertain, match="more than once"):
        edit("yaml", "min-idle: 1", ("minIdle", "2"), ("min_idle", "3"))


@pytest.mark.parametrize(
    "before",
    [
        "a: 1",
        "logging:\n  file: x",
        "logging:\n  level:\n    root: info",
        "logging:\n  level:\n    com:\n      shop:\n        db:\n          x: a",
    ],
)
@pytest.mark.parametrize("loggers", [("com.shop", "com.shop.db", "com"), ("com.shop.db", "com", "com.shop")])
def test_package_and_its_parent_both_get_levels(before, loggers):
    content = edit("yaml", before, *((f"logging.level.{each}", each) for each in loggers)).content
    assert tuple(content.find(f"logging.level.{each}").value for each in loggers) == loggers


def edit_items(format, text, *items, is_template=False):
    return edit_keys(read(format, text, is_template), [], [ItemEdit("l", *each) for each in items])


@pytest.mark.parametrize(
    ("format", "before", "item", "after"),
    [
        ("yaml", "l:\n  - 'a' # x\nz: 1", ("add", "b"), "l:\n  - 'a' # x\n  - 'b'\nz: 1"),
        ("yaml", "l: # x\r\n# of a\r\n- 1\r\n", ("add", "2", 0), "l: # x\r\n- 2\r\n# of a\r\n- 1\r\n"),
        ("yaml", "l:\n- a # x\n- b # y\n- c # z", ("remove", "b"), "l:\n- a # x\n- c # z"),
        ("yaml", "l: # x\n- a\nz: 1", ("remove", None, 0), "l: [] # x\nz: 1"),
        ("yaml", "l:\n- id: a # x\n", ("add", '{"id": "b", "n": 1}'), 'l:\n- id: a # x\n- id: b\n  "n": 1\n'),
        ("yaml", "l: [a, b] # x", ("add", "1"), 'l: [a, b, "1"] # x'),
        ("yaml", "l: [a, 1, a]", ("remove", "a"), "l: [1]"),
        ("yaml", "l: [3.1, 3.10]", ("remove", "3.10"), "l: [3.1]"),
        ("yaml", "l: [a]", ("add", "a"), "l: [a]"),
        ("yaml", "l: [\n  a, # x\n  b # y\n]", ("add", "c"), "l: [\n  a, # x\n  b, # y\n  c\n]"),
        ("yaml", "l[0]: a\nl[1]: b", ("remove", "a"), 'l: ["b"]'),
        ("yaml", "z: 1", ("add", "a"), 'z: 1\nl: ["a"]'),
        ("json", '{"l": [\n  1, // x\n  2 // y\n]}', ("remove", "2"), '{"l": [\n  1 // x\n]}'),
        ("json", '{"l": [\n  1\n]}', ("add", "0", 0), '{"l": [\n  0,\n  1\n]}'),
        ("properties", "l[0]=a\n# x\nl[1]=b\nz=1\nl[2].k=c", ("remove", "a"), "# x\nl[0]=b\nz=1\nl[1].k=c"),
        ("properties", "l[0]=a\n# x\nl[1]=b", ("add", "c", 1), "l[0]=a\nl[1]=c\n# x\nl[2]=b"),
        ("properties", "l[0]=a", ("remove", "a"), "l="),
        ("properties", "l=", ("add", "a"), "l[0]=a"),
    ],
    ids=shorten,
)
def test_other_items_keep_their_bytes(format, before, item, after):
    edited = edit_items(format, before, item)
    assert edited.content.stored.content == after
    assert not edit_keys(read(format, before), edited.edits).content.differs(edited.content, "l"), "as a request does"


@pytest.mark.parametrize(
    ("text", "item", "reason"),
    [
        ("l: a,b", ("add", "c"), "is no list"),
        ("l: x\nl[0]: a", ("add", "b"), "both items and a single value"),
        ("l: [a]", ("remove", "b"), "no such item"),
        ("l: [a]", ("remove", None, 1), "has no item 1"),
        ("l: [a]", ("remove", None, -1), "counted from 0"),
        ("l: [a]", ("remove", "a", 0), "either"),
        ("l: [a]", ("add", "b", 2), "0 to 1"),
        ("l: [a]", ("add",), "needs a value"),
        ("l: [{k: 1}]", ("add", "b"), "as JSON"),
        ("l: &x [a]\nm: *x", ("add", "b"), "m would get a wrong value"),
        ("m: &x [a]\nl: *x", ("add", "b"), "comes from an alias"),
        ("l: [{password: Hunter2x}]", ("add", '{"password": "******"}'), "stored secret"),
    ],
)
def test_uncertain_item_is_refused(text, item, reason):
    with pytest.raises(Uncertain, match=reason):
        edit_items("yaml", text, item)


def test_whole_list_keeps_the_comments_of_its_items():
    text = "l:\n- a # x\n- b # y\n"
    assert edit("yaml", text, ("l", '["a", "c"]')).content.stored.content == "l:\n- a # x\n- c # y\n"
    with pytest.raises(Uncertain, match="comment"):
        edit("yaml", text, ("l", '["b", "a"]'))
    with pytest.raises(Uncertain, match="comment, which would be lost: add and remove single items"):
        edit("yaml", text, ("l", '["c"]'))


def test_references_among_items_stay():
    text = "l:\n- ${{ a }}\n- x-${{ b }}\n"
    edited = edit_items("yaml", text, ("add", "c"), is_template=True)
    assert edited.content.find("l").value == '["${{ a }}", "x-${{ b }}", "c"]'
    assert edit("yaml", text, ("l", '["${{ a }}", "x-${{ b }}"]'), is_template=True).changed == []
    with pytest.raises(Uncertain, match="would replace a reference"):
        edit("yaml", text, ("l", '["a", "x-${{ b }}"]'), is_template=True)


LISTS = st.lists(st.sampled_from(["a", "b", "c", "no", "x: y", ""]), min_size=1, max_size=5)


@given(LISTS, LISTS, st.sampled_from(["", "\n"]))
def test_any_list_becomes_any_other(old, new, end):
    change, spelled = ("l", json.dumps(new)), list(map(json.dumps, old))
    for text in ("l:" + "".join(f"\n  - {each}" for each in spelled), f"l: {json.dumps(old)}"):
        assert yaml.safe_load(edit("yaml", text + end, change).content.stored.content) == {"l": new}
    assert json.loads(edit("json", json.dumps({"l": old}, indent=2), change).content.stored.content) == {"l": new}
    lines = "\n".join(f"l[{index}]={each}" for index, each in enumerate(old)) + end
    found = parse_properties(edit("properties", lines, change).content.stored.content)
    assert found == [{f"l[{index}]": each for index, each in enumerate(new)}]


@pytest.mark.parametrize(
    ("format", "text", "comments"),
    [
        ("yaml", "# far\n\n# one\r\n## two\r\na: 1 # three\nb: '# x'", ["one\ntwo\nthree", ""]),
        ("yaml", "a: | # head\n  # text\nb: # hosts\n- x # item\nc: {d: 1} # line", ["head", "hosts", ""]),
        ("json", '{\n  // one\n  "a": 1, /* two */\n  "b": 2\n}', ["one\ntwo", ""]),
        ("properties", "! one\na=1 # value\n#---\nb=2", ["one", ""]),
        ("yaml", "# password: Hunter2x\na: 1", ["password: ******"]),
    ],
    ids=shorten,
)
def test_keys_have_their_comments(format, text, comments):
    assert [each.comment for each in read(format, text).list_keys()] == comments


@pytest.mark.parametrize(
    ("format", "text"),
    [
        ("yaml", "password: &p Hunter2x\nl: [*p, {k: *p}]\nm[0]: *p"),
        ("yaml", "x: &p Hunter2x\npassword: *p"),
        ("yaml", "u: &u {password: Hunter2x}\nl:\n- <<: *u\nm: *u"),
        ("yaml", "l:\n- a-named-Hunter2x: 1\nm:\n  '[0]': {a-named-Hunter2x: 1}"),
        ("properties", "l[0].password=Hunter2x\nm[0].a-named-Hunter2x=1\nn[]=x,a-named-Hunter2x"),
        ("json", '{"l": [{"password": "Hunter2x", "url": "redis://u:Hunter2x@h"}]}'),
    ],
    ids=shorten,
)
def test_no_field_of_a_list_or_an_alias_has_a_secret(format, text):
    keys = read(format, text, known=["a-named-Hunter2x"]).list_keys()
    assert ("Hunter2x" in repr(keys), all(each.is_hidden for each in keys)) == (False, True)


def test_stored_edits_have_only_the_spellings_of_0_6():
    edits = [KeyEdit("aB", "off", "boolean"), KeyEdit("n", "1e-4", "number")]
    edited = edit_keys(read("yaml", "a-b: x\nl: [1]"), edits, [ItemEdit("l", "add", "2")])
    assert edited.edits == [
        KeyEdit("a-b", "false", "json"),
        KeyEdit("n", "1.0e-4", "json"),
        KeyEdit("l", "[1, 2]", "json"),
    ]
