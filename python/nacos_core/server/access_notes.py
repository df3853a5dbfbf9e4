"""Notes for the access report about needs that are no permissions. The core notes missing permissions itself."""

from typing import TYPE_CHECKING, Final, TypeAlias

from nacos_core._core import GrpcRequest, HttpRequest
from nacos_core.common.access_subject import Subject
from nacos_core.errors import ConfigRefused, OverQuota, ParameterRefused
from nacos_core.replication.versions import MembersTooOld

if TYPE_CHECKING:
    from nacos_core.server.context import Context

Request: TypeAlias = HttpRequest | GrpcRequest

LOGIN: Final = "a valid login"
_PATHS_WITH_INPUT: Final = tuple(f"/nacos/{each}/" for each in ("v1/cs", "v1/ns", "v2/cs", "v2/ns", "v3/client"))


def name_subject(
    request: Request, need: str, *, user: str = "", kind: str = "", namespace: str = "", group: str = ""
) -> Subject:
    """Return the sender of a request with a need that is no permission."""
    asker = request.asker
    address, user = asker.address or request.remote_ip, request.user or user
    return Subject(asker.application, address, user, kind=kind, namespace=namespace, group=group, name=need)


def note_need(context: Context, request: Request, need: str, namespace: str = "") -> None:
    """Note that ``--auth on`` would refuse a request."""
    if context.settings.auth == "observe":
        subject = name_subject(request, need, namespace=namespace)
        context.hub.access.note_need(subject, context.wall_clock(), is_refused=False)


def note_login(context: Context, request: Request, need: str = LOGIN) -> None:
    """Note that a request needs a user: it is refused or would be if it has none, and mends earlier notes otherwise."""
    if context.settings.auth not in (True, "observe") or request.is_from_tool:
        return
    access, subject, now_ms = context.hub.access, name_subject(request, need), context.wall_clock()
    if request.user is None:
        if not request.authorized and context.authenticator and context.authenticator.note_ended_login(request):
            return
        access.note_need(subject, now_ms, is_refused=need != LOGIN or not request.authorized)
    elif need != LOGIN or request.asker.application:  # any program at its address would mend one without a name
        access.note_first_use(subject, now_ms)


def note_route_for_people(context: Context, request: HttpRequest, path: str) -> None:
    """Note that a script, or Prometheus, uses a route that needs a login under ``--auth observe``."""
    if _is_observed_script(context, request):
        note_login(context, request, f"{LOGIN} for {request.method} {path}")


def note_missing_role(context: Context, request: Request, role: str) -> None:
    """Note that such a program is refused for lack of a built-in role."""
    if isinstance(request, HttpRequest) and _is_observed_script(context, request):
        subject = name_subject(request, f"{request.method} {request.path}", kind="role", group=role)
        context.hub.access.note_need(subject, context.wall_clock(), is_refused=True)


def note_dns_client(context: Context, address: str, namespace: str) -> None:
    """Note a query for a service, which has no answer if the namespace is enforced."""
    if context.settings.auth in (True, "observe"):
        access, subject = context.hub.access, Subject(address=address, kind="dns", namespace=namespace)
        access.note_need(subject, context.wall_clock(), is_refused=access.is_enforced(namespace))


def note_invalid(context: Context, request: Request, error: Exception) -> None:
    """Note it if the error refuses a name or a content of an application."""
    if not isinstance(error, ParameterRefused | ConfigRefused | OverQuota | MembersTooOld):
        return
    if isinstance(request, GrpcRequest):
        name = request.type
    elif request.path.startswith(_PATHS_WITH_INPUT):
        name = request.parameters.get("dataId") or request.parameters.get("serviceName") or request.path
    else:
        return
    if not request.is_from_tool:
        reason = str(error).partition(":")[0].strip()  # the rest may quote the content
        context.hub.access.note_invalid(name_subject(request, name, kind="input", group=reason), context.wall_clock())


def _is_observed_script(context: Context, request: HttpRequest) -> bool:
    return context.settings.auth == "observe" and not request.is_from_tool
