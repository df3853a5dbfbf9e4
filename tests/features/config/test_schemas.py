"""Validation of contents against the JSON Schema of their configuration, in a separate process."""

import json
import os
import signal
import socket
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import trio

from nacos_core import _core
from nacos_core.common.strictness import Strictness
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.errors import ConfigRefused, NacosCoreError, NotReady, Overloaded
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.tasks.validation import CHECKS_WAITING_COUNT_MAX, ContentValidator, SchemaProcess
from nacos_core.formats.validation.schema import SCHEMA_FAST_BYTES_MAX, SCHEMA_SLOW_BYTES_MAX, Subject, ValidationResult
from nacos_core.node import Node, run_node
from nacos_core.node.features import make_state_machine
from nacos_core.node.runtime import Runtime
from nacos_core.replication.commands import Command
from nacos_core.server.steps import Write
from nacos_core.settings import Settings
from nacos_core.system.services import OpenProcess
from support.skipping_nodes import Machine, on_machine

PORT = json.dumps(
    {"type": "object", "properties": {"port": {"type": "integer", "maximum": 65535}}, "required": ["port"]}
)


def branching(keyword: str, depth: int = 60) -> str:
    """Build a schema in which each level refers to the next one twice."""
    levels: dict[str, Any] = {str(level): {keyword: [{"$ref": f"#/$defs/{level + 1}"}] * 2} for level in range(depth)}
    return json.dumps({"$ref": "#/$defs/0", "$defs": levels | {str(depth): {"maximum": 1}}})


def going_deep() -> str:
    """Build a schema in which each level of a document needs another 600 levels."""
    levels: dict[str, Any] = {
        str(level): {"anyOf": [{"const": level}, {"$ref": f"#/$defs/{level + 1}"}]} for level in range(600)
    }
    levels["600"] = {"items": {"$ref": "#/$defs/0"}}
    return json.dumps({"$ref": "#/$defs/0", "$defs": levels}, separators=(",", ":"))


DEEP = "[" * 240 + "]" * 240
LAUGHS = "a0: &a0 [1, 1, 1, 1, 1, 1, 1, 1, 1, 1]\n" + "".join(
    f"a{level}: &a{level} [{', '.join([f'*a{level - 1}'] * 10)}]\n" for level in range(1, 12)
)
UNIQUE = '{"properties": {"b": {"uniqueItems": true}}}'
HEAVY = f"a: &a {'x' * 120_000}\nb: [{', '.join(['*a'] * 20_000)}]"
"""Comparing the values expands every alias to 120,000 characters."""
ON_LINUX = pytest.mark.skipif(sys.platform != "linux", reason="other systems do not limit the memory of a process")


def subject(type: str, schema: str, content: str) -> Subject:
    return Subject("public", "G", "a", type, schema, content.encode(), sets_schema=True)


@asynccontextmanager
async def a_process() -> AsyncIterator[SchemaProcess]:
    process = SchemaProcess(trio.lowlevel.open_process)
    try:
        yield process
    finally:
        await process.close()


async def checked(type: str, schema: str | dict[str, Any], content: str) -> tuple[ValidationResult, str]:
    async with a_process() as process:
        return await process.check(subject(type, schema if isinstance(schema, str) else json.dumps(schema), content))


