"""The topics about clients, so that one member can show the clients of all. ``server/clients/own.py`` answers them."""

from typing import Final, NamedTuple

from nacos_core.consensus.membership.topics import (
    KEY_TYPE,
    JsonAnswer,
    NoWords,
    OneWord,
    PlainRows,
    Table,
    Topic,
    Words,
)
from nacos_core.results.config import ListeningClient


class InstancePlace(NamedTuple):
    """One instance of a service."""

    namespace: str
    group: str
    name: str
    ip: str
    port: str
    cluster: str


class PlannedDelivery(NamedTuple):
    """A configuration, with kind and text of the rule of a planned gray release. Without one, both are empty."""

    namespace: str
    group: str
    data_id: str
    rule_kind: str
    rule: str


class ListenerCount(NamedTuple):
    """The listeners of a configuration at one member."""

    namespace: str
    group: str
    data_id: str
    listeners_count: str
    behind_count: str
    """Listeners without the current version."""


CLIENT_IDS: Final = Topic(NoWords("clients"), PlainRows())
"""Rows: the id of a connection."""
CONNECTED_CLIENTS: Final = Topic(NoWords("clients", "details"), PlainRows(), is_own_early=True)
"""Rows: see ``details.list_connected``."""
CLIENT_DETAILS: Final = Topic(OneWord("clients", "details"), PlainRows())
"""Asks for a client id. Rows: see ``details.describe_client``."""
CLIENT_SUMMARY: Final = Topic(OneWord("client"), PlainRows())
"""Asks for a client id. If the member knows it, one row has its summary in JSON."""
CLIENT_PUBLICATIONS: Final = Topic(OneWord("published"), PlainRows())
"""Like ``CLIENT_SUMMARY``. Further rows: namespace, group, name, ip, port, cluster."""
CLIENT_SUBSCRIPTIONS: Final = Topic(OneWord("subscribed"), PlainRows())
"""Like ``CLIENT_SUMMARY``. Further rows: namespace, group, name, clusters."""

PUBLISHERS: Final = Topic(Words("publishers", KEY_TYPE, 3), PlainRows())
"""Asks for a service. Rows: client id, ip, port, cluster."""
REGISTRATIONS: Final = Topic(Words("publishers", InstancePlace, 6), PlainRows())
"""Rows: see ``details.describe_own_registrations``."""
SUBSCRIBERS: Final = Topic(Words("subscribers", KEY_TYPE, 3), PlainRows(), is_own_early=True)
"""Asks for a service. Rows: client id, ip, port, agent, application, clusters."""

LISTENERS: Final = Topic(Words("config-listeners", KEY_TYPE, 3), PlainRows(), is_own_early=True)
"""Asks for a configuration. Rows: ip, MD5."""
DELIVERIES: Final = Topic(
    Words("config-listeners", PlannedDelivery, 5), JsonAnswer(list[ListeningClient]), is_own_early=True
)
"""The listeners of a configuration with all details."""
LISTENER_COUNTS: Final = Topic(OneWord("config-listeners"), Table(ListenerCount), is_own_early=True)
"""Asks for a namespace, or for all with an empty text."""
LISTENED_CONFIGS: Final = Topic(OneWord("config-listened"), PlainRows(), is_own_early=True)
"""Asks for an ip. Rows: namespace, group, data id, MD5."""
HELD_CONFIGS: Final = Topic(Words("config-held", tuple[str, ...], None), PlainRows(), is_own_early=True)
"""Asks for an ip, followed by keys as clients send them. Rows: the id that a client has chosen for itself, JSON."""
