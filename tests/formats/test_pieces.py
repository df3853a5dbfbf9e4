"""A content that is read in pieces gives the answers of a whole reading, and a version costs only its new pieces."""

import json
import random
from collections import Counter

import msgspec
import pytest

from nacos_core.formats import pieces, yaml_native, yaml_syntax
from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.documents import parse
from nacos_core.formats.keys import content, focus, key_process, messages
from nacos_core.formats.masking.hiding import hide, hide_pair
from nacos_core.formats.masking.secret_values import read_secrets
from nacos_core.formats.memo import Memo
from nacos_core.formats.validation.schema_process import find_verdict
from nacos_core.results.keys import ItemEdit, KeyEdit
from support.readings import forget_readings
from support.work import within_steps

pytestmark = pytest.mark.usefixtures("new_readings")

NAMES = [
    *(
        "a",
        "b",
        "c",
        "d",
        "e",
        "db",
        "pool",
        "url",
        "max-size",
        "maxSize",
        "a.b",
        "db.url",
        "hosts",
        "x.name",
        "x.value",
    ),
    *("password", "token", "key", "name", "value", "auth", "args", "a-very-long-name-for-one-key", "other"),
]
VALUES = [
    *("1", "2", "true", "text", "hunter2", "DB_PASSWORD", "a1b2c3d4e5f6a7b8c9", "redis://u:hunter3@h/0", "é", ""),
    *("${db.url}", "${a}", "${PASSWORD:hunter4}", "--password", "${{ db }}", "x # old: hunter5", "known-text-1", "'q'"),
]
YAML_VALUES = [
    "|\n>  password: x\n>  # y",
    "|+\n>  x\n",
    '"a\n>b: c"',
    "[a,\n>  b]",
    "\n>- a\n>- b",
    "\n>  - name: token\n>    value: z",
]
COMMENTS = ["# note", "# password: hunter6", "# hunter7", ""]
ODD = [
    *" \n:-#'\"[]{}\\\t=\r&*!|",
    "---\n",
    "\n---\n",
    "&x ",
    "*x",
    "on: 1\n",
    "yes: 1\n",
    "<<: {a: 1}\n",
    "\\/",
    "\\\n",
    "@a.b@",
]


def write_yaml(chance, indent=""):
    lines = []
    for name in chance.sample(NAMES, chance.randint(1, 3) if indent else 6):
        if chance.random() < 0.2:
            lines.append(chance.choice(["", indent]) + chance.choice(COMMENTS))
        if len(indent) < 5 and chance.random() < 0.45:
            lines += f"{indent}{name}:", *write_yaml(chance, indent + " " * chance.choice([1, 2, 2]))
        else:
            value = chance.choice(YAML_VALUES if chance.random() < 0.1 else VALUES)
            lines.append(f"{indent}{name}: {value}".replace("\n>", f"\n{indent}"))
    return lines


def write_properties(chance):
    lines = []
    for _ in range(14):
        name = ".".join(chance.sample(NAMES, chance.randint(1, 2))) + chance.choice(["", "", "", "[0]", "[1]"])
        lines += [chance.choice(COMMENTS)] * (chance.random() < 0.2)
        lines.append(name + chance.choice(["=", "=", "=", " = ", ": "]) + chance.choice(VALUES))
    return lines


def write_env(chance):
    values = [*(each.partition(" #")[0] for each in VALUES), '"a\nb=c"', "'x' # note"]
    lines = [f"{name.replace('-', '_')}={chance.choice(values)}" for name in chance.choices(NAMES, k=14)]
    return [chance.choice(COMMENTS) if chance.random() < 0.2 else each for each in lines]


def make_tree(chance, depth=0):
    if depth and (depth == 3 or chance.random() < 0.6):
        return chance.choice([*VALUES, 1, None, {}, ["a", "b"], [{"name": "token", "value": "z"}]])
    return {name: make_tree(chance, depth + 1) for name in chance.sample(NAMES, chance.randint(1, 4) if depth else 6)}


def write_json(chance):
    return [json.dumps(make_tree(chance), indent=chance.choice([None, 1, 2]), ensure_ascii=False)]


