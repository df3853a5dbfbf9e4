"""Keys of TOML and env files. The judges are the readers of applications: `tomllib` and python-dotenv."""

import json
import tomllib
from io import StringIO

import pytest
from dotenv import dotenv_values
from hypothesis import given
from hypothesis import strategies as st

from nacos_core.formats.comparison.pairs import Pair
from nacos_core.formats.documents import load_toml
from nacos_core.formats.keys.content import KeyedContent
from nacos_core.formats.keys.editing import edit_keys
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent, choose_format
from nacos_core.formats.parse_errors import Malformed
from nacos_core.results.keys import ItemEdit, KeyEdit

SERVERS = '[[s]] # first\nhost = "a"\n\n[s.tls]\non = true\n\n# second\n[[s]]\nhost = "b"\n\n[db]\npool = 1\n'
LOGGERS = '[loggers."uvicorn.error"]\nlevel = "info"\n'


def read(format, text):
    return KeyedContent(StoredContent(text, format), format)


def edit(format, text, *edits):
    items = [each for each in edits if isinstance(each, ItemEdit)]
    return edit_keys(read(format, text), [KeyEdit(*each) for each in edits if each not in items], items)


def load_env(text):
    return dotenv_values(stream=StringIO(text), interpolate=False)


@pytest.mark.parametrize(
    ("data_id", "type", "format"),
    [("a.toml", "text", "toml"), ("a.env", "text", "env"), (".env.prod", "text", "env"), ("a", "env", "env")],
)
def test_format_comes_from_the_type_or_the_name(data_id, type, format):
    assert choose_format(data_id, type) == format


def test_toml_lists_its_keys_as_tomllib_reads_them():
    text = (
        '# why\na = 0x10 # hex\nb.c = """\nx\\\n  y"""\nd = { e = 1e3, "f g" = [] }\nt = 1979-05-27\n'
        f"{LOGGERS}[empty]\n[outer]\n[outer.inner]\nz = false\n{SERVERS}"
    )
    keys = read("toml", text).list_keys()
    assert [(each.key, each.type, each.typed) for each in keys] == [
        ("a", "number", 16),
        ("b.c", "text", "xy"),
        ("d.e", "number", 1000.0),
        ('d."f g"', "list", []),
        ("t", "text", "1979-05-27"),
        ('loggers."uvicorn.error".level', "text", "info"),
        ("empty", "section", {}),
        ("outer.inner.z", "boolean", False),
        ("s", "list", tomllib.loads(text)["s"]),
        ("db.pool", "number", 1),
    ]
    assert keys[0].comment == "why\nhex"


