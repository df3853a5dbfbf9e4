"""Schedule and results of the health checks of persistent instances (protocol/semantics.md section 3).

The interval between two checks depends on the duration of the last ones. The first check is at a random time, so that a
node does not run all checks at once after its start. The health changes after several equal results in a row, or at
once after a definite failure such as a refused connection.
"""

import re
import string
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import Enum
from itertools import islice
from typing import Final, TypeAlias
from urllib.parse import quote

import msgspec

from nacos_core.features.naming.changes import HealthChecker, InstanceName
from nacos_core.features.naming.limits import HEALTH_HTTP_HEAD_BYTES_MAX
from nacos_core.features.naming.switches import IntervalSettings, Switches
from nacos_core.system.deadlines import Deadlines
from nacos_core.system.networks import Address, NotAllowed

Key: TypeAlias = tuple[str, str, str, str, int, str]
"""Namespace, group, service, ip, port, cluster."""


class CheckResult(Enum):
    """Result of one check."""

    PASSED = "passed"
    FAILED = "failed"
    FAILED_DEFINITELY = "failed surely"
    """A definite failure, which changes the health at once."""


class Target(msgspec.Struct, frozen=True, rename="camel"):
    """A persistent instance of the core, and how to check it."""

    namespace_id: str
    group_name: str
    service_name: str
    ip: str
    port: int
    cluster_name: str
    healthy: bool
    check_port: int
    health_checker: HealthChecker
    has_failed_check: bool | None = False
    """Whether a check has made it unhealthy; None if the history no longer tells."""

    @property
    def key(self) -> Key:
        """Unique key of the instance."""
        return self.namespace_id, self.group_name, self.service_name, self.ip, self.port, self.cluster_name

    @property
    def service(self) -> tuple[str, str, str]:
        """Namespace, group and name of the service."""
        return self.namespace_id, self.group_name, self.service_name

    @property
    def name(self) -> InstanceName:
        """Name of the instance, as changes refer to it."""
        return InstanceName(self.ip, self.port, self.cluster_name)


@dataclass(slots=True, eq=False)
class Watched:
    """An instance that this node checks."""

    target: Target
    round: int
    interval_ms: float
    is_passing: bool
    equal_results_count: int = 0
    """Number of equal results in a row, including the last one."""
    address: Address | NotAllowed | None = None
    """Where its checks may connect, once that is known."""

    @property
    def has_failed_check(self) -> bool:
        """Whether it is unhealthy because of a check, and not by its registration or by an operator."""
        if self.target.has_failed_check is not None:
            return self.target.has_failed_check and not self.target.healthy
        return not self.is_passing and self.equal_results_count > 0


_read_targets = msgspec.json.Decoder(list[Target]).decode
_FIRST_MS: Final = (2000.0, 7000.0)
_CHANGES_AT_ONCE: Final = 1 << 30
_OWN_HEADERS: Final = ("host", "connection")
_BODY_HEADERS: Final = ("content-length", "transfer-encoding")
_is_url = re.compile(r"//|[a-zA-Z][a-zA-Z0-9+.-]*:").match


class HealthSchedule:
    """All instances that this node checks, ordered by the time of their next check.

    Args:
        rng: returns a random number in [0, 1).
    """

    def __init__(self, rng: Callable[[], float]) -> None:
        self._rng = rng
        self._watched: dict[Key, Watched] = {}
        self._due: Deadlines[Watched] = Deadlines()
        self._round = 0

    def __len__(self) -> int:
        return len(self._watched)

    def update(self, targets: Iterable[Target], now: float) -> None:
        """Add or update instances that the current scan found."""
        for target in targets:
            watched = self._watched.get(target.key)
            if watched is None:
                lowest, highest = _FIRST_MS
                first_ms = lowest + (highest - lowest) * self._rng()
                watched = Watched(target, self._round, first_ms, target.healthy)
                self._watched[target.key] = watched
                self._schedule(watched, now)
            else:
                watched.target, watched.round = target, self._round

    def finish_scan(self) -> None:
        """Finish a scan: drop the instances that it did not find."""
        gone = [key for key, watched in self._watched.items() if watched.round != self._round]
        for key in gone:
            self._due.discard(self._watched.pop(key))
        self._round += 1

    def take_due(self, now: float, count: int) -> list[Watched]:
        """Return up to ``count`` instances to check now. ``record_result`` or ``reschedule`` schedules them again."""
        return list(islice(self._due.take_due(now), count))

    def next_due(self) -> float:
        """Return the time of the next check; infinite if there is none."""
        return self._due.earliest()

    def reschedule(self, watched: Watched, now: float) -> None:
        """Schedule an instance again that was not checked, after the same interval."""
        self._schedule(watched, now)

    def record_result(
        self, watched: Watched, verdict: CheckResult, took_ms: float, switches: Switches, now: float
    ) -> bool | None:
        """Record a result. Return the new health if it has to change, otherwise None."""
        settings = interval_settings(watched.target.health_checker, switches)
        smooth = settings.factor * watched.interval_ms + (1 - settings.factor) * took_ms
        watched.interval_ms = min(max(smooth, settings.min_ms), settings.max_ms)
        passes = verdict is CheckResult.PASSED
        watched.equal_results_count = watched.equal_results_count + 1 if passes == watched.is_passing else 1
        watched.is_passing = passes
        if verdict is CheckResult.FAILED_DEFINITELY:
            watched.equal_results_count = _CHANGES_AT_ONCE
        self._schedule(watched, now)
        if watched.target.healthy == passes or watched.equal_results_count < switches.check_times:
            return None
        return passes

    def forget_results(self, watched: Watched) -> None:
        """Make an instance healthy whose check has ended. A later check begins to count anew."""
        watched.is_passing, watched.equal_results_count = True, 0
        self.set_health(watched, True)

    def set_health(self, watched: Watched, healthy: bool) -> None:
        """Store the new health of an instance."""
        watched.target = msgspec.structs.replace(watched.target, healthy=healthy)

    def _schedule(self, watched: Watched, now: float) -> None:
        if self._watched.get(watched.target.key) is watched:  # a scan may have dropped it during its check
            self._due.set(watched, now + watched.interval_ms / 1000)


