"""Limits and intervals of the Python code. Names end with the unit. The limits of the core are in limits.rs."""

from typing import Final

from nacos_core import _core

# Resources of the system
THREADS_COUNT_MAX: Final = _core.THREADS_COUNT_MAX
"""Threads that serve clients."""
THREADS_COUNT_DEFAULT_MAX: Final = 8
DESCRIPTORS_RESERVED_COUNT: Final = 512
"""File descriptors reserved for the log, members, health checks and DNS. Clients cannot use them."""
CLIENTS_FEW_COUNT: Final = 4096
"""A node logs a warning at its start if it can accept fewer connections than this."""
RESERVE_BYTES: Final = 1024 * 1024
"""Disk space that a data folder reserves, so that the node can start when the disk is full."""
RESERVE_NEEDED_BYTES: Final = 64 * 1024 * 1024
"""With less free disk space than this, a start uses the reserve."""
UNFINISHED_REQUESTS_BYTES_MAX: Final = _core.INPUT_BYTES_MAX

# Unexpected errors
RESTART_MIN_SECONDS: Final = 0.1
"""Delay before a failed task is restarted. It doubles with each failure."""
RESTART_MAX_SECONDS: Final = 30.0
RESTART_FORGOTTEN_SECONDS: Final = 60.0
"""If a task ran longer than this before it failed, the delay starts at its minimum again."""
FAILURE_LOG_SECONDS: Final = 10.0
"""Each part logs at most one unexpected error within this time. The metrics count all of them."""

# Requests
TURN_BUDGET_US: Final = 1000
"""How long the core may work before other trio tasks run."""
LISTEN_BACKLOG_COUNT: Final = 65_535
"""The system lowers this to its own limit (net.core.somaxconn)."""
FREE_PAIR_TRIES_COUNT: Final = 200
"""Number of random ports to try until port + 1000 is free as well."""
GRPC_PORT_OFFSET: Final = 1000
"""Clients add this to the HTTP port to get the gRPC port (protocol/grpc.md section 1)."""

