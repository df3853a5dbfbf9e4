"""Validation of contents against their type, without delaying other requests."""

import json
import logging
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import trio
from hypothesis import given
from hypothesis import strategies as st

from nacos_core.common.strictness import Strictness
from nacos_core.errors import ConfigRefused, Overloaded, SettingsError
from nacos_core.formats.validation import schema_process
from nacos_core.formats.validation.schema import SLOW_BYTES_MAX
from nacos_core.node import Node, run_node
from nacos_core.node.runtime import Runtime
from nacos_core.settings import Settings, load

RIGHT = {
    "json": ['{"a": [1, "ü", null]}', "1", "[" * 500 + "]" * 500],
    "xml": ["<a b='c'><d/>ü</a>", '<?xml version="1.0"?><!DOCTYPE a><a/>', "<a>" * 50_000 + "</a>" * 50_000],
    "toml": ["a = 1\n[b]\nc = 'd'\n", "a" + ".a" * 90 + " = 1", f'a = "{"a b. " * 500}"'],
    "properties": ["# C:\\u\na=\\u00fc\nb = \\\\uxyz\nc", "! C:\\u"],
    "yaml": ["a: 1\nb:\n- c\n", "a: &x 1\nb: *x\n---\nsecond: !!str true\n", "plain", "[" * 50 + "]" * 50],
}
WRONG = {
    "json": ['{"a": }', '{"a": 1', "{'a': 1}", "[" * 100_000],
    "xml": ["<a>", "<a></b>", "text", "<!DOCTYPE a [<!ENTITY x 'y'>]><a>&x;</a>"],
    "toml": [
        "a = ",
        "a = 1\na = 2",
        "= 1",
        "a = " + "[" * 10_000,
        "a." * 6000 + "a=1",
        "['a' . " + "b . " * 200 + "c]",
    ],
    "properties": ["a=\\u12", "ok=1\nb=\\\\\\uxyz"],
    "yaml": ["a: b: c", "a: [1", "- a\nb: c", "a: *x", "a: &x 1\n---\nb: *x", "a: '", "[" * 60_000, "- " * 60_000],
}


def cases(table: dict[str, list[str]]) -> list[Any]:
    return [pytest.param(type, each, id=f"{type}-{each[:20]!a}") for type, all in table.items() for each in all]


@pytest.mark.parametrize(("type", "content"), cases(RIGHT))
def test_valid_content_passes(type: str, content: str) -> None:
    assert schema_process.find_verdict(type, "", content.encode()) == ("fits", "")


@pytest.mark.parametrize(("type", "content"), cases(WRONG))
def test_invalid_content_is_refused_with_the_reason(type: str, content: str) -> None:
    verdict, why = schema_process.find_verdict(type, "", content.encode())
    assert verdict == "type"
    assert 0 < len(why) < 400


@given(st.text(), st.sampled_from(sorted(RIGHT)))
def test_any_text_gets_a_verdict(content: str, type: str) -> None:
    assert schema_process.find_verdict(type, "", content.encode(errors="replace"))[0] in ("fits", "type")


@pytest.mark.parametrize(
    ("type", "content", "line"),
    [
        ("yaml", "a: 1\npassword: *Hunter2", 2),
        ("yaml", "a: 1\npassword: !Hunter2", 2),
        ("yaml", "a: 1\npassword: !Hunter2!x", 2),
        ("yaml", "Hunter2: 1\nHunter2: 2", 2),
        ("toml", "[Hunter2]\n[Hunter2]", 2),
        ("toml", "a = 1\nb = {Hunter2 = 1, Hunter2 = 2}", 2),
        ("toml", "Hunter2 = {}\nHunter2.b = 1", 2),
        ("json", '{\n"ü": 1,\n"password": Hunter2}', 3),
        ("xml", "<!DOCTYPE a [\n<!ENTITY Hunter2 'y'>]><a/>", 2),
        ("xml", "<a>\n&Hunter2;</a>", 2),
        ("properties", "a=1\r\npassword=\\uHunter2", 2),
    ],
)
@pytest.mark.parametrize("schema", ["", "{}"])
def test_syntax_error_names_the_line_and_quotes_nothing(type: str, content: str, line: int, schema: str) -> None:
    verdict, why = schema_process.find_verdict(type, schema, content.encode())
    assert (verdict, f"at line {line}" in why, "unter" in why) == ("type", True, False), why


@pytest.mark.parametrize(
    ("rule", "why"),
    [
        ({"additionalProperties": False, "properties": {"a": {}}}, "the schema does not allow this property"),
        ({"unevaluatedProperties": False}, "the schema does not allow this property"),
        ({"propertyNames": {"maxLength": 3}}, "the schema does not allow this name"),
        ({"additionalProperties": {"type": "boolean"}}, 'value is not of type "boolean"'),
    ],
)
@pytest.mark.parametrize(
    ("type", "content"),
    [("yaml", "db:\n  {password:Hunter2}"), ("json", '{"db":\n{"Hunter2": 1}}'), ("toml", "[db]\nHunter2 = 1")],
)
def test_schema_error_withholds_names_that_the_schema_lacks(type: str, content: str, rule: object, why: str) -> None:
    schema = json.dumps({"properties": {"db": rule}})
    assert schema_process.find_verdict(type, schema, content.encode()) == ("content", f"at /db/*: {why} (see line 2)")


