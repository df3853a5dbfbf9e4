"""Queries between nodes about their clients, so that one node can show the clients of all."""

from typing import Literal, TypeAlias

import msgspec

Kind: TypeAlias = Literal[
    "clients",
    "client",
    "published",
    "subscribed",
    "publishers",
    "subscribers",
    "config-listeners",
    "config-listened",
    "config-held",
]
Row: TypeAlias = tuple[str, ...]


class ClientQuery(msgspec.Struct, frozen=True, array_like=True, tag_field="question", tag="observe", gc=False):
    """A query about the clients of a node.

    Depending on ``kind``, it lists all clients, the publishers or subscribers of a service, the listeners of a
    configuration, details of one client, or the configurations that clients at an ip listen to or report to have.
    """

    kind: Kind
    subject: tuple[str, ...]
    """Namespace, group and name; or a client id; or an ip. For ``config-held``: an ip, then keys as clients send.

    Longer subjects ask for more: ``("details",)`` for all clients, ``("details", client id)`` for one, and ip, port and
    cluster after a service for the publishers of one instance (server/clients/details.py). Kind and text of a rule
    after a configuration list its listeners with all details, and a namespace alone counts the listeners of its
    configurations (server/clients/delivery.py). ``("audit", search)`` searches the audit log, and ``("load",)``
    lists the heaviest clients. Older members return no rows for them. An unknown kind would end the connection to
    them.
    """


class ClientQueryResult(msgspec.Struct, frozen=True, array_like=True, tag_field="answer", tag="observed", gc=False):
    """The rows of a query result. Their columns depend on the kind of the query.

    - Clients: connection id. Of the audit log: one entry as JSON. Of the load: one JSON list, even if it is empty.
    - Publishers: client id, ip, port, cluster.
    - Subscribers: client id, ip, port, agent, application, clusters.
    - Listeners: ip, md5. With details: one JSON list per member. Counted: namespace, group, data id, number of
      listeners, number of those without the current version.
    - Configurations listened to: namespace, group, data id, md5.
    - Configurations held: the id that the client has chosen for itself, JSON.
    - One client, if it is connected: its details as JSON, then one row per publication (namespace, group, name, ip,
      port, cluster) or subscription (namespace, group, name, clusters).
    """

    rows: list[Row]


REQUESTS = (ClientQuery,)
RESPONSES = (ClientQueryResult,)
