"""A small run of `make scale`: all its requests succeed, and long requests are split into slices.

The benchmark measures the duration of a slice; these tests count the work in it.
"""

import importlib
import sys
from types import ModuleType

import pytest

from nacos_core import _core
from support.paths import ROOT

BENCHES = ROOT / "benches"
COUNT = 5_000
SLICE_BYTES = 256 * 1024
"""Bytes that one slice of a search reads (limits.rs, SEARCH_PIECE_BYTES)."""
SLICE_SERVICES_COUNT = 1024
"""Services that one slice scans (SERVICE_LOOKS_COUNT)."""


def module(name: str) -> ModuleType:
    sys.path.insert(0, str(BENCHES))
    try:
        return importlib.import_module(name)
    finally:
        sys.path.remove(str(BENCHES))


@pytest.fixture(scope="module")
def hub() -> _core.Hub:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    module("scale_node").fill_configs(hub, COUNT)
    return hub


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("pattern", "read_bytes_at_least"),
    [("nowhere at all", 1000), ("*a*a*a*b", 0), ("*e*e*e*e*e*e*e*e*e*e*e*e*e*zz*", 1000), ("number", 0)],
)
def test_content_search_is_sliced_for_every_pattern(hub: _core.Hub, pattern: str, read_bytes_at_least: int) -> None:
    search = _core.ConfigSearch("public", content=pattern, count=100)
    pieces_count = 1
    while not hub.configs.search(search):
        pieces_count += 1
    # Each configuration counts 512 bytes in addition to its content.
    assert pieces_count >= COUNT * (512 + read_bytes_at_least) // SLICE_BYTES
    assert pieces_count <= COUNT * 6000 // SLICE_BYTES, "the number of slices must be limited"


def test_service_list_is_sliced() -> None:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    publisher = hub.naming.open_publisher()
    for number in range(COUNT):
        hub.naming.register(publisher, "public", "G", f"s{number:05}", b'[{"ip":"10.0.0.1","port":80}]', now_ms=1)
    search = _core.ServiceSearch("public", "", "", with_empty=True, page_no=COUNT // 10, page_size=10)
    pieces_count = 1
    while not hub.naming.search(search):
        pieces_count += 1
    assert pieces_count == COUNT // SLICE_SERVICES_COUNT + 1


@pytest.mark.slow
def test_scale_benchmark_runs_against_a_node(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    scale = module("scale")
    monkeypatch.setattr(scale, "MEASURED_SECONDS_AT_LEAST", 0.0)
    small = ["--configs", "3000", "--services", "100", "--rounds", "2", "--long-rounds", "1"]
    some = "--only", "hostile,with instances,history,fuzzy,all c,export of,import,clone,removal,command"
    monkeypatch.setattr(sys, "argv", ["scale.py", *small, *some])
    assert scale.main() == 0
    output = capsys.readouterr().out
    for line in ("hostile pattern, v1", "all clients, v3", "3,000 published", "3,000 removed"):
        assert line in output
    assert "memory per configuration of 1 KB" in output
