"""A published content cannot make the client read local files, hang, or run out of memory."""

import enum
import json
import re
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import pydantic
import pytest
from pydantic_settings import BaseSettings

from nacos_core.formats.binding import budget
from support.settings import build, declare, refuse
from support.work import within_steps


@dataclass
class Shop:
    name: str = ""
    tags: list[str] = field(default_factory=list)
    free: Any = None


def double(count: int, last: str, name: str = "name") -> str:
    lines = [f"a{number}=${{a{number + 1}}}${{a{number + 1}}}" for number in range(count)]
    return "\n".join([f"{name}=${{a0}}", *lines, f"a{count}={last}"])


def multiply(count: int, first: str) -> str:
    return f"a0: &a0 {first}\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(count))


WORK_MAX = 30_000
"""A small budget makes the same rules cheap to test."""
LARGE = "too large for typed settings"
CONTENTS = {
    "circle": ("a.yaml", "name: ${a}\na: ${b:x}\nb: ${name}", "cannot resolve name: .* in a circle"),
    "doubling": ("a.properties", double(40, "x"), "expand to more than"),
    "chain": ("a.properties", double(60, ""), "nested in more than 50 levels"),
    "defaults": ("a.properties", "name=" + "${a:" * 60 + "}" * 60, "nested in more than 50 levels"),
    "commas": ("a.properties", double(20, ",", "tags"), LARGE),
    "aliases": ("a.yaml", multiply(40, "x"), "once its aliases are expanded"),
    "own alias": ("a.yaml", "a: &a [*a]", "an alias is within its own anchor"),
    "long alias": ("a.yaml", multiply(15, "x" * 5000), LARGE),
    "deep aliases": ("a.yaml", multiply(15, "x"), LARGE),
    "long name": ("a.properties", "a" * 50_000 + "[]=" + "," * 50_000, LARGE),
    "long key": ("a.json", json.dumps({"a" * 50_000: [0] * 5000}), LARGE),
    "deep name": ("a.properties", "a." * 100_000 + "a=1", "more than 100 levels"),
    "base 60": ("a.yaml", "name: !!int " + "1:" * 1000 + "1", "does not fit its tag"),
    "parentheses": ("a.properties", "spring.config.activate.on-profile=" + "(" * 2000 + "a", "malformed expression"),
    "dotted key": ("a.toml", "a." * 1000 + "a=1", "more than 100 names in a dotted key"),
}


@pytest.mark.parametrize("case", CONTENTS)
def test_content_beyond_a_limit_is_refused_quickly(case, monkeypatch) -> None:
    monkeypatch.setattr(budget, "WORK_MAX", WORK_MAX)
    name, content, problem = CONTENTS[case]
    build({"a.yaml": "name: a"}, Shop)  # imports the parser
    text = within_steps(1_000_000, lambda: refuse({name: content}, Shop, spring=True))
    assert re.search(problem, text)


SHAPES = {
    "list": ("a.json", '{"free": [%s0]}', "0,"),
    "repeated number": ("a.json", '{%s"a": 1}', '"a": 1.5,'),
    "deep lists": ("a.json", '{"free": [%s0]}', "[" * 30 + "]" * 30 + ","),
    "lines": ("a.properties", "%s", "\n"),
    "escapes": ("a.properties", "name=%s", "\\t"),
    "documents": ("a.properties", "%s", "name=1\n#---\n"),
    "items": ("a.properties", "tags=%s", "a,"),
    "remarks": ("a.properties", "%s", "free" + ".a$" * 30 + "=1\n"),
    "placeholders": ("a.properties", "a=1\nname=%s", "${a}"),
    "nested braces": ("a.properties", "name=" + "${a:" * 10 + "%s" + "}" * 10, "{}"),
    "conditions": ("a.properties", "%s", "spring.config.activate.on-profile=a\n#---\n"),
    "expression": ("a.properties", "spring.config.activate.on-profile=%sa", "a|"),
    "tokens": ("a.yaml", "free: [%s]", "1,"),
    "words": ("a.yaml", "name: %s", "a "),
    "merges": ("a.yaml", "x: &x {a: 1, b: 1, c: 1, d: 1, e: 1}\nfree: {<<: [%s]}", "*x,"),
    "second parser": ("a.yaml", 'name: "\\/"\nfree: [%s]', "1,"),
    "tables": ("a.toml", "%s", "[[free]]\n"),
    "text": ("a.toml", 'name = "%s"', "a" * 10),
}
"""The name, the frame and the repeated part of each content."""


