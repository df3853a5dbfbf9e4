"""The numbers for the charts of the console."""

from types import SimpleNamespace
from typing import Any

import pytest
import trio
import trio.testing

from nacos_core.server.push.metrics import PushCounts, PushMetrics
from nacos_core.server.samples import SAMPLE_SECONDS, SAMPLES_COUNT, AddressLoad, Samples
from nacos_core.server.steps import Write


@pytest.mark.thorough
async def test_sample_has_the_rates_of_its_interval(autojump_clock: trio.testing.MockClock) -> None:
    counts = {"http_requests": 1000, "grpc_requests": 0, "connections": 7}
    services, configs = PushMetrics(), PushMetrics()
    loads = [[("10.0.0.1", "a" * 5000, 2, 35, 4000, 9)]]
    connections = SimpleNamespace(take_heaviest=lambda count: loads.pop() if loads else [])
    parts: Any = (
        SimpleNamespace(counts=lambda: counts, connections=connections),
        SimpleNamespace(service_metrics=services, config_metrics=configs),
        lambda: 5,
        lambda: trio.current_time() / 2,
        SimpleNamespace(stalls_count=0),
    )
    samples = Samples(*parts)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(samples.run)
        await trio.sleep(1)
        counts["http_requests"] += 50
        configs.add(PushCounts(acknowledged_count=1, waited_seconds=0.25))
        services.add(PushCounts(acknowledged_count=1, failed_count=1, waited_seconds=0.75))
        await trio.sleep(SAMPLE_SECONDS)
        (sample,) = samples.kept
        assert (sample.time, sample.connections) == (5, 7)
        assert (sample.http_requests, sample.grpc_requests) == (5, 0)
        assert (sample.pushes, sample.failed_pushes, sample.push_ms) == (0.2, 0.1, 500)
        assert (sample.write_ms, sample.processors) == (None, 0.5)
        assert samples.heaviest == [AddressLoad("10.0.0.1", "a" * 200, 2, 3.5, 400, 9)]
        await trio.sleep(SAMPLE_SECONDS * (SAMPLES_COUNT + 5))
        assert len(samples.kept) == SAMPLES_COUNT
        assert samples.kept[-1].http_requests == 0
        assert samples.heaviest == []
        nursery.cancel_scope.cancel()


def test_one_write_at_a_time_is_measured() -> None:
    parts: Any = (None,) * 5
    samples = Samples(*parts)
    waiting: list[Any] = []
    results: list[object] = []

    def propose(command: Any, complete: Any) -> None:
        write = Write(command, "client", None, complete=complete)
        samples.time_write(write)
        waiting.append(write.complete)

    propose("first", results.append)
    propose("second", results.append)
    assert (results, samples._timed_count) == ([], 0)
    for complete in waiting:
        complete("md5")
    assert (results, samples._timed_count) == (["md5", "md5"], 1)
    assert samples._write_seconds > 0
    propose("third", results.append)
    waiting[-1]("md5")
    assert samples._timed_count == 2
