"""The Rust core: stores, protocol engines, router and reactor.

Connections are identified by an int that is never reused within a process, and requests by an int within their
connection (`call`). Responses to closed connections are dropped silently. All times are wall-clock milliseconds, passed
in by the caller.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from ipaddress import IPv4Address, IPv6Address
from os import PathLike
from typing import Literal, Protocol, TypeAlias, final, overload, type_check_only

__all__ = [
    "BULK_VALUES_COUNT_MAX",
    "DELETE_TIMEOUT_MS_DEFAULT",
    "DISTRO_NODES_COUNT",
    "FAILURE_FIELDS",
    "GRAYS_PER_CONFIG_COUNT_MAX",
    "HISTORY_EVENTS_PER_KEY_MAX",
    "HISTORY_KEEP_COUNT",
    "INPUT_BYTES_MAX",
    "JSON_VALUES_COUNT_MAX",
    "NAMESPACE_CHARACTERS_MAX",
    "PLACEHOLDER_TOKEN",
    "RESPONSE_TYPES",
    "THREADS_COUNT_MAX",
    "Access",
    "Appended",
    "Asker",
    "ConfigSearch",
    "ConfigView",
    "Configs",
    "Conflict",
    "ConnectionClosed",
    "ConnectionReady",
    "Connections",
    "DataKeys",
    "Distro",
    "DistroApplied",
    "DistroDifferences",
    "DistroOwner",
    "DistroPublisher",
    "EntryRun",
    "FilteredParameter",
    "ForwardRequired",
    "Frozen",
    "FuzzyWatched",
    "GrayView",
    "GrpcRequest",
    "History",
    "HistoryEvent",
    "HttpRequest",
    "Hub",
    "InstanceChanged",
    "InstanceRemoved",
    "InternalError",
    "InvalidInstance",
    "KindConflict",
    "Log",
    "LogCorrupt",
    "LogError",
    "LogFailed",
    "LogFull",
    "LogKeyMissing",
    "LogLocked",
    "LogLost",
    "LongPoll",
    "MemberTls",
    "Naming",
    "OutdatedPoll",
    "Past",
    "PersistentInstance",
    "Pieces",
    "Publications",
    "PushAcknowledged",
    "PushShown",
    "Reactor",
    "RequestShown",
    "ServiceSearch",
    "SimulatedDisk",
    "SnapshotFile",
    "Synced",
    "Template",
    "TlsSession",
    "UdpSubscribed",
    "__version__",
    "argon2id",
    "check_grant",
    "check_gray_rule",
    "duration_bounds",
    "find_key_error",
    "find_named_attributes",
    "find_whole_values",
    "generate_load",
    "has_more_values",
    "parse_metadata",
    "read_flag",
    "register_at_fork_in_c",
    "service_key",
    "unpack",
]

__version__: str
GRAYS_PER_CONFIG_COUNT_MAX: int
HISTORY_KEEP_COUNT: int
"""Number of history events kept per existing configuration, regardless of age."""
HISTORY_EVENTS_PER_KEY_MAX: int
"""This limit holds until `Configs.make_history_last`."""
NAMESPACE_CHARACTERS_MAX: int
DELETE_TIMEOUT_MS_DEFAULT: int
DISTRO_NODES_COUNT: int
JSON_VALUES_COUNT_MAX: int
BULK_VALUES_COUNT_MAX: int
PLACEHOLDER_TOKEN: str
"""The token of a login that was not checked. It stands for no user."""
INPUT_BYTES_MAX: int
THREADS_COUNT_MAX: int
RESPONSE_TYPES: Mapping[str, str]
"""The type of the response to each gRPC request that the core answers or may refuse."""
FAILURE_FIELDS: Mapping[str, str]
"""By response type: the members of a JSON object that some SDK needs even in a failure."""

class InvalidInstance(ValueError):
    """An instance or a service name is invalid; the message names the reason."""

class FilteredParameter(InvalidInstance):
    """The parameter filter of Nacos finds this error, before any handler runs."""

class KindConflict(ValueError):
    """The service contains persistent instances, but the new instance is ephemeral, or vice versa."""

# --- events ------------------------------------------------------------------------------------------------------

@final
class HttpRequest:
    """An HTTP request that the core does not answer itself."""

    connection: int
    call: int
    method: str
    """GET for a HEAD request, whose response only omits the body."""
    path: str
    """Normalized path, without query, repeated or trailing slashes and unnecessary escapes. `/nacos` stands for the
    context path."""
    has_trailing_slash: bool
    """The path ended with a slash as sent."""
    parameters: dict[str, str]
    """Parameters of the query, then of the form body; the first value of a name wins."""
    repeated: list[tuple[str, str]]
    """The further values of the names that a GET request has more than once."""
    names_after_content: list[str]
    """Names of parameters that may be a part of an unencoded `content` value."""
    headers: dict[str, str]
    """Names are in lower case."""
    body: bytes
    """The part `file` of a multipart form. Empty for a form without it."""
    is_foreign: bool
    """Sent by a web page of another site."""
    client_ip: str
    """Client ip from proxy headers, else from the socket; clients can forge it."""
    remote_ip: str
    """Ip of the socket."""
    is_from_tool: bool
    """It claims to come from the web console or a command."""
    authorized: bool
    """Authentication is off, or the sender is authenticated."""
    user: str | None
    """The authenticated user; None if authentication is off or the sender is unknown."""
    denied: str | None
    """The missing permission, if the core has denied the request."""
    asker: Asker

@final
class GrpcRequest:
    """A unary gRPC request over a connection that was set up, which the core does not answer itself."""

    connection: int
    call: int
    connection_id: str
    type: str
    headers: dict[str, str]
    body: bytes
    client_ip: str
    remote_ip: str
    is_from_tool: bool
    """It claims to come from the web console or a command."""
    authorized: bool
    """This and the next two fields are as in `HttpRequest`."""
    user: str | None
    denied: str | None
    asker: Asker

@final
class Publications:
    """Plain publications that have arrived one after the other; see `Connections.prepare_publications`.

    Each names only a content and perhaps a type. Its configuration is no template, is not encrypted and has neither
    a schema nor a gray release. Its names are valid, and its sender has the permission.
    """

    def __len__(self) -> int: ...
    def commands(self) -> list[bytes]:
        """Return an encoded `PublishConfig` for each."""

    def namespaces(self) -> set[str]: ...
    def contains(self, part: bytes) -> bool:
        """Return whether these bytes occur in any command."""

    def has_header(self, name: str) -> bool:
        """Return whether any request has this header, in upper or lower case."""

    def request(self, number: int) -> HttpRequest | GrpcRequest:
        """Return one of them as an ordinary request."""

@final
class RequestShown:
    """A new request of a client that the core has not routed yet. Only if the hub shows its traffic.

    The request may have no valid parameters. Continue with `Connections.route_shown`, or answer it.
    """

    request: HttpRequest | GrpcRequest

@final
class InstanceChanged:
    """A user has registered or removed an instance through a route for people. The core answers the request."""

    request: HttpRequest

@final
class InstanceRemoved:
    """An operator removes an ephemeral instance that is registered. The core answers the request."""

    service: tuple[str, str, str]
    instance: tuple[str, int, str]
    """Ip, port and cluster."""
    operator: str
    """The user; empty without authentication."""

@final
class PushShown:
    """A push that is not sent yet. Only if the hub shows its traffic. Continue with `Connections.send_shown`."""

    connection: int
    request_id: int
    """The number in its acknowledgement."""
    type: str
    key: tuple[str, str, str] | None
    """Namespace, group and name of the service or config that has changed; None for other pushes."""
    body: bytes

@final
class PersistentInstance:
    """A validated registration or removal of a persistent instance. It must go through the log."""

    connection: int
    call: int
    api: str
    """"v1", "v3" or "grpc": the format of the response."""
    register: bool
    namespace: str
    group: str
    service: str
    instance: bytes
    """JSON for `Naming.apply_persistent`."""
    operator: str | None
    """The user, if the request came through a route for people; empty without authentication."""

@final
class ForwardRequired:
    """A registration, beat or deregistration over HTTP of an instance address that another node owns."""

    connection: int
    call: int
    node_id: str
    """The node that owns the address."""
    request: bytes
    """Serialized request for `Connections.serve_forwarded` of that node, without credentials."""
    remote_ip: str

@final
class LongPoll:
    """A 1.x long poll without changes so far (protocol/semantics.md section 4.2)."""

    connection: int
    call: int
    client_ip: str
    """Client ip from proxy headers, else from the socket."""
    tag: str | None
    """The client's tag."""
    asker: Asker
    keys: list[tuple[str, str, str | None, str]]
    """(data id, group, tenant as sent or None, md5)."""
    hang_ms: int

@final
class InternalError:
    """A connection or a round of a thread has failed, usually with a panic. The stores are intact."""

    reason: str

@final
class OutdatedPoll:
    """A 1.x poll with an old md5, which is already answered. `keys` has only the outdated keys of a `LongPoll`."""

    client_ip: str
    tag: str | None
    keys: list[tuple[str, str, str | None, str]]

@final
class UdpSubscribed:
    """A client subscribed to UDP pushes with a list request, which is already answered."""

    ip: str
    port: int
    agent: str
    asker: Asker
    namespace: str
    group: str
    service: str
    clusters: str

@final
class FuzzyWatched:
    """A connection started to watch a pattern, or reported its known keys again. The request is already answered."""

    connection: int
    module: str
    """`naming` or `config`."""
    pattern: str
    is_initial: bool
    """The client waits for the initial list."""
    keys: list[tuple[str, str, str]]
    """(namespace, group, name) of keys that exist but are unknown to the client, and of keys that it knows but that no
    longer exist; in ascending order.
    """

@final
class ConnectionReady:
    """A gRPC connection was set up."""

    connection: int
    connection_id: str
    client_ip: str
    client_version: str
    namespace: str
    labels: dict[str, str]

@final
class ConnectionClosed:
    """A gRPC connection was closed. Its publications, subscriptions and listeners are already dropped."""

    connection: int

@final
class PushAcknowledged:
    """A client acknowledged a push."""

    connection: int
    request_id: int
    succeeded: bool
    body: bytes
    """Body of a `ClientConfigMetricResponse`; empty for all other types."""

Event = (
    HttpRequest
    | GrpcRequest
    | Publications
    | PersistentInstance
    | ForwardRequired
    | LongPoll
    | OutdatedPoll
    | UdpSubscribed
    | FuzzyWatched
    | ConnectionReady
    | ConnectionClosed
    | PushAcknowledged
    | RequestShown
    | PushShown
    | InstanceChanged
    | InstanceRemoved
    | InternalError
)

@final
class ConfigView:
    """A configuration as a node knows it. It has all attributes of the configurations that clients return.

    The only difference is ``content``: it is bytes here and a text there. ``text`` is the same in both.
    """

    namespace: str
    group: str
    data_id: str
    id: int
    """Number from the creation of the configuration until its removal."""
    text: str
    """The content."""
    content: bytes
    """The content in UTF-8."""
    type: str
    """text, json, xml, yaml, html, properties or toml."""
    md5: str
    created_ms: int
    last_modified_ms: int
    encrypted_data_key: str
    is_stale: bool
    """Always False. Clients return outdated configurations while no server responds."""
    description: str | None
    application: str
    tags: str | None
    use: str | None
    effect: str | None
    schema: str | None
    source_user: str | None
    source_ip: str | None
    values: str | None
    """The text `true` if the content is a template, else None."""
    def attributes(self) -> dict[str, str | None]:
        """Return the optional attributes by name: those from the description to the schema, and `values`."""