@pytest.mark.parametrize(
    ("before", "edits", "after"),
    [
        ("[db]\npool =  5 # why\n", [("db.pool", "30")], "[db]\npool =  30 # why\n"),
        ("a = true\nb = 0.5\nc = 1", [("a", "Off"), ("b", "1e-4"), ("c", "0o17")], "a = false\nb = 1.0e-4\nc = 0o17"),
        ("a = 'x'\nb = 'x'\nc = \"x\"", [("a", "C:\\y"), ("b", "'"), ("c", "5")], 'a = \'C:\\y\'\nb = "\'"\nc = "5"'),
        ('a = """\nx\n"""', [("a", 'y"\nz\n')], 'a = """\ny\\"\nz\n"""'),
        ("a = 2020-01-01\nb = 07:00:00", [("a", "2021-02-03"), ("b", "08:30:00")], "a = 2021-02-03\nb = 08:30:00"),
        ("# of db\n[db]\npool = 1\n", [("a", "x")], 'a = "x"\n\n# of db\n[db]\npool = 1\n'),
        ("[a]\n  b = 1 # c\n\n[d]\n", [("a.e", "2"), ("d.f", "3")], "[a]\n  b = 1 # c\n  e = 2\n\n[d]\nf = 3\n"),
        ("[a.b]\nc = 1\n[d]\ne = 1\n", [("a.f.g", "2")], "[a.b]\nc = 1\n\n[a.f]\ng = 2\n[d]\ne = 1\n"),
        ("a.b = 1\n", [("a.c.d", "2")], "a.b = 1\na.c.d = 2\n"),
        ("a = { b = 1 }\nc = {}", [("a.d.e", "2"), ("c.f", "3")], "a = { b = 1, d.e = 2 }\nc = { f = 3 }"),
        ("\ufeffa = 1\r\n", [("订单.端口", "80")], '\ufeffa = 1\r\n\r\n["订单"]\r\n"端口" = 80\r\n'),
        (LOGGERS, [('loggers."a.b".level', "x")], f'{LOGGERS}\n[loggers."a.b"]\nlevel = "x"\n'),
        ("a = 1\n[b]\n# stays\nc = 1 # goes\n", [("b.c", None)], "a = 1\n# stays\n"),
        ("z = 1\n[a]\n[a.b]\nc = 1\n", [("a.b.c", None)], "z = 1\n"),
        ("a = { b = 1, c = 2 }\nd = { e = 1 }\n", [("a.c", None), ("d.e", None)], "a = { b = 1 }\n"),
        ("l = [\n  'a', # why\n]", [ItemEdit("l", "add", "b")], "l = [\n  'a', # why\n  'b',\n]"),
        ("l = [\n  1,\n  2, # why\n]", [ItemEdit("l", "remove", "1")], "l = [\n  2, # why\n]"),
        ("l = [2020-01-01]", [ItemEdit("l", "add", "2020-01-02")], "l = [2020-01-01, 2020-01-02]"),
        ("l = []", [("l", '[{"a": [1], "b.c": "x"}]')], 'l = [{ a = [1], "b.c" = "x" }]'),
        (SERVERS, [ItemEdit("s", "add", '{"host": "c"}')], SERVERS.replace("[db]", '[[s]]\nhost = "c"\n\n[db]')),
        (SERVERS, [ItemEdit("s", "remove", index=0)], "\n" + SERVERS[SERVERS.index("\n# second") :]),
        ("a = 1\n[[s]]\nb = 1\n", [ItemEdit("s", "remove", index=0)], "a = 1\ns = []\n"),
        ("[[s]]\nb = 1\n[[s]]\nb = 2\n", [("s", '[{"b": 3}]')], "[[s]]\nb = 3\n"),
    ],
)
def test_toml_edit_keeps_all_other_bytes(before, edits, after):
    assert edit("toml", before, *edits).content.stored.content == after
    tomllib.loads(after.removeprefix("\ufeff"))


@pytest.mark.parametrize(
    ("before", "edits", "after"),
    [
        ("export A = x # why\n", [("A", "y"), ("B", "a b")], "export A = y # why\nexport B='a b'\n"),
        ("A= # why\nB\nC=", [("A", "1"), ("B", "2"), ("C", "#")], "A=1 # why\nB=2\nC='#'"),
        ('A=\'x\'\nB="x"\nC="x"', [("A", "y"), ("B", "y"), ("C", "p$w")], "A='y'\nB=\"y\"\nC='p$w'"),
        ('A="x\ny"\r\nB=1\r\n', [("A", "it's\nz")], 'A="it\'s\\nz"\r\nB=1\r\n'),
        ("A=1", [("B", "${A}/x"), ("C", "${A} x")], 'A=1\nB=${A}/x\nC="${A} x"'),
        ("A=1", [("B", '["a", 1]', "json"), ("C", "true", "json")], "A=1\nB='[\"a\", 1]'\nC=true"),
        ("A=1", [ItemEdit("L", "add", "a"), ItemEdit("L", "add", "b")], 'A=1\nL=\'["a", "b"]\''),
        ("L=[80] # why", [ItemEdit("L", "add", "443"), ItemEdit("L", "remove", "80")], "L='[443]' # why"),
        ("L=[80,443]", [ItemEdit("L", "add", "443")], "L=[80,443]"),
        ("\n# stays\nA=1 # goes\n\nB=2\n", [("A", None)], "\n# stays\n\nB=2\n"),
    ],
)
def test_env_edit_keeps_all_other_bytes(before, edits, after):
    assert edit("env", before, *edits).content.stored.content == after