# Configuration (protocol/semantics.md section 4)
CONTENT_CHARACTERS_MAX: Final = 10 * 1024 * 1024
CONTENT_BYTES_MAX: Final = 4 * CONTENT_CHARACTERS_MAX
"""Maximum UTF-8 length of a content with the maximum number of characters."""
CONFIG_TAGS_COUNT_MAX: Final = 5
CONFIG_TAG_CHARACTERS_MAX: Final = 64
ENCRYPTED_DATA_KEY_CHARACTERS_MAX: Final = 1024
SOURCE_USER_CHARACTERS_MAX: Final = 256
"""Maximum length of the user name that a client reports while authentication is off. The rest is cut off."""
TYPE_CHARACTERS_MAX: Final = 32
GRAY_NAME_CHARACTERS_MAX: Final = 128
HISTORY_KEEP_COUNT: Final = _core.HISTORY_KEEP_COUNT
HISTORY_EVENTS_PER_KEY_MAX: Final = _core.HISTORY_EVENTS_PER_KEY_MAX
HISTORY_DAYS: Final = 30
HISTORY_CHECK_SECONDS: Final = 5.0
HISTORY_TRIM_MS: Final = 10 * 60 * 1000
HISTORY_LOOK_COUNT: Final = 1000
"""Events that one trim command scans."""
HISTORY_PAGE_SIZE_MAX: Final = 500
HISTORY_SHOWN_COUNT: Final = 1000
"""Events of all configurations that the web console shows."""
DELIVERY_SHOWN_COUNT: Final = 1000
"""Configurations with listeners that the web console shows."""
VALIDATION_SLOW_BYTES_MAX: Final = 256 * 1024
"""Longer YAML and TOML contents are not checked against their type. JSON, XML and properties have no such limit."""
SCHEMA_FAST_BYTES_MAX: Final = 1024 * 1024
"""Longer JSON contents are not checked against a JSON Schema."""
SCHEMA_SLOW_BYTES_MAX: Final = 256 * 1024
"""Longer YAML and TOML contents are not checked against a JSON Schema."""
SCHEMA_CPU_SECONDS: Final = 1.0
"""Processor time for one check, including parsing. The validation process is ended after that."""
SCHEMA_MEMORY_BYTES: Final = 512 * 1024 * 1024
"""Address space of the validation process."""
SCHEMA_ANSWER_SECONDS: Final = 15.0
"""Timeout for a response of the validation process. On a busy machine a check takes longer than its processor time."""
SCHEMA_LOOKS_COUNT: Final = 256
"""Configurations of a bulk write that are scanned for schemas before other tasks run."""
CHECKS_SECONDS: Final = 300.0
"""Timeout for the validation of all contents of one import or clone."""
CHECKS_WAITING_COUNT_MAX: Final = 1024
"""Contents that wait for validation."""
CHECKS_WAITING_BYTES_MAX: Final = 64 * 1024 * 1024
"""Total size of contents that wait for validation. A single content may be larger."""
CHECK_SMALL_BYTES: Final = 8 * 1024
"""Contents up to this size without a JSON Schema are validated in milliseconds. They never wait for slow checks."""
CONFIG_PAGE_SIZE_MAX: Final = 1000
"""Larger page sizes are reduced to this, also for the number of pages."""
CONFIG_SEARCH_TAGS_COUNT_MAX: Final = 20
"""Tags in one search. Each is compared with the tags of every configuration."""
CONFIG_PAGE_BYTES_MAX: Final = 32 * 1024 * 1024
"""Total size of the contents on one page of a search. If it is exceeded, clients have to request a smaller page."""
CONFIG_PAGE_INLINE_BYTES: Final = 256 * 1024
"""Larger pages are encoded in a worker thread."""
CONFIG_IDS_COUNT_MAX: Final = 10_000
"""Configurations that one request can select by id."""
ARCHIVE_ENTRIES_COUNT_MAX: Final = 200_000
"""Files in an imported archive."""
ARCHIVE_BYTES_MAX: Final = 256 * 1024 * 1024
"""Unpacked size of an imported or exported archive."""
ARCHIVE_PART_BYTES: Final = 128 * 1024
"""Approximate size of the parts in which an archive is packed and sent."""
ARCHIVE_PART_COUNT: Final = 256
"""Files that are packed before other tasks run."""
ARCHIVE_METADATA_BYTES_MAX: Final = 16 * 1024 * 1024
ARCHIVE_ABSENT_COUNT_MAX: Final = 1000
"""Configurations that the metadata of an archive may list without a matching file."""
ARCHIVE_FIELDS_COUNT_MAX: Final = 64
"""Fields that the metadata of an archive may have per configuration."""
DIFF_LINES_MAX: Final = 1000
"""Maximum number of lines to compare, without the common lines at both ends. The time is quadratic."""
TARGETS_BYTES_MAX: Final = 48 * 1024 * 1024
TARGETS_LOOK_COUNT: Final = 20
"""Services whose instances are converted to Prometheus targets before other tasks run."""
BACKGROUND_COUNT_MAX: Final = 64
"""Long requests that run in parallel, such as searches, exports and imports."""
BACKGROUND_TURN_SECONDS: Final = 0.001
"""How long a long request may run before other tasks of the node run."""
FOUND_AT_ONCE_COUNT: Final = 64
"""Search results that are processed before other tasks run."""
CONFIG_LIST_PART_COUNT: Final = 256
"""Configurations in one part of a complete list."""
ANSWER_WHOLE_BYTES: Final = 256 * 1024
"""Longer responses are sent in parts."""
ANSWER_AHEAD_BYTES: Final = 1024 * 1024
"""Unsent data of a response above which no further part is built."""
ANSWER_LOOK_SECONDS: Final = 0.002
"""Interval at which the amount of unsent data is checked."""
ANSWER_STALL_SECONDS: Final = 30.0
"""A connection is closed if its client reads nothing of a response for this time."""
SWITCH_SECONDS: Final = 0.0005
"""How long a worker thread may keep the interpreter lock while the event loop of a node waits for it."""
LONG_POLLS_COUNT_MAX: Final = 100_000
LONG_POLL_HANG_MS_MAX: Final = 10 * 60 * 1000