FITTING = [
    ("json", PORT, '{"port": 80}'),
    ("yaml", PORT, "port: 80\n---\nport: 81"),
    ("toml", PORT, "port = 80"),
    (
        "yaml",
        {"properties": {"at": {"const": "2026-01-31 9:00:00"}, "8": {"const": "a"}}},
        "at: 2026-01-31 9:00:00\n8: a",
    ),
    ("toml", {"properties": {"day": {"const": "2026-01-31"}}}, "day = 2026-01-31"),
    ("json", {"$schema": "http://json-schema.org/draft-04/schema#", "maximum": 5, "exclusiveMaximum": True}, "4"),
    ("json", {"$defs": {"p": {"$id": "http://x/p", "type": "integer"}}, "$ref": "http://x/p"}, "1"),
    ("", PORT, "not checked"),
]
UNFIT = [
    ("json", PORT, '{"port": "secret"}', 'at /port: value is not of type "integer"'),
    ("json", PORT, "{}", '"port" is a required property'),
    ("yaml", PORT, "port: 80\n---\nport: 99999", "at /port: value is greater than the maximum of 65535"),
    ("toml", PORT, "port = '80'", 'at /port: value is not of type "integer"'),
    ("json", {"$schema": "http://json-schema.org/draft-04/schema#", "maximum": 5, "exclusiveMaximum": True}, "5", "5"),
    pytest.param(
        "json",
        {"items": {"enum": list(range(6000))}},
        json.dumps([7000] * 100_000),
        "at /0: value is not one of 0, 1",
        id="many errors",
    ),
    ("json", {"pattern": "^(a+)+$"}, json.dumps("a" * 100_000 + "b"), "value does not match"),
]
UNREADABLE = [
    ("json", '{"port": 80', "Input data was truncated"),
    ("yaml", "port: [", "while parsing a flow node"),
    ("yaml", "a: &a [*a]", "it is nested too deeply"),
    ("yaml", "!!python/object/apply:os.getcwd []", "unknown tag"),
    ("yaml", LAUGHS, "more than 1,000,000 values once its aliases are expanded"),
    ("yaml", "[" * 60_000, "it is nested too deeply"),
    ("properties", "port=\\u1", "line 1"),
]
NO_SCHEMAS = [
    ("{", "it is not JSON: Input data was truncated"),
    ("5", 'not of types "boolean", "object"'),
    ('{"properties": {"a": {"type": "strin"}}}', 'at /properties/a/type: "strin" is not valid'),
    ('{"$ref": "#/$defs/none"}', "Pointer '/$defs/none' does not exist"),
    ('{"pattern": "("}', 'at /pattern: "(" is not a "regex"'),
    ('{"pattern": "(?=a)b"}', "patterns must be small, without look-around and backreferences"),
    ('{"pattern": "((a{1,1000}){1,1000}){1,1000}"}', "patterns must be small"),
    ('{"not":' * 3000 + "{}" + "}" * 3000, "ecursion"),  # of the parser or of the validator
]


@pytest.mark.sweep(2)
@pytest.mark.parametrize(("type", "schema", "content"), FITTING)
async def test_matching_content_is_accepted(type: str, schema: str | dict[str, Any], content: str) -> None:
    assert await checked(type, schema, content) == (ValidationResult.FITS, "")


@pytest.mark.sweep(2)
@pytest.mark.parametrize(("type", "schema", "content", "why"), UNFIT)
async def test_error_names_the_position_but_not_the_value(
    type: str, schema: str | dict[str, Any], content: str, why: str
) -> None:
    verdict, reason = await checked(type, schema, content)
    assert verdict is ValidationResult.CONTENT
    assert why in reason
    assert "secret" not in reason
    assert len(reason) < 400


@pytest.mark.sweep(2)
@pytest.mark.parametrize(("type", "content", "why"), UNREADABLE)
async def test_unreadable_content_does_not_match_its_type(type: str, content: str, why: str) -> None:
    verdict, reason = await checked(type, PORT, content)
    assert verdict is ValidationResult.TYPE
    assert why in reason


@pytest.mark.sweep(2)
@pytest.mark.parametrize(("schema", "why"), NO_SCHEMAS)
async def test_invalid_schema_is_refused_with_the_reason(schema: str, why: str) -> None:
    verdict, reason = await checked("", schema, "")
    assert verdict is ValidationResult.SCHEMA
    assert why in reason


async def test_schema_references_are_never_fetched() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(0.2)
        address = f"http://127.0.0.1:{server.getsockname()[1]}/a.json"
        for reference in (address, "file:///etc/hostname"):
            verdict, reason = await checked("json", {"$ref": reference}, "1")
            assert verdict is ValidationResult.SCHEMA
            assert f"{reference} is not part of the schema: external references are not supported" in reason
        verdict, reason = await checked("json", {"$schema": address}, "1")
        assert verdict is ValidationResult.SCHEMA
        assert address in reason
        with pytest.raises(TimeoutError):
            server.accept()


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("type", "schema", "content", "why"),
    [
        ("json", branching("allOf"), "1", "it takes more than 1 s of processor time"),
        ("json", branching("anyOf"), "2", "it takes more than 1 s of processor time"),
        ("json", going_deep(), DEEP, "it is nested too deeply or takes too much memory"),
        pytest.param("yaml", UNIQUE, HEAVY, "takes", marks=ON_LINUX, id="heavy"),  # too much memory or time
    ],
)
async def test_expensive_check_ends_the_process_and_the_next_one_works(
    type: str, schema: str, content: str, why: str
) -> None:
    """Other tasks of the node continue during the check. Its process is paused until one has run."""
    assert len(schema) <= ATTRIBUTES["schema"].characters_max
    turns = 0

    async def stand_by(paused: int) -> None:
        nonlocal turns
        while turns <= 5:
            await trio.sleep(0.001)
            turns += 1
        os.kill(paused, signal.SIGCONT)

    async with a_process() as process, trio.open_nursery() as nursery:
        await process.check(subject("json", PORT, '{"port": 1}'))
        os.kill(pid_of(process), signal.SIGSTOP)
        nursery.start_soon(stand_by, pid_of(process))
        verdict, reason = await process.check(subject(type, schema, content))
        assert verdict is ValidationResult.UNKNOWN
        assert why in reason
        assert turns > 5, "the check blocked the event loop"
        assert await process.check(subject("json", PORT, '{"port": 1}')) == (ValidationResult.FITS, "")


