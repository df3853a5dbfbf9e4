"""Metrics, traces, and log lines for slow requests."""

from functools import partial
from typing import Final

from nacos_core.features.telemetry.api import metrics
from nacos_core.features.telemetry.api.sources import Sources
from nacos_core.features.telemetry.tasks.slow_requests import run_slow_requests
from nacos_core.server.feature import Feature, Host


def _open(host: Host) -> None:
    sources = Sources(
        of_features=[each.metrics for each in host.features if each.metrics is not None],
        failures=host.supervisor.failures,
        data_folder=host.storage.place,
        certificates=host.certificates,
    )
    host.keep(sources)
    if host.settings.otlp_endpoint:
        from nacos_core.features.telemetry.tasks.traces import trace_requests

        trace_requests(host.context, host.handlers, host.raft, host.resources)


async def _start(host: Host) -> None:
    slow_ms = host.settings.slow_request_ms
    if slow_ms and host.settings.port is not None:
        host.keep_running(
            "slow requests", partial(run_slow_requests, hub=host.hub, stalls=host.stalls, slow_ms=slow_ms)
        )


FEATURE: Final = Feature(endpoints=[metrics], open=_open, start=_start)