# Default quotas for configurations (docs/quotas.md, protocol/semantics.md section 4, "Size")
QUOTA_CLUSTER_COUNT: Final = 100_000
QUOTA_NAMESPACE_COUNT: Final = 200
QUOTA_CONTENT_BYTES: Final = 100 * 1024
QUOTA_COUNT_MAX: Final = 2**31 - 1
"""Largest value of a quota, for counts and for bytes."""
QUOTAS_COUNT_MAX: Final = 10_000
"""Namespaces and groups with their own quota. All nodes must use the same limit, because it affects the log."""
QUOTA_CHECK_SECONDS: Final = 1.0
"""Interval at which a leader compares its settings with the stored quotas."""

# Namespaces (protocol/semantics.md section 5)
NAMESPACE_ID_CHARACTERS_MAX: Final = _core.NAMESPACE_CHARACTERS_MAX
"""A namespace with a longer id would be useless: no configuration could be published in it."""
NAMESPACE_NAME_CHARACTERS_MAX: Final = 256
NAMESPACE_LOOK_COUNT: Final = 256
"""Services that are counted by namespace before other tasks run."""
NAMESPACE_DESCRIPTION_CHARACTERS_MAX: Final = 256

# Elections
LEADER_LOST_HEARTBEATS: Final = 3
"""A follower starts an election within this number of heartbeats after its connection to the leader was lost."""
LATE_TIMERS_COUNT_MAX: Final = 10
"""How often in a row a timer that fired late is extended before the node acts on it."""

# Consistency of notifications (consensus/raft/visibility.py)
VISIBILITY_WAIT_SECONDS: Final = 1.0
"""How long responses and notifications wait for a member that does not apply the log. Then they ignore it."""

# Locks (protocol/grpc.md section 6)
LOCK_MS_DEFAULT: Final = 30_000
LOCK_MS_MAX: Final = 1_800_000
LOCK_KEY_CHARACTERS_MAX: Final = 256
LOCK_OWNER_CHARACTERS_MAX: Final = 128
LOCKS_COUNT_MAX: Final = 100_000
"""Locks held at the same time. All nodes must use the same limit, because it affects the log."""
LOCKS_SHOWN_COUNT_MAX: Final = 1000
LOCKS_EXPIRED_COUNT: Final = 1000
"""Expired locks that one command removes, so that it does not block a node."""
LOCKS_RELEASED_COUNT: Final = 1000
"""Number of outdated expiry entries, left by released locks, above which they are removed."""
LOCK_EXPIRY_SECONDS: Final = 1.0

# MCP servers (docs/mcp.md)
MCP_NAME_CHARACTERS_MAX: Final = 128
MCP_VERSION_CHARACTERS_MAX: Final = 128
MCP_DOCUMENT_BYTES_MAX: Final = 2 * 1024 * 1024
"""Size of the specification of one version, and of its tools."""
MCP_VERSIONS_COUNT_MAX: Final = 1000
"""Versions of one server. All of them are stored in one configuration."""
MCP_PAGE_SIZE_MAX: Final = 1000
"""Larger page sizes are reduced to this, also for the number of pages."""
MCP_LOOK_COUNT: Final = 1000
"""Names that a search compares before other tasks run."""
MCP_IMPORT_SECONDS: Final = 10.0
"""Timeout for listing the tools of an MCP server, including name resolution and connections."""
MCP_GOODBYE_SECONDS: Final = 1.0
"""Part of this time that may be used to end the session."""
MCP_IMPORT_BYTES_MAX: Final = 2 * 1024 * 1024
"""Total size of all responses during this time."""
MCP_TRIES_COUNT: Final = 10
"""How often a change is retried if another client has changed the same server in the meantime."""

# The log
PROPOSALS_BYTES_MAX: Final = 256 * 1024 * 1024
"""Total size of commands that are proposed but not applied. Above it writes are refused, to limit the memory."""
APPLY_ENTRIES_COUNT: Final = 2048
"""Entries applied before other tasks run."""
APPLY_BYTES: Final = 4 * 1024 * 1024
"""Bytes of entries read from the log at once while applying."""
COPIED_BYTES: Final = 256 * 1024
"""Long byte strings are copied in pieces of this size, so that other threads can run in between."""
SNAPSHOT_LOG_BYTES: Final = 64 * 1024 * 1024
"""Applied bytes after which a new snapshot is taken, or twice the size of the last snapshot if that is more."""