@final
class ConfigSearch:
    """A config search. Call `Configs.search` until it returns True. Empty criteria match everything."""

    def __new__(
        cls,
        namespace: str | None,
        *,
        exact: bool = False,
        data_id: str = "",
        group: str = "",
        application: str = "",
        content: str = "",
        tags: Sequence[str] = ...,
        types: Sequence[str] = ...,
        ids: Set[int] | None = None,
        skip_count: int = 0,
        count: int = ...,
    ) -> ConfigSearch:
        """Create a search that keeps `count` matches after the first `skip_count`.

        Args:
            namespace: None searches all namespaces.
            exact: data id, group and tags are exact names, not patterns with `*`.
            content: a part of the content, or a pattern with `*`.
            tags: a config matches if it has any of these tags.
            types: accepted types.
            ids: accepted ids.
        """

    total_count: int
    """Number of matches on all pages."""
    found_count: int
    """Number of matches in the page."""
    content_bytes: int
    """Total size of the contents in the page."""
    def to_json(self, shown: str, first: int = 0, count: int = ...) -> bytes:
        """Return up to `count` configs of the page from `first` on, as a JSON array.

        `shown` selects the format: "whole" (v1), "without content" (v1), or "basic" (v3).
        """

    def found(self, first: int = 0, count: int = ...) -> list[tuple[str, str, str, ConfigView]]:
        """Return up to `count` configs of the page from `first` on, each as (namespace, group, data id, config)."""

    def sort(self, order: str, is_descending: bool) -> None:
        """Sort the page by name, group, type, time or user, without the GIL. Equal configs keep their order."""

    def release(self) -> None:
        """Free the results without the GIL. This takes milliseconds if there are very many."""

@final
class ServiceSearch:
    """A service search. Call `Naming.search` until it returns True."""

    def __new__(
        cls,
        namespace: str,
        group_part: str,
        name_part: str,
        *,
        with_empty: bool,
        page_no: int,
        page_size: int,
        only_unhealthy: bool = False,
        trouble_first: bool = False,
        pinned: list[tuple[str, str]] = ...,
        only_pinned: bool = False,
    ) -> ServiceSearch: ...
    def to_json(self) -> bytes:
        """Return a page of services as JSON with count and serviceList, sorted.

        A service matches if its group and name contain `group_part` and `name_part`, or match them as patterns with
        `*`. With `trouble_first`, the case is ignored, each has a servingCount, and the order is: no instance serves,
        some serve, none exists, all serve. `only_unhealthy` then skips the last kind, and the groups and names in
        `pinned` come first, also if they no longer exist.
        """

@final
class HistoryEvent:
    """A publication that changed something, or a removal."""

    id: int
    """Increases with every event of all configs."""
    namespace: str
    group: str
    data_id: str
    operation: str
    """I (inserted), U (updated) or D (removed)."""
    stamped_ms: int
    source_user: str | None
    source_ip: str | None
    message: str
    """The reason that the author gave; empty if there is none."""
    config: ConfigView
    """The version that the history shows: the new one of an insertion, the old one of an update or removal."""
    updated: ConfigView | None
    """The new version; None for a removal."""
    gray: tuple[str, int, str, str] | None
    """Name, priority, kind and rule of the gray release that changed; None for the formal version."""

@final
class GrayView:
    """A gray release of a config: a version for some of its clients (docs/reference/rollouts.md)."""

    name: str
    priority: int
    """If several releases match a client, it gets the one with the highest priority, and among equal priorities the
    first by name.
    """
    kind: str
    """beta, tag, label, percent, tagv2 or tagv2-multi."""
    rule: str
    config: ConfigView

@final
class Template:
    """A content with the places of its references to named values. Errors are a `ValueError` that quotes no value."""

    def __new__(cls, content: bytes, type: str) -> Template: ...
    references: list[tuple[str, str]]
    """Namespace, or an empty text for its own, and name; in the order of their appearance."""
    def fill(self, values: dict[tuple[str, str], tuple[str, bool]]) -> bytes:
        """Return the finished content. `values` has the text of each reference, and whether it is a secret."""
    def find_uses(self, values: dict[tuple[str, str], tuple[str, bool]]) -> list[tuple[int, int, str, str]]:
        """Return each place of a reference: its first byte, its position in `references`, its text after the modifier,
        and why some readers of the format would get another text, or an empty text.
        """
    def surroundings(self, start: int, after_bytes_max: int) -> tuple[str, str, str]:
        """Return the texts before and after a place in its scalar, without escapes, and comment, item or value."""

def argon2id(password: bytes, salt: bytes, memory_kib: int, passes: int) -> bytes:
    """Return the digest of 32 bytes, with one lane. Other threads run meanwhile."""

def generate_load(arguments: Sequence[str]) -> int:
    """Run a command line of `nacos-load`, which prints to stdout, and return its exit code."""

def register_at_fork_in_c(before: Callable[[], object], after_in_parent: Callable[[], object]) -> None:
    """Call these around each fork that C code of this process makes. Only the first call has an effect."""

def check_grant(action: str, resource: str) -> None:
    """Raise `ValueError` unless `action` is r, w or rw, and `resource` is `namespace:group:type/name`, with `*` for any
    text.
    """

def check_gray_rule(kind: str, rule: str) -> None:
    """Raise `ValueError` with the reason if the rule is invalid."""

# --- the hub -----------------------------------------------------------------------------------------------------

@final
class Frozen:
    """State produced by the log at one moment: configs with their history, persistent instances, naming metadata."""

    def digests(self) -> dict[str, bytes]:
        """Return a digest of each store, by name. Like `encode`, this can take long and runs without the GIL."""

    def encode(self) -> bytes:
        """Encode the state for `Hub.restore_snapshot`.

        This can take long and runs without the GIL, so call it from a worker thread. Nodes with the same state return
        the same bytes.
        """
    def pieces(self) -> tuple[int, Pieces]:
        """Return the length of `encode`, and its bytes in short pieces, which are made on demand."""
    def measure(self) -> dict[str, tuple[int, int]]:
        """Return the encoded bytes and the number of items of each store.

        `lasting_configurations` is `configurations` without the history that may give way.
        """

@final
class Past:
    """The records that share some room, and the order in which they give way. Use it in a worker thread.

    Args:
        listed: records with the fields of `OldRecord`.
        since_ms: the start of the retention time.
        stores: adds the events of their history.
    """

    def __new__(
        cls, listed: Iterable[tuple[str, str, int, int, bool]], since_ms: int, stores: Frozen | None = None
    ) -> Past: ...
    def count_bytes(self) -> list[int]:
        """Return the fields of `Tiers`."""
    def list_writers(self, count: int) -> list[tuple[str, int]]:
        """Return name and bytes of the heaviest writers."""
    def select(self, missing_bytes: int) -> tuple[list[int], list[int]]:
        """Return what must go to free this many bytes: ids of events, and positions in `listed`. Both are sorted."""

@type_check_only
class _Readable(Protocol):
    def __len__(self) -> int: ...
    def read(self, count: int, /) -> bytes: ...

@final
class Pieces:
    def __iter__(self) -> Pieces: ...
    def __next__(self) -> bytes: ...

@final
class SnapshotFile:
    """The data of a snapshot on the disk. It stays readable after a newer snapshot has replaced it."""

    def __len__(self) -> int: ...
    def __getitem__(self, range: slice, /) -> bytes: ...

def find_whole_values(data: bytes | memoryview, count_max: int) -> tuple[int, int]:
    """Return the number of complete msgpack values at the start, at most `count_max`, and their length together."""

@final
class DistroApplied:
    """Result of applying a batch of another node."""

    applied: int
    """Number of records and removals that were newer than the local ones."""
    older: int
    """Number of records and removals that were not newer."""
    ours: bytes
    """A batch to send back: records that are newer here, such as adopted addresses, and removals
    by an owner that has left since. Empty if there are none.
    """

@final
class DistroOwner:
    """One incarnation of a node, and its ephemeral publications as known here."""

    node_id: str
    incarnation: int
    """Later runs of the node have greater numbers."""
    records: int
    """Number of publications. One publication holds all instances of a publisher in a service."""
    instances: int
    digest: bytes
    """16 bytes over all records; equal on nodes with the same records of this owner. Zeros if there are none."""
    revision: int
    """For this node the last assigned revision, for other nodes the newest one received."""
    changed_ms: int
    """Local wall-clock time of the last change; 0 if there was none."""

@final
class DistroDifferences:
    """Differences between the records of an owner on another node and on this node."""

    wanted: bytes
    """Keys for `Distro.fetch` of the other node, at most 10,000. The next comparison finds the rest."""
    wanted_count: int
    surplus: int
    """Number of records that only this node has."""

@final
class DistroPublisher:
    """An ephemeral publication in a service, with its owner and its history."""

    node_id: str
    """The owner; empty on a standalone node."""
    incarnation: int
    kind: str
    """`connection` or `address`."""
    publisher: str
    """The connection number on the owner, or ip:port."""
    epoch: int
    """Number of times that another node took over the publication."""
    revision: int
    """The owner's revision of the last change."""
    published_ms: int | None
    """Wall-clock time of the registration; None on a standalone node."""
    last_beat_ms: int | None
    """None if this node does not track the beats."""
    is_adopted: bool
    """This node took over the beats and has received none yet: `last_beat_ms` is the time of the takeover."""
    deadlines_ms: tuple[int, int] | None
    """Wall-clock times at which its instances become unhealthy and are removed without another beat. None if this node
    does not track the beats, or if the instances stay without them.
    """
    instances: int
    hidden: int
    """Number of instances that are hidden because a newer publication of another owner contains them too."""

def find_named_attributes(sent: dict[str, str | None]) -> dict[str, str | None]:
    """Return the attributes of a publication that the program has named, without the defaults that its SDK adds."""

def find_key_error(namespace: str, group: str, data_id: str) -> tuple[str, str] | None:
    """Check the names of a configuration; an empty group or data id is accepted.

    Return None if they are valid, else the error text of Nacos and a sentence with the wrong value.
    """

def service_key(namespace: str, group: str, name: str) -> tuple[str, str, str]:
    """Return namespace, group and name of a service, with defaults filled in. Raise InvalidInstance if they are
    invalid.
    """

def parse_metadata(text: str) -> dict[str, str]:
    """Parse metadata: a JSON object, or `k=v,k2=v2`. Raise InvalidInstance if it is neither."""

def has_more_values(json: bytes, count_max: int) -> bool:
    """Return whether JSON has more than `count_max` commas and opening brackets outside its strings."""

def read_flag(text: str) -> bool | None:
    """Parse a boolean word such as `true`, `no` or `1`, in any case. Return None for any other text."""

def duration_bounds() -> list[float]:
    """Return the upper bounds of the buckets of `Connections.request_metrics`, in seconds. One more bucket follows."""