@pytest.mark.parametrize(
    "rule",
    [
        *({name: False} for name in ("items", "unevaluatedItems", "contains", "additionalProperties")),
        *({name: [{"type": "null"}]} for name in ("anyOf", "oneOf", "allOf", "enum")),
        *({"not": {}}, {"const": 1}, {"uniqueItems": True}, {"maxItems": 0}, {"maxProperties": 0}, {"maximum": 1}),
        *(
            {"pattern": "^a"},
            {"format": "email"},
            {"contentEncoding": "base64"},
            {"items": [], "additionalItems": False},
        ),
        {"contentMediaType": "application/json"},
    ],
    ids=str,
)
@pytest.mark.parametrize("draft", ["http://json-schema.org/draft-07/schema#", ""])
def test_no_keyword_of_a_schema_quotes_the_content(rule: dict[str, object], draft: str) -> None:
    schema = json.dumps(rule | ({"$schema": draft} if draft else {}))
    for content in ('"7777!"', "7777", '["7777", "7777"]', '{"7777": "7777"}', '{"7777": 7777e7777}'):
        assert "7777" not in schema_process.find_verdict("json", schema, content.encode())[1]


@asynccontextmanager
async def a_node(strictness: Strictness, **runtime: Any) -> AsyncIterator[Node]:
    settings = Settings(port=None, data=None, config_validation=strictness)
    async with run_node(settings, runtime=Runtime(**runtime)) as node:
        yield node


@pytest.mark.thorough
async def test_strict_node_refuses_invalid_content_and_keeps_the_old_one() -> None:
    async with a_node(Strictness.ERROR) as node:
        await node.config.publish("a.json", "{}", type="json")
        for content in ("{", "[" * 100_000):
            with pytest.raises(ConfigRefused, match=r"^content is not json: .+ \(in DEFAULT_GROUP/a.json\)$"):
                await node.config.publish("a.json", content, type="json")
        with pytest.raises(ConfigRefused, match=r"^content is not yaml: it is nested too deeply"):
            await node.config.publish("a.yaml", "[" * 60_000, type="yaml")
        found = node.config.get("a.json")
        assert found is not None
        assert found.content == b"{}"
        await node.config.publish("a.txt", "{", type="text")
        await node.config.publish("a.html", "<a>", type="html")


async def test_warning_node_publishes_invalid_content_and_logs_it(caplog: pytest.LogCaptureFixture) -> None:
    async with a_node(Strictness.WARN) as node:
        await node.config.publish("a", "{", type="json")
        assert caplog.record_tuples == [
            (
                "nacos_core.features.config.tasks.validation",
                logging.WARNING,
                "validation failed: content is not json: Input data was truncated (in DEFAULT_GROUP/a) "
                "config=public/DEFAULT_GROUP/a",
            )
        ]


async def test_repeated_key_is_refused_with_both_lines() -> None:
    async with a_node(Strictness.ERROR) as node:
        with pytest.raises(ConfigRefused, match=r"the key of line 1 is repeated, at line 4, column 1 \(in "):
            await node.config.publish("a", "db:\n  host: a\nthreads: 4\ndb:\n  port: 5\n", type="yaml")


@pytest.mark.parametrize(
    ("type", "content", "why"),
    [
        ("yaml", "".join(f"key{number}: {'x' * 300}\n" for number in range(1000)) + "broken: [1", "a closing bracket"),
        ("toml", f"a = '{'x' * 300_000}'\na = 1", "Cannot overwrite a value"),
        ("json", f'{{"a": "{"x" * 1_100_000}", "a": 1}}', "a key is repeated"),
        ("yaml", "a: b" + " " * SLOW_BYTES_MAX, "cannot be checked as yaml: .* the limit for yaml is 3145728"),
    ],
    ids=["yaml", "toml", "json", "beyond the limit"],
)
async def test_long_content_is_never_published_unchecked(type: str, content: str, why: str) -> None:
    async with a_node(Strictness.ERROR) as node:
        with pytest.raises(ConfigRefused, match=why):
            await node.config.publish("a", content, type=type)


async def no_process(*_: object, **__: object) -> trio.Process:
    raise AssertionError("nothing is checked")


async def test_without_validation_nothing_is_started() -> None:
    async with a_node(Strictness.OFF, open_process=no_process) as node:
        await node.config.publish("a", "{", type="json")
        await node.config.publish("b", "[" * 60_000, type="yaml")


async def test_small_content_does_not_wait_for_a_long_check(monkeypatch: pytest.MonkeyPatch) -> None:
    """The process for large contents never answers here."""
    monkeypatch.setattr("nacos_core.features.config.tasks.verdicts.CHECKS_WAITING_BYTES_MAX", 50_000)
    started: list[trio.Process] = []

    async def open_process(command: list[str], **options: Any) -> trio.Process:
        if not started:
            command = [sys.executable, "-c", "import time; time.sleep(600)"]
        started.append(await trio.lowlevel.open_process(command, **options))
        return started[-1]

    long = "a: " + "x" * 30_000
    async with a_node(Strictness.ERROR, open_process=open_process) as node, trio.open_nursery() as nursery:
        nursery.start_soon(lambda: node.config.publish("long", long, type="yaml"))
        while not started:  # noqa: ASYNC110 - there is no event for it
            await trio.sleep(0.001)
        for number in range(3):
            await node.config.publish("small", f"a: {number}", type="yaml")
        assert node.config.get("long") is None
        with pytest.raises(Overloaded, match="too many contents wait to be checked"):
            await node.config.publish("more", f"{long}x", type="yaml")
        nursery.cancel_scope.cancel()


def test_strictness_is_a_setting() -> None:
    assert load({}, {}).config_validation is Strictness.OFF
    assert load({"config_validation": "Error"}, {}).config_validation is Strictness.ERROR
    assert load({}, {"NACOS_CORE_CONFIG_VALIDATION": "warn"}).config_validation is Strictness.WARN
    with pytest.raises(SettingsError, match="--config-validation = 'on': must be one of off, warn, error"):
        load({"config_validation": "on"}, {})
