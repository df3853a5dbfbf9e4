"""After a key is set or removed, the loaders of Spring find exactly that difference, and its binder the new value.

``NACOS_TEST_FILES`` may name a folder with further YAML, properties and JSON, such as the files of public projects.
"""

import os
import random
import re
from collections import Counter
from pathlib import Path
from typing import NamedTuple

import pytest

from harness import run
from nacos_core.formats.content_types import type_of_name
from nacos_core.formats.keys.content import KeyedContent
from nacos_core.formats.keys.editing import edit_keys
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent
from nacos_core.results.keys import ItemEdit, KeyEdit
from support.templates import WORDS
from test_spring_values import LOOKS_TYPED, spring

pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(1200)]

LOADERS = {"yaml": ("boot",), "properties": ("boot", "alibaba"), "json": ("alibaba",)}
TEXTS = [*WORDS, *LOOKS_TYPED, "007", "no", "a: b", "#x", "中文", "two\nlines\n", " padded ", "30s", "10.0.0.1"]
FILES = {
    "a.yaml": "# shop\nserver: {port: 80, name: 'a'}\ndb:\n  pool: 5 # why\n  url: \"x\"\n  hosts:\n  - a\n  - b\n"
    "text: |\n  one\n  two\nlog.level:\n  com.shop: info\nempty:\n"
    "---\nspring.config.activate.on-profile: p\ndb.pool: 9\n",
    "a.properties": "# shop\r\nport = 80\r\ndb.url:x,\\\r\n  y\r\nhosts[0]=a\r\nflag\r\nhosts[1]=b\r\n",
    "a.json": '{\n  "server": {"port": 80},\n  "db": {\n    "url": "x",\n    "hosts": ["a", "b"]\n  }\n}\n',
}


class Case(NamedTuple):
    file: str
    format: str
    name: str
    text: str | None
    before: str
    after: str


def read_files():
    files = {f"{number}/{name}": text for name, text in FILES.items() for number in range(40)}
    if folder := os.environ.get("NACOS_TEST_FILES"):
        for path in sorted(Path(folder).rglob("*")):
            if path.is_file() and type_of_name(path.name) in LOADERS:
                files[str(path)] = path.read_bytes().decode(errors="replace")
    return files


def choose_edits(chance, content):
    for _ in range(6 if content.settings else 0):
        setting, text = chance.choice(list(content.settings.values())), chance.choice(TEXTS)
        sibling = setting.name[: setting.name.rfind(".") + 1] + chance.choice(["fresh", "fresh.deep-er"])
        profiles = setting.key.removeprefix(setting.name)
        name, text = chance.choice([(setting.name, text), (sibling, text), (setting.name, None)])
        yield name, KeyEdit(name + profiles, text, "text")


def make_cases(refusals):
    chance = random.Random(1)
    for file, text in read_files().items():
        format = type_of_name(file)
        try:
            content = KeyedContent(StoredContent(text, format), format)
        except Uncertain:
            refusals["unreadable file"] += 1
            continue
        for name, edit in choose_edits(chance, content):
            try:
                edited = edit_keys(content, [edit])
            except Uncertain as error:
                refusals[" ".join(str(error).split()[-6:])] += 1
                continue
            yield Case(file, format, name, edit.value, text, edited.content.stored.content)


def choose_loaders(case):
    """Spring Boot reads properties as Latin-1, so a file whose values have other letters is not meant for it."""
    lines = [each for each in case.before.splitlines() if not each.lstrip().startswith(("#", "!"))]
    return ("alibaba",) if case.format == "properties" and not "".join(lines).isascii() else LOADERS[case.format]


def relax(name):
    """Spring puts keys that are no texts in brackets, and calls the key ``on`` true."""
    return re.sub(r"\bon\b(?!-)", "true", re.sub(r"[.\[\]]+", ".", name).strip("."))


def parse(line):
    words = [bytes.fromhex(each).decode() for each in line.split(",")] if line else []
    return Counter(zip(map(relax, words[::2]), words[1::2], strict=True))


def is_exact(case, before, after):
    name = relax(case.name)

    def is_own(other):
        return other == name or other.startswith(f"{name}.")

    if case.text is None:  # Spring Cloud Alibaba lists no empty collection, so nothing may seem to go
        return not after - before and all(is_own(other) for other, _ in before - after)
    lost = [other for other, text in before - after if not is_own(other) and not (name.startswith(other) and not text)]
    return (name, case.text) in after and set(after - before) <= {(name, case.text)} and not lost