@final
class Connections:
    """Client connections: bytes, responses and pushes."""

    def set_limits(self, *, connections_count: int, input_bytes: int) -> None:
        """Lower the limits for open connections and for the bytes of unanswered input."""
    def set_tls(self, chain: bytes, key: bytes, client_authorities: bytes | None, *, required: bool) -> int:
        """Accept TLS with these PEM files from now on, and only TLS if `required`. Open connections keep theirs.

        With `client_authorities`, clients need a certificate of one of them. Return the end of the certificate's
        validity in seconds since 1970.

        Raises:
            ValueError: a file cannot be used, or the key belongs to another certificate. Nothing has changed.
        """
    def take_tls_failures(self) -> list[tuple[str, str]]:
        """Return address and reason of the failed handshakes since the last call, at most 16."""
    def measure(self, routes: Sequence[tuple[str, str]], *, slow_seconds: float | None = None) -> None:
        """Count these routes separately: method and path, or an empty method and the type of a gRPC request.

        Keep requests that take at least `slow_seconds` for `take_slow_requests`.
        """
    def lock_wait_seconds(self) -> float:
        """Return the total time that threads have waited for each other."""
    def request_metrics(self) -> list[tuple[str, str, int, list[int], float]]:
        """Return method, route, status, number of requests in each bucket, and total seconds.

        The status of a gRPC request is its error code, and 0 for a success. Unknown routes are empty.
        """
    def take_slow_requests(self) -> list[tuple[str, str, int, float, float]]:
        """Return the slow requests since the last call: method, route, status, duration, seconds since the response."""
    def proceed(self, connection: int, call: int, user: str, now_ms: int, *, is_open: bool = False) -> None:
        """Resume a request with `authorized=False` after its sender was authenticated as `user`.

        If its route `is_open`, an empty name lets it go on without a user.
        """
    def route_shown(self, connection: int, call: int, now_ms: int) -> None:
        """Handle the request of a `RequestShown` event."""
    def send_shown(self, connection: int, type: str, body: bytes) -> None:
        """Send the push of a `PushShown` event."""
    def cut_answer(self, connection: int, call: int) -> None:
        """Close the connection in the middle of the answer to a request. Call this before `route_shown`."""
    def clear_answer_md5(self, connection: int, call: int) -> None:
        """Replace the MD5 in the answer to a request by zeros. Call this before `route_shown`."""
    def abort(self, connection: int) -> None:
        """Close a connection at once and discard its output."""
    def reply_http(
        self, connection: int, call: int, status: int, headers: Sequence[tuple[str, str]], body: bytes
    ) -> None: ...
    def is_awaited(self, connection: int, call: int) -> bool:
        """Return whether an HTTP request waits for its response, and its client has not closed the connection."""
    def begin_http(self, connection: int, call: int, status: int, headers: Sequence[tuple[str, str]]) -> bool:
        """Begin a response in parts; `continue_http` sends them. Return False if the request is no longer waiting."""
    def continue_http(self, connection: int, call: int, part: bytes | None) -> int | None:
        """Send the next part of a response, or end it with None.

        Return the number of unwritten output bytes, or None if the request is no longer waiting.
        """
    def reply_grpc(self, connection: int, call: int, type: str, body: bytes) -> None: ...
    def prepare_publications(
        self,
        types: dict[str, str],
        replies: dict[str, tuple[int, Sequence[tuple[str, str]], bytes]] = ...,
        unusual_headers: Sequence[str] = ...,
    ) -> None:
        """Deliver plain publications as `Publications`.

        Args:
            types: the types by name and file extension.
            replies: the HTTP paths that publish, each with status, headers and body of a success.
            unusual_headers: an HTTP request with one of these headers is not plain. They are in lower case.
        """

    def confirm_publication(self, publications: Publications, number: int) -> None:
        """Answer that one of them has succeeded."""

    def reply_config(
        self,
        connection: int,
        call: int,
        namespace: str,
        group: str,
        data_id: str,
        v3: bool,
        *,
        client_ip: str = "",
        tag: str | None = None,
        by_tag: bool = False,
    ) -> bool:
        """Respond with the config for this client in the format of the v1 or the v3 client API.

        Return False, without responding, if there is none. The client arguments are as in `Configs.get_for_client`.
        """
    def reply_long_poll(self, connection: int, call: int, changed: Sequence[tuple[str, str, str | None]]) -> None:
        """Respond to a long poll. `changed` holds (data id, group, tenant as sent or None); empty if nothing has
        changed.
        """
    def push(self, connection: int, type: str, module: str, fields: bytes) -> int | None:
        """Send a push. `fields` is a JSON object. Return the request id, or None if the connection has no stream."""
    def push_services(self, services: list[tuple[str, str, str]], now_ms: int) -> list[tuple[int, int]]:
        """Push services to all subscribers. For each, return their number and the total size of their messages.

        A subscriber that has not acknowledged the last list gets the newest one once it has.
        """
    def watch_receipts(self, service: tuple[str, str, str]) -> int:
        """Track the acknowledgements of a service from now on. Return an id below those of all later pushes."""
    def unwatch_receipts(self, service: tuple[str, str, str]) -> None: ...
    def receipts_after(self, service: tuple[str, str, str], request_id: int) -> list[int]:
        """Return the connections, also closed ones, that have acknowledged a push with a higher id."""
    def has_new_subscribers(self) -> bool:
        """Return whether there were subscriptions since `push_to_new_subscribers`."""
    def count_new_subscribers(self) -> int:
        """Return the number of connections that may wait for a first push."""
    def push_to_new_subscribers(self, now_ms: int, *, patience_ms: int) -> None:
        """Send the first pushes that no response has carried within `patience_ms`, and those that none can carry."""
    def push_config_change(
        self, namespace: str, group: str, data_id: str, now_ms: int, *, listed_count: int
    ) -> list[tuple[int, int]]:
        """Notify all gRPC listeners that may not have the current version. Return (connection, request id) of the first
        `listed_count` pushes.
        """
    def retry_pushes(
        self, now_ms: int, *, services: tuple[int, int, int, int | None], configs: tuple[int, int, int, int | None]
    ) -> int | None:
        """Repeat failed pushes by the rules of `push.retries.Retries`. Return when to call this again; None if no push
        is open and no hold runs.
        """
    def await_reports(self, namespace: str, group: str, data_id: str) -> None:
        """Wait for a report of each outdated listener of a configuration. Their reminders begin anew."""

    def remind(self, now_ms: int, *, elapsed_ms: int, pauses_ms: Sequence[int], count_max: int) -> tuple[int, bool]:
        """Notify the listeners again whose pause has ended. Return their number, and whether any has reminders left.

        Args:
            elapsed_ms: the time of a monotonic clock.
        """

    def stragglers(
        self, namespace: str, *, since_ms: int, count_max: int
    ) -> list[tuple[str, Literal["config", "naming"], tuple[str, str, str], bool, bool]]:
        """Return the listeners that were behind at this ``elapsed_ms`` and still are, and the unresponsive subscribers.

        A row has the client id, the kind, the key, whether the client may read it, and whether it has acknowledged.
        """

    def may_read_config(self, connection: int, namespace: str, group: str, data_id: str) -> bool:
        """Return whether a connection may learn of a configuration, by the login of its last request."""

    def count_listened(self, connection: int) -> int:
        """Return the number of configurations to which a connection listens."""

    def select_unlistened(self, connection: int, keys: Sequence[tuple[str, str, str]]) -> list[tuple[str, str, str]]:
        """Return the keys that a connection may read, and to which it does not listen."""

    def has_asked(self, connection: int) -> bool:
        """Return whether a client has sent a request beside the checks of its connection."""

    def adopt_listener(self, connection: int, namespace: str, group: str, data_id: str, tenant: str) -> None:
        """Add a listener that a client has, but has not registered on this connection."""

    def config_keys(self, namespace: str, count: int) -> list[tuple[str, str, str]]:
        """Return the first ``count`` keys of the configurations in a namespace."""

    def hold_config_pushes(self, connection: int, until_ms: int) -> None:
        """Hold back the notifications of a listener. The first `retry_pushes` from `until_ms` on sends them."""
    def delegate_acknowledgements(self) -> None:
        """Report every acknowledgement as an event from now on. It counts only after `acknowledge_push`."""
    def acknowledge_push(self, connection: int, request_id: int, succeeded: bool, now_ms: int) -> bool:
        """Record a response to a push. Return False if the core does not wait for it."""
    def take_push_counts(self, *, of_services: bool) -> list[tuple[int, int, int, int, int]]:
        """Return for each thread: the acknowledged and the failed pushes since the last call, their total and longest
        wait in milliseconds, and the number of missing acknowledgements.
        """
    def set_budgets(
        self, *, output: int, listeners: int, subscriptions: int, instances: int, tokens: int | None = None
    ) -> None:
        """Limit what all clients together may hold: bytes of unsent output, and numbers of items."""
    def excesses(self) -> list[tuple[str, int, tuple[str, str] | None]]:
        """Return for each budget: its name, the number of refusals and closed connections since the start, and address
        and reason of the last one.
        """
    def set_request_limits(self, *, per_address: int, per_user: int, is_enforced: bool) -> None:
        """Limit the requests per second; 0 means no limit. If they are not enforced, they only count as excesses."""
    def take_heaviest(self, count: int) -> list[tuple[str, str, int, int, int, int]]:
        """Return the `count` addresses with the most bytes since the last call, and as many with the most requests.

        Each has: address, application, open connections, requests, bytes for it, and bytes that it has not taken.
        """
    def output_bytes(self) -> int:
        """Return the unsent output that counts for the budget."""
    def fuzzy_watchers(self, module: str, namespace: str, group: str, name: str) -> list[int]:
        """Return the connections that watch a key and may read it, in ascending order."""
    def is_present(self, module: str, namespace: str, group: str, name: str) -> bool:
        """Return whether a key exists for watchers: a config, or a service that was created or has publications."""
    def is_fuzzy_watching(self, module: str, connection: int, pattern: str) -> bool: ...
    def idle(self, now_ms: int, idle_ms: int) -> list[int]:
        """Return the gRPC connections that were set up and have sent nothing for `idle_ms`."""
    def clients(self) -> list[tuple[int, str]]:
        """Return (connection, connection id) of each gRPC connection that was set up."""
    def postpone_timeouts(self, by_ms: int) -> None:
        """Move the timeouts of idle connections by `by_ms`, after a test has moved the clocks forward by as much."""
    def drop_stalled(self, now_ms: int) -> int:
        """Close connections whose peer has read none of the waiting output for 30 s. Return their number."""
    def close_inactive(self, now_ms: int, quiet_ms: int) -> int:
        """Close connections that were inactive for `quiet_ms` and wait for no response, except gRPC connections that
        were set up.

        Return their number.
        """
    def end_keep_alive(self) -> None:
        """Answer all HTTP requests with `Connection: close` from now on."""
    def refuse_new_clients(self) -> None:
        """Refuse new gRPC clients from now on. Connected ones are still served."""
    def dismiss(self, connection: int) -> None:
        """End the stream of a gRPC client with an error. If it has none, end its connection after the open requests."""
    def is_requesting(self, connection: int, now_ms: int, quiet_ms: int) -> bool:
        """Return whether a request of this gRPC client waits for its response, or arrived within `quiet_ms`."""
    def busy_count(self, now_ms: int, quiet_ms: int) -> int:
        """Return the number of connections that wait for a response, or were active within the last `quiet_ms`."""
    def take_unregistered(self) -> str | None:
        """Return the address of the first client that sent a request before its setup. Reported only once."""
    def close(self, connection: int) -> None:
        """Drop a connection's publications and close it after its output is written. Also ends a local publisher."""
    def close_silent(self, connection: int, now_ms: int) -> None:
        """Like `close`, because the client has not answered a probe. The history of instances says so."""
    def serve_forwarded(self, request: bytes, remote_ip: str, now_ms: int) -> bytes:
        """Handle a request that another node authorized and forwarded, whichever node owns its address.

        Return the complete HTTP response. Raise ValueError if nodes do not forward such a request.
        """
    def handle_locally(self, connection: int, call: int, now_ms: int) -> None:
        """Handle the request of a `ForwardRequired` event on this node although another node owns the address."""
    def reply_raw(self, connection: int, call: int, response: bytes) -> None:
        """Respond to a forwarded request with the result of `serve_forwarded` on the other node.

        Raise ValueError if the response is malformed; the client is still waiting then.
        """
    def open(self, remote_ip: str, remote_port: int, *, grpc: bool, now_ms: int) -> int:
        """Register a connection. Raise OSError if the connection limit is reached."""
    def feed(self, connection: int, data: bytes, now_ms: int) -> list[Event]: ...
    def end_of_input(self, connection: int, now_ms: int) -> list[Event]: ...
    def closed(self, connection: int, now_ms: int) -> list[Event]:
        """Release the resources of a connection that its driver has closed."""
    def take_output(self, connection: int) -> bytes: ...
    def wants_close(self, connection: int) -> bool:
        """Return whether to close the connection after its output is written."""
    def take_dirty(self) -> list[int]:
        """Return the connections that have output to write or must be closed."""
    def take_events(self) -> list[Event]:
        """Return the events of this thread. Only `Reactor.turn` returns those of others, which may never end."""

