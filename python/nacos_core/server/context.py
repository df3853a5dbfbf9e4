"""The parts of a node that the request handlers of all features share."""

from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Protocol, TypeAlias

import msgspec

from nacos_core._core import GrpcRequest, HttpRequest, Hub
from nacos_core.common.names import REFUSED, Key
from nacos_core.replication.proposals import Result

if TYPE_CHECKING:
    from nacos_core.consensus.distro.driver import DistroDriver
    from nacos_core.consensus.membership.view import ClusterView
    from nacos_core.replication.commands import Command
    from nacos_core.replication.log_time import LogClock
    from nacos_core.replication.proposals import Confirm
    from nacos_core.replication.state_machine import StateMachine
    from nacos_core.server.background import Background
    from nacos_core.server.clients.own import OwnClients
    from nacos_core.server.clients.queries import ClusterQuery
    from nacos_core.server.push.driver import Pushes
    from nacos_core.server.readiness.driver import MemberHealth
    from nacos_core.server.retries import Retries
    from nacos_core.server.samples import Sample
    from nacos_core.server.writes import Writes
    from nacos_core.settings import Settings
    from nacos_core.system.clock import WallClock

Request: TypeAlias = HttpRequest | GrpcRequest


class Roles(Protocol):
    """The rights of users beyond their permissions, which the core matches."""

    def is_administrator(self, user: str) -> bool:
        """Return whether a user may do everything."""

    def may_read_all(self, user: str) -> bool:
        """Return whether a user may read everything except secrets."""

    def may_write_somewhere(self, user: str, address: str) -> bool:
        """Return whether a user at this address may write any resource."""

    def is_read_only(self, user: str) -> bool:
        """Return whether a user may change nothing."""


class Guard(Protocol):
    """Authenticates the requests whose credentials the core has not seen before."""

    @property
    def accounts(self) -> Roles:
        """The known users."""

    @property
    def has_administrator(self) -> bool:
        """Whether the administrator has a password. Until then, all logins are refused."""

    def admit(
        self,
        request: Request,
        *,
        parameters: Mapping[str, str],
        refuse: Callable[[str], None],
        busy: Callable[[int], None],
    ) -> None:
        """Hand the request back to the core with its user, now or later, or refuse it."""

    def admit_open(self, request: Request, parameters: Mapping[str, str]) -> None:
        """Hand a request on an open route back to the core, with its user if its credentials are valid."""

    def note_ended_login(self, request: Request) -> bool:
        """Note for the reports that a refused request has a login that has ended. Return False if it has none."""

    def find_end_cause(self, request: HttpRequest) -> str | None:
        """Return why the login of a refused request has ended; None if it is not known as a former one."""


class Auditor(Protocol):
    """Records what authenticated users do."""

    def watch(self, request: Request, command: Command) -> Callable[[Result, str], None] | None:
        """Return a function that records the command, given its result and any id of its change; or None."""

    def note(
        self,
        request: Request | None,
        action: str,
        object: str,
        detail: str = "",
        change: str = "",
        *,
        forced: tuple[str, ...] = (),
    ) -> None:
        """Record an operation that is no command. Without a request it is one of the server itself."""

    def note_attempt(self, request: Request, action: str, user: str, object: str, detail: str = "") -> None:
        """Record a login or a refusal, unless there are too many."""


class Tracer(Protocol):
    """Observes requests from their arrival to their response."""

    def trace_handler(self, handle: Callable[[Any], None]) -> Callable[[Any], None]:
        """Return a handler of HTTP or gRPC requests that begins their traces."""

    def trace_responses(self, hub: Hub) -> Hub:
        """Return the core for handlers, whose responses end the traces."""


class Context(msgspec.Struct, kw_only=True):
    """The parts of a node that the request handlers of all features share."""

    settings: Settings
    version: str
    hub: Hub
    wall_clock: WallClock
    log_clock: LogClock
    """Times in the replicated state must be compared with this clock."""
    state: StateMachine
    writes: Writes
    """The one way to the log."""
    retries: Retries
    confirm: Confirm
    """Calls back once the stores hold everything that was committed before the call, or with an error."""
    background: Background
    cluster: ClusterView
    distro: DistroDriver
    cluster_query: ClusterQuery
    clients: OwnClients
    pushes: Pushes
    is_serving: Callable[[], bool]
    """Returns whether the node answers the requests of clients."""
    standing: MemberHealth
    samples: Iterable[Sample] = ()
    """The last hour of this node, the oldest first."""
    authenticator: Guard | None = None
    """None: authentication is off."""
    auditor: Auditor | None = None
    objects: dict[type, object] = {}
    """The objects that features keep for their handlers, by class."""
    withholders: dict[str, Callable[[Request, Key], bool]] = {}
    """By group: tells whether the past of a configuration is hidden from a user who has the permission for it."""
    release_steps: dict[str, Callable[[Key], int | None]] = {}
    """By the name of a gray release: returns the percentage of the step that has made it."""
    refusal_watchers: list[Callable[[HttpRequest], None]] = []
    """Each gets the requests that lack a login or a right."""
    actions_count: int = 0

    def name_action(self) -> str:
        """Return a name for the writes of one action that no other action of this cluster has."""
        self.actions_count += 1
        # The count begins again at each start, and a stopped clock repeats the time.
        moment = f"{self.wall_clock()}-{self.hub.configs.last_event_id}"
        return f"action-{self.cluster.node_id}-{moment}-{self.actions_count}"

    def own[T](self, kind: type[T]) -> T:
        """Return the object of this class that the caller's feature keeps (``Host.keep``)."""
        return self.objects[kind]  # type: ignore[return-value]

    def note(
        self,
        request: Request,
        action: str,
        object: str,
        detail: str = "",
        change: str = "",
        *,
        forced: tuple[str, ...] = (),
    ) -> None:
        """Record an operation that is no command in the audit log, if an authenticated user sent the request."""
        if request.user is not None and self.auditor is not None:
            self.auditor.note(request, action, object, detail, change, forced=forced)

    def note_login(self, request: Request, user: str, failure: str = "") -> None:
        """Record a login in the audit log, or the reason why it has failed."""
        if self.authenticator is not None and self.auditor is not None:
            self.auditor.note_attempt(request, "login.failed" if failure else "login", user, f"user {user}", failure)

    def note_refusal(self, request: Request, reason: str) -> None:
        """Record in the audit log that a request lacks a login or a right, and tell the watchers."""
        if isinstance(request, HttpRequest):
            if _asks_for_login(request):
                return
            for watch in self.refusal_watchers:
                watch(request)
        if self.authenticator is not None and self.auditor is not None:
            name = f"{request.method} {request.path}" if isinstance(request, HttpRequest) else request.type
            self.auditor.note_attempt(
                request, "access.refused", request.user or "", name, reason.removeprefix(f"{REFUSED} ")
            )


def _asks_for_login(request: HttpRequest) -> bool:
    """Return whether the console asks, without any credentials, whether it must show its login."""
    has_credentials = not request.headers.keys().isdisjoint(("accesstoken", "authorization", "username", "password"))
    return (
        request.path.endswith("/console/session")
        and request.parameters.keys() <= {"namespaceId"}
        and not has_credentials
    )