@pytest.mark.parametrize(
    ("format", "text", "change", "why"),
    [
        ("toml", "a = 1\na = 2", ("a", "3"), "cannot be read"),
        ("toml", "a = yes", ("a", "3"), "cannot be read"),
        ("toml", "a = 1", ("a", "null", "json"), "TOML has no null"),
        ("toml", "a = 1", ("a.b", "1"), "a is a value, and no section"),
        ("toml", "[a]\nb = 1", ("a", "1"), "a is a section"),
        ("toml", "a = 2020-01-01", ("a", "2020-13-01"), "a is a date"),
        ("toml", "a = 1", ('"b"', "1"), "give this key as b"),
        ("toml", "a = 1", ('b."c', "1"), "no name for a key of TOML"),
        ("toml", LOGGERS, ("loggers.uvicorn.error.level", "x"), "a name in it has quotes"),
        ("toml", SERVERS, ("s.host", "x"), "s is a value, and no section"),
        ("toml", SERVERS, ItemEdit("s", "add", "1", spelling="json"), "are tables"),
        ("env", "A=1\nno assignment\n", ("A", "2"), "line 2 is not NAME=VALUE"),
        ("env", "A=1\nA=2", ("A", "3"), "set more than once"),
        ("env", "A=a,b", ItemEdit("A", "add", "c"), "is no list"),
        ("env", "A=[::1]", ItemEdit("A", "add", "c"), "is not JSON"),
        ("env", "A=1", ("B=C", "3"), "no name for a variable"),
        ("env", "A=1", ("A", "null", "json"), "no null"),
    ],
)
def test_uncertain_edit_is_refused(format, text, change, why):
    with pytest.raises(Uncertain, match=why):
        edit(format, text, change)


@pytest.mark.parametrize(("value", "codes"), [("a${b}c", ["filled-in"]), ("${HOME}/y", []), ("${B}", []), ("$b", [])])
def test_env_asks_before_a_value_that_the_reader_would_fill_in(value, codes):
    assert [each.code for each in edit("env", "B=1\nA=${HOME}/x\n", ("A", value)).warnings] == codes


@given(st.text(st.characters(codec="utf-8", exclude_characters="\0") | st.sampled_from("\"'\\#$ \n\r={}")))
def test_any_text_reaches_the_reader(text):
    for old in ('"x"', "'x'", '"""\nx\n"""'):
        edited = edit("toml", f"a = {old}\nb = 1\n", ("a", text, "text")).content.stored.content
        assert tomllib.loads(edited) == {"a": text, "b": 1}
    for old in ("x", '"x"', "'x'", " # why"):
        written = f"{text}." if text.endswith("\\") else text  # a final backslash has tests of its own
        edited = edit("env", f"A={old}\nB='1'\n", ("A", written, "text")).content.stored.content
        assert load_env(edited) == {"A": written, "B": "1"}


@pytest.mark.parametrize(
    ("format", "text"),
    [
        (
            "toml",
            f"a = 1_000\nb = inf\nc = 1979-05-27 07:32:00Z\nd = '''\nx\n'''\ne = [1.10, 'x', {{}}]\n[f]\n{SERVERS}",
        ),
        ("toml", "a = [1979-05-27, nan]\nb = +1.0E2\n"),
        ("env", 'A\nB=\nC="x\n"\nD=\'a\\\'b\'\nE=a b # c\nF=["x"]\n'),
    ],
)
def test_set_takes_what_get_gives(format, text):
    for key in read(format, text).list_keys():
        assert edit(format, text, (key.key, key.value)).content.stored.content == text


