"""Measures the start and the end of the servers that applications use in their tests."""

import pytest
from pytest_benchmark.fixture import BenchmarkFixture

import nacos_core.testing


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.benchmark(group="testing: start and stop nodes")
def test_start_and_stop(benchmark: BenchmarkFixture, count: int) -> None:
    def run() -> None:
        with nacos_core.testing.server() if count == 1 else nacos_core.testing.cluster(count):
            pass

    benchmark(run)
