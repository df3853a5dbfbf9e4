"""A content that is read in pieces gives the answers of a whole reading, and a version costs only its new pieces."""

import random
from collections import Counter

import msgspec
import pytest

from nacos_core.formats import pieces
from nacos_core.formats.keys import key_process, messages
from nacos_core.formats.masking.secret_values import read_secrets
from nacos_core.formats.validation.schema_process import find_verdict
from nacos_core.results.keys import ItemEdit, KeyEdit
from support.readings import forget_readings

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
    *("password", "token", "key", "name", "value", "auth", "args", "a-very-long-name-for-one-key", "secrets"),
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


def write(chance, format):
    lines = WRITERS[format](chance)
    while format == "yaml" and chance.random() < 0.25:
        lines += "---", *[f"spring.profiles: {chance.choice('pq')}"] * (chance.random() < 0.8), *write_yaml(chance)
    text = chance.choice(["", "", "", "\ufeff", "# head\n", "---\n" * (format == "yaml")]) + "\n".join(lines)
    return (text + chance.choice(["\n", "\n", ""])).replace("\n", chance.choice(["\n", "\n", "\r\n"]))


WRITERS = {"yaml": write_yaml, "properties": write_properties}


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
    questions = []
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
        yield each, find_verdict(format, "", each.encode()), read_secrets(each, format, about[1])


@pytest.mark.parametrize("format", WRITERS)
@pytest.mark.parametrize("count", [40, pytest.param(1500, marks=pytest.mark.slow)])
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
    assert is_cut[True] > is_cut[False]