@pytest.mark.parametrize(
    ("format", "text"),
    [
        ("toml", '[db]\npassword = """Xk29fjq81z"""\n[[s]]\ntoken = "Xk29fjq81z"\nhost = "a"\n'),
        ("env", 'export DB_PASSWORD="Xk29fjq81z" # was Xk29fjq81z\nURL=redis://app:Xk29fjq81z@cache\n'),
    ],
)
def test_secrets_are_masked(format, text):
    keys = read(format, text).list_keys()
    assert ([each.is_hidden for each in keys], keys[0].value) == ([True, True], "******")
    assert "Xk29" not in repr(keys)


@pytest.mark.parametrize(
    ("data_id", "source", "target", "load"),
    [
        ("a.toml", f"a = 2\nb.c = [1]\nb.d = 'x'\n{LOGGERS}{SERVERS}", "a = 1\n[db]\npool = 2\n", tomllib.loads),
        ("a.toml", "s = [{ a = 1 }]\n[t]\n", "[[s]]\na = 2\n", tomllib.loads),
        ("a.toml", "[[s]]\na = 2\n[t]\nb = 1\nc = 1\n", "s = [{ a = 1 }]\nt = {}\n", tomllib.loads),
        ("a.env", "export A='a b'\nB=\nC\n", "A=1\nC=2", load_env),
    ],
)
def test_promotion_gives_the_reader_the_values_of_the_source(data_id, source, target, load):
    pair = Pair(data_id, StoredContent(source, "text"), StoredContent(target, "text"))
    promoted = pair.copy(pair.choose([])).content
    assert json.dumps(load(promoted), sort_keys=True) == json.dumps(load(source), sort_keys=True)


@pytest.mark.parametrize(
    ("before", "change", "after"),
    [
        ("07:00:00", ("at", "08:15"), "08:15:00"),
        ("2020-01-01T07:00:00Z", ("at", "2021-01-01T08:15+01:00"), "2021-01-01T08:15:00+01:00"),
        ("[07:00:00]", ItemEdit(key="at", action="add", value="08:15"), "[07:00:00, 08:15:00]"),
        ("[07:00:00]", ("at", '["07:00:00", "08:15"]'), "[07:00:00, 08:15:00]"),
    ],
)
def test_time_gets_the_seconds_of_toml_1_0(before, change, after):
    assert edit("toml", f"at = {before}\n", change).content.stored.content == f"at = {after}\n"


@pytest.mark.parametrize("newer", ["08:15", '"\\e"', '"\\x41"', "[{ b = 1, }]", "[{ b = 1,\n c = 2 }]"])
def test_syntax_of_toml_1_1_is_read_but_not_promoted_into_an_older_file(newer):
    def promote(target):
        return Pair("a.toml", StoredContent(f"a = {newer}\n", "toml"), StoredContent(target, "toml"), ()).copy(["a"])

    assert newer in promote("t = 09:00\n").content
    with pytest.raises(Uncertain, match=r"TOML 1\.1"):
        promote("t = 09:00:00 # 08:15 ,}\ns = '\\e'\n")


@pytest.mark.parametrize(
    ("value", "line"), [("", 'A="" # later'), ("C:\\my data\\", "A=C:\\my data\\ # later")], ids=["empty", "folder"]
)
def test_variable_is_written_as_all_versions_of_dotenv_read_it(value, line):
    assert edit("env", 'A=1 # later\nB="x"\n', ("A", value)).content.stored.content == f'{line}\nB="x"\n'


@pytest.mark.parametrize(
    ("text", "change"),
    [("A=1\n", ("A", "a #b\\")), ("export A=1\n", ("A", "a\\")), ('A="a\\\\"\nB=1\n', ("B", "a\nb"))],
    ids=["needs quotes", "for a shell", "a later quote"],
)
def test_change_that_older_dotenv_would_misread_is_refused(text, change):
    with pytest.raises(Uncertain, match="ends with a backslash"):
        edit("env", text, change)


@pytest.mark.parametrize("count", [256, 450, 5000])
def test_toml_has_one_limit_of_depth_for_all_parsers(count):
    assert load_toml("a = " + "[" * 255 + "]" * 255)
    with pytest.raises(Malformed, match="nested too deeply"):
        load_toml("a = " + "[" * count + "]" * count)
