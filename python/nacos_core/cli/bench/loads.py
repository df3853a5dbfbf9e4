"""The loads of the benchmark, and the process in which the core's generator runs one."""

import os
import subprocess
import sys
from typing import Final, NamedTuple

import msgspec

from nacos_core.common.addresses import join_address
from nacos_core.errors import NacosCoreError

_PROGRAM: Final = "import sys; from nacos_core._core import generate_load; sys.exit(generate_load(sys.argv[1:]))"
_WARM_UP_SECONDS: Final = 0.5
_PATIENCE_SECONDS: Final = 120.0
"""Beyond the duration of a load. The generator ends earlier by its own timeouts."""


class Load(NamedTuple):
    """An operation of the generator."""

    name: str
    operation: str
    connections_count: int
    pause_seconds: float = 0.0
    """Before each change whose pushes are timed. Servers merge changes that follow each other closely."""


LOADS: Final = (
    Load("reads", "grpc-config-get", 64),
    Load("writes", "grpc-config-publish", 8),  # 128 configurations: the usual quota of Nacos is 200
    Load("registrations", "grpc-register", 8),
    Load("pushes of a configuration", "grpc-config-push", 64, 0.05),
    Load("pushes of a service", "grpc-push", 64, 0.25),
)


class Target(NamedTuple):
    """The gRPC port of a server, and what the generator needs there."""

    host: str
    port: int
    token: str = ""
    certificate: bytes = b""
    """With TLS: the one that this command has verified. The generator accepts no other."""
    namespace: str = ""


class Measurement(msgspec.Struct, rename="camel"):
    """The result of one load."""

    name: str
    connections_count: int
    per_second: float | None
    """None for pushes, of which only the delay is measured."""
    p50_ms: float
    p99_ms: float
    errors_count: int
    errors: list[str]
    """Some of them."""
    is_generator_limit: bool
    """The generator used a whole processor, so the server can do more."""


class _Report(msgspec.Struct):
    errors: int
    error_samples: list[str]
    latency_us: dict[str, float]
    requests_per_second: float | None = None
    generator_is_limit: bool = False


def measure(load: Load, target: Target, seconds: float) -> Measurement:
    """Run a load. Any exception, such as that of Ctrl-C, has ended it when this returns."""
    address = join_address(target.host, target.port)
    options = {
        "--http": f"https://{address}" if target.certificate else address,
        "--grpc": address,
        "--connections": load.connections_count,
        "--seconds": seconds,
        "--warm-up-seconds": _WARM_UP_SECONDS,
        "--pause-seconds": load.pause_seconds,
    }
    words = [load.operation, *(str(word) for pair in options.items() for word in pair)]
    caller = {
        "NAMESPACE": target.namespace,
        "TOKEN": target.token,
        "TLS_NAME": target.host,
        "CERTIFICATE": target.certificate.hex(),
    }
    try:
        done = subprocess.run(
            [sys.executable, "-P", "-c", _PROGRAM, *words],
            env=os.environ | {f"NACOS_LOAD_{name}": text for name, text in caller.items()},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=seconds + _PATIENCE_SECONDS,
            start_new_session=True,  # Ctrl-C is for this command, which then cleans up
        )
    except subprocess.TimeoutExpired as error:
        raise NacosCoreError(f"{load.name} did not end within {error.timeout:g} s") from None
    if not done.stdout:
        raise NacosCoreError(f"cannot measure {load.name}: {done.stderr.strip().removeprefix('nacos-load: ')}")
    report = msgspec.json.decode(done.stdout, type=_Report)
    return Measurement(
        name=load.name,
        connections_count=load.connections_count,
        per_second=report.requests_per_second,
        p50_ms=round(report.latency_us["p50"] / 1000, 3),
        p99_ms=round(report.latency_us["p99"] / 1000, 3),
        errors_count=report.errors,
        errors=report.error_samples,
        is_generator_limit=report.generator_is_limit,
    )
