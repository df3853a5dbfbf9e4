"""Switches: settings that operators change for all nodes at once (protocol/semantics.md section 3, "Switches").

Names, types and defaults are those of the protocol. ``SUPPORTED`` lists the switches that have an effect here. The
others are only stored and shown, so that existing scripts keep working.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS

if TYPE_CHECKING:
    from nacos_core._core import Hub

HEALTH_INTERVAL_MS_MIN: Final = 100
HEALTH_INTERVAL_MS_MAX: Final = 3_600_000
HEALTH_CHECK_TIMES_MAX: Final = 1000
PUSH_CACHE_MS_MIN: Final = 1000
BEAT_INTERVAL_MS_MIN: Final = 1000
SWITCH_MS_MAX: Final = 86_400_000


class IntervalSettings(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """How the interval between two checks depends on their duration."""

    max_ms: int = msgspec.field(name="max")
    min_ms: int = msgspec.field(name="min")
    factor: float

    def __post_init__(self) -> None:
        lowest, highest = HEALTH_INTERVAL_MS_MIN, HEALTH_INTERVAL_MS_MAX
        if not lowest <= self.min_ms <= self.max_ms <= highest:
            raise ValueError(f"min and max must be milliseconds from {lowest} to {highest}, and min not above max")
        if not 0.0 <= self.factor <= 1.0:
            raise ValueError("factor must be a number from 0 to 1")


class Switches(msgspec.Struct, frozen=True, rename="camel", kw_only=True):
    """The current value of all switches."""

    name: str | None = None
    masters: str | None = None
    default_push_cache_millis: int = 10_000
    """How long clients use a list of instances before they query it again."""
    client_beat_interval: int = 5000
    default_cache_millis: int = 3000
    distro_threshold: float = 0.7
    health_check_enabled: bool = True
    """Whether persistent instances are checked."""
    auto_change_health_check_enabled: bool = True
    """Whether the results of checks change the health of instances."""
    distro_enabled: bool = True
    enable_standalone: bool = True
    push_enabled: bool = True
    """Whether changes are pushed to subscribers. While False, changes are collected and pushed later."""
    check_times: int = 3
    """Equal results in a row that change the health of an instance."""
    http_health_params: IntervalSettings = IntervalSettings(max_ms=5000, min_ms=500, factor=0.85)
    tcp_health_params: IntervalSettings = IntervalSettings(max_ms=5000, min_ms=1000, factor=0.75)
    mysql_health_params: IntervalSettings = IntervalSettings(max_ms=3000, min_ms=2000, factor=0.65)
    incremental_list: list[str] = []
    server_status_synchronization_period_millis: int = 2000
    service_status_synchronization_period_millis: int = 5000
    disable_add_ip: bool = msgspec.field(default=False, name="disableAddIP")
    send_beat_only: bool = False
    light_beat_enabled: bool = True
    """Whether clients may omit the instance in their heartbeats."""
    limited_url_map: dict[str, int] = {}
    distro_server_expired_millis: int = 10_000
    push_go_version: str = "0.1.0"
    push_java_version: str = "0.1.0"
    push_python_version: str = "0.4.3"
    push_c_version: str = "1.0.12"
    push_c_sharp_version: str = msgspec.field(default="0.9.0", name="pushCSharpVersion")
    enable_authentication: bool = False
    overridden_server_status: str | None = None
    """Status that ``operator/metrics`` returns instead of UP."""
    default_instance_ephemeral: bool = True
    """Whether instances are ephemeral if an HTTP registration does not set it."""


SUPPORTED: Final = (
    "pushCacheMillis",
    "clientBeatInterval",
    "lightBeatEnabled",
    "pushEnabled",
    "check",
    "healthCheckEnabled",
    "healthCheckTimes",
    "autoChangeHealthCheckEnabled",
    "httpHealthParams",
    "tcpHealthParams",
    "mysqlHealthParams",
    "overriddenServerStatus",
    "defaultInstanceEphemeral",
)
_FIELDS: Final = {
    "pushCacheMillis": "default_push_cache_millis",
    "clientBeatInterval": "client_beat_interval",
    "defaultCacheMillis": "default_cache_millis",
    "distroThreshold": "distro_threshold",
    "check": "health_check_enabled",
    "healthCheckEnabled": "health_check_enabled",
    "autoChangeHealthCheckEnabled": "auto_change_health_check_enabled",
    "distro": "distro_enabled",
    "enableStandalone": "enable_standalone",
    "pushEnabled": "push_enabled",
    "healthCheckTimes": "check_times",
    "httpHealthParams": "http_health_params",
    "tcpHealthParams": "tcp_health_params",
    "mysqlHealthParams": "mysql_health_params",
    "serverStatusSynchronizationPeriodMillis": "server_status_synchronization_period_millis",
    "serviceStatusSynchronizationPeriodMillis": "service_status_synchronization_period_millis",
    "disableAddIP": "disable_add_ip",
    "sendBeatOnly": "send_beat_only",
    "lightBeatEnabled": "light_beat_enabled",
    "limitedUrlMap": "limited_url_map",
    "overriddenServerStatus": "overridden_server_status",
    "defaultInstanceEphemeral": "default_instance_ephemeral",
}
"""Field of ``Switches`` by name of the switch."""
_RANGES: Final[Mapping[str, tuple[float, float]]] = {
    "default_push_cache_millis": (PUSH_CACHE_MS_MIN, SWITCH_MS_MAX),
    "client_beat_interval": (BEAT_INTERVAL_MS_MIN, SWITCH_MS_MAX),
    "default_cache_millis": (BEAT_INTERVAL_MS_MIN, SWITCH_MS_MAX),
    "server_status_synchronization_period_millis": (2000, SWITCH_MS_MAX),
    "service_status_synchronization_period_millis": (5000, SWITCH_MS_MAX),
    "distro_threshold": (0.0, 1.0),
    "check_times": (1, HEALTH_CHECK_TIMES_MAX),
}


def with_switch(switches: Switches, entry: str, value: str) -> Switches:
    """Return the switches after setting one of them. Numbers and flags are plain text, other types are JSON.

    Raises:
        ValueError: there is no such switch, or the value is invalid.
    """
    field = _FIELDS.get(entry)
    if field is None:
        raise ValueError(f"there is no switch {entry!r}; known switches: {', '.join(sorted(_FIELDS))}")
    kind = _kind_of(field)
    try:
        parsed = _parse(field, kind, value)
    except DECODING_ERRORS as error:
        raise ValueError(f"switch {entry}: {error}") from None
    lowest, highest = _RANGES.get(field, (float("-inf"), float("inf")))
    if isinstance(parsed, int | float) and not lowest <= parsed <= highest:
        raise ValueError(f"switch {entry}: must be from {lowest} to {highest}, got {value}")
    return msgspec.structs.replace(switches, **{field: parsed})


def _kind_of(field: str) -> Any:
    return next(each for each in msgspec.structs.fields(Switches) if each.name == field).type


def _parse(field: str, kind: Any, value: str) -> Any:
    if field == "overridden_server_status":
        return None if value in ("", "null") else value
    if field == "limited_url_map":
        return _url_map(value)
    if kind in (bool, int, float):
        return msgspec.convert(value.strip().lower(), kind, strict=False)
    return msgspec.json.decode(value, type=kind)


def _url_map(value: str) -> dict[str, int]:
    """Parse ``path:status,path:status``."""
    pairs = [pair.rpartition(":") for pair in value.split(",") if pair.strip()]
    if not all(path and status.strip().isdigit() for path, _, status in pairs):
        raise ValueError("must be paths with a status, such as /a:404,/b:503")
    return {path.strip(): int(status) for path, _, status in pairs}


class SavedSwitches(msgspec.Struct):
    """The pieces of a snapshot."""

    switches: Switches = Switches()


class ClusterSwitches:
    """The replicated switches. Each change is passed to the core."""

    saved_type = SavedSwitches

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self.current = Switches()

    def set(self, entry: str, value: str) -> None:
        """Change one switch; see ``with_switch``."""
        self.restore(SavedSwitches(with_switch(self.current, entry, value)))

    def save(self) -> SavedSwitches:
        """Return the state for a snapshot."""
        return SavedSwitches(self.current)

    def restore(self, saved: SavedSwitches) -> None:
        """Replace the state by that of a snapshot."""
        self.current = switches = saved.switches
        self._hub.naming.set_pushes_lists(switches.push_enabled)
        self._hub.naming.set_client_timing(
            light_beat=switches.light_beat_enabled,
            ephemeral_default=switches.default_instance_ephemeral,
            beat_interval_ms=switches.client_beat_interval,
            cache_ms=switches.default_push_cache_millis,
        )