def test_loaders_find_exactly_the_edit(command_of, tmp_path):
    refusals = Counter()
    cases = [(loader, case) for case in make_cases(refusals) for loader in choose_loaders(case)]
    contents = sorted({(loader, case.format, text) for loader, case in cases for text in (case.before, case.after)})
    lines = (f"{loader},{format},{(text or ' ').encode().hex()}\n" for loader, format, text in contents)
    (tmp_path / "contents").write_text("".join(lines))
    run([*command_of(spring("boot3", "Loaders")), "contents", "results"], tmp_path)
    read = dict(zip(contents, map(parse, (tmp_path / "results").read_text().splitlines()), strict=True))

    wrong, checked = [], []
    for loader, case in cases:
        before, after = (read[loader, case.format, text] for text in (case.before, case.after))
        if any(name == "error" and "Exception" in text for name, text in before):
            refusals["Spring refuses the file"] += 1
            continue
        checked.append(case.file)
        if not is_exact(case, before, after):
            wrong.append((loader, case.file, case.name, case.text, list(before - after)[:3], list(after - before)[:3]))
    print(f"{len(checked)} edits of {len(set(checked))} files; not checked: {refusals.most_common()}", *wrong, sep="\n")
    assert wrong[:3] == [], f"{len(wrong)} of {len(checked)}"
    assert len(checked) > 3 * refusals.total()


LEVELS = "logging:\n  level:\n    root: info\n"
BOUND = [
    *(("yaml", "a: True", [KeyEdit("a", each)], "boolean", "a", ["false"]) for each in ("False", "no", "OFF", "0")),
    ("yaml", "a: on", [KeyEdit("a", "off")], "boolean", "a", ["false"]),
    ("json", '{"a": true}', [KeyEdit("a", "off")], "boolean", "a", ["false"]),
    ("properties", "a=true", [KeyEdit("a", "off")], "boolean", "a", ["false"]),
    ("yaml", "a: 0.5", [KeyEdit("a", "1e-4")], "number", "a", ["0.00010"]),
    ("json", '{"a": 1}', [KeyEdit("a", "9" * 19)], "number", "a", ["9" * 19]),
    ("yaml", "a: 1", [KeyEdit("b", "1234567890123456789")], "number", "b", ["1234567890123456789"]),
    ("yaml", "a: 1.9", [KeyEdit("a", "1.10")], "text", "a", ["1.1"]),  # as the warning says
    ("yaml", "a: 1.9", [KeyEdit("a", "1.10", "text")], "text", "a", ["1.10"]),
    ("yaml", "db:\n  min-idle: 1", [KeyEdit("db.minIdle", "7")], "number", "db.min-idle", ["7"]),
    ("properties", "db.minIdle=1", [KeyEdit("db.min_idle", "7")], "number", "db.min-idle", ["7"]),
    ("yaml", 'm:\n  "[a-b]": x', [KeyEdit("m[aB]", "z")], "map", "m", ["a-b", "x", "aB", "z"]),
    *(
        (
            *("yaml", LEVELS, [KeyEdit(f"logging.level.{one}", "warn"), KeyEdit(f"logging.level.{other}", "off")]),
            *("map", "logging.level", ["root", "info", one, "warn", other, "off"]),
        )
        for one, other in (("com.shop", "com.shop.db"), ("com.shop.db", "com.shop"), ("com.Cart", "com.cart"))
    ),
    ("yaml", "l:\n- a # x\n- b", [ItemEdit("l", "add", "no"), ItemEdit("l", "remove", "b")], "list", "l", ["a", "no"]),
    ("properties", "l[0]=a\nl[1]=b\nl[2]=c", [ItemEdit("l", "remove", "a")], "list", "l", ["b", "c"]),
    ("properties", "l[0]=a", [ItemEdit("l", "remove", "a")], "list", "l", []),
]
"""A format, a content and its edits; then the type and the name of a field, and the texts that it must get."""


def test_binder_gives_a_field_the_intended_value(command_of, tmp_path):
    lines = []
    for format, before, changes, type, name, _ in BOUND:
        edits, items = ([each for each in changes if isinstance(each, kind)] for kind in (KeyEdit, ItemEdit))
        after = edit_keys(KeyedContent(StoredContent(before, format), format), edits, items).content.stored.content
        lines.append(f"{format},{type},{name.encode().hex()},{after.encode().hex()}\n")
    (tmp_path / "contents").write_text("".join(lines))
    run([*command_of(spring("boot3", "Bound")), "contents", "results"], tmp_path)
    results = (tmp_path / "results").read_text().splitlines()
    bound = [[bytes.fromhex(each).decode() for each in line.split(",")[:-1]] for line in results]
    assert bound == [case[-1] for case in BOUND]