@on_machine
async def test_killed_or_stopped_process_is_replaced(machine: Machine) -> None:
    fitting = subject("json", PORT, '{"port": 1}')
    async with a_process() as process:
        await process.check(fitting)
        assert os.getsid(pid_of(process)) == pid_of(process), "Ctrl+C at the node's terminal must not reach it"
        os.kill(pid_of(process), signal.SIGTERM)
        assert await process.check(fitting) == (ValidationResult.UNKNOWN, "the validation process ended with -15")
        assert await process.check(fitting) == (ValidationResult.FITS, "")
        stopped = pid_of(process)
        os.kill(stopped, signal.SIGSTOP)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(machine.skip, 15, 1)
            verdict = await process.check(fitting)
        assert verdict == (ValidationResult.UNKNOWN, "the validation process did not respond within 15 s")
        with pytest.raises(ProcessLookupError):
            os.kill(stopped, 0)
        assert await process.check(fitting) == (ValidationResult.FITS, "")


def pid_of(process: SchemaProcess) -> int:
    assert process._process is not None
    return process._process.pid


async def test_check_without_an_interpreter_has_no_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "executable", "")
    verdict, reason = await checked("json", PORT, "{}")
    assert (verdict, reason) == (
        ValidationResult.UNKNOWN,
        "there is no Python interpreter to start the validation process",
    )


# --- validation before the log


@asynccontextmanager
async def a_node(
    strictness: Strictness = Strictness.ERROR, open_process: OpenProcess = trio.lowlevel.open_process
) -> AsyncIterator[Node]:
    settings = Settings(port=None, data=None, config_validation=strictness)
    async with run_node(settings, runtime=Runtime(open_process=open_process)) as node:
        yield node


async def test_node_refuses_mismatching_content_and_keeps_the_old_one() -> None:
    async with a_node() as node:
        await node.config.publish("a", '{"port": 1}', type="json", schema=PORT)
        with pytest.raises(
            ConfigRefused, match=r"^the content of DEFAULT_GROUP/a does not conform to its schema: at /port"
        ):
            await node.config.publish("a", '{"port": "x"}', type="json", schema=PORT)
        with pytest.raises(ConfigRefused, match=r"^the schema of DEFAULT_GROUP/a cannot be used: it is not JSON"):
            await node.config.publish("a", '{"port": 2}', type="json", schema="{")
        kept = node.config.get("a")
        assert kept is not None
        assert (kept.content, kept.schema) == (b'{"port": 1}', PORT)


async def test_schema_applies_until_it_is_removed() -> None:
    async with a_node() as node:
        await node.config.publish("a", '{"port": 1}', type="json", schema=PORT, description="d")
        for type in (None, "text", "json"):
            with pytest.raises(ConfigRefused, match="does not conform"):
                await node.config.publish("a", '{"port": "x"}', type=type)
            await node.config.publish("a", '{"port": 2}', type=type)
            kept = node.config.get("a")
            assert kept is not None
            assert (kept.schema, kept.type, kept.description) == (PORT, "json", "d")
        await node.config.publish("a", '{"port": "x"}', schema="")
        kept = node.config.get("a")
        assert kept is not None
        assert (kept.schema, kept.type) == (None, "json")
        await node.config.publish("a", "{}", type="json")


async def test_content_of_other_types_is_not_checked() -> None:
    async with a_node() as node:
        await node.config.publish("a", "port: x", type="properties", schema=PORT)
        with pytest.raises(ConfigRefused, match="cannot be used"):
            await node.config.publish("a", "port: x", type="text", schema="[]")


@pytest.mark.thorough
@pytest.mark.parametrize("strictness", [Strictness.OFF, Strictness.WARN])
async def test_schema_is_enforced_whatever_the_option_says(strictness: Strictness) -> None:
    async with a_node(strictness) as node:
        with pytest.raises(ConfigRefused, match="does not conform to its schema"):
            await node.config.publish("a", '{"port": "x"}', type="json", schema=PORT)
        with pytest.raises(ConfigRefused, match="more than 1 s of processor time"):
            await node.config.publish("b", "1", type="json", schema=branching("allOf"))
        with pytest.raises(ConfigRefused, match="cannot be used"):
            await node.config.publish("a", "{}", type="json", schema='{"type": 1}')


