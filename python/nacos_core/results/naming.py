"""Results about services."""

from typing import Final, Literal, TypeAlias

import msgspec

from nacos_core.common.addresses import join_address
from nacos_core.common.diagnostics import Diagnostic, pair_warnings, to_diagnostic
from nacos_core.common.names import Key
from nacos_core.common.shares import Share
from nacos_core.common.wording import Message
from nacos_core.results.conversions import OptionalTime, Time

Kind: TypeAlias = Literal["arrived", "left", "unhealthy", "healthy", "disabled", "enabled"]


def describe_address(ip: str, port: int) -> str:
    """Return ``IP:PORT``, or only the address if the port is unknown."""
    return join_address(ip, port) if port else ip


CHECK_ENDED: Final = "check turned off"
"""The detail of ``operator`` if the result of a health check has ended with that check."""
_REASONS: Final = {
    "connection-closed": "connection closed",
    "connection-silent": "connection silent",
    "connection-dropped": "connection closed by the server",
    "not-returned": "did not register at another member",
    "heartbeats-missed": "heartbeats missed",
    "heartbeats-refused": "heartbeats refused",
    "check-failed": "check failed",
    "check-passed": "check passed",
    "not-ready": "not ready",
    "member-lost": "member lost",
    "member-returned": "member returned",
}
"""The reasons whose name does not read as words."""
_CAUSES: Final = {
    "password": "the password has changed",
    "key": "the signing key has changed",
    "expired": "the login has expired",
    "disabled": "the user is disabled",
    "access-token": "the access token has expired or was removed",
    "login": "no valid login",
    "permission": "no right to write the service",
    "refused": "connection refused",
    "unreachable": "no connection",
    "timeout": "no answer in time",
    "closed": "closed without an answer",
    "not-http": "the answer is not HTTP",
    "no-port": "no port to check",
}
"""The details of refused heartbeats and of failed checks."""


class Event(msgspec.Struct, rename="camel", kw_only=True):
    """An arrival, a departure or a change of health of an instance."""

    time: int
    """In ms."""
    ip: str
    port: int
    cluster: str = msgspec.field(name="clusterName")
    kind: Kind
    reason: str
    """See the table of reasons in the reference."""
    detail: str
    """The user or the member that the reason refers to, or the cause of a refusal or a failed check."""
    client: str = ""
    """Address and version of the client that has caused it, if any."""
    member: str = ""
    """Address of the member that has recorded it. Empty: all have."""
    earlier_count: int = 0
    """On the oldest event of an instance: how many older ones are no longer kept."""

    changed_at = Time("time")

    @property
    def address(self) -> str:
        """The address of the instance."""
        return describe_address(self.ip, self.port)

    def explain(self) -> str:
        """Return the reason in words."""
        words = _REASONS.get(self.reason, self.reason)
        if self.reason == "registered" and self.kind != "arrived":
            return "omitted from its batch" if self.kind == "left" else "set by its client"
        if not self.detail:
            return words
        if self.reason == "operator" and self.detail == CHECK_ENDED:
            return self.detail
        if self.reason in ("heartbeats-refused", "check-failed"):
            return f"{words}: {_CAUSES.get(self.detail, self.detail)}"
        return f"{words} by {self.detail}" if self.reason == "drained" else f"{words} {self.detail}"


class History(msgspec.Struct, rename="camel"):
    """Events of the instances of a service."""

    events: list[Event]
    """The newest first."""
    total_count: int
    """Including those beyond the limit."""
    complete_since: int
    """Events before this time in ms may be missing."""
    missing_members: list[str]
    """Addresses of the members whose part is missing."""

    complete_from = Time("complete_since")


State: TypeAlias = Literal["down", "degraded", "flapping", "well"]

CallerKind: TypeAlias = Literal["service", "application", "address"]


class Neighbour(msgspec.Struct, rename="camel"):
    """A caller of a service, or a service that it calls."""

    name: str
    kind: CallerKind
    """What names it: the first service that it has registered, its application, or its IP address."""
    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    service: str = msgspec.field(name="serviceName")
    """These three are empty unless it is a service."""
    subscribers_count: int = 0
    """Connections that are subscribed now."""
    last_seen_time: int = 0
    """In ms."""
    state: State = "well"
    """That of a service."""

    last_seen_at = OptionalTime("last_seen_time")


class Callers(msgspec.Struct, rename="camel", kw_only=True):
    """Who subscribes to a service, and to what its instances subscribe. Present ones come first."""

    callers: list[Neighbour]
    callers_count: int
    callees: list[Neighbour]
    callees_count: int
    is_registered: bool
    """Whether the service exists now."""
    state: State | msgspec.UnsetType = msgspec.UNSET
    hidden_count: int
    """Callers that the user may not read."""
    last_read_time: int | None
    """When a client last read the list without a subscription, in ms. None: not since the members have started."""
    complete_since: int
    """Callers that were last seen before this time in ms may be missing."""
    missing_members: list[str]
    """Addresses of the members whose part is missing."""

    last_read_at = OptionalTime("last_read_time")
    complete_from = Time("complete_since")


class NearestRule(msgspec.Struct, rename="camel"):
    """The minimum of a service, or with empty names that of the namespace."""

    group: str = msgspec.field(name="groupName")
    service: str = msgspec.field(name="serviceName")
    minimum: int
    """Clients get only the instances of their own site while at least this many of them serve. 0: they get all."""