# Backups
AUDIT_FILE_BYTES: Final = 8 * 1024 * 1024
"""Maximum size of one file of the audit log, except for the lines of one batch."""
AUDIT_FILES_COUNT: Final = 8
AUDIT_DELAY_SECONDS: Final = 0.2
"""Entries of this time are written together."""
AUDIT_RETRY_SECONDS: Final = 5.0
AUDIT_WAITING_COUNT_MAX: Final = 50_000
"""Entries that wait for the disk. Further ones are dropped and counted."""
AUDIT_PAGE_SIZE_MAX: Final = 500
BACKUP_PIECE_BYTES: Final = 1024 * 1024
"""Bytes that are compressed or checked at once."""
BACKUPS_OPEN_COUNT_MAX: Final = 2
"""Backups that are sent to clients at the same time. Each is in memory, compressed."""
BACKUP_CHECK_SECONDS: Final = 10.0
"""Longest interval at which a node checks whether it leads and a scheduled backup is due."""
BACKUP_RETRY_SECONDS: Final = 60.0
"""Delay after a failed backup, or the interval of the backups if that is shorter."""
BACKUP_FREE_BYTES_MIN: Final = 64 * 1024 * 1024
"""Disk space that a scheduled backup leaves for the log."""
RESTORED_ENTRIES_SKIPPED_COUNT: Final = 2**40
"""Log indexes that a restored node skips: more than its old cluster can have used since the backup."""

# Pushes (protocol/semantics.md section 3)
PUSH_ACK_TIMEOUT_SECONDS: Final = 5.0
PUSH_RETRY_SECONDS: Final = 1.0
CONFIG_PUSH_ACK_TIMEOUT_SECONDS: Final = 3.0
CONFIG_PUSH_RETRY_STEP_SECONDS: Final = 2.0
CONFIG_PUSH_TRIES_MAX: Final = 50
UDP_ACK_TIMEOUT_SECONDS: Final = 10.0
UDP_SUBSCRIPTION_SECONDS: Final = 180.0
UDP_SUBSCRIPTIONS_COUNT_MAX: Final = 50_000
UDP_DATAGRAM_BYTES_MAX: Final = 65_000
UDP_PLAIN_BYTES_MAX: Final = 1024
"""Datagrams of at least this size are compressed."""

# DNS
DNS_HEADER_BYTES: Final = 12
DNS_PLAIN_UDP_BYTES_MAX: Final = 512
"""Maximum response for clients that do not announce a larger size (RFC 1035 section 4.2.1)."""
DNS_UDP_BYTES_MAX: Final = 1232
"""Fits into one packet on all networks, as DNS flag day 2020 recommends."""
DNS_TCP_BYTES_MAX: Final = 65_535
DNS_ADDRESSES_COUNT_MAX: Final = 16
"""Number of addresses selected for a response if a service has more. This many fit into 512 bytes."""
DNS_TTL_SECONDS: Final = 3
DNS_NEGATIVE_TTL_SECONDS: Final = 1
DNS_CONNECTIONS_COUNT_MAX: Final = 64
DNS_CONNECTION_SECONDS: Final = 10.0
"""Timeout for one query of a TCP client."""
DNS_TURN_SECONDS: Final = 0.001
"""How long datagrams are processed before other tasks run."""
DNS_TOLD_COUNT_MAX: Final = 100
"""Ambiguous names that are logged."""

# Liveness
EXPIRY_INTERVAL_SECONDS: Final = 1.0
EMPTY_SERVICE_FIRST_SCAN_SECONDS: Final = 30.0
EMPTY_SERVICE_SCAN_SECONDS: Final = 60.0
EMPTY_SERVICE_UNCHANGED_MS: Final = 60_000
METADATA_SCAN_SECONDS: Final = 5.0
METADATA_KEPT_MS: Final = 60_000
"""How long metadata is kept after its instance or service is gone (protocol/semantics.md section 1)."""
CLOCK_STEP_MS_MIN: Final = 100
"""Smaller differences from the expected time are not treated as a step of the wall clock."""
QUIET_CONNECTION_MS: Final = 90_000
"""Idle timeout of HTTP connections, and setup timeout of gRPC connections."""
DETECTION_INTERVAL_SECONDS: Final = 3.0
DETECTION_IDLE_MS: Final = 20_000
DETECTION_ANSWER_SECONDS: Final = 5.0