@final
class History:
    """The past of instances and subscriptions on this node. Texts are JSON (features/naming/history.py)."""

    def load(self, batch: bytes) -> None:
        """Add a batch of an earlier run, before the first event of this one. Raise ValueError if it is invalid."""
    def begin(self, now_ms: int) -> None:
        """Note that this node is new: its events are complete, and it knows the callers from now on."""
    def note_loss(self, now_ms: int) -> None:
        """Note that the history is complete only from now on."""
    def save(self) -> bytes:
        """Return the whole history as one batch."""
    def take_unsaved(self, count_max: int) -> tuple[bytes, str] | None:
        """Return a batch with all that is new since the last call, and up to `count_max` departures in it."""
    def set_operator(self, operator: str | None) -> None:
        """Name the user who has sent the next commands of the log."""
    def events(
        self, service: tuple[str, str, str], ip: str | None, port: int | None, since_ms: int, count_max: int
    ) -> str:
        """Return the newest events of a service."""
    def departures(self, since_ms: int, count_max: int, *, only_idle: bool) -> str:
        """Return the newest departures of all services, or of those without a serving instance."""
    def activities(self, since_ms: int) -> str:
        """For each service with departures, return the times of its last event and its last departure by reason."""
    def settle_departures(self, now_ms: int) -> None:
        """Record the instances whose registrations have ended at several members at once. Call this every second."""
    def note_sightings(self, place: int, count: int, now_ms: int) -> int | None:
        """Remember what `count` clients use now. `place` is 0 at first. Return the next one, or None at the end."""
    def neighbours(self, service: tuple[str, str, str], now_ms: int) -> str:
        """Return the present and past callers of a service, and the services that it calls."""
    def has_subscribers(self, service: tuple[str, str, str]) -> bool:
        """Return whether a connection of this node subscribes to a service."""
    def registering_subscribers(self, service: tuple[str, str, str]) -> list[tuple[str, tuple[str, str, str]]]:
        """Return the id and the first service of each subscriber that has registered one."""
    def configs_of_service(self, service: tuple[str, str, str], ips: set[str]) -> list[tuple[str, str, str]]:
        """Return the configurations that the clients of a service listen or listened to, and nameless ones at `ips`."""

@final
class Naming:
    """The registry of services and instances."""

    def take_changed(self, *, only_subscribed: bool = False) -> list[tuple[str, str, str]]:
        """Return (namespace, group, service) of the services whose effective list has changed since the last call.

        With `only_subscribed`, changes of services without a subscriber over gRPC are dropped.
        """
    def set_list_offset(self, offset_ms: int) -> None:
        """Set how far the `lastRefTime` of lists is ahead of the wall clock. Steps of that clock do not move it."""
    def count_subscriptions(self) -> int:
        """Return the number of subscriptions over gRPC."""
    def repeat_lists(self) -> None:
        """Report all services with subscribers over gRPC as changed."""
    def limit_lists(self, large_bytes: int, message_bytes_max: int) -> None:
        """Set the size from which `large_lists` has a list, and that of the longest gRPC message with a list."""
    def measure_lists(self, position: int) -> int | None:
        """Measure some of the changed lists. Begin at 0; return the next position, or None at the end."""
    def large_lists(self) -> list[tuple[tuple[str, str, str], int, bool]]:
        """Return the services with large lists, each with its measured bytes and whether they fit a message."""
    def set_pushes_lists(self, pushes_lists: bool) -> None:
        """Set whether new subscribers get a first push."""
    @property
    def has_changes(self) -> bool:
        """Whether changed lists, appeared or disappeared services, or new subscriptions wait to be taken."""
    def take_presence_changes(self) -> list[tuple[str, str, str]]:
        """Return the services that appeared or disappeared since the last call, in order. Recorded only while there are
        watchers.
        """
    def open_publisher(self) -> int:
        """Create a publisher inside the process."""
    def register(self, publisher: int, namespace: str, group: str, service: str, instances: bytes, now_ms: int) -> None:
        """Replace the publisher's instances in a service by a JSON array of instances. Raise KindConflict if the
        service has persistent instances.
        """
    def check_kind(self, namespace: str, group: str, service: str, ephemeral: bool, now_ms: int) -> None:
        """Check before a proposal that a service may contain this kind of instance. Raise KindConflict if not."""
    def deregister(self, publisher: int, namespace: str, group: str, service: str, now_ms: int) -> bool: ...
    def apply_persistent(
        self, register: bool, namespace: str, group: str, service: str, instance: bytes, now_ms: int, *, index: int = 0
    ) -> None:
        """Apply a command of the log. The result depends only on the log, so the instance is accepted even if the
        service has ephemeral instances.
        """
    @staticmethod
    def check_persistent(namespace: str, group: str, service: str, instance: bytes) -> None:
        """Check an instance before a proposal. Raise the errors of `apply_persistent`."""
    def check_instance(self, namespace: str, group: str, service: str, instance: bytes) -> None:
        """Check an instance as a registration would. Raise the errors of `apply_persistent`."""
    def set_admission(self, metadata_characters_max: int) -> None:
        """Set which registrations this node accepts."""
    def set_wide_overlays(self, is_wide: bool) -> None:
        """Set whether the log may give an instance more metadata than the rules before 0.6.0 allow."""
    def service_info(
        self,
        namespace: str,
        group: str,
        service: str,
        clusters: str,
        healthy_only: bool,
        now_ms: int,
        *,
        version_1: bool = False,
        with_share: bool = False,
    ) -> bytes:
        """Return the ServiceInfo JSON; an unknown service has no hosts. `with_share` adds `share` and `withheld`."""
    def list_services(self, namespace: str, group: str, page_no: int, page_size: int) -> tuple[int, list[str]]: ...
    def find_dotted(self, namespace: str, name: str) -> tuple[list[tuple[str, str, str]], bool]:
        """Return the services whose `service.group` equals `name` in any case, the longest service names first, and
        whether names of services end with `name`.
        """
    def sample_instances(
        self, namespace: str, group: str, service: str, version: int | None, count: int, seed: int
    ) -> list[tuple[str, int, float]]:
        """Choose up to `count` healthy, enabled instances at random by weight. Return (ip, port, weight) of each.

        `version` selects the IP version of the addresses; None accepts both.
        """
    def has_address(self, namespace: str, group: str, service: str, address: IPv4Address | IPv6Address) -> bool:
        """Return whether a healthy instance has this address."""
    def service_keys(self, place: int, scan_count: int) -> tuple[list[tuple[str, str, str]], int | None]:
        """Scan `scan_count` positions from `place` on, over all namespaces.

        Return (namespace, group, service) of the services found, in no particular order, and the position for the next
        call, or None at the end. Services created or removed during the scan may be missing.
        """
    @staticmethod
    def check_metadata_change(change: bytes) -> None:
        """Raise ValueError with the reason if the metadata change is invalid."""
    def change_metadata(
        self, namespace: str, group: str, service: str, change: bytes, now_ms: int, *, index: int = 0
    ) -> None:
        """Apply a metadata change of the log. Raise ValueError if it is rejected, which all nodes do alike."""
    def expired_metadata(
        self, now_ms: int, after_ms: int, sees_all: bool
    ) -> list[tuple[tuple[str, str, str], int | None, list[tuple[str, int]]]]:
        """Return metadata of services and instances that have not existed for `after_ms`. Call this every few seconds.

        Each item is (service, revision of the service metadata or None, [(ip:port:cluster, revision), ...]).
        `sees_all`: this node knows the instances of all nodes, so an instance that is missing here does not exist.
        """
    def service_detail(self, namespace: str, group: str, service: str) -> bytes | None:
        """Return the metadata of a service and its clusters as JSON; None if there is none."""
    def all_instances(self, namespace: str, group: str, service: str) -> bytes:
        """Return a JSON array of all instances with their metadata, including disabled ones, and without protection."""
    def registered_instances(self, service: tuple[str, str, str], ip: str, port: int) -> bytes:
        """Return a JSON array of the instances at one address as registered, without changes by operators."""
    def set_drained(
        self, service: tuple[str, str, str], address: tuple[str, int], is_drained: bool, user: str, now_ms: int
    ) -> bool:
        """Drain the ephemeral instances of an address that this node owns, or end that. Return whether any changed."""
    def plan_drained(
        self, service: tuple[str, str, str], address: tuple[str, int], is_drained: bool, user: str
    ) -> bytes | None:
        """Return the registration that does the same for a persistent instance; None if there is nothing to change."""
    def services_at(self, address: tuple[str, int]) -> list[tuple[str, str, str]]:
        """Return the services of all namespaces in which an address is registered."""
    def drain_state(self, service: tuple[str, str, str], address: tuple[str, int]) -> tuple[list[str], bool, bool]:
        """Return the clusters in which an address is registered, whether clients get it, and whether it is drained."""
    def subscriptions(self, service: tuple[str, str, str]) -> list[tuple[int, str, str, int, str, str, str]]:
        """Return the rows of `subscribers`, each with its connection in front."""
    @staticmethod
    def in_clusters(cluster: str, clusters: str) -> bool:
        """Return whether a cluster passes the filter of a subscriber."""
    def overrides(
        self, service: tuple[str, str, str], instance: tuple[str, int, str]
    ) -> tuple[bool | None, float | None, dict[str, str]]:
        """Return `enabled`, weight and metadata as operators have set them for an ip, port and cluster."""
    def search(self, search: ServiceSearch) -> bool:
        """Run the next slice of a search, for less than 1 ms. Return whether the search is complete."""
    def service_names(self, namespace: str | None, part: str) -> list[tuple[str, str]]:
        """Return namespace and `group@@name` of the services whose grouped name contains `part`, sorted. None searches
        all namespaces.
        """
    def responsible_counts(self) -> tuple[int, int]:
        """Return the number of publishers that this node owns, and of their instances. This scans all publishers."""
    def note_refused_beat(self, service: tuple[str, str, str], address: tuple[str, int], cause: str) -> None:
        """Note why a member has refused a heartbeat. The history has the cause if no later one is accepted."""
    def has_beating(self, service: tuple[str, str, str], address: tuple[str, int]) -> bool:
        """Return whether an address has an instance that lives by heartbeats."""
    def expire(self, now_ms: int) -> tuple[int, int, bool]:
        """Apply heartbeat timeouts to a limited number of instances.

        Return how many became unhealthy, how many were removed, and whether more are overdue.
        """
    def clean_empty_services(self, now_ms: int, unchanged_for_ms: int) -> int: ...
    def set_share(self, service: tuple[str, str, str], share: tuple[float, dict[str, str]] | None) -> None:
        """Give the instances with some metadata a percentage of the calls, or remove that rule."""
    def set_nearest(self, minimums: Sequence[tuple[tuple[str, str, str], int]]) -> None:
        """Replace the minimums for "nearest first". A key without a name stands for its namespace."""
    def set_client_timing(
        self, *, light_beat: bool, ephemeral_default: bool, beat_interval_ms: int, cache_ms: int
    ) -> None:
        """Set the parameters that are sent to clients, and the default kind of instances.

        Args:
            light_beat: whether beats may omit the instance.
            ephemeral_default: whether instances registered over HTTP are ephemeral if the request does not specify it.
            beat_interval_ms: interval between beats, unless the instance sets its own.
            cache_ms: how long clients may use a service list before they refresh it.
        """
    def clock_stepped(self, by_ms: int) -> None:
        """Move all deadlines after the wall clock was set forward by `by_ms` (back if negative).

        Call this before passing the new time to any other method.
        """
    def missed_beats(self, now_ms: int, within_ms: int, show_count: int) -> bytes:
        """Return the state of heartbeats as JSON.

        It contains the number of addresses whose beats this node tracks, how many become unhealthy or are removed
        within `within_ms` without another beat, and the `show_count` addresses with the nearest deadline.
        """
    def checked_instances(self, place: int, scan_count: int) -> tuple[bytes, int | None]:
        """Scan `scan_count` publishers from `place` on (0: the first).

        Return a JSON array of the persistent instances that this node must check, and the position for the next call,
        or None at the end.
        """
    def client_ids(self, place: int) -> tuple[list[str], int | None]:
        """Return some client ids from `place` on (0: the first), and the position for the next call, or None at the
        end.

        Connections to this node come first, then the addresses known here, in no particular order.
        """
    def connected_clients(
        self, place: int
    ) -> tuple[list[tuple[str, str, int, str, str, int, int, int, int]], int | None]:
        """Return some clients that are connected to this node from `place` on (0: the first), and the position for the
        next call, or None at the end.

        Each is client id, ip, port, type and version, application, time of its last message in ms, and the numbers of
        its instances, subscriptions and configuration listeners.
        """
    def client_summary(self, client_id: str) -> bytes | None:
        """Return the summary of a client as JSON, or None if the id is unknown."""
    def client_published(self, client_id: str) -> list[tuple[str, str, str, str, int, str]] | None:
        """Return namespace, group, service, ip, port and cluster of each published instance."""
    def client_subscribed(self, client_id: str) -> list[tuple[str, str, str, str]] | None:
        """Return namespace, group, service and clusters of each subscription."""
    def client_listened(self, client_id: str) -> list[tuple[str, str, str, str]] | None:
        """Return namespace, group, data id and last reported md5 of each config that the client listens to over its
        connection, or None if the id is unknown.
        """
    def publishers(self, namespace: str, group: str, service: str) -> list[tuple[str, str, int, str]]:
        """Return client id, ip, port and cluster of each publisher on all nodes. Connections to other nodes are
        `number@node`.
        """
    def subscribers(self, namespace: str, group: str, service: str) -> list[tuple[str, str, int, str, str, str]]:
        """Return client id, ip, port, agent, application and clusters of each subscriber that is connected to this
        node.
        """
    def service_digest(self, namespace: str, group: str, service: str) -> bytes | None:
        """Return a digest of 16 bytes over the effective list, or None for an unknown service."""

