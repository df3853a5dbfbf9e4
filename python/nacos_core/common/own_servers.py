"""What a client needs to know of the nodes in its own process."""

import os
from collections.abc import Mapping
from typing import Final, NamedTuple, TypedDict

OWN_LABEL: Final = "nacos-core.own"
"""Marks a client that knows only a node of its own process, and so cannot move. Its value is the node's id."""
EMBEDDED_NODES: Final[dict[tuple[int, int], str]] = {}
"""The ids of the embedded nodes that run, by process id and HTTP port."""


class OwnServers(NamedTuple):
    """One node, or the members of a cluster."""

    urls: list[str]
    certificate: os.PathLike[str] | None
    password: str | None
    """Of the administrator; None without authentication, or if it is unknown."""


class ClientOptions(TypedDict, total=False):
    """The named arguments of ``client()``, with the meanings that they have in ``connect``."""

    namespace: str
    username: str
    """The default is the administrator, with the password that the node was given or has generated."""
    password: str
    ca_file: str | os.PathLike[str]
    """Without it, the client trusts only the certificate that the node has now."""
    cert_file: str | os.PathLike[str]
    key_file: str | os.PathLike[str]
    request_timeout_seconds: float
    application: str
    labels: Mapping[str, str]