# Health checks of persistent instances (protocol/semantics.md section 3)
HEALTH_LOOK_SECONDS: Final = 2.0
"""Interval between scans for instances to check."""
HEALTH_LOOK_COUNT: Final = 1000
"""Publishers scanned before other tasks run."""
HEALTH_CHECKS_COUNT_MAX: Final = 256
"""Checks that run in parallel."""
HEALTH_CONNECT_SECONDS: Final = 0.5
HEALTH_ANSWER_SECONDS: Final = 0.5
HEALTH_HTTP_HEAD_BYTES_MAX: Final = 4096
HEALTH_MYSQL_SECONDS: Final = 1
HEALTH_MYSQL_COUNT_MAX: Final = 8
"""MySQL checks that run in parallel. Each needs a worker thread."""
HEALTH_MYSQL_ROWS_MAX: Final = 100
HEALTH_REASONS_COUNT_MAX: Final = 1000
"""Addresses whose last failure is remembered, so that each reason is logged once."""
HEALTH_INTERVAL_MS_MIN: Final = 100
HEALTH_INTERVAL_MS_MAX: Final = 3_600_000
HEALTH_CHECK_TIMES_MAX: Final = 1000

# Switches
PUSH_CACHE_MS_MIN: Final = 1000
BEAT_INTERVAL_MS_MIN: Final = 1000
SWITCH_MS_MAX: Final = 86_400_000

# The last hour, for the charts of the console (server/samples.py)
SAMPLE_SECONDS: Final = 10
SAMPLES_COUNT: Final = 360

# Queries about connected clients
OBSERVE_SECONDS: Final = 1.0
"""Timeout for queries to other members about their clients. Then the available results are shown."""
CLIENT_TELLS_SECONDS: Final = 0.7
"""Timeout for queries to clients. It is shorter than the timeout between members, which forward such queries."""
CLIENT_TELLS_BYTES_MAX: Final = 16 * 1024 * 1024
"""Total size of the responses of all clients. Later responses are ignored."""
CLIENT_ASKED_COUNT_MAX: Final = 100
"""Connections that one query is sent to."""
SILENCE_WITHIN_MS: Final = 10_000
SILENCE_SHOWN_COUNT_MAX: Final = 1000

# Authentication
TOKEN_TTL_SECONDS: Final = 18_000
EXTERNAL_TOKEN_TTL_SECONDS: Final = 3600
"""For users of an identity provider or a directory. Changes there apply after this time."""
OIDC_METADATA_SECONDS: Final = 3600.0
"""Time for which the description of an OpenID Connect provider is remembered."""
OIDC_REQUEST_SECONDS: Final = 10.0
OIDC_ATTEMPT_SECONDS: Final = 600
"""Time that users have at the provider."""
OIDC_RESULT_SECONDS: Final = 60
OIDC_LEEWAY_SECONDS: Final = 60
"""Accepted difference between the clocks of provider and node."""
OIDC_ERROR_CHARACTERS: Final = 300
LDAP_SECONDS: Final = 5
"""Time limit of each request to a directory."""
LDAP_AT_ONCE_COUNT: Final = 4
LDAP_ENTRIES_MAX: Final = 1000
LDAP_REMEMBERED_SECONDS: Final = 60.0
KEY_BYTES_MIN: Final = 32
CREDENTIAL_CHARACTERS_MAX: Final = 1024
LOGINS_WAITING_MAX: Final = 16
"""Logins that may wait for a worker thread. Further ones are refused and have to try again."""
LOGIN_RETRY_SECONDS: Final = 1
PASSWORD_CACHE_COUNT_MAX: Final = 10_000
"""Number of correct passwords to remember, and of wrong ones. They are not hashed again."""
LOGIN_FAILURES_MAX: Final = 10
"""Different wrong passwords for one user from one address within the window. Further ones have to wait."""
LOGIN_FAILURES_OF_ADDRESS_MAX: Final = 100
"""The same for all users. It is higher, because many clients may share an address and some have an old password."""
LOGIN_FAILURE_WINDOW_SECONDS: Final = 60.0
LOGIN_TURN_SECONDS: Final = 3.0
"""Interval at which an address above a limit may try another password."""
LOGIN_TURNS_COUNT_MAX: Final = 4
"""Passwords of one address that can wait at the same time. Each is checked within this number of intervals."""
LOGIN_TURN_KEPT_SECONDS: Final = 10.0
"""How long the turn of a client is reserved if it does not come back."""
LOGIN_ADDRESSES_COUNT_MAX: Final = 10_000
ACCOUNT_NAME_CHARACTERS_MAX: Final = 64
"""Maximum length of the name of a user, a role or an access token."""
PERMISSION_CHARACTERS_MAX: Final = 1024
"""Maximum length of the resource of a permission: namespace, group and name with their separators."""
USERS_COUNT_MAX: Final = 10_000
ROLES_COUNT_MAX: Final = 10_000
ROLES_PER_USER_MAX: Final = 20
PERMISSIONS_PER_ROLE_MAX: Final = 100
"""Limits the work per request, which may be compared with all permissions of its user."""
PERMISSIONS_COUNT_MAX: Final = 20_000
"""Permissions of all roles together."""
ACCOUNTS_PAGE_SIZE_MAX: Final = 500
ACCESS_TOKENS_COUNT_MAX: Final = 1000
ACCESS_TOKEN_DAYS_MAX: Final = 3660
"""Ten years."""
ACCESS_TOKEN_EXPIRY_SECONDS: Final = 1.0
"""Interval for detecting expired access tokens, whose connections then get no more pushes."""