@final
class Configs:
    """The store of configurations, with their history, gray releases and quotas."""

    def listeners(self, namespace: str, group: str, data_id: str) -> list[tuple[str, str]]:
        """Return ip and last reported md5 of each listener that is connected to this node."""
    def listened_from(self, ip: str) -> list[tuple[str, str, str, str]]:
        """Return namespace, group, data id and last reported md5 of each config that clients with this ip listen to."""
    def deliveries(
        self,
        namespace: str,
        group: str,
        data_id: str,
        *,
        rule: tuple[str, str] | None = None,
        polls: Sequence[tuple[str, str | None, str]] = ...,
    ) -> bytes:
        """Return the listeners of a config as a JSON list, with the versions that they have and should have.

        Args:
            rule: kind and text of a rule, which may be that of a planned gray release. `isSelected` says whether it
                selects a client.
            polls: ip, tag and md5 of clients that poll over HTTP. They are added to the list.
        """
    def count_listeners(self, first: int, scan_count: int) -> tuple[list[tuple[str, str, str, int, int]], int | None]:
        """Scan up to `scan_count` keys from the entry `first` on, and count the listeners that are connected here.

        Return (namespace, group, data id, number of listeners, number of those without the current version), and the
        entry to continue with; None after the last one.
        """
    def put(
        self,
        namespace: str,
        group: str,
        data_id: str,
        content: bytes,
        *,
        type: str,
        now_ms: int,
        **attributes: str | None,
    ) -> str:
        """Store a config and return its md5. `attributes` are the further fields of `commands.PublishConfig`."""
    def get(self, namespace: str, group: str, data_id: str) -> ConfigView | None: ...
    def kept_schema(self, namespace: str, group: str, data_id: str, type: str) -> tuple[str, str] | None:
        """Return type and schema that a publication of this type keeps if it omits the schema; None if there is no
        schema.
        """
    def remove(
        self,
        namespace: str,
        group: str,
        data_id: str,
        *,
        now_ms: int,
        source_user: str | None = None,
        source_ip: str | None = None,
    ) -> bool:
        """Remove a config. Return whether it existed."""
    def roll_back(
        self,
        namespace: str,
        group: str,
        data_id: str,
        event_id: int,
        *,
        now_ms: int,
        source_user: str | None = None,
        source_ip: str | None = None,
        filling: tuple[bytes, list[str]] | None = None,
    ) -> tuple[str | list[str] | None, bool]:
        """Restore the version of a config before an event.

        Return the md5, or None if the config did not exist then; and whether that is a change. If a quota would be
        exceeded, return [error code, message] instead of the md5, as in `publish`. Raise ValueError if the event is not
        one of this config.
        """
    def describe(
        self,
        namespace: str,
        group: str,
        data_id: str,
        *,
        description: str | None,
        tags: str | None,
        now_ms: int,
        source_user: str | None = None,
        source_ip: str | None = None,
    ) -> bool:
        """Set description and tags without changing the content. None keeps a value, an empty text removes it.

        Return whether the config exists.
        """
    def md5(self, namespace: str, group: str, data_id: str) -> str:
        """Return the md5 of a config; empty if it does not exist."""
    def count(self, namespace: str | None = None) -> int:
        """Return the number of configs in one namespace, or in all."""
    def set_quotas(
        self,
        quotas: Sequence[tuple[str, str, int, int]],
        *,
        enforced: bool,
        cluster_count: int,
        namespace_count: int,
        content_bytes: int,
    ) -> None:
        """Replace all config quotas. Existing configs stay, even above a quota.

        Args:
            quotas: (namespace, group, count, bytes) for each explicit quota. An empty group means the whole namespace;
                0 means that
                the value of the next wider scope applies.
            enforced: whether quotas are enforced.
            cluster_count: maximum number of configs in all namespaces together.
            namespace_count: maximum number of configs in a namespace without its own quota.
            content_bytes: maximum size of a content without its own quota.
        """
    def quota(self, namespace: str, group: str | None = None) -> tuple[int, int, int]:
        """Return the number of configs in a namespace or group, their maximum number, and the maximum size of each in
        bytes.

        The limits are returned whether they are enforced or not.
        """
    def check_quotas(self, wanted: Sequence[tuple[str, str, str, bytes]]) -> list[str] | None:
        """Check whether all these configs (namespace, group, data id, content) may be published together.

        Return None if so, else [error code, message] as in `publish`.
        """
    def search(self, search: ConfigSearch) -> bool:
        """Run the next slice of a search, for less than 1 ms. Return whether the search is complete."""
    def publish_gray(
        self,
        namespace: str,
        group: str,
        data_id: str,
        name: str,
        priority: int,
        kind: str,
        rule: str,
        content: bytes,
        type: str,
        *,
        now_ms: int,
        cas_md5: str = "",
        encrypted_data_key: str = "",
        application: str | None = None,
        source_user: str | None = None,
        source_ip: str | None = None,
        filling: tuple[bytes, list[str]] | None = None,
    ) -> str | list[str]:
        """Store a gray release and return its md5, or [error code, message]. An empty type means that of the formal
        version.

        Raise ValueError if the rule is invalid.
        """
    def move_gray(self, key: tuple[str, str, str], name: str, kind: str, rule: str) -> bool:
        """Give a gray release another rule, without an event. Return False if it does not exist."""
    def remove_gray(
        self,
        namespace: str,
        group: str,
        data_id: str,
        name: str,
        *,
        now_ms: int,
        source_user: str | None = None,
        source_ip: str | None = None,
    ) -> bool: ...
    def promote_gray(
        self,
        namespace: str,
        group: str,
        data_id: str,
        name: str,
        *,
        now_ms: int,
        cas_md5: str = "",
        source_user: str | None = None,
        source_ip: str | None = None,
    ) -> str | list[str]:
        """Make the content of a gray release the formal version, and remove the release.

        Return the md5, or [error code, message].
        """
    def grays(self, namespace: str, group: str, data_id: str) -> list[GrayView]:
        """Return the gray releases of a config in the order of evaluation."""
    def gray_count(self) -> int:
        """Return the number of gray releases of all configs."""
    def gray_keys(self) -> list[tuple[str, str, str]]:
        """Return the keys that have gray releases, with or without a formal version, in any order."""
    def take_readers(self, name: str, keys: Sequence[tuple[str, str, str]]) -> list[list[tuple[str, str]]]:
        """Return for each key the clients that have read its gray release `name` since the last call.

        Each is an address and the id of a gRPC connection, which is empty for HTTP. From now on, the core notes the
        readers of only these releases.
        """
    def get_for_client(
        self,
        namespace: str,
        group: str,
        data_id: str,
        *,
        client_ip: str,
        tag: str | None = None,
        by_tag: bool = False,
    ) -> tuple[ConfigView, GrayView | None] | None:
        """Return the version of a config for an HTTP client, and its gray release or None.

        With `by_tag` the client requests its tag, so it gets None if no release matches.
        """
    def withhold(self, keys: Sequence[tuple[str, str, str]], index: int) -> None:
        """Hide changes from listeners until `release` is called with this log index or a later one."""
    def select_listened(self, keys: Sequence[tuple[str, str, str]]) -> list[tuple[str, str, str]]:
        """Return the keys to which a gRPC client listens, by name or by a pattern."""
    def withhold_new_changes(self) -> None:
        """Hide all changes from now until the next call, so that no other thread shows one before `withhold`."""
    def release(self, index: int) -> None:
        """Show listeners all changes up to this log index."""
    def md5_for_client(
        self, namespace: str, group: str, data_id: str, *, client_ip: str, tag: str | None = None
    ) -> str:
        """Return the md5 of the version for a client, without `by_tag`; empty if there is none."""
    def history(
        self, namespace: str, group: str, data_id: str, skip_count: int, count: int
    ) -> tuple[int, list[HistoryEvent]]:
        """Return the number of events of a config, and up to `count` of them after the first `skip_count`, the newest
        first.
        """
    def reserve_id(self) -> int:
        """Return an id that no event will get. Changes and events are numbered together."""
    def skip_ids(self, last_id: int) -> None:
        """Give out no further id up to `last_id`."""
    def annotate(self, after_id: int, message: str) -> None:
        """Attach a message to the events after the event `after_id`."""
    def history_event(self, id: int) -> HistoryEvent | None: ...
    def events_before(self, id: int, count: int) -> list[HistoryEvent]:
        """Return up to `count` events of all configs before the event `id`, the newest first."""
    def history_event_before(self, namespace: str, group: str, data_id: str, id: int) -> HistoryEvent | None:
        """Return the event of a config before the event `id`. The id of the config itself returns the latest event."""
    @property
    def last_event_id(self) -> int:
        """The newest id that an event has got, or that was reserved; 0 if there is none. The id of a config is the id
        of the event that created it.
        """
    def history_size(self) -> tuple[int, int]:
        """Return the number of events, and their estimated memory if they were not packed."""
    def skip_events(self, last_id: int, namespaces: set[str], count_max: int) -> int:
        """Go back from the event `last_id` over at most `count_max` of these namespaces. Return the next id, or 0."""
    def make_history_last(self) -> None:
        """End the fixed limits of the history, and pack its old versions."""
    def forget_events(self, ids: list[int]) -> list[tuple[tuple[str, str, str], str, int]]:
        """Remove events. Return their keys and users, each with the time of the latest removed event."""
    def count_old_history(self, before_ms: int, keep_count: int, after_id: int, scan_count: int) -> tuple[int, int]:
        """Return how many events `trim_history` would remove, and its return value."""
    def trim_history(self, before_ms: int, keep_count: int, after_id: int, scan_count: int) -> int:
        """Remove events older than `before_ms`, but keep the last `keep_count` events of each existing config.

        Scan at most `scan_count` events after the event `after_id`. Return the last scanned event, or 0 if the scan is
        complete.
        """
    def finish(
        self, namespace: str, group: str, data_id: str, release: str, filling: tuple[bytes, list[str]], *, now_ms: int
    ) -> bool:
        """Give a template its finished content and the full names of its values. Return False if it is no template.

        `release` is the name of a gray release, or empty for the formal version.
        """
    def served(self, namespace: str, group: str, data_id: str, release: str = "") -> ConfigView | None:
        """Return the formal version or a gray release as clients get it: a template with its values filled in."""
    def find_users(self, references: set[str]) -> list[tuple[str, str, str, str]]:
        """Return key and gray release of the templates that refer to one of these values, sorted. This scans all."""
    def count_users(self) -> dict[str, int]:
        """Return the number of templates that refer to each value. This scans all configs."""
    def publish(
        self, now_ms: int, command: bytes, filling: tuple[bytes, list[str]] | None = None
    ) -> tuple[str | list[str], bool]:
        """Store the publication of an encoded `PublishConfig`. Return its outcome, and whether the content changed.

        With a `filling`, as in `finish`, its content is a template.

        The outcome is the md5, or [error code, message] for a rejected publication. Error codes: "exists" (the config
        exists, but `create_only` is set), "cas" (the existing config has another md5), and "quota.cluster",
        "quota.namespace", "quota.group" or "quota.size" (the quota would be exceeded). Raise ValueError for any other
        command.
        """
    def publish_run(
        self,
        run: EntryRun,
        first: int,
        *,
        group: str | None = None,
        stop_at: frozenset[str] | None = None,
        shift_ms: int = 0,
    ) -> tuple[list[str | list[str]], list[tuple[str, str, str]]]:
        """Store the publications of a run from the position `first` up to the next other command.

        Return the outcome of each, as in `publish`, and the keys of those that changed a content; with `group`, only
        the keys in that group. A publication into a namespace of `stop_at` counts as another command, and so does
        one that would replace a template, or a version with a schema or a data key. `shift_ms` is added to the stamps.
        """