class NearestRules(msgspec.Struct, rename="camel"):
    """The minimums that apply in a namespace."""

    sites: list[str]
    """The sites of the cluster. The minimums have no effect without two."""
    rules: list[NearestRule]
    divided_services: list[str]
    """Those with a minimum and a cluster that one site lacks. Java clients there get an empty list for it."""


class WaitingSubscriber(msgspec.Struct, frozen=True, rename="camel"):
    """A subscriber that has not acknowledged a list without the instance."""

    ip: str
    port: int
    application: str = msgspec.field(name="appName")
    agent: str
    member: str
    state: Literal["connected", "disconnected", "udp"]
    """``disconnected``: its connection closed first, and it has not subscribed again at any member."""
    service: Key | None = None
    """Namespace, group and name of the first service that it has registered, if the user may read that."""


class DrainReport(msgspec.Struct, rename="camel"):
    """Whether it is safe to stop an instance."""

    detail: str = ""
    problems: list[str] = []
    """Why it is not known to be safe. Empty after a success."""
    warnings: list[str] = []
    acknowledged_count: int = 0
    waiting_count: int = 0
    waiting: list[WaitingSubscriber] = []
    """At most 100, and none for a user who may not read the service."""
    missing_members: list[str] = []
    """Members that did not answer."""
    services: list[Key] = []
    """Namespace, group and name of the services in which the address was drained."""
    diagnostics: list[Diagnostic] = []
    """The same as ``warnings``, as data."""

    def __post_init__(self) -> None:
        pair_warnings(self.warnings, self.diagnostics)

    def warn(self, *messages: Message) -> None:
        """Add warnings."""
        self.diagnostics += map(to_diagnostic, messages)
        pair_warnings(self.warnings, self.diagnostics)


class TroubledService(msgspec.Struct, rename="camel"):
    """A service that is down, has lost much of its capacity, or has an instance that keeps failing."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    service: str = msgspec.field(name="serviceName")
    state: State
    departures_count: int
    """Failures within an hour if it is down, otherwise within ten minutes."""
    time: int | None
    """Of the last departure, in ms. None: unknown."""
    reason: str
    healthy_count: int
    instances_count: int
    lost_count: int
    """Instances that have failed and were not replaced."""
    expected_count: int
    """Serving instances if none had been lost."""

    changed_at = OptionalTime("time")


class LargeList(msgspec.Struct, rename="camel"):
    """A service whose instance list is near or above the size that gRPC clients accept."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    service: str = msgspec.field(name="serviceName")
    text: str
    """The problem and its remedy."""


class UncheckedInstance(msgspec.Struct, frozen=True, order=True, rename="camel"):
    """A persistent instance whose health check cannot run, so that it may be dead although it is listed as healthy."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    service: str = msgspec.field(name="serviceName")
    ip: str
    port: int
    cluster_name: str
    reason: str


class UncheckedInstances(msgspec.Struct, rename="camel"):
    """The instances that no member checks."""

    instances: list[UncheckedInstance]
    is_complete: bool
    """False: a member has not answered, or has too many to name."""
    mcp_endpoints: list[UncheckedInstance] = msgspec.field(default_factory=list)
    """The fixed addresses of MCP servers that have no check. They get none by default, so that is no trouble."""


class ServiceShare(msgspec.Struct, rename="camel"):
    """A service with a share."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    service: str = msgspec.field(name="serviceName")
    share: Share


class UnmetShare(ServiceShare, rename="camel"):
    """A share of which one side has no instance that can serve, so that the other side gets all calls."""

    lacks_matching: bool
    """That side is the one with the metadata."""

    def explain(self) -> str:
        """Return which side is missing, and the effect."""
        side, other = ("with", "without") if self.lacks_matching else ("without", "with")
        return f"no instance {side} {self.share.pairs} can serve, so all calls go to those {other} it"


class Attention(msgspec.Struct, rename="camel"):
    """The services that need attention: the worst first, then the newest."""

    services: list[TroubledService]
    total_count: int
    missing_members: list[str]
    large_lists: list[LargeList] = []
    small_losses: list[TroubledService] = []
    """Services that are well, although failed instances were not replaced."""
    unmet_shares: list[UnmetShare] = []


class InstanceWeight(msgspec.Struct, frozen=True, rename="camel"):
    """The weight of an instance."""

    ip: str
    port: int
    cluster: str
    weight: float
    """The weight that clients get."""
    registered_weight: float
    is_set: bool
    """An operator has set ``weight``."""
    is_up: bool
    """The instance is healthy and enabled."""
    percent: float
    """Its part of the weights. Only callers that choose by weight give it this part of their calls."""
    metadata: dict[str, str]
    is_withheld: bool = False
    """The share of its service gives it no calls, so it is not in the lists."""


class Weights(msgspec.Struct, frozen=True, rename="camel"):
    """The weights of the instances of a service, and its share."""

    instances: list[InstanceWeight]
    share: Share | None = None
    unmet: UnmetShare | None = None
    dubbo_bypasses: list[str] = []
    """The other services through which Dubbo's consumers find the same providers, and which lack this share."""
