"""The reports of clients that one member keeps."""

import pytest

from nacos_core.features.config import reports
from nacos_core.features.config.reports import KEPT_SECONDS, ClientReport, ClientReports, Outcome, keep_latest

KEY = ("public", "DEFAULT_GROUP", "app.yaml")


def report(client: str, outcome: Outcome = "rejected", at_ms: int = 0, is_connection: bool = False) -> ClientReport:
    return ClientReport(client, "10.0.0.1", "a" * 32, outcome, at_ms, is_connection=is_connection)


def expire(store: ClientReports, connected: set[str], now_ms: int) -> list[str]:
    for key, client in store.list_clients():
        store.expire(key, client, connected, now_ms)
    return [each.client for each in store.find(KEY)]


def test_later_report_replaces_the_earlier_one() -> None:
    store = ClientReports()
    for each in (report("a"), report("a"), report("a", "applied")):
        store.add(KEY, each)
    assert (store.find(KEY), store.find_rejections(), len(store)) == ([report("a", "applied")], [], 1)
    assert store.received_counts == {"applied": 1, "rejected": 1}


def test_flood_of_applied_reports_evicts_no_rejection(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reports, "APPLIED_COUNT_MAX", 2)
    store = ClientReports()
    store.add(KEY, report("rejecting"))
    for number in range(10):
        store.add(KEY, report(str(number), "applied"))
    assert [each.client for each in store.find(KEY)] == ["rejecting", "8", "9"]


def test_report_expires_after_its_connection_has_ended() -> None:
    store, kept_ms = ClientReports(), KEPT_SECONDS * 1000
    store.add(KEY, report("http"))
    store.add(KEY, report("grpc", is_connection=True))
    assert expire(store, {"grpc"}, kept_ms - 1) == ["http", "grpc"]
    assert expire(store, {"grpc"}, kept_ms) == ["grpc"]
    assert expire(store, set(), 2 * kept_ms - 1) == ["grpc"]
    assert expire(store, set(), 2 * kept_ms) == []


def test_reports_at_several_members_yield_the_latest() -> None:
    assert keep_latest([report("a", "applied", 2), report("a", "rejected", 1)]) == [report("a", "applied", 2)]