# TLS
TLS_CHECK_SECONDS: Final = 1.0
"""Interval between two looks for changed certificates."""
TLS_FILE_BYTES_MAX: Final = 1024 * 1024
TLS_WARNING_DAYS: Final = 14
"""Warn daily when the certificate expires sooner."""

# Peers (the other nodes of the cluster)
PEER_PORT_OFFSET: Final = 1001
"""The port for peers is the HTTP port plus this, unless the list of members has another one."""
PEER_FRAME_BYTES_MAX: Final = 32 * 1024 * 1024
"""Longest frame that is sent to or accepted from an authenticated peer."""
PEER_HANDSHAKE_BYTES_MAX: Final = 4096
"""Maximum number of bytes read from a connection before the peer is authenticated."""
PEER_HANDSHAKE_SECONDS: Final = 2.0
PEER_UNPROVEN_COUNT_MAX: Final = 64
"""Connections that are not authenticated yet. Further ones are closed at once."""
PEER_ACCEPTED_COUNT_MAX: Final = 1024
PEER_DIAL_SECONDS: Final = 2.0
PEER_BACK_OFF_SECONDS_MIN: Final = 0.02
PEER_BACK_OFF_SECONDS_MAX: Final = 1.0
PEER_UNACKNOWLEDGED_MS: Final = 2000
"""A connection is closed if the peer's machine does not acknowledge sent bytes within this time."""
PEER_QUEUE_BYTES_MAX: Final = 64 * 1024 * 1024
"""Total size of queued messages for one peer. Further messages are dropped and counted."""
PEER_QUEUE_COUNT_MAX: Final = 100_000
PEER_SEND_BYTES: Final = 1024 * 1024
"""Queued frames are written together, up to about this size."""
PEER_RECEIVE_BYTES: Final = 64 * 1024
PEER_CALLS_COUNT_MAX: Final = 1024
"""Requests of one connection that are processed in parallel. Further ones are refused."""
PEER_CALL_SECONDS: Final = 5.0
PEER_COMPLAINT_SECONDS: Final = 60.0
"""The same warning about the same host is logged once within this time."""
PEER_COMPLAINTS_COUNT_MAX: Final = 256
CLUSTER_SECRET_CHARACTERS_MIN: Final = 16
CLUSTER_SECRET_BYTES_MAX: Final = 4096

# Requests forwarded to other members
FORWARD_SECONDS: Final = 1.0
"""Timeout for a forwarded request. Then the receiving node handles it itself. Clients give up after 3 s."""
FORWARD_AGE_MS_MAX: Final = 900
"""Older forwarded requests are refused, because their sender may have given up and handled them itself.

The difference to ``FORWARD_SECONDS`` allows for the drift of both clocks between two heartbeats, with a large reserve.
"""
FORWARD_HANDLED_SECONDS_MAX: Final = 2.0
"""If a node was blocked for longer than this while waiting for a response, it does not handle the request itself."""
FORWARDS_COUNT_MAX: Final = 4096
"""Forwarded requests without a response. Further requests are handled by the receiving node."""