@final
class Distro:
    """Ephemeral publications that the nodes of a cluster replicate.

    An owner is one incarnation of a node: its id, and a number that increases with every start. Batches, versions and
    wanted keys are opaque bytes for the same methods on another node. Malformed bytes raise ValueError and change
    nothing.
    """

    def set_members(self, node_ids: Sequence[str], *, own_id: str | None = None) -> None:
        """Distribute the instance addresses over these nodes. This node is always one of them.

        Before the first call, and without other nodes, this node owns all addresses. `own_id` is required in the first
        call with nodes (else ValueError) and keeps its value if omitted later.
        """
    def set_present(self, owners: Sequence[tuple[str, int]]) -> None:
        """Report the other owners that answer, by id and incarnation. Operators may remove instances of the rest."""
    def set_ended(self, node_ids: Sequence[str]) -> None:
        """Report the members that count as ended. Clients of this node may deregister their instances."""
    def note_answer(self, node_id: str, incarnation: int, now_ms: int) -> None:
        """Report that an owner has answered, so that no client that came earlier deregisters its instances."""
    def note_goodbye(self, node_id: str, incarnation: int) -> None:
        """Report that an owner has stopped in order. Its clients have left it shortly before."""
    def set_sites(
        self, names: tuple[str, str], far_members: Sequence[tuple[str, int]], *, is_standby: bool, is_cut_off: bool
    ) -> None:
        """Set the own and the other site. Lists that may differ afterwards count as changed.

        `far_members` has the members of the other site, each with its newest incarnation that is out of reach, or 0.
        """
    def responsible(self, ip: str, port: int) -> str:
        """Return the id of the node that owns an address; "" until members are set."""
    def open(self, node_id: str, incarnation: int, *, alone: bool = False, move_grace_ms: int = 0) -> None:
        """Start to record the publications of this node. Raise ValueError if there are any already.

        `alone`: no other node will ever compare its records with these, so no digests are computed.
        `move_grace_ms`: how long `expect_move` keeps instances.
        """
    def rekey(self, digest_key: bytes) -> None:
        """Compute all digests of instances, and the responsible members, with another key of 16 bytes."""
    def expect_move(self, connection: int, now_ms: int) -> None:
        """Keep the instances of a client that was asked to connect to another node.

        After it has disconnected, they stay until it has registered again or the grace period ends.
        """
    def end_moves(self, now_ms: int) -> int:
        """Remove the kept instances of clients that have registered again or have not returned in time.

        Call this every second. Return the number of publications of clients that have not returned.
        """
    def report_state(self, is_current: bool, now_ms: int, valid_ms: int) -> None:
        """Report that this node runs, and whether it knows the records of a majority of the members.

        Nothing expires while it does not. Without a new report within ``valid_ms``, the node counts as paused.
        """
    def set_pause_grace(self, grace_ms: int) -> None:
        """Set for how long, from the start of a pause, the instances of clients that have left during it are kept."""
    def excuse_beats(self, now_ms: int) -> None:
        """Do not count missing heartbeats until two heartbeat intervals after ``now_ms``."""
    def divert_beats(self, is_cut_off: bool) -> None:
        """Set whether to refuse every second heartbeat of an address, so that its client tries another member."""
    def has_overdue(self, now_ms: int) -> bool:
        """Return whether records of this node would have expired if it had been current."""
    def leave(self) -> None:
        """Stop recording before this node shuts down. So the other nodes keep the publications of its connections."""
    def has_due_changes(self) -> bool:
        """Return whether `take_changes` has a batch, unless the threads are about to wake the caller anyway."""
    @property
    def records_bytes(self) -> int:
        """About the size of all pages of `load`."""
    def take_changes(self, bytes_max: int) -> bytes | None:
        """Return a batch of own records and removals that changed since the last call, in their current state.

        It has about `bytes_max` bytes, but at least one record. Return None if there are no more changes.
        """
    def apply(self, batch: bytes, now_ms: int) -> DistroApplied:
        """Apply the records of another node's batch that are newer than the local ones."""
    def load(self, after: bytes, bytes_max: int) -> tuple[bytes, bytes]:
        """Return a batch of records of all owners for a starting node, and the cursor for the next call.

        The cursor is b"" in the first call, and b"" is returned at the end.
        """
    def forget_removals(self, now_ms: int, up_to_revision: int) -> int:
        """Forget own removals up to a revision that all live nodes have received, and removals of other nodes after 1
        minute.

        Call this every few seconds. Return the number of forgotten removals.
        """
    def digests(self, node_id: str, incarnation: int, parent: int) -> bytes:
        """Return 64 digests of 16 bytes: of the 64 tree nodes below the root (`parent` -1), or of the 64 leaves below a
        tree node.

        Leaf 64 * n + l is leaf l below tree node n. The digests of an unknown owner are zeros.
        """
    def versions(self, node_id: str, incarnation: int, leaves: list[int]) -> bytes:
        """Return the local versions of the records in these leaves for `differences` on another node: 28 bytes per
        record.
        """
    def differences(self, node_id: str, incarnation: int, leaves: list[int], theirs: bytes) -> DistroDifferences:
        """Compare the versions of another node (`theirs`) with the local records."""
    def fetch(self, node_id: str, incarnation: int, wanted: bytes) -> bytes:
        """Return a batch of the requested records that still exist, about 4 MiB at most. The next comparison finds the
        rest.
        """
    def drop_surplus(self, node_id: str, incarnation: int, leaves: list[int], theirs: bytes, now_ms: int) -> int:
        """Drop the records in these leaves that their owner no longer has. `theirs` must be the versions returned by
        the owner itself.

        Records that the owner changed since then stay. Return the number of dropped records.
        """
    def owners(self) -> list[DistroOwner]:
        """Return the own incarnation first, then the other owners in the order of their ids."""
    def adopt(self, node_id: str, incarnation: int, now_ms: int) -> int:
        """Take over the addresses of another owner that now belong to this node. Their beat timeouts restart now.

        Return the number of records.
        """
    def drop_owner(self, node_id: str, incarnation: int, now_ms: int, *, with_addresses: bool = False) -> int:
        """Drop the connection publications of an owner that has left for good, and the owner itself when it has no
        records left.

        Return the number of records. If the owner is still alive, the next comparison of digests restores them.
        `with_addresses`: also drop its addresses, which no node has adopted.
        """
    def drop_replaced(self, node_id: str, incarnation: int, now_ms: int) -> int:
        """Drop the connection publications of an earlier incarnation whose instances were all registered again.

        Return their number.
        """
    def publishers(self, namespace: str, group: str, service: str) -> list[DistroPublisher]:
        """Return all ephemeral publications in a service, the oldest known here first."""

_Ranges: TypeAlias = Sequence[tuple[IPv4Address | IPv6Address, IPv4Address | IPv6Address]]
"""The first and last address of each network."""

@final
class Asker:
    """The sender of a request with its source. Without authentication its texts are empty."""

    @property
    def address(self) -> str:
        """The address of the connection, or the one that a trusted proxy reports."""
    @property
    def application(self) -> str:
        """The name that the client reports; empty if it has none."""
    @property
    def is_open(self) -> bool:
        """Whether the request came on a route that needs no login, although others do."""