def read_targets(json: bytes) -> list[Target]:
    """Decode the result of ``Naming.checked_instances``."""
    return _read_targets(json)


def interval_settings(checker: HealthChecker, switches: Switches) -> IntervalSettings:
    """Return the interval settings for this type of check."""
    match checker.type:
        case "HTTP":
            return switches.http_health_params
        case "MYSQL":
            return switches.mysql_health_params
        case _:
            return switches.tcp_health_params


def find_http_problem(checker: HealthChecker) -> str | None:
    """Return why the request of an HTTP check cannot be sent as it is written, or None."""
    path = (checker.path or "").strip(" ")
    if _is_url(path):
        return "`path` must be a path such as /health, not a URL: the check goes to the address of each instance"
    if "#" in path or _without_controls(path) != path:
        return "`path` must not contain `#` or control characters: percent-encode them"
    if (checker.headers or "").strip(" ") == "{}":  # some tools write this for no headers
        return None
    for pair in (checker.headers or "").split("|"):
        name, colon, _ = pair.partition(":")
        if not _is_value(pair):
            return "`headers` must not contain line breaks or characters outside of ASCII: separate headers by `|`"
        if pair.strip() and not (colon and _is_token(name.strip())):
            return "`headers` must have the form `Name:value|Name:value`"
        if name.strip().lower() in _BODY_HEADERS:
            return f"`headers` must not contain {name.strip()}: the request of a check has no body"
    return None


def http_request(checker: HealthChecker, host: str) -> bytes:
    """Build the request of an HTTP check (RFC 9112).

    Earlier versions stored checks that ``find_http_problem`` refuses. Their harmful parts are omitted.

    Args:
        host: the host as in a URL, with its port.
    """
    path = (checker.path or "").strip(" ").partition("#")[0]
    if not path.startswith("/"):
        path = f"/{path}"
    target = quote(_without_controls(path), safe=string.punctuation, errors="replace")
    lines = [f"GET {target} HTTP/1.1", f"Host: {host}", "Connection: close", "User-Agent: nacos-core"]
    for pair in (checker.headers or "").split("|"):
        name, colon, value = pair.partition(":")
        name, value = name.strip(), value.strip()
        if colon and _is_token(name) and name.lower() not in _OWN_HEADERS + _BODY_HEADERS and _is_value(value):
            lines.append(f"{name}: {value}")
    return ("\r\n".join(lines) + "\r\n\r\n").encode()


def http_verdict(status_line: bytes) -> CheckResult:
    """Return the result for a status line. 200 passes, 503 and 302 may be temporary, all others are definite."""
    words = status_line.split(b" ", 2)
    if len(words) < 2 or not words[0].startswith(b"HTTP/1."):
        return CheckResult.FAILED_DEFINITELY
    match words[1].strip():
        case b"200":
            return CheckResult.PASSED
        case b"503" | b"302":
            return CheckResult.FAILED
        case _:
            return CheckResult.FAILED_DEFINITELY


def name_status(status_line: bytes) -> str:
    """Return the cause of a failed HTTP check. It quotes nothing else, because any server may have answered."""
    found = re.match(rb"HTTP/1\.\d (\d{3})\b", status_line)
    return f"HTTP {found[1].decode()}" if found else "not-http" if status_line else "closed"


def _without_controls(path: str) -> str:
    return "".join(character for character in path if character >= " " and character != "\x7f")


def _is_token(name: str) -> bool:
    return bool(name) and all(character.isascii() and (character.isalnum() or character in "-_.") for character in name)


def _is_value(value: str) -> bool:
    return all(character == "\t" or " " <= character <= "~" for character in value)


assert len("HTTP/1.1 200 ") < HEALTH_HTTP_HEAD_BYTES_MAX, "a status line fits"