def write_toml(chance):
    lines = []
    for table in ("", *chance.sample(NAMES, 6)):
        lines += [chance.choice(["[{}]", "[{}]", "[[{}]]", "[{}.more]"]).format(table)] * bool(table)
        for name in chance.sample(NAMES, chance.randint(0, 3 if table else 1)):
            value = chance.choice([*map(json.dumps, VALUES), "1", '["a",\n "b"]', "1 # old: hunter5"])
            lines += [f"{name} = {value}", *[chance.choice(COMMENTS)] * (chance.random() < 0.2)]
    return lines


def write(chance, format):
    lines = WRITERS[format](chance)
    while format == "yaml" and chance.random() < 0.25:
        lines += "---", *[f"spring.profiles: {chance.choice('pq')}"] * (chance.random() < 0.8), *write_yaml(chance)
    text = chance.choice(
        ["", "", "", "\ufeff", "# head\n" * (format != "json"), "---\n" * (format == "yaml")]
    ) + "\n".join(lines)
    return (text + chance.choice(["\n", "\n", ""])).replace("\n", chance.choice(["\n", "\n", "\r\n"]))


WRITERS = {"yaml": write_yaml, "properties": write_properties, "env": write_env, "json": write_json, "toml": write_toml}


def mutate(chance, text):
    lines = text.split("\n")
    at, other = chance.randrange(len(lines)), chance.randrange(len(lines))
    match chance.randrange(6):
        case 0:
            del lines[at]
        case 1:
            lines.insert(other, lines[at])
        case 2:
            lines = lines[at:] + lines[:at]
        case 3:
            column = chance.choice([0, chance.randint(0, len(lines[at]))])
            lines[at] = lines[at][:column] + chance.choice(ODD) + lines[at][column:]
        case _:
            return text.replace(chance.choice(VALUES) or ": p", chance.choice(VALUES), 1)
    return "\n".join(lines)


def store(text, format):
    return messages.Stored(text.encode(), format, is_template=False, is_encrypted=False)


def ask(question):
    return msgspec.msgpack.decode(key_process._encode_answer(question))


def list_answers(seed, format, texts):
    chance = random.Random(seed)
    versions, about = [store(each, format) for each in texts], ("app", frozenset(["known-text-1"][: seed % 4 == 0]))
    listed = ask(messages.ListKeys(*about, versions[0], "", True, False))[1]
    keys = [each["key"] for each in listed["keys"]] if listed and listed["keys"] else ["a"]
    questions = [messages.NameChanges(*about, *versions[at : at + 2], 3) for at in (0, 1)]
    for key in ("", *chance.choices(keys, k=2), chance.choice(keys).upper()):
        reveals, edit = chance.random() < 0.3, KeyEdit(key, chance.choice([*VALUES, '["a", "c"]', None]))
        questions += [
            messages.TraceKeys(*about, versions, [(1, 2), (0, 1), (None, 0)], key, reveals),
            messages.ListKeys(*about, versions[0], key, reveals, False),
            messages.EditKeys(*about, versions[0], (), [edit], {}),
            messages.EditKeys(*about, versions[0], (), [], {}, [ItemEdit(key, "add", "z")]),
            messages.EditKeys(*about, versions[0], (), [KeyEdit(f"{key}.new".lstrip("."), "1")], {}),
            messages.CompareKeys(*about, versions[0], versions[2], [key]),
        ]
    yield from ((each, ask(each)) for each in questions)
    for each in texts:
        yield (
            each,
            find_verdict("" if format == "env" else format, "", each.encode()),
            read_secrets(each, format, about[1]),
        )


