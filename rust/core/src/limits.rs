//! All limits of the core. Each name ends with its unit. The binding exports those that Python needs.

/// Longest HTTP/1.1 request line plus headers.
pub const HEAD_BYTES_MAX: usize = 64 * 1024;
/// Maximum number of header lines in one HTTP/1.1 request.
pub const HEADERS_COUNT_MAX: usize = 100;
/// Longest HTTP/1.1 request body: a 10 MiB configuration, which percent-encoding can triple, plus the other parameters.
pub const BODY_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Maximum size of all requests that are not answered yet, over all connections. Requests are read before the client is
/// authenticated, so without this limit anyone could fill the memory. Above it, connections that send more of a large
/// request are closed.
pub const INPUT_BYTES_MAX: usize = 512 * 1024 * 1024;
/// Connections with at most this much unanswered input are never closed because of `INPUT_BYTES_MAX`.
pub const INPUT_SMALL_BYTES: usize = 64 * 1024;
/// Longest gRPC message. This is the default of Nacos (protocol/grpc.md section 1).
pub const GRPC_MESSAGE_BYTES_MAX: usize = 10 * 1024 * 1024;
/// Maximum number of open gRPC calls per connection.
pub const GRPC_STREAMS_COUNT_MAX: u32 = 1024;
/// If a connection has more unsent output than this, nothing more is read from it.
pub const OUTPUT_HIGH_WATER_BYTES: usize = 1024 * 1024;
/// If a connection has more unsent output than this, it is closed because its client reads too slowly.
pub const OUTPUT_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Large gRPC messages are copied to the output of a connection only up to this size. The rest stays in their buffer,
/// which other connections may share.
pub const OUTPUT_AHEAD_BYTES: usize = 128 * 1024;
/// If a gRPC connection has more unsent responses than this, its further requests wait.
pub const GRPC_RESPONSES_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Connections with at most this much unsent output are never closed because of the node's budget for output.
pub const OUTPUT_SMALL_BYTES: usize = 16 * 1024;
/// Beyond that budget, connections that have read nothing for this time are closed first.
pub const OUTPUT_STALLED_MS: u64 = 1_000;
/// Shortest time between two searches for such connections.
pub const OUTPUT_SEARCH_MS: u64 = 50;
/// One connection may use one of this many shares of the budgets for listeners, subscriptions and instances.
pub const BUDGET_SHARES_COUNT: usize = 4;
/// Clients with at most this many items are served until the node holds `BUDGET_RESERVE_FACTOR` times its budget.
pub const SMALL_CLIENT_COUNT_MAX: usize = 100;
/// See `SMALL_CLIENT_COUNT_MAX`.
pub const BUDGET_RESERVE_FACTOR: usize = 3;
/// Maximum number of addresses for which a thread keeps the load of closed connections.
pub const LOAD_ADDRESSES_COUNT_MAX: usize = 10_000;
/// Shorter messages are not compressed: that would take more time than it saves.
pub const GZIP_BYTES_MIN: usize = 8 * 1024;
/// Size of the compressed responses that each thread keeps.
pub const GZIP_CACHE_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Milliseconds after which a connection is closed if its client reads none of its output.
pub const STALLED_CONNECTION_MS: u64 = 30_000;
/// Seconds during which the rest of a refused request is still read, so that the client can receive the response.
pub const LINGER_SECONDS: u64 = 10;
/// Maximum number of bytes of a refused request that are read and dropped.
pub const LINGER_BYTES_MAX: usize = 128 * 1024 * 1024;
/// Maximum number of connections on which the rest of a refused request is read.
pub const LINGERING_COUNT_MAX: usize = 1024;
/// Maximum number of failed TLS handshakes that are kept for the log until the next look.
pub const TLS_FAILURES_COUNT_MAX: usize = 16;
/// Maximum number of client connections per node.
pub const CONNECTIONS_COUNT_MAX: usize = 100_000;
/// Bytes of the next request that an HTTP/1.1 connection may buffer, in addition to one request of maximum size.
pub const READ_AHEAD_BYTES_MAX: usize = 256 * 1024;
/// Maximum size of the input buffer that an idle HTTP/1.1 connection keeps.
pub const INPUT_IDLE_BYTES_MAX: usize = 4 * 1024;
/// Maximum number of header slots that an idle HTTP/1.1 connection keeps.
pub const HEADERS_IDLE_COUNT_MAX: usize = 16;
/// Longest size line of a chunk, including its extension.
pub const CHUNK_LINE_BYTES_MAX: usize = 1024;
/// Maximum number of query and form parameters in one HTTP/1.1 request.
pub const PARAMS_COUNT_MAX: usize = 1000;
/// Longest head of a part of a multipart form.
pub const PART_HEAD_BYTES_MAX: usize = 4 * 1024;
/// Maximum number of commas and opening brackets in the JSON of a request.
pub const JSON_VALUES_COUNT_MAX: usize = 100_000;
/// The same for requests with long lists, such as a batch of instances or the tools of an MCP server.
pub const BULK_VALUES_COUNT_MAX: usize = 500_000;
/// Longest parameter with metadata or a heartbeat. The longest valid metadata fits, even if all of it is escaped.
pub const METADATA_TEXT_CHARACTERS_MAX: usize = 1024 * 1024;
/// Maximum number of headers in the payload of a gRPC message.
pub const PAYLOAD_HEADERS_COUNT_MAX: usize = 1000;
/// Bytes that a client may send on one gRPC call before it must wait for a window update.
pub const GRPC_STREAM_WINDOW_BYTES: u32 = 256 * 1024;
/// Bytes that a client may send on one gRPC connection before it must wait for a window update.
pub const GRPC_CONNECTION_WINDOW_BYTES: u32 = 1024 * 1024;
/// Longest compressed header block of a gRPC call.
pub const GRPC_HEADERS_BYTES_MAX: usize = 16 * 1024;
/// Maximum number of frames in one header block.
pub const GRPC_HEADERS_FRAMES_COUNT_MAX: usize = 16;
/// Size of the header compression table that a gRPC client may use. This is the default of HTTP/2.
pub const GRPC_HEADER_TABLE_BYTES_MAX: usize = 4096;
/// Maximum number of reset gRPC calls per connection, minus the answered ones. Calls count if the client resets them or
/// breaks the protocol.
pub const GRPC_RESETS_COUNT_MAX: u32 = 1000;
/// Maximum size of all incomplete messages on one gRPC connection.
pub const GRPC_PARTIAL_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Longest text of a gRPC status, percent-encoded.
pub const GRPC_STATUS_MESSAGE_BYTES_MAX: usize = 1024;
/// Maximum size of the output buffer that an idle gRPC connection keeps.
pub const GRPC_OUTPUT_IDLE_BYTES_MAX: usize = 4 * 1024;
/// Default milliseconds between the heartbeats of a 1.x client (protocol/semantics.md section 1).
pub const BEAT_INTERVAL_MS_DEFAULT: u64 = 5_000;
/// Default milliseconds without a heartbeat after which an instance is unhealthy. Its metadata can override this.
pub const BEAT_TIMEOUT_MS_DEFAULT: u64 = 15_000;
/// Default milliseconds without a heartbeat after which an instance is removed. Its metadata can override this.
pub const DELETE_TIMEOUT_MS_DEFAULT: u64 = 30_000;
/// Milliseconds after which an ip:port without publications is removed.
pub const IDLE_PUBLISHER_MS: u64 = 180_000;
/// Maximum number of late publications that one call of `expire` handles; the next call continues. So the failure of a
/// whole network does not block the event loop.
pub const EXPIRED_COUNT_MAX: usize = 4_096;
/// Milliseconds for which clients may cache an instance list.
pub const CACHE_MS: u64 = 10_000;
/// Maximum number of rendered views (combinations of cluster filter and healthy only) per service. A new one replaces
/// the oldest.
pub const VIEWS_COUNT_MAX: usize = 4;
/// Maximum size of all rendered views. Above it, all are dropped and rendered again on demand.
pub const VIEWS_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Longest names and values in the naming service, in characters (protocol/semantics.md section 4, "Name rules").
pub const NAMESPACE_CHARACTERS_MAX: usize = 64;
/// Characters, see `NAMESPACE_CHARACTERS_MAX`.
pub const GROUP_CHARACTERS_MAX: usize = 128;
/// Characters, see `NAMESPACE_CHARACTERS_MAX`.
pub const DATA_ID_CHARACTERS_MAX: usize = 256;
/// Characters, see `NAMESPACE_CHARACTERS_MAX`.
pub const SERVICE_NAME_CHARACTERS_MAX: usize = 512;
/// Characters, see `NAMESPACE_CHARACTERS_MAX`.
pub const CLUSTER_CHARACTERS_MAX: usize = 64;
/// Longest comma-separated list of clusters in a query.
pub const CLUSTERS_CHARACTERS_MAX: usize = 1024;
/// Longest address or host name.
pub const IP_CHARACTERS_MAX: usize = 128;
/// Longest instance id that a client provides.
pub const INSTANCE_ID_CHARACTERS_MAX: usize = 1024;
/// Maximum total length of all keys and values in the metadata of one instance. A setting lowers it.
pub const METADATA_CHARACTERS_MAX: usize = 160 * 1024;
/// The same for old entries of the log, and for a change of many instances at once.
pub const NARROW_METADATA_CHARACTERS_MAX: usize = 1024;
/// In the budget for instances, longer metadata counts as one instance for each part of this size.
pub const METADATA_BYTES_PER_INSTANCE: usize = 512;
/// Maximum number of instances in one batch registration.
pub const BATCH_INSTANCES_COUNT_MAX: usize = 10_000;
/// Maximum number of metadata overrides per service, including those of instances that are not registered.
pub const OVERLAYS_COUNT_MAX: usize = 100_000;
/// Maximum total length of all keys and values in the metadata of one service or cluster.
pub const SERVICE_METADATA_CHARACTERS_MAX: usize = 65_536;
/// Longest label selector, health check path and health check headers.
pub const EXPRESSION_CHARACTERS_MAX: usize = 4_096;
/// Maximum number of keys in one listener request (protocol/semantics.md section 4.2).
pub const LISTEN_KEYS_COUNT_MAX: usize = 10_000;
/// Longest data id, group, namespace and md5 of a listener together. Letters of names take up to three bytes.
pub const LISTENER_BYTES_MAX: usize =
    3 * (DATA_ID_CHARACTERS_MAX + GROUP_CHARACTERS_MAX) + NAMESPACE_CHARACTERS_MAX + 32;
