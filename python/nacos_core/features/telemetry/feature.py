"""Metrics, traces, and log lines for slow requests."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from nacos_core.features.telemetry.api import metrics
from nacos_core.features.telemetry.api.sources import Sources
from nacos_core.features.telemetry.tasks.slow_requests import run_slow_requests
from nacos_core.server.context import Tracer
from nacos_core.server.feature import Basis, Feature, Host
from nacos_core.server.steps import Step, always, one_by_one


def _make_tracer(basis: Basis) -> Tracer | None:
    if not basis.settings.otlp_endpoint:
        return None
    from nacos_core.features.telemetry.tasks.traces import make_traces

    return basis.keep(make_traces(basis))


def _open(host: Host) -> None:
    sources = Sources(
        of_features=[each.metrics for each in host.features if each.metrics is not None],
        failures=host.supervisor.failures,
        data_folder=host.storage.place,
        certificates=host.certificates,
    )
    host.keep(sources)
    if host.settings.otlp_endpoint:
        from nacos_core.features.telemetry.tasks.traces import Traces

        host.context.pushes.observe(host.context.own(Traces))


def _steps(host: Host) -> Iterator[Step]:
    yield Step("results", always, one_by_one(host.samples.time_write), host.samples.time_batch)
    if host.settings.otlp_endpoint:
        from nacos_core.features.telemetry.tasks.traces import Traces

        yield Step("results", always, one_by_one(host.context.own(Traces).trace_write))


async def _start(host: Host) -> None:
    slow_ms = host.settings.slow_request_ms
    if slow_ms and host.settings.port is not None:
        host.keep_running(
            "slow requests", partial(run_slow_requests, hub=host.hub, stalls=host.stalls, slow_ms=slow_ms)
        )


FEATURE: Final = Feature(endpoints=[metrics], tracer=_make_tracer, open=_open, steps=_steps, start=_start)