@final
class Access:
    """Users, roles and permissions that the core checks."""

    def configure(self, *, observes: bool, proxies: _Ranges, hidden_from_console: Sequence[tuple[str, str]]) -> None:
        """Set whether open routes are checked, the trusted proxies, and the routes that the console's port lacks."""
    def set_enforced(self, namespaces: Sequence[str]) -> None:
        """Set the namespaces in which open routes need permissions too."""
    def is_enforced(self, namespace: str) -> bool: ...
    def decide(
        self, asker: Asker, action: str, kind: str, key: tuple[str, str, str], now_ms: int | None = None
    ) -> str | None:
        """Return why a request must be refused, or None. With a time, a missing permission is noted for the report."""
    def may_from(self, user: str, address: str, action: str, kind: str, key: tuple[str, str, str]) -> bool:
        """Return whether a user has a permission at an address."""
    def reaches(self, kind: str, key: tuple[str, str, str], namespace: str) -> bool:
        """Return whether enforcing a namespace closes a resource."""
    def list_labels(self) -> list[str]:
        """Return the labels of the logins by which connections get pushes."""
    def end_logins(self, labels: set[str]) -> None:
        """Revoke the tokens with these labels, and stop pushes to their connections until they show another login."""
    def note_login(self, connection: int, user: str | None, label: str) -> None:
        """Remember the login of a gRPC request that was accepted for `user`, or else refused."""
    def list_keepers(self, now_ms: int) -> list[tuple[list[str], str, str, bool]]:
        """Return the services with instances whose heartbeats have lately come to this node, once for each login.

        Each has the user, the label of its login (empty without a token), and whether it may still write the service.
        """
    def list_logins(self, namespace: str, place: int, count: int) -> tuple[int | None, list[tuple[list[str], bool]]]:
        """Return the logins of `count` clients, in pages like `note_standing`.

        Each has application, address, the accepted and the refused label, and whether the connection has its user.
        """
    def note_need(self, subject: Sequence[str], now_ms: int, *, is_refused: bool) -> None:
        """Note for the report that a request lacks something other than a permission."""
    def note_invalid(self, subject: Sequence[str], now_ms: int) -> None:
        """Note that a request is refused for its content. The group of the subject is the reason."""
    def list_invalid(self, since_ms: int) -> list[tuple[list[str], int, int]]:
        """Return these notes, in the form of `refusals`."""
    def note_first_use(self, subject: Sequence[str], now_ms: int) -> None:
        """Note that a request with a login has passed. Its need counts only if the application has no name."""
    def first_uses(self) -> list[tuple[list[str], int]]: ...
    def take_allowed_pushes(self) -> list[tuple[str, tuple[str, str, str]]]:
        """Return kind and key of the pushes that lacked a permission, and have it now."""
    def take_overflowed(self) -> list[int]:
        """Return the connections that have missed pushes which the core had no room to remember."""
    def note_standing(self, namespace: str, place: int, count: int, now_ms: int) -> tuple[int | None, list[list[str]]]:
        """Note the permissions that `count` clients lack for their subscriptions and instances.

        An empty namespace means all. Return the next place if there are more clients, and the subjects of those whose
        login is in doubt: of the kind `idle`.
        """
    def refusals(self) -> tuple[list[tuple[list[str], int, int]], int]:
        """Return each subject with its last time and its number of refusals; and the time of the latest evicted one.

        A subject has application, address, user, action, kind, namespace, group and name.
        """
    def take_refused(self) -> list[list[str]]:
        """Return one subject for each client that was refused since the last call."""
    def disconnect(self, user: str) -> None:
        """Revoke the tokens of a user, and close its connections."""
    def forget_tokens(self, user: str) -> None:
        """Let Python check the tokens of a user again. Pushes continue."""
    def note_use(self, user: str, time_ms: int) -> None:
        """Note a use of a user, unless a later one is known."""
    def last_uses(self, now_ms: int) -> dict[str, int]:
        """Return the last use of each user that has one. An open connection is a use."""
    def set_user(self, user: str, roles: Sequence[str] | None) -> None:
        """Set the roles of a user. None means full access."""
    def set_role(self, role: str, grants: Sequence[tuple[str, str]], networks: _Ranges | None = None) -> None:
        """Set the permissions of a role: (action, resource) pairs as accepted by `check_grant`."""
    def remove_user(self, user: str) -> None:
        """Remove a user, revoke its tokens, close its connections and drop their publications."""
    def end_tokens(self, user: str | None) -> None:
        """Revoke the tokens of a user, and stop pushes to its connections until they send a request with a new token.

        None revokes the tokens of all users, but does not stop pushes.
        """
    def allow_token(self, token: str, user: str, until_ms: int, label: str = "") -> None:
        """Accept `token` for `user` until `until_ms`. Connections that send it get the label."""
    def has_permission_in(self, asker: Asker, namespace: str, only: tuple[str, str] | None = None) -> bool:
        """Return whether a user has any permission in a namespace.

        `only` is an action (r or w) and a kind (config or naming): then other permissions do not count.
        """
    def denial_reason(self, user: str, action: str, kind: str, namespace: str, group: str, name: str) -> str | None:
        """Return the missing permission of a user as a message, or None if the action is allowed.

        `action` is r or w, `kind` is config or naming. `*` in group or name means all groups or names.
        """

@final
class Hub:
    """Client connections, the request router and the stores. Sans-IO."""
    def __new__(
        cls,
        *,
        digest_key: bytes,
        abilities: Mapping[str, bool],
        require_tokens: bool,
        application_routes: Sequence[tuple[str, str]] | None = None,
        udp_push: bool = True,
        retired: Sequence[tuple[str, str]] = ...,
        allowed_origins: Sequence[str] = ...,
        is_loopback_only: bool = False,
        context_path: str | None = None,
        shows_traffic: bool = False,
        threads_count: int = 1,
    ) -> Hub:
        """Create a hub.

        Args:
            digest_key: 16 bytes, the same on every node of a cluster.
            abilities: the server's ability table.
            require_tokens: whether every request except health checks and login needs a valid token.
            application_routes: method and path of the HTTP routes of applications. If they are given, neither these
                routes nor gRPC requests need a token.
            udp_push: whether list requests may subscribe to UDP pushes.
            retired: method and path of retired routes, which are always delegated to Python.
            allowed_origins: origins of web pages that may use this node.
            is_loopback_only: refuse browsers that use a public host name without a login.
            context_path: path that stands for ``/nacos`` in requests; empty for the root.
            shows_traffic: emit an event for every request and push before it is handled, for tests of clients.
            threads_count: number of threads that serve the clients of a reactor. With 1, the caller of ``turn`` does.
        """
    def counts(self) -> dict[str, int]:
        """Return counters by name.

        Current numbers: services, instances, subscribers, connection_publishers, ephemeral_publishers,
        persistent_publishers, connections, configs, gray_releases, clients (gRPC connections that were set up),
        config_listeners. Since the start: http_requests, grpc_requests.
        """
    def freeze(self) -> Frozen:
        """Return the current state produced by the log. It shares the contents with the stores, so it takes little time
        and memory.
        """
    def restore_snapshot(
        self, data: bytes | memoryview | _Readable, now_ms: int, *, group: str | None = None
    ) -> list[tuple[str, str, str]]:
        """Replace the state by the result of `Frozen.encode`. Return the configs whose content changed, or only those
        of `group`.

        Raise ValueError if the data is invalid; nothing has changed then. Decoding takes longest and needs neither the
        stores nor the GIL, so call this from a worker thread if the data is large.
        """
    @property
    def damage(self) -> str | None:
        """Return the reason if a panic has interrupted a change of the stores.

        The node must stop then: every use of the stores or of a connection raises an exception. Any other panic raises
        an ``Exception`` in its call, or closes its connection with the event `InternalError`.
        """
    def provoke_panic(self, *, in_change: bool) -> None:
        """Panic, for tests."""
    def set_ready(self, ready: bool) -> None:
        """Set whether the node is ready.

        Until then gRPC requests fail with "server is starting", and HTTP requests are delegated to Python.
        """
    @property
    def connections(self) -> Connections: ...
    @property
    def naming(self) -> Naming: ...
    @property
    def history(self) -> History: ...
    @property
    def configs(self) -> Configs: ...
    @property
    def distro(self) -> Distro: ...
    @property
    def access(self) -> Access: ...

@final
class Reactor:
    """The event loop that owns the sockets of one hub and serves all of them in one call."""

    def __new__(cls, hub: Hub) -> Reactor: ...
    def listen(self, fd: int, *, grpc: bool, console: bool = False) -> None:
        """Accept connections from a bound, listening socket, whose descriptor is duplicated.

        With `grpc=False` the first bytes of a connection decide between HTTP/1.1 and gRPC with prior knowledge.
        """

    def fileno(self) -> int:
        """Return a file descriptor that is readable when there is work."""

    def turn(self, now_ms: int, budget_us: int) -> list[Event]:
        """Accept, read, respond and write until no socket is ready or the time budget is used up. Releases the GIL."""

    def flush(self, now_ms: int) -> None:
        """Write the output that responses and pushes have queued since the last turn."""

    def wake(self) -> None:
        """Make the descriptor readable."""

    @property
    def has_changed(self) -> bool:
        """Return whether requests may have changed the stores during the last turn, or another thread has news."""
    @property
    def more(self) -> bool:
        """Whether work is left, which does not make the descriptor readable."""

    @property
    def connection_count(self) -> int: ...
    def stop_listening(self) -> None: ...
    def close(self, now_ms: int) -> None:
        """Close all connections after one last attempt to write their output."""

# --- the log -----------------------------------------------------------------------------------------------------

class LogError(Exception):
    """An operation of the log failed and changed nothing."""

class LogCorrupt(LogError):
    """The log is damaged: synced bytes have changed. The message names the file and the offset."""

class LogLost(LogCorrupt):
    """The damage leaves no intact entry and no snapshot."""

class LogKeyMissing(LogError):
    """A file is encrypted with a key that was not given. The file is not damaged."""

class LogLocked(LogError):
    """Another process uses the data folder; the message names the folder."""

class LogFailed(LogError):
    """A write or a sync failed. The log accepts no more operations."""

class LogFull(LogError):
    """The disk is full. Nothing is lost, and the log continues by itself when there is space again."""

@final
class Appended:
    """The log matches the leader's log up to `last_index`."""

    __match_args__ = ("last_index",)
    def __new__(cls, last_index: int) -> Appended: ...
    @property
    def last_index(self) -> int: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __ne__(self, other: object, /) -> bool: ...

@final
class Conflict:
    """The entry at `prev_index` has another term, which starts at `first_index`.

    Both are None if there is no such entry because the log ends at `last_index`.
    """

    __match_args__ = ("term", "first_index", "last_index")
    def __new__(cls, term: int | None, first_index: int | None, last_index: int) -> Conflict: ...
    @property
    def term(self) -> int | None: ...
    @property
    def first_index(self) -> int | None: ...
    @property
    def last_index(self) -> int: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __ne__(self, other: object, /) -> bool: ...

@final
class Synced:
    """Durable state: the entries up to `index`, and all operations up to `ticket`."""

    __match_args__ = ("index", "ticket")
    def __new__(cls, index: int, ticket: int) -> Synced: ...
    @property
    def index(self) -> int: ...
    @property
    def ticket(self) -> int: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __ne__(self, other: object, /) -> bool: ...

@final
class EntryRun(Sequence[tuple[int, int, bytes]]):
    """Consecutive entries of the log: writes of one incarnation of a node, or other entries.

    It is the sequence of the writes: log index, time and command of each. Their sequence numbers increase, their times
    never decrease, and the node waited for each of them when it sent it. Without writes it is empty. Slices are not
    supported.
    """

    @property
    def origin(self) -> tuple[str, int, int] | None:
        """Id and incarnation of the node, and the lowest sequence number that it still waits for."""
    @property
    def sequences(self) -> list[int]: ...
    @property
    def stamps(self) -> tuple[int, int]:
        """Times of the first and of the last write. Raise ValueError if there are no writes."""
    @property
    def last_index(self) -> int:
        """Log index of the last entry."""
    @property
    def payload_bytes(self) -> int:
        """Size of all entries."""
    def entries(self) -> list[tuple[int, int, bytes]]:
        """Return all entries as `Log.slice` does."""
    def __len__(self) -> int: ...
    @overload
    def __getitem__(self, at: int, /) -> tuple[int, int, bytes]: ...
    @overload
    def __getitem__(self, at: slice, /) -> Sequence[tuple[int, int, bytes]]: ...

@final
class DataKeys:
    """The data keys of a node. The first one encrypts, and all of them decrypt. They cannot be read back."""

    def __new__(cls, secrets: Sequence[bytes]) -> DataKeys:
        """Raise ValueError unless there is at least one key, and each has 32 bytes."""
    @property
    def ids(self) -> list[str]:
        """The public names of the keys, in their order."""
    def seal(self, context: bytes, message: bytes) -> bytes:
        """Encrypt one message for the place that `context` names."""
    def open(self, context: bytes, sealed: bytes) -> bytes:
        """Decrypt the result of `seal`. Raise ValueError if its key is missing, or a byte or the context differs."""
    @staticmethod
    def id_of(sealed: bytes) -> str:
        """Return the id of the key that `seal` has used. Raise ValueError if the bytes are too short."""

