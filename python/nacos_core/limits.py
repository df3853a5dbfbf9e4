"""Limits and intervals that several folders share. Names end with the unit.

A limit with one user stands beside it. The limits of the core are in limits.rs.
"""

from typing import Final

# Requests
LISTEN_BACKLOG_COUNT: Final = 65_535
"""The system lowers this to its own limit (net.core.somaxconn)."""
CLUSTER_PORTS: Final = tuple(port for first in range(20_000, 28_000, 2000) for port in range(first, first + 1000, 4))
"""HTTP ports of embedded clusters. Neither outgoing connections nor other nodes take the ports of a killed one."""
FREE_PORTS: Final = range(28_000, 60_000)
"""HTTP ports of nodes with port 0."""
FREE_PAIR_TRIES_COUNT: Final = 200
"""Number of random ports to try until port + 1000 is free as well."""
GRPC_PORT_OFFSET: Final = 1000
"""Clients add this to the HTTP port to get the gRPC port (protocol/grpc.md section 1)."""

# Configuration (protocol/semantics.md section 4)
CONTENT_CHARACTERS_MAX: Final = 10 * 1024 * 1024
CONFIG_TAG_CHARACTERS_MAX: Final = 64
CHANGE_MESSAGE_CHARACTERS_MAX: Final = 512
HISTORY_DAYS: Final = 30
HISTORY_PAGE_SIZE_MAX: Final = 500
CONFIG_PAGE_SIZE_MAX: Final = 1000
"""Larger page sizes are reduced to this, also for the number of pages."""
ARCHIVE_ENTRIES_COUNT_MAX: Final = 200_000
"""Files in an imported archive."""
ARCHIVE_BYTES_MAX: Final = 256 * 1024 * 1024
"""Unpacked size of an imported or exported archive."""
FOUND_AT_ONCE_COUNT: Final = 64
"""Search results that are processed before other tasks run."""
SWITCH_SECONDS: Final = 0.0005
"""How long a worker thread may keep the interpreter lock while the event loop of a node waits for it."""

# Default quotas for configurations (docs/reference/schemas.md, protocol/semantics.md section 4, "Size")
QUOTA_CLUSTER_COUNT: Final = 100_000
QUOTA_NAMESPACE_COUNT: Final = 200
QUOTA_CONTENT_BYTES: Final = 100 * 1024
QUOTA_COUNT_MAX: Final = 2**31 - 1
"""Largest value of a quota, for counts and for bytes."""

# Locks (protocol/grpc.md section 6)
LOCK_EXPIRY_SECONDS: Final = 1.0

# Liveness
EXPIRY_INTERVAL_SECONDS: Final = 1.0
EMPTY_SERVICE_UNCHANGED_MS: Final = 60_000

# Queries about connected clients
OBSERVE_SECONDS: Final = 1.0
"""Timeout for queries to other members about their clients. Then the available results are shown."""
SILENCE_WITHIN_MS: Final = 10_000

# Authentication
SESSION_SECONDS: Final = 18_000
KEY_BYTES_MIN: Final = 32
CREDENTIAL_CHARACTERS_MAX: Final = 1024
LOGINS_WAITING_MAX: Final = 16
"""Logins that may wait for a worker thread. Further ones wait in the ``LoginBacklog``."""
PASSWORD_CACHE_COUNT_MAX: Final = 10_000
"""Number of correct passwords to remember, and of wrong ones. They are not hashed again."""
ACCOUNTS_PAGE_SIZE_MAX: Final = 500
ACCESS_TOKEN_DAYS_MAX: Final = 3660
"""Ten years."""

# Peers (the other nodes of the cluster)
PEER_PORT_OFFSET: Final = 1001
"""The port for peers is the HTTP port plus this, unless the list of members has another one."""
PEER_HANDSHAKE_SECONDS: Final = 2.0
PEER_DIAL_SECONDS: Final = 2.0
PEER_UNACKNOWLEDGED_MS: Final = 2000
"""A connection is closed if the peer's machine does not acknowledge sent bytes within this time."""
PEER_RECEIVE_BYTES: Final = 64 * 1024
PEER_CALL_SECONDS: Final = 5.0
PEER_COMPLAINT_SECONDS: Final = 60.0
"""The same warning about the same host is logged once within this time."""
PEER_COMPLAINTS_COUNT_MAX: Final = 256

# Requests forwarded to other members
FORWARD_SECONDS: Final = 1.0
"""Timeout for a forwarded request. Then the receiving node handles it itself. Clients give up after 3 s."""

# Raft
DELAY_SECONDS: Final = 0.05
"""Shortest delay that is remembered as a possible cause of slow requests."""
LOGGED_PATH_CHARACTERS: Final = 100
TRACED_COUNT_MAX: Final = 10_000
"""Open spans of requests, of pushes, and changes that may still cause pushes."""
DISK_FULL_RETRY_SECONDS: Final = 1.0
"""Interval at which a node with a full disk tries to store a snapshot from its leader."""

# Distro: replication of ephemeral instances
DISTRO_HEARTBEAT_SECONDS: Final = 1.0
DISTRO_DOWN_SECONDS: Final = 10.0
DISTRO_VERIFY_SECONDS: Final = 5.0
DISTRO_LOAD_SECONDS: Final = 300.0
"""A starting node serves clients after this time, even if no peer could supply the instances."""
DISTRO_CONNECTION_GRACE_SECONDS: Final = 15.0
DISTRO_ADDRESS_GRACE_SECONDS: Final = 30.0
VACATED_SECONDS: Final = 30.0
"""After this silence, drains and rollouts assume that the clients of a member have moved to the others."""
VACATED_AFTER_STOP_SECONDS: Final = 10.0
"""The same for a member that has sent its clients away before it stopped."""
DISTRO_SITE_GRACE_SECONDS: Final = 900.0
DISTRO_BATCH_BYTES_MAX: Final = 1024 * 1024
"""Size of the records in one message. A single record may be larger."""

# The client
CLIENT_CONNECT_SECONDS: Final = 3.0
"""Timeout for connecting to a server, including the handshake. Then the next server is tried."""
CLIENT_REQUEST_SECONDS: Final = 5.0
"""Default timeout of a request, including the search for a server."""
CLIENT_REFRESH_SECONDS: Final = 60.0
"""Interval at which listeners and subscriptions are sent again, in case a push was lost."""
CLIENT_RETRY_SECONDS: Final = 1.0
"""Delay before a refused registration or subscription is sent again in the background."""

METADATA_CHARACTERS_MAX: Final = 160 * 1024
"""The highest setting for the metadata of an instance. The core has the same limit."""

INSTANCE_EVENTS_COUNT_MAX: Final = 5000
"""Events of the history of instances in one answer."""
