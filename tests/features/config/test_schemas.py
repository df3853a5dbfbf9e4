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

from nacos_core.common.strictness import Strictness
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.errors import Busy, ConfigRefused, NotReady
from nacos_core.features.config.tasks.verdicts import CHECKS_WAITING_COUNT_MAX, Verdicts
from nacos_core.formats.validation.schema import SLOW_BYTES_MAX, Subject, ValidationResult
from nacos_core.node import Node, run_node
from nacos_core.node.runtime import Runtime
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
async def a_process() -> AsyncIterator[Verdicts]:
    verdicts = Verdicts(trio.lowlevel.open_process)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(verdicts.run)
        yield verdicts
        nursery.cancel_scope.cancel()


def with_port(port: int) -> Subject:
    return subject("json", PORT, json.dumps({"port": port}))


async def checked(type: str, schema: str | dict[str, Any], content: str) -> tuple[ValidationResult, str]:
    async with a_process() as process:
        return await process.find(subject(type, schema if isinstance(schema, str) else json.dumps(schema), content))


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
        await process.find(subject("json", PORT, '{"port": 1}'))
        os.kill(pid_of(process), signal.SIGSTOP)
        nursery.start_soon(stand_by, pid_of(process))
        verdict, reason = await process.find(subject(type, schema, content))
        assert verdict is ValidationResult.UNKNOWN
        assert why in reason
        assert turns > 5, "the check blocked the event loop"
        assert await process.find(with_port(2)) == (ValidationResult.FITS, "")


FITS = ValidationResult.FITS, ""


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGABRT])
async def test_process_that_has_died_while_idle_is_replaced(number: int) -> None:
    async with a_process() as process:
        await process.find(with_port(1))
        assert os.getsid(pid_of(process)) == pid_of(process), "Ctrl+C at the node's terminal must not reach it"
        os.kill(pid_of(process), number)
        await trio.to_thread.run_sync(os.waitid, os.P_PID, pid_of(process), os.WEXITED | os.WNOWAIT)
        assert await process.find(with_port(2)) == FITS


async def test_process_that_is_killed_during_a_check_gives_no_verdict() -> None:
    started: list[trio.Process] = []

    async def open_process(command: list[str], **options: Any) -> trio.Process:
        started.append(await trio.lowlevel.open_process(command, **options))
        if len(started) == 1:
            started[0].kill()
        return started[-1]

    verdicts = Verdicts(open_process)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(verdicts.run)
        with pytest.raises(Busy, match="ended with code -9"):
            await verdicts.find(with_port(1))
        assert await verdicts.find(with_port(1)) == FITS
        nursery.cancel_scope.cancel()


@on_machine
async def test_stopped_process_is_replaced_without_a_verdict(machine: Machine) -> None:
    async with a_process() as process:
        await process.find(with_port(1))
        stopped = pid_of(process)
        os.kill(stopped, signal.SIGSTOP)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(machine.skip, 15, 1)
            with pytest.raises(Busy, match="too little processor time"):
                await process.find(with_port(2))
        with pytest.raises(ProcessLookupError):
            os.kill(stopped, 0)
        assert await process.find(with_port(2)) == FITS


async def test_retry_finds_the_verdict_of_a_check_that_had_no_time() -> None:
    async with a_process() as process:
        with pytest.raises(Busy, match="still checking a"):
            await process.find(with_port(70_000), deadline=trio.current_time())
        await process.find(with_port(1))  # it has waited behind the first one
        assert (await process.find(with_port(70_000), trio.current_time()))[0] is ValidationResult.CONTENT


def pid_of(verdicts: Verdicts) -> int:
    assert verdicts._usual.process._process is not None
    return verdicts._usual.process._process.pid


async def test_check_without_an_interpreter_has_no_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "executable", "")
    async with a_process() as process:
        with pytest.raises(NotReady, match="there is no Python interpreter to start the validation process"):
            await process.find(with_port(1))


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


async def test_process_that_cannot_start_is_no_fault_of_the_content() -> None:
    async with a_node(Strictness.ERROR, no_process) as node:
        await node.config.publish("a", "{}", type="text")
        for schema in (None, "{}"):
            with pytest.raises(NotReady, match=r"the server cannot check contents: no more processes$"):
                await node.config.publish("a", "{}", type="json", schema=schema)
    async with a_node(Strictness.WARN, no_process) as node:
        await node.config.publish("a", "{}", type="json")


async def no_process(*_: object, **__: object) -> trio.Process:
    raise OSError("no more processes")


async def test_process_ends_with_the_node() -> None:
    async with a_node() as node:
        await node.config.publish("a", "{}", type="json", schema="{}")
        pid = pid_of(node._context.own(Verdicts))
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)


async def test_long_content_is_checked_against_its_schema() -> None:
    async with a_node(Strictness.OFF) as node:
        for type in ("json", "yaml"):
            await node.config.publish("a", json.dumps({"port": 1, "a": "x" * 1_100_000}), type=type, schema=PORT)
            with pytest.raises(ConfigRefused, match="at /port"):
                await node.config.publish("a", json.dumps({"port": "x" * 1_100_000}), type=type)
        with pytest.raises(ConfigRefused, match=r"against its schema: .* the limit for yaml is 3145728$"):
            await node.config.publish("a", "port: 1" + " " * SLOW_BYTES_MAX, type="yaml")


async def test_full_queue_refuses_further_contents() -> None:
    verdicts = Verdicts(trio.lowlevel.open_process)
    async with trio.open_nursery() as running:
        async with trio.open_nursery() as waiting:
            for port in range(CHECKS_WAITING_COUNT_MAX):
                waiting.start_soon(verdicts.find, with_port(port))
            await trio.testing.wait_all_tasks_blocked()
            with pytest.raises(Busy, match="too many contents wait"):
                await verdicts.find(with_port(-1))
            running.start_soon(verdicts.run)
        assert await verdicts.find(with_port(-1)) == FITS
        running.cancel_scope.cancel()


async def test_stopping_node_refuses_waiting_checks() -> None:
    verdicts = Verdicts(trio.lowlevel.open_process)

    async def fail(checked: Subject) -> None:
        with pytest.raises(NotReady, match="stopping"):
            await verdicts.find(checked)

    async with trio.open_nursery() as nursery, trio.open_nursery() as running:
        running.start_soon(verdicts.run)
        for each in (subject("json", branching("allOf"), "1"), with_port(1)):
            nursery.start_soon(fail, each)
            await trio.testing.wait_all_tasks_blocked(0.05)
        running.cancel_scope.cancel()
    await fail(with_port(1))
