"""The questions to members about instances. ``tasks/history.py`` answers those about their history."""

from typing import Final, NamedTuple, TypeAlias

import msgspec

from nacos_core.common.names import Key
from nacos_core.consensus.membership.topics import KEY_TYPE, json_topic
from nacos_core.features.naming.history import DeparturesQuestion, EventsQuestion, Part
from nacos_core.results.naming import CallerKind, UncheckedInstance

Activity: TypeAlias = tuple[Key, int, dict[str, int]]
"""A service, the time of its last event, and the time of its last departure for each reason."""
type NeighbourRow = tuple[tuple[CallerKind, str, str, str], int, int]
"""Kind, namespace, group and name; connections that are subscribed now; the time of the last sighting."""


class Neighbours(msgspec.Struct, rename="camel"):
    """The subscribers of a service at one member, and the services to which it subscribes there."""

    callers: list[NeighbourRow]
    callees: list[NeighbourRow]
    last_read_time: int
    complete_since: int
    udp_ports: list[int] = []
    """For ``NeighboursAnswer.udp_ips``."""


class NeighboursAnswer(NamedTuple):
    """The answer of one member to ``NEIGHBOURS``."""

    neighbours: Neighbours
    udp_ips: list[str]
    """Of the subscribers that are notified by UDP."""


class Address(NamedTuple):
    """The address of an instance."""

    ip: str
    port: int


class RefusedBeat(NamedTuple):
    """A heartbeat that a member has refused."""

    service: Key
    address: Address
    cause: str


class ConfigsQuestion(NamedTuple):
    """Asks which configurations the clients of a service, and the clients at some addresses, listen to."""

    service: Key
    ips: list[str]


EVENTS: Final = json_topic("instance-events", EventsQuestion, Part)
DEPARTURES: Final = json_topic("instance-departures", DeparturesQuestion, Part)
ACTIVITIES: Final = json_topic("service-activities", int, list[Activity])
"""Asks for the earliest time."""
EVENTS_OF_SERVICES: Final = json_topic("service-events", list[Key], list[Part])
"""The answer has the parts of the first services, as many as fit into a message."""
SERVICES_AT: Final = json_topic("services-at", Address, list[Key])
REFUSED_BEATS: Final = json_topic("refused-beats", list[RefusedBeat], bool)
NEIGHBOURS: Final = json_topic("neighbours", KEY_TYPE, NeighboursAnswer)
SERVICE_CONFIGS: Final = json_topic("service-configs", ConfigsQuestion, list[Key])
UNCHECKED: Final = json_topic("unchecked-instances", tuple[str, str], list[UncheckedInstance])
"""Asks for a namespace and the name of a service; empty: any."""
UNCHECKED_COUNT_MAX: Final = 500
"""Instances in the answer of one member."""
SUBSCRIBED_SERVICES: Final = json_topic("subscribed-services", list[Key], list[Key])
"""Asks which of some services have subscribers."""
SUBSCRIBER_SERVICES: Final = json_topic("subscriber-services", KEY_TYPE, list[tuple[str, Key]])
"""Asks for a service. The answer has the client ids of its subscribers, each with a service that it has registered."""