async def test_without_validation_any_schema_is_stored(caplog: pytest.LogCaptureFixture) -> None:
    async with a_node(Strictness.OFF, no_process) as node:
        await node.config.publish("a", "{}", type="json", schema="{")
        kept = node.config.get("a")
        assert kept is not None
        assert kept.schema == "{"
    assert caplog.messages == []


async def test_process_that_cannot_start_refuses_the_content() -> None:
    async with a_node(Strictness.ERROR, no_process) as node:
        await node.config.publish("a", "{}", type="text")
        with pytest.raises(ConfigRefused, match=r"cannot be checked as json: no more processes$"):
            await node.config.publish("a", "{}", type="json")
        with pytest.raises(ConfigRefused, match=r"cannot be checked against its schema: no more processes$"):
            await node.config.publish("a", "{}", type="json", schema="{}")


async def no_process(*_: object, **__: object) -> trio.Process:
    raise OSError("no more processes")


async def test_process_ends_with_the_node() -> None:
    async with a_node() as node:
        await node.config.publish("a", "{}", type="json", schema="{}")
        pid = pid_of(node._context.own(ContentValidator)._large.process)
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)


@pytest.mark.parametrize("strictness", [Strictness.WARN, Strictness.ERROR])
async def test_schema_needs_its_library(strictness: Strictness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "jsonschema_rs", None)
    async with a_node(strictness) as node:
        with pytest.raises(ConfigRefused, match=r"install nacos-core\[schema\]$"):
            await node.config.publish("a", "{}", type="json", schema="{}")
        await node.config.publish("a", "{}", type="json")


async def test_too_long_content_is_refused_but_its_schema_is_checked() -> None:
    long = json.dumps("x" * SCHEMA_FAST_BYTES_MAX)
    async with a_node() as node:
        with pytest.raises(ConfigRefused, match=r"json of more than 1048576 bytes takes too long$"):
            await node.config.publish("a", long, type="json", schema="{}")
        with pytest.raises(ConfigRefused, match="cannot be used"):
            await node.config.publish("a", long, type="json", schema="{")
        with pytest.raises(ConfigRefused, match=r"yaml of more than 262144 bytes takes too long$"):
            await node.config.publish("a", "a: " + "x" * SCHEMA_SLOW_BYTES_MAX, type="yaml", schema="{}")


class Gate:
    """A ``ContentValidator`` that notes the results of its checks."""

    def __init__(self) -> None:
        self.results: list[NacosCoreError | None] = []
        hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        state = make_state_machine(hub, lambda: 1)
        self.gate = ContentValidator(Strictness.ERROR, state, lambda: None, trio.lowlevel.open_process)

    def list_work(self, command: Command) -> list[Any]:
        return [each for each in self.gate.check([Write(command, "embedded", None).begin()]) if each]

    async def check(self, content: str, schema: str = PORT) -> None:
        (work,) = self.list_work(PublishConfig("public", "G", "a", content.encode(), "json", schema=schema))
        try:
            self.results.append(await work())
        except NacosCoreError as error:
            self.results.append(error)


async def test_unchecked_commands_pass_and_a_full_queue_refuses() -> None:
    world = Gate()
    assert world.list_work(PublishConfig("public", "G", "a", b"{}", "text")) == []
    assert world.list_work(RemoveConfig("public", "G", "a")) == []
    async with trio.open_nursery() as running:
        async with trio.open_nursery() as waiting:
            for _ in range(CHECKS_WAITING_COUNT_MAX):
                waiting.start_soon(world.check, '{"port": 1}')
            await trio.testing.wait_all_tasks_blocked()
            await world.check('{"port": 1}')
            assert [type(each) for each in world.results] == [Overloaded]
            running.start_soon(world.gate.run)
        running.cancel_scope.cancel()
    assert world.results[1:] == [None] * CHECKS_WAITING_COUNT_MAX


async def test_stopping_node_refuses_waiting_checks() -> None:
    world = Gate()
    async with trio.open_nursery() as nursery, trio.open_nursery() as running:
        running.start_soon(world.gate.run)
        nursery.start_soon(world.check, "1", branching("allOf"))
        await trio.testing.wait_all_tasks_blocked(0.05)
        nursery.start_soon(world.check, '{"port": 1}')
        await trio.testing.wait_all_tasks_blocked(0.05)
        running.cancel_scope.cancel()
    await world.check('{"port": 1}')
    assert [type(each) for each in world.results] == [NotReady] * 3