@final
class Log:
    """The replicated log of one node: entries, hard state and snapshots, made durable in the order of the calls."""

    @staticmethod
    def stored_keys(directory: str | PathLike[str]) -> list[tuple[str, str | None]]:
        """Return name and key id of each segment and snapshot in a folder. The id is None for plain text.

        This changes nothing and needs no lock. Files with a damaged header are left out.
        """
    def change_keys(self, keys: DataKeys) -> None:
        """Replace the keys of a log that was opened with keys. The next sync begins a segment with the first one."""
    @staticmethod
    def open(
        directory: str | PathLike[str],
        *,
        segment_bytes: int | None = None,
        unsafe_no_sync: bool = False,
        keys: DataKeys | None = None,
        needs_witness: bool = False,
    ) -> Log:
        """Open or create the log in a folder. The default segment size is 64 MiB.

        With `keys`, new records and snapshots are encrypted. Raise LogKeyMissing if a segment needs another key.

        With `unsafe_no_sync` no data survives a power cut: for measurements only.

        Raise LogLocked if another process uses the folder, and LogCorrupt if entries or votes are lost, or may be; no
        file is changed then. With `needs_witness`, that includes a log without the file that says how far it reached.
        """
    @staticmethod
    def salvage(directory: str | PathLike[str], *, keys: DataKeys | None = None) -> Log:
        """Open a log for reading only. If entries are lost, it ends before them, and `damage` says why."""
    def scrub(self, max_bytes: int) -> bool:
        """Read the next `max_bytes` of the files again. Return whether a pass over all of them has ended.

        Raise LogCorrupt at the first damage, which ends the pass; the log goes on. Call this in a worker thread.
        """
    def end_segment(self) -> None:
        """Begin a new segment with the next sync. The present ones are removed once their entries are compacted."""
    def sync_witness(self) -> None:
        """Make the witness of a simulated log durable. Other logs do that 0.1 s after each sync."""
    @staticmethod
    def in_memory() -> Log:
        """Create a log without storage. All operations count as durable at once."""
    @staticmethod
    def open_simulated(
        disk: SimulatedDisk,
        *,
        segment_bytes: int | None = None,
        cache_bytes: int | None = None,
        salt: int,
        keys: DataKeys | None = None,
        needs_witness: bool = False,
    ) -> Log:
        """Open or create a log on a simulated disk.

        The log has no thread. All random behavior depends on the seed of the disk and on `salt`, a random number for
        the checksums of a new log.

        Only `begin_sync` and `complete_sync` write data; `sync` and `close` do both at once, and `save_snapshot` writes
        at once. `fileno` raises LogError, because there is no descriptor. A log that is dropped without `close` writes
        nothing, and after a simulated power cut or process kill no call writes anything.
        """
    def begin_sync(self) -> bool:
        """Start a sync of all waiting operations. Return False if there are none, or if a sync is in progress.

        Only for simulated logs, like `complete_sync`; raises LogError for any other.
        """
    def complete_sync(self) -> None:
        """Write and sync the operations taken by `begin_sync`, if any. `poll` then returns the new durable state.

        If the disk is full, the sync stays in progress, `full` returns the reason, and the next call tries again. Raise
        LogFailed on any other failure; the log accepts no more operations then.
        """
    @property
    def full(self) -> str | None:
        """The reason why writing is not possible while the disk is full, else None.

        Entries can still be appended in memory. `try_append` and `try_append_packed` raise LogFull when much data is
        waiting, `sync` and `save_snapshot` raise it at once.
        """
    @property
    def has_work(self) -> bool:
        """Whether operations wait to be written and no sync is in progress."""
    @property
    def recovery_report(self) -> str | None:
        """Description of the data that recovery removed, or None."""
    @property
    def damage(self) -> str | None:
        """Description of the damage that recovery found, or None. It has lost nothing, except after `salvage`."""
    @property
    def first_index(self) -> int:
        """Index of the first readable entry; `last_index` + 1 if there is none."""
    @property
    def last_index(self) -> int:
        """Index of the last entry, or of the last compacted one; 0 in a new log."""
    @property
    def last_term(self) -> int: ...
    @property
    def synced_index(self) -> int: ...
    @property
    def writing_seconds(self) -> float | None:
        """The total time that the writer thread has needed for the disk; None without such a thread."""
    @property
    def committed_index(self) -> int:
        """The committed index. After a restart it is the one in the last synced write or in the snapshot."""
    @property
    def ticket(self) -> int:
        """Ticket of the newest operation (entries, truncation, hard state). It is durable when `poll().ticket` reaches
        it.
        """
    @property
    def term(self) -> int: ...
    @property
    def vote(self) -> str: ...
    @property
    def snapshot_index(self) -> int: ...
    @property
    def snapshot_term(self) -> int: ...
    def set_hard_state(self, term: int, vote: str) -> int:
        """Set term and vote, and return a ticket. They are durable when `poll()` returns this ticket or a later one."""
    def append(self, term: int, payloads: Sequence[bytes]) -> int:
        """Append entries of one term as the leader. Return the new last index."""
    def try_append(self, prev_index: int, prev_term: int, entries: Sequence[tuple[int, bytes]]) -> Appended | Conflict:
        """Append (term, payload) entries from the leader if the log matches the leader's log at `prev_index`.

        Existing entries stay. The first entry that differs truncates the log there. Raise LogError, and change nothing,
        if that would replace a committed entry.
        """
    def try_append_packed(self, prev_index: int, prev_term: int, packed: bytes) -> Appended | Conflict:
        """Like `try_append`, with entries packed by `pack` of another log.

        Raise ValueError, and change nothing, if the bytes are malformed.
        """
    def commit(self, index: int) -> None:
        """Mark the entries up to `index` as committed. They can never be replaced from then on.

        The index is written with the next sync.
        """
    def mark_commit(self) -> int:
        """Write the commit index even if there is nothing else to write, for a clean shutdown.

        Return the ticket of this operation.
        """
    def slice(self, first: int, last: int, max_bytes: int) -> list[tuple[int, int, bytes]]:
        """Return the entries from `first` to `last` as (index, term, payload): as many as fit into `max_bytes`, but at
        least one.

        The result may end early; call again for the rest. Entries that are no longer in memory are read from the disk.
        """
    def runs(self, first: int, last: int, max_bytes: int) -> list[EntryRun]:
        """Return the same entries as `slice`, divided into runs that are as long as possible."""
    def pack(self, first: int, last: int, max_bytes: int) -> tuple[int, bytes]:
        """Pack entries from `first` to `last` into one blob for `try_append_packed`: as many as fit into `max_bytes`,
        but at least one.

        Return the last packed index and the blob. With `last` = `first` - 1 the blob is empty.
        """
    def index_leaving(self, last: int, size_bytes: int) -> int:
        """Return the lowest index to compact to, so that the entries up to `last` take at most `size_bytes`."""
    def indexes_starting_with(self, byte: int, first: int, last: int) -> list[int]:
        """Return the indexes from `first` to `last` of entries whose payload starts with `byte`.

        This does not read the entries.
        """
    def last_index_of_term(self, term: int) -> int | None:
        """Return the last index of exactly this term, including the last compacted entry."""
    def term_at(self, index: int) -> int | None:
        """Return the term of an entry, including the last compacted entry and the last entry of the snapshot.

        Return None for any other index.
        """
    def fileno(self) -> int:
        """Return a file descriptor that becomes readable when a sync completes or fails, until `poll()` is called."""
    def poll(self) -> Synced:
        """Return the durable state, and make the descriptor unreadable again. Raise LogFailed after a failed sync."""
    def sync(self, timeout_ms: int = 60000) -> None:
        """Wait until all earlier operations are durable."""
    def save_snapshot(self, index: int, term: int, data: bytes | bytearray | _Readable) -> None:
        """Save a snapshot durably, replacing the previous one. This blocks, so call it from a worker thread.

        If the log does not match the snapshot (it ends before `index`, or has another term there), it restarts after
        `index`.
        """
    def open_snapshot(self) -> tuple[int, int, SnapshotFile] | None:
        """Open the last snapshot like `load_snapshot`, but leave its data on the disk."""
    def load_snapshot(self) -> tuple[int, int, bytes] | None:
        """Return index, term and data of the last snapshot after checking all bytes, or None if there is none."""
    def compact(self, index: int) -> None:
        """Remove the entries up to `index`, which the last snapshot must cover."""
    def close(self) -> None:
        """Sync the remaining operations, stop the writer and unlock the folder. Closing twice is allowed."""

@final
class SimulatedDisk:
    """An in-memory disk with the worst behavior of real disks, reproducible from a seed.

    Written data stays in the page cache until it is synced, but some sectors reach the disk earlier.
    """

    def __new__(cls, seed: int) -> SimulatedDisk: ...
    def set_faults(
        self,
        *,
        stop_at_operation: int | None = None,
        fail_sync: int | None = None,
        capacity_bytes: int | None = None,
    ) -> None:
        """Set the faults to inject. This resets the operation counter. A crash removes the faults.

        Args:
            stop_at_operation: from this operation on (counted from 0) everything fails, as if the machine had stopped;
                a write is
                half completed.
            fail_sync: this sync of a file (counted from 1) fails. Its pages are lost at the next power cut, but can be
                read until then.
            capacity_bytes: maximum size of all files together.
        """
    @property
    def operations(self) -> int:
        """Number of operations since `set_faults`."""
    def cut_power(self) -> None:
        """Simulate a power cut: each unsynced sector may or may not survive. Open logs become unusable."""
    def kill_process(self) -> None:
        """Simulate a killed process: all written data survives, synced or not. Open logs become unusable."""
    def files(self) -> list[tuple[str, int]]:
        """Return name and length of each file, sorted by name."""
    def flip_bit(self, name: str, byte: int, bit: int) -> None:
        """Flip one bit of a file, on the disk and in the page cache. Raise ValueError if there is no such file."""
    def zero(self, name: str, start: int, end: int) -> None:
        """Replace the bytes of a file from `start` to `end` by zeros, like `flip_bit`."""
    def shorten(self, name: str, length: int) -> None:
        """Cut a file after `length` bytes, like `flip_bit`."""
    def lose(self, name: str) -> None:
        """Let a file vanish, like `flip_bit`."""
    def make_unreadable(self, name: str) -> None:
        """Let reads of a file fail until all of it is overwritten."""

def unpack(packed: bytes) -> list[tuple[int, bytes]]:
    """Return term and payload of each entry in a blob of `Log.pack`. Raise ValueError if it is malformed."""

# --- TLS -----------------------------------------------------------------------------------------------------------

@final
class MemberTls:
    """TLS between members, with a key that each of them derives from the cluster secret."""

    def __new__(cls, seed: bytes, old_seed: bytes | None = None) -> MemberTls:
        """Create the settings. Seeds have 32 bytes. Accepted connections may also use `old_seed`."""
    def open(self, *, dialling: bool) -> TlsSession: ...

@final
class TlsSession:
    """One encrypted connection between members: bytes in, bytes out."""

    def receive(self, data: bytes) -> bytes:
        """Decrypt received bytes. Then call `send` in any case, because there may be an answer to them.

        Raises:
            ValueError: the other side has another key, or broke the protocol.
        """
    def send(self, data: bytes) -> bytes:
        """Encrypt bytes and return everything that must be sent now. During the handshake `data` waits."""
    @property
    def is_handshaking(self) -> bool: ...