# Stopping
CLOSE_SECONDS: Final = 0.8
"""Keeps the total time of a clean stop below 1 s."""

# Raft
STALL_SECONDS: Final = 0.15
"""A timer or sync that is late by this much is logged."""
DELAY_SECONDS: Final = 0.05
"""Shortest delay that is remembered as a possible cause of slow requests."""
DELAYS_COUNT: Final = 100
"""Number of remembered delays."""
LOGGED_PATH_CHARACTERS: Final = 100
TRACED_COUNT_MAX: Final = 10_000
"""Open spans of requests, of pushes, and changes that may still cause pushes."""
TRACED_PUSH_SECONDS: Final = 5.0
"""Pushes that are sent later do not belong to the trace of the change."""
TRACES_EXPORT_SECONDS: Final = 5.0
TRACES_CLOSE_SECONDS: Final = 0.3
SLOW_REQUESTS_INTERVAL_SECONDS: Final = 1
"""Interval at which slow requests are logged."""
STALL_CPU_SECONDS: Final = 0.02
"""Minimum interval between reads of the processor time. They show whether the process ran when a timer was late."""
APPENDS_IN_FLIGHT_MAX: Final = 64
"""Unacknowledged messages with entries, per follower."""
APPEND_BYTES_MAX: Final = 1024 * 1024
"""Size of the entries in one message. A single entry may be larger."""
SNAPSHOT_PIECE_BYTES: Final = 1024 * 1024
WRITE_WAIT_SECONDS: Final = 2.5
"""Timeout for a write. Clients of the protocol give up after 3 s."""
REMOVED_MEMBERS_SESSIONS_COUNT_MAX: Final = 16
"""Number of removed members for which the log remembers the applied writes."""
WRITE_RETRY_SECONDS: Final = 0.5
"""Delay before a write is sent to the leader again if there is no response."""
READ_WAIT_SECONDS: Final = 2.5
READ_RETRY_SECONDS: Final = 0.1
DISK_FULL_PATIENCE_SECONDS: Final = 0.5
"""How long a leader with a full disk holds writes for a possible new leader. Then it refuses them."""
DISK_FULL_RETRY_SECONDS: Final = 1.0
"""Interval at which a node with a full disk tries to store a snapshot from its leader."""
HELD_MESSAGES_COUNT_MAX: Final = 1000
"""Messages to members that wait for free disk space. Further ones are dropped."""
SNAPSHOT_RETRY_SECONDS: Final = 30.0
"""Delay before the next snapshot after one could not be stored."""
UNCOMMITTED_ENTRIES_MAX: Final = 100_000
"""Entries without a confirmation from a majority. Above this limit a leader refuses further ones."""
TRAILING_ENTRIES_COUNT: Final = 10_000
"""Entries that stay in the log after a snapshot, for followers that are slightly behind."""

# Members
FORMATION_INTERVAL_SECONDS: Final = 0.1
"""Interval at which a node without a cluster queries the others."""
JOINING_PATIENCE_SECONDS: Final = 1.0
"""A node that may not be a member yet asks to join again if it hears no leader for this time."""
ADDRESS_INTERVAL_SECONDS: Final = 0.5
"""Interval at which a node checks that the cluster has its current address."""
LEAVE_SECONDS: Final = 0.2
"""How long a stopping node waits until its last message is sent."""
HAND_OVER_SECONDS: Final = 0.5
"""How long a stopping leader waits for a new leader."""
ADMINISTRATOR_INTERVAL_SECONDS: Final = 0.2
"""Interval at which a member checks whether it leads and has to set the administrator's password."""

