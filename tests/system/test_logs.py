"""Log records as JSON, the record of a start, and slow requests with their cause."""

import json
import logging
import time
from pathlib import Path

import pytest
import trio

from nacos_core.node import run_node
from nacos_core.server.push.driver import Pushes
from nacos_core.settings import Settings, changed_options, load
from nacos_core.system.logs import JsonLine
from nacos_core.system.stalls import NO_LEADER, Stalls
from support.patience import PATIENCE_S
from support.wire.client import call_http


def record(message: str, *arguments: object, **attributes: object) -> logging.LogRecord:
    made = logging.LogRecord("nacos_core.x", logging.WARNING, "", 0, message, arguments, None)
    made.__dict__.update(attributes)
    return made


def test_json_record_is_one_line_with_its_fields() -> None:
    line = JsonLine().format(record("of %s", "a\nb \udcff é", fields={"duration_ms": 5}, created=1_700_000_000.25))
    assert "\n" not in line
    assert json.loads(line) == {
        "time": "2023-11-14T22:13:20.250+00:00",
        "level": "warning",
        "logger": "nacos_core.x",
        "message": "of a\nb \\udcff é",
        "duration_ms": 5,
    }


def test_json_record_contains_the_traceback() -> None:
    try:
        raise ValueError("wrong")
    except ValueError as error:
        line = JsonLine().format(record("failed", exc_info=(ValueError, error, error.__traceback__)))
    assert json.loads(line)["traceback"].endswith("ValueError: wrong")


def test_changed_options_contain_no_secrets() -> None:
    environment = {
        "NACOS_CORE_ADMIN_PASSWORD": "a-password-of-someone",
        "NACOS_CORE_CLUSTER_SECRET": "a-secret-of-the-cluster",
        "NACOS_CORE_ALLOWED_ORIGINS": "https://user:pass@example.com",
        "NACOS_CORE_AUTH": "on",
    }
    shown = changed_options(load({"port": "8848", "log_level": "debug"}, environment))
    assert shown == {"auth": "on", "allowed_origins": "https://***@example.com", "log_level": "debug"}


def test_cause_covers_most_of_the_request() -> None:
    stalls = Stalls(lambda: 0.0)
    assert stalls.find_cause(0, 100) is None
    stalls.record_delay("too short", 9.0, 9.01)
    stalls.record_delay("a majority", 9.0, 10.0, is_specific=False)
    stalls.record_delay("a disk", 9.1, 9.9)
    stalls.record_delay("another request", 9.9, 9.96)
    assert stalls.find_cause(9.0, 10.0) == "a disk", "a specific cause explains more than a vague one"
    assert stalls.find_cause(9.9, 11.0) == "a majority"
    assert stalls.find_cause(10.5, 11.0) is None


def test_lasting_delay_is_a_cause_before_it_ends() -> None:
    stalls = Stalls(lambda: 0.0)
    stalls.begin_delay(NO_LEADER, 5.0)
    assert stalls.find_cause(4.0, 9.0) == NO_LEADER
    stalls.end_delay(NO_LEADER, 6.0)
    assert (stalls.find_cause(5.5, 7.0), stalls.find_cause(7.0, 9.0)) == (NO_LEADER, None)


@pytest.mark.thorough
def test_slow_request_is_logged_with_its_cause(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each step of the node takes long here."""
    found = trio.Event()

    class Found(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            found.set()

    async def run() -> None:
        settings = Settings(port=0, data=tmp_path, slow_request_ms=100)
        with trio.fail_after(PATIENCE_S):
            async with run_node(settings) as node:
                port = node.http_port
                assert port is not None
                process_events = Pushes.process_events
                monkeypatch.setattr(Pushes, "process_events", lambda self: time.sleep(0.15) or process_events(self))
                form = {"dataId": "a", "group": "g", "content": "x"}
                await trio.to_thread.run_sync(lambda: call_http(port, "POST", "/nacos/v1/cs/configs", form=form))
                await found.wait()

    logger = logging.getLogger("nacos_core.features.telemetry.tasks.slow_requests")
    handler = Found()
    logger.addHandler(handler)
    try:
        trio.run(run)
    finally:
        logger.removeHandler(handler)
    (fields,) = {tuple(each.__dict__["fields"].items()) for each in caplog.records if each.name == logger.name}
    shown = dict(fields)
    assert (shown["request"], shown["status"]) == ("POST /nacos/v1/cs/configs", 200)
    assert shown["duration_ms"] >= 150