/// Maximum number of fuzzy watch patterns per connection, for services and for configurations each (protocol/grpc.md
/// section 4.1).
pub const FUZZY_PATTERNS_PER_CONNECTION_MAX: usize = 20;
/// Longest fuzzy watch pattern. It is longer than any name that can match. Each notification repeats the pattern.
pub const FUZZY_PATTERN_CHARACTERS_MAX: usize = 1024;
/// Maximum number of different fuzzy watch patterns. Each name that is added or removed is compared with all of them.
pub const FUZZY_PATTERNS_COUNT_MAX: usize = 1_000;
/// Maximum number of matching names in the first notification of a fuzzy watch (protocol/grpc.md section 4.1).
pub const FUZZY_MATCHES_COUNT_MAX: usize = 500;
/// Number of names that are scanned for a new pattern before other work runs.
pub const FUZZY_SCAN_COUNT: usize = 2048;
/// Maximum number of names that a client may send as already known.
pub const FUZZY_RECEIVED_COUNT_MAX: usize = 10_000;
/// Maximum number of services on one page of a service list.
pub const SERVICE_PAGE_COUNT_MAX: usize = 100_000;
/// Number of services and instances that one slice of a service search scans. This takes much less than 1 ms.
pub const SERVICE_SCAN_COUNT: usize = 1024;
/// Number of clients that are scanned for a list of all clients before other work runs.
pub const CLIENT_SCAN_COUNT: usize = 1024;
/// Memory for the clients that were refused, or would have been.
pub const REFUSALS_BYTES_MAX: usize = 8 * 1024 * 1024;
/// The same for the clients whose input was refused.
pub const INVALID_BYTES_MAX: usize = 1024 * 1024;
/// First uses of logins that a node remembers. Clients without a name get half of them.
pub const FIRST_USES_COUNT_MAX: usize = 10_000;
/// Pushes that wait until their receivers get a permission.
pub const WITHHELD_COUNT_MAX: usize = 50_000;
/// One name in a note about a refusal. The rest is cut off.
pub const REFUSAL_TEXT_BYTES_MAX: usize = 768;
/// Changes of one object by one writer. Its earlier ones are the first to give way when room is short.
pub const CHATTER_AFTER_COUNT: usize = 100;
/// Maximum number of history events per configuration. This and the next three limits hold until the history is made to
/// last. They must keep the values of 0.4.0, because they determine which events the members remove.
pub const HISTORY_EVENTS_PER_KEY_MAX: usize = 100;
/// Maximum size of the history of all configurations. Above it, the oldest events are removed.
pub const HISTORY_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Minimum number of events kept per existing configuration, regardless of their size.
pub const HISTORY_KEEP_COUNT: usize = 10;
/// Number of old events that are checked for removal when a new event is stored.
pub const HISTORY_SCANS_PER_EVENT_COUNT: usize = 16;
/// Estimated size of an event without its content.
pub const HISTORY_EVENT_BYTES: usize = 400;
/// Longest request about an address that is forwarded to the responsible node. Longer requests come only from clients
/// that pad their parameters; the node that received them answers them itself.
pub const FORWARDED_BYTES_MAX: usize = 64 * 1024;
/// Maximum number of owners whose ephemeral instances are kept: the members of the cluster, and earlier incarnations
/// until they expire.
pub const DISTRO_OWNERS_COUNT_MAX: usize = 1024;
/// Number of digests below the root of a digest tree, and below each of these. All members must use the same value.
pub const DISTRO_NODES_COUNT: usize = 64;
/// Longest id of a node that owns replicated instances.
pub const DISTRO_NODE_ID_BYTES_MAX: usize = 255;
/// Milliseconds for which a removal by another node is remembered. This is longer than the maximum delay of a message.
pub const DISTRO_REMOVAL_MS: u64 = 60_000;
/// Milliseconds for which the old publication of a client is kept after its new one has arrived from another node. The
/// other nodes receive the new one in this time.
pub const DISTRO_MOVED_MS: u64 = 1_000;
/// Memory for the history of instances on one node. The oldest events make room for new ones.
pub const EVENTS_BYTES_MAX: usize = 12 * 1024 * 1024;
/// The share of one service in it.
pub const SERVICE_EVENTS_BYTES_MAX: usize = 3 * 1024 * 1024;
/// Events of one instance that a node keeps.
pub const INSTANCE_EVENTS_COUNT_MAX: u32 = 40;
/// Longest name of a user, an application or a client's version in the history. The rest is cut off.
pub const EVENT_TEXT_BYTES_MAX: usize = 256;
/// Memory for past subscriptions and listeners on one node.
pub const SIGHTINGS_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Milliseconds after the request to move in which a new registration of a drained instance counts as that of the same
/// process. The Java client needs up to 3 s. A new process that starts within this time would stay offline.
pub const DRAINED_MOVE_MS: u64 = 5_000;
/// Maximum number of removals that are remembered. Above it, the oldest is dropped. If its instance reappears, the
/// comparison of digests finds the difference.
pub const DISTRO_REMOVALS_COUNT_MAX: usize = 500_000;
/// Maximum number of publications that a node requests when its digest differs from another node's. The next comparison
/// finds the rest.
pub const DISTRO_WANTED_COUNT_MAX: usize = 10_000;
/// Approximate maximum size of one response with differing publications.
pub const DISTRO_BATCH_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Bytes that one slice of a configuration search may read. This takes much less than 1 ms, even with the most
/// expensive patterns.
pub const SEARCH_PIECE_BYTES: usize = 256 * 1024;
/// Cost of checking one configuration, in addition to its content. It takes about as long as reading this many bytes.
pub const SEARCH_KEY_BYTES: usize = 512;
/// Maximum number of configurations that one slice of a search without a filter skips, because skipping takes time as
/// well.
pub const SEARCH_SKIP_COUNT: usize = 16 * 1024;
/// Maximum number of gray releases per configuration, as in Nacos.
pub const GRAYS_PER_CONFIG_COUNT_MAX: usize = 10;
/// Maximum number of addresses in one gray release.
pub const GRAY_ADDRESSES_COUNT_MAX: usize = 1000;
/// Readers of one gray release that are noted until Python takes them.
pub const GRAY_READERS_COUNT_MAX: usize = 10_000;
/// Longest address of such a reader. Clients report their address themselves.
pub const GRAY_READER_BYTES_MAX: usize = 64;
/// Longest text of the rule of a gray release.
pub const GRAY_RULE_BYTES_MAX: usize = 64 * 1024;
/// Longest tag of a gray release.
pub const GRAY_TAG_CHARACTERS_MAX: usize = 16;
/// Maximum number of requirements in a label expression.
pub const GRAY_REQUIREMENTS_COUNT_MAX: usize = 16;
/// Maximum number of values that a label expression compares with one label.
pub const GRAY_VALUES_COUNT_MAX: usize = 64;
/// Longest name or value in a label expression.
pub const GRAY_LABEL_CHARACTERS_MAX: usize = 128;
/// Maximum number of labels that are kept per client.
pub const CLIENT_LABELS_COUNT_MAX: usize = 64;
/// Longest client label, name and value together. Longer labels are dropped.
pub const CLIENT_LABEL_BYTES_MAX: usize = 512;
/// Longest time that a 1.x listener request may wait.
pub const LONG_POLL_MS_MAX: u64 = 120_000;
/// Maximum number of keys of outdated 1.x polls that a thread reports to Python per second.
pub const OUTDATED_KEYS_PER_SECOND_MAX: usize = 1000;
/// Maximum number of bytes that one read takes from a socket. The rest is read in the next turn.
pub const READ_BYTES_PER_CALL: usize = 64 * 1024;
/// Buffers that are larger than this are freed when they are empty.
pub const IDLE_BUFFER_BYTES: usize = 16 * 1024;
/// Empty output buffers that are larger than this are not reused.
pub const SPARE_BUFFER_BYTES_MAX: usize = 256 * 1024;
/// Number of slow requests that are kept until Python logs them. Further ones are only counted.
pub const SLOW_REQUESTS_COUNT_MAX: usize = 20;