@pytest.mark.parametrize("format", WRITERS)
@pytest.mark.parametrize("count", [20, pytest.param(1500, marks=pytest.mark.slow)])
def test_pieces_give_the_answers_of_the_whole(format, count, monkeypatch):
    monkeypatch.setattr(pieces, "PIECE_CHARACTERS", 8)
    monkeypatch.setattr(pieces, "_GROWTH_MAX", 100)
    is_cut = Counter()
    for seed in range(count):
        chance = random.Random(seed)
        texts = [write(chance, format)]
        texts += [mutate(chance, texts[0])]
        texts += [mutate(chance, texts[1])]
        is_cut.update(bool(pieces.cut(each, format)) for each in texts)
        in_pieces = list(list_answers(seed, format, texts))
        forget_readings()
        with monkeypatch.context() as patch:
            patch.setattr(pieces, "CUT_CHARACTERS_MAX", 0)
            for whole, other in zip(list_answers(seed, format, texts), in_pieces, strict=True):
                assert whole == other, seed
        forget_readings()
    assert is_cut[True] > count


FILLING = "".join(f"filling-{number}: {number}\n" for number in range(200))


@pytest.mark.parametrize(
    ("first", "last"),
    [
        ("text: hunter2", "password: ${text}"),
        ("value: hunter2", "name: DB_PASSWORD"),
        ("a.name: token", "a.value: hunter2"),
        ("text: &text hunter2", "password: *text"),
        ("a: 'b", "c: hunter2'\npassword: ${a}"),
    ],
)
def test_secret_that_a_distant_line_gives_away_is_hidden(first, last):
    assert "hunter2" in hide(f"{first}\n{FILLING}other: hunter2\n", "yaml", "a")
    assert "hunter2" not in hide(f"{first}\n{FILLING}{last}\n", "yaml", "a")


def test_value_behind_an_option_is_hidden_at_any_cut():
    for number in range(60):
        text = FILLING.replace(f": {number}\n", ": --password\n").replace(f": {number + 1}\n", ": hunter2\n")
        assert "hunter2" not in hide(text, "yaml", "a")


@pytest.mark.parametrize(
    ("first", "last"), [("a: 1", "a: 2"), ("on: 1", "yes: 2"), ("a: 1", "'a': 2"), ("1: a", "0x1: b")]
)
def test_key_that_is_repeated_far_away_is_invalid(first, last):
    assert "is repeated" in find_verdict("yaml", "", f"{first}\n{FILLING}{last}\n".encode())[1]


def test_pieces_with_the_same_key_that_change_places_change_that_key():
    first, one, other, *rest = (each.text for each in pieces.cut(FILLING.replace(": ", "="), "properties"))
    one, other = f"{one}a: 1\n", f"{other}a: 2\n"
    versions = [store("".join([first, *each, *rest]), "properties") for each in ([one, other], [other, one])]
    ((change,),) = ask(messages.TraceKeys("a", frozenset(), versions, [(0, 1)], "", False))[1]["changes"]
    assert (change["key"], change["after"]["value"]) == ("a", "1")


def test_key_keeps_the_profile_that_a_distant_line_names():
    version = store(f"a: 1\n---\n{FILLING}a: 2\n{FILLING.replace('fill', 'pad')}spring.profiles: p\n", "yaml")
    assert ask(messages.ListKeys("a", frozenset(), version, "a", False, False))[1]["keys"][0]["value"] == "1"


def test_comment_before_a_document_has_the_same_place_in_pieces(monkeypatch):
    text = f"{FILLING}db:\n  a: 1\n  # password: hunter2\n---\n{FILLING}"
    (in_pieces,) = read_secrets(text, "yaml")
    forget_readings()
    monkeypatch.setattr(pieces, "CUT_CHARACTERS_MAX", 0)
    assert read_secrets(text, "yaml") == [in_pieces]


def write_long(format, sections_count, version):
    sections = {
        f"s{at}": {"size": at, "password": "hunter2" if at % 9 == 0 else "", "url": "http://a"}
        for at in range(sections_count)
    }
    sections["s9"]["size"] = version
    if format == "json":
        return json.dumps({"app": sections})
    head, line = {
        "yaml": ("  {0}:\n", "    {1}: {2}\n"),
        "toml": ("[{0}]\n", "{1} = {2!r}\n"),
        "properties": ("", "app.{0}.{1}={2}\n"),
        "env": ("", "app.{0}.{1}={2}\n"),
    }[format]
    texts = (
        head.format(name) + "".join(line.format(name, *it) for it in each.items()) for name, each in sections.items()
    )
    return "app:\n" * (format == "yaml") + "".join(texts)