# Distro: replication of ephemeral instances
DISTRO_HEARTBEAT_SECONDS: Final = 1.0
DISTRO_SUSPICIOUS_SECONDS: Final = 3.0
"""A member that is silent for longer is suspicious. It may only be slow, so its instances are kept."""
DISTRO_DOWN_SECONDS: Final = 10.0
DISTRO_STALL_SECONDS: Final = 2.5
"""After a longer time without any event, this node itself was blocked, and other members are not to blame."""
DISTRO_VERIFY_SECONDS: Final = 5.0
DISTRO_GATHER_SECONDS: Final = 0.01
"""The first change is sent at once. Further changes within this time are sent together."""
DISTRO_LOAD_SECONDS: Final = 10.0
"""A starting node serves clients after this time, even if no peer could supply the instances."""
DISTRO_LOAD_RETRY_SECONDS: Final = 0.2
DISTRO_COMPARE_RETRY_SECONDS: Final = 1.0
"""A starting node repeats a comparison if the other member does not respond within this time."""
DISTRO_CONNECTION_GRACE_SECONDS: Final = 15.0
DISTRO_ADDRESS_GRACE_SECONDS: Final = 30.0
DISTRO_BATCH_BYTES_MAX: Final = 1024 * 1024
"""Size of the records in one message. A single record may be larger."""
DISTRO_NODES_COUNT: Final = _core.DISTRO_NODES_COUNT
"""Number of digests below the root, and below each of these."""
DISTRO_LEAVES_COUNT: Final = DISTRO_NODES_COUNT * DISTRO_NODES_COUNT
DISTRO_LEAVES_AT_ONCE: Final = 256
"""Leaves whose records are compared at once. This limits the size of responses."""
SAVED_INSTANCES_GATHER_SECONDS: Final = 0.1
"""A single node collects changes for this time before it writes them to its file."""
SAVED_INSTANCES_BATCH_BYTES: Final = 128 * 1024
"""Size of a batch of changes. Other threads wait while it is encoded, and each copy of a buffer of 1 MiB needs new
memory pages (system/memory.py)."""
SAVED_INSTANCES_PAGE_BYTES: Final = 64 * 1024
SAVED_INSTANCES_BYTES_MIN: Final = 4 * 1024 * 1024
"""Smaller files are not rewritten, however often their records have changed."""
SAVED_INSTANCES_RETRY_SECONDS: Final = 10.0
DISTRO_BEAT_DELETE_SECONDS: Final = _core.DELETE_TIMEOUT_MS_DEFAULT / 1000
"""Default time without heartbeats after which the core removes an instance (protocol/semantics.md section 2)."""

# The client
CLIENT_CONNECT_SECONDS: Final = 3.0
"""Timeout for connecting to a server, including the handshake. Then the next server is tried."""
CLIENT_REQUEST_SECONDS: Final = 5.0
"""Default timeout of a request, including the search for a server."""
CLIENT_HEALTH_SECONDS: Final = 5.0
"""Interval between health checks of the connection (protocol/grpc.md section 2.1)."""
CLIENT_HEALTH_ANSWER_SECONDS: Final = 3.0
CLIENT_LEAVE_SECONDS: Final = 3.0
"""Time for which the old connection stays open after a move to another server. The members of a Nacos cluster exchange
registrations only after 1 s."""
CLIENT_REFRESH_SECONDS: Final = 60.0
"""Interval at which listeners and subscriptions are sent again, in case a push was lost."""
CLIENT_RETRY_SECONDS: Final = 1.0
"""Delay before a refused registration or subscription is sent again in the background."""
CLIENT_SERVICES_SECONDS: Final = 2.0
"""Polling interval for the list of services, if the server does not push it."""
CLIENT_BACK_OFF_SECONDS: Final = 0.1
"""Delay after all servers have failed. It doubles each time."""
CLIENT_BACK_OFF_SECONDS_MAX: Final = 2.0
CLIENT_TOKEN_LIFE: Final = 0.9
"""Fraction of its lifetime after which a token is renewed (protocol/http.md section 4)."""
CLIENT_TOKEN_FRESH_SECONDS: Final = 1.0
"""If a server refuses a token that is newer than this, the token is not the cause."""
CLIENT_PAGE_COUNT: Final = 500
"""Page size for listing all configurations."""
CLIENT_TRANSFER_SECONDS: Final = 300.0
"""Maximum silence of the server while it packs or unpacks an archive."""

# Servers in tests
TRAFFIC_REQUESTS_COUNT_MAX: Final = 10_000
"""Number of requests that a server in a test remembers. The oldest ones are forgotten first."""