@pytest.mark.thorough
@pytest.mark.parametrize("case", SHAPES)
def test_work_stays_within_the_budget_at_any_size(case, monkeypatch) -> None:
    monkeypatch.setattr(budget, "WORK_MAX", WORK_MAX // 5)
    name, frame, part = SHAPES[case]
    assert isinstance(build({name: frame % part}, Shop, spring=True), Shop)
    for count in (4**each for each in range(1, 9)):
        result = within_steps(30 * budget.WORK_MAX, partial(build, {name: frame % (part * count)}, Shop, spring=True))
    assert LARGE in result.reason


@pytest.mark.parametrize("name", ["a.json", "a.yaml", "a.toml", "a.properties"])
def test_huge_content_is_refused_before_it_is_parsed(name) -> None:
    build({name: ""}, Shop)  # imports the parser
    assert LARGE in within_steps(5000, refuse, {name: "[1,\n" * 1_000_000}, Shop)


@pytest.mark.sweep(2)
@pytest.mark.parametrize("line", ["free.a=1\nfree.a.b={0}", "free.k{0}.a=1", "tags[{0}]=a", "name={0}\n#---", "k{0}=1"])
@pytest.mark.thorough
def test_work_grows_linearly(line) -> None:
    content = "\n".join(line.format(number) for number in range(500))
    assert isinstance(within_steps(625_000, lambda: build({"a.properties": content}, Shop, spring=True)), Shop)


def test_deepest_name_fits_the_stack() -> None:
    value = build({"a.properties": "free" + ".a" * 99 + "=${a0}\n" + double(45, "")}, Shop, spring=True)
    assert str(value.free).count("{") == 99


def test_exception_during_a_conversion_is_a_refusal() -> None:
    class Level(enum.Enum):
        LOW = 1

        @classmethod
        def _missing_(cls, value: object) -> None:
            raise KeyError

    assert "its class raises KeyError" in refuse({"a.yaml": "level: x"}, declare("dataclass", {"level": Level}))


@pytest.mark.parametrize("spring", [False, True])
@pytest.mark.parametrize("extra", ["forbid", "ignore", "allow"])
@pytest.mark.parametrize("key", ["_env_file", "[_env_file]", "$_env_file", "_secrets_dir"])
def test_content_sets_no_option_of_pydantic_settings(key, extra, spring, tmp_path, caplog) -> None:
    class Settings(BaseSettings, extra=extra):
        local_token: str = "default"

    class Outer(pydantic.BaseModel):
        parts: list[Settings | dict[int, int]]

    (tmp_path / "local_token").write_text("LOCAL_TOKEN=read")
    options = {key: str(tmp_path if key == "_secrets_dir" else tmp_path / "local_token")}
    assert build({"a.json": json.dumps(options)}, Settings, spring=spring).local_token == "default"
    is_kept = extra == "allow" and not spring and not key.startswith("_")  # as an extra field with that name
    assert is_kept or key.strip("[]") in caplog.text
    assert "read" not in repr(build({"a.json": json.dumps({"parts": [options]})}, Outer, spring=spring))


def test_imports_and_placeholders_read_no_file(tmp_path) -> None:
    (local := tmp_path / "local.properties").write_text("name=read")
    content = {"spring.config.import": f"file:{local}", "tags": [f"${{file:{local}}}"]}
    assert build({"a.json": json.dumps(content)}, Shop, spring=True) == Shop(tags=[str(local)])
