"""docs/compatibility.md lists every endpoint and request of the protocol, and says correctly which ones are built."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from support import api
from support.node_thread import NodeThread
from support.protocol_rows import METHODS, endpoints, requests
from wire.client import GrpcConnection

ROOT = Path(__file__).parents[2]
DOCUMENT = (ROOT / "docs" / "compatibility.md").read_text()
SENT_BY_SERVER = {
    *("ClientConfigMetricRequest", "ClientDetectionRequest", "ConnectResetRequest", "SetupAckRequest"),
    *("ConfigChangeNotifyRequest", "ConfigFuzzyWatchChangeNotifyRequest", "ConfigFuzzyWatchSyncRequest"),
    *("NamingFuzzyWatchChangeNotifyRequest", "NamingFuzzyWatchSyncRequest", "NotifySubscriberRequest"),
}
"""Requests that clients answer. The tests in their rows receive them."""
SENT_ON_STREAM = {"ConnectionSetupRequest"}
NO_HANDLER = 302

_row = re.compile(r"^\| `(?P<what>[^`]+)` \| (?P<state>built|not built) \| (?P<tests>.*)\|$", re.MULTILINE)


def rows(heading: str) -> dict[str, tuple[bool, list[str]]]:
    """Return the table below a heading: whether each entry is built, and its tests."""
    _, _, text = DOCUMENT.partition(f"\n## {heading}\n")
    found = list(_row.finditer(text.partition("\n## ")[0]))
    table = {row["what"]: (row["state"] == "built", re.findall(r"`([^`]+)`", row["tests"])) for row in found}
    assert len(table) == len(found), "a row is there twice"
    return table


NEEDED, BESIDE, GRPC = (rows(heading) for heading in ("HTTP", "HTTP beside those", "gRPC"))


def test_all_table_rows_are_parsed() -> None:
    assert len(NEEDED) + len(BESIDE) + len(GRPC) == len(re.findall(r"^\| `", DOCUMENT, re.MULTILINE))


def test_required_endpoints_have_rows() -> None:
    needed = {f"{method} {path}" for method, path in endpoints()}
    assert len(needed) > 150, "the documents of the protocol were parsed"
    assert needed - NEEDED.keys() == set()
    assert NEEDED.keys() - needed == set()


def test_built_endpoints_are_exactly_the_routes() -> None:
    served = {f"{method} {path}" for method, path in api.ROUTES}
    table = NEEDED | BESIDE
    assert served - table.keys() == set(), "add a row"
    assert {what for what, (is_built, _) in table.items() if is_built} - served == set(), "not built"
    assert {what for what, (is_built, _) in table.items() if not is_built} & served == set(), "built by now"
    assert all(what.split(" ")[0] in METHODS for what in table)


def test_grpc_requests_have_rows() -> None:
    assert GRPC.keys() == requests()


def test_built_grpc_requests_are_exactly_the_answered_ones(tmp_path: Path) -> None:
    sent = sorted(GRPC.keys() - SENT_BY_SERVER - SENT_ON_STREAM)
    with NodeThread(tmp_path) as node, GrpcConnection(node.port + 1000) as connection:
        connection.set_up()
        answers = {name: connection.call(name, {}).body for name in sent}
    answered = {name for name, body in answers.items() if body["errorCode"] != NO_HANDLER}
    assert answered == {name for name in sent if GRPC[name][0]}


@pytest.mark.parametrize("table", [NEEDED, BESIDE, GRPC], ids=["needed", "beside", "grpc"])
def test_built_entries_name_existing_tests(table: dict[str, tuple[bool, list[str]]]) -> None:
    for what, (is_built, tests) in table.items():
        assert bool(tests) == is_built, f"{what}: built entries have tests, others have none"
        for test in tests:
            path, _, name = test.partition("::")
            text = (ROOT / path).read_text() if (ROOT / path).is_file() else ""
            assert re.search(rf"^(?:async )?def {re.escape(name)}\(", text, re.MULTILINE), f"{what}: no {test}"