def edit_size(format, old, new):
    key = "s9.size" if format == "toml" else "app.s9.size"
    return ask(messages.EditKeys("a", frozenset(), store(old, format), (), [KeyEdit(key, "7")], {}))[1]["changes"]


def name_changes(format, old, new):
    versions = [store(old, format), store(new, format)]
    return ask(messages.NameChanges("a", frozenset(), *versions, 5))[1]["count"] == 1


def mask_both(format, old, new):
    return "hunter" not in "".join(hide_pair(old, new, format, "a"))


def validate(format, old, new):
    return find_verdict(format, "", new.encode()) == ("fits", "")


@pytest.mark.parametrize(
    ("work", "format"),
    [
        (validate, "yaml"),
        *((work, format) for work in (name_changes, mask_both) for format in WRITERS),
        *((edit_size, format) for format in WRITERS if format != "env"),
    ],
)
def test_later_version_costs_a_fraction_of_the_first(work, format):
    versions = [write_long(format, 500, number) for number in range(4)]
    with pytest.raises(AssertionError, match="more than"):
        within_steps(100_000, work, format, *versions[:2])
    assert work(format, *versions[:2])
    assert within_steps(100_000, work, format, *versions[2:])


@pytest.mark.parametrize("work", [validate, mask_both])
def test_small_content_is_parsed_in_one_go(work, monkeypatch):
    texts, parse_natively = [], yaml_native.parse
    monkeypatch.setattr(yaml_native, "parse", lambda text, spend: texts.append(text) or parse_natively(text, spend))
    text = write_long("yaml", 30, 0)
    assert work("yaml", text, text)
    assert (len(text) > 1500, texts) == (True, [text])


@pytest.mark.parametrize("format", WRITERS)
def test_new_value_is_named_from_one_reading_of_its_piece(format, monkeypatch):
    versions, texts, read = [write_long(format, 100, number) for number in range(3)], [], focus.read_outline
    assert name_changes(format, *versions[:2])
    for module in (focus, content):
        monkeypatch.setattr(module, "read_outline", lambda stored, *rest: texts.append(stored) or read(stored, *rest))
    assert name_changes(format, *versions[1:])
    assert [len(each.content) < 1000 for each in texts] == [True]


@pytest.mark.parametrize("secret", ["filling-150", "section-1"])
def test_name_of_a_new_value_hides_a_known_secret(secret):
    old = "section-1:\n" + FILLING.replace("filling", "  filling")
    versions = [store(each, "yaml") for each in (old, old.replace(": 150", ": 0"))]
    (name,) = ask(messages.NameChanges("a", frozenset([secret]), *versions, 5))[1]["keys"]
    assert name == "section-1.filling-150".replace(secret, "******")


def test_edit_of_a_content_without_pieces_reads_each_version_once(monkeypatch):
    texts, read = [], content.read_outline
    monkeypatch.setattr(content, "read_outline", lambda stored, *rest: texts.append(stored) or read(stored, *rest))
    text = f"a: &a 1\nb: *a\n{FILLING}"
    for value in "78":
        question = messages.EditKeys("a", frozenset(), store(text, "yaml"), (), [KeyEdit("filling-1", value)], {})
        text = ask(question)[1]["content"]
    assert len(texts) == 3


def test_typed_settings_do_not_parse_ordinary_yaml_in_python(monkeypatch):
    monkeypatch.delattr(yaml_syntax, "parse_like_spring")
    assert len(parse(FILLING, "yaml", Budget())[0]) == 200


def test_memo_keeps_the_last_results_within_its_budget():
    memo, computed = Memo(100_000), []
    for key in [*(each for number in range(30) for each in (number, "often")), 29, 0, "huge", "huge", "often"]:
        memo.find(key, lambda key=key: computed.append(key) or key, lambda it: 100_000 if it == "huge" else 10_000)
    assert computed == [0, "often", *range(1, 30), 0, "huge", "huge"]