/// Size at which the log starts a new segment.
pub const LOG_SEGMENT_BYTES: u64 = 64 * 1024 * 1024;
/// Longest payload of a log entry. This is much more than the largest message needs.
pub const LOG_ENTRY_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Longest vote (a node id). The vote must fit into the first sector of a segment together with the other header
/// fields.
pub const LOG_VOTE_BYTES_MAX: usize = 255;
/// Maximum size of the records that a follower keeps in memory while its disk is full, so that it stays up to date for
/// a while.
pub const LOG_FULL_BYTES_MAX: u64 = 16 * 1024 * 1024;
/// Milliseconds between two attempts to write while the disk is full.
pub const LOG_FULL_RETRY_MS: u64 = 250;
/// Time from a group until the sync of the witness. After a power failure, damage to younger groups looks like a torn
/// write.
pub const LOG_WITNESS_SYNC_MS: u64 = 100;
/// Size of the newest part of the log that stays in memory. Older entries are read from their segments. The value is
/// small, so that its buffers stay in the processor cache.
pub const LOG_CACHE_BYTES: usize = 1024 * 1024;
/// Number of bytes that are read from a segment or a snapshot at once.
pub const LOG_READ_BLOCK_BYTES: usize = 256 * 1024;
/// A snapshot is read, and contents are hashed, by one thread for each part of this size.
pub const PARALLEL_BYTES_PER_THREAD: usize = 512 * 1024;
/// Maximum number of these threads.
pub const PARALLEL_THREADS_COUNT_MAX: usize = 4;
/// Size of the buffers in which the log is kept and written.
pub const LOG_CHUNK_BYTES: usize = 256 * 1024;
/// Number of bytes that are encoded before their checksums are computed. By then the first bytes are stored, but still
/// in the processor cache.
pub const LOG_CHECKSUM_LAG_BYTES: usize = 8 * 1024;
/// Maximum number of empty buffers that a log keeps for reuse.
pub const LOG_SPARE_CHUNKS_COUNT_MAX: usize = 16;
/// Number of attempts of the log writer to lock the log before it sleeps. Between two attempts it makes
/// `LOG_LOCK_PAUSES_COUNT` pauses of the processor (together about 1 µs).
pub const LOG_LOCK_TRIES_COUNT: usize = 200;
/// See `LOG_LOCK_TRIES_COUNT`.
pub const LOG_LOCK_PAUSES_COUNT: usize = 32;
/// Number of zeros that are written after small groups, so that the next syncs need not change the metadata of the
/// file.
pub const LOG_ZERO_AHEAD_BYTES: usize = 256 * 1024;
/// Disk space that is reserved after a large group, which gets no zeros.
pub const LOG_RESERVE_BYTES: u64 = 16 * 1024 * 1024;
/// Largest group after which zeros are written. Larger groups do not benefit.
pub const LOG_ZERO_AHEAD_GROUP_BYTES_MAX: u64 = 64 * 1024;
