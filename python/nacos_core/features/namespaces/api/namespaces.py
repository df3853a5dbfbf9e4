"""Endpoints of namespaces (protocol/http.md sections 5, 6.2, 6.3 and 7)."""

from typing import Final

from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.domain import namespaces as rules
from nacos_core.errors import InvalidParameter
from nacos_core.features.namespaces.commands import UpdateNamespace
from nacos_core.features.namespaces.service import NamespaceService
from nacos_core.features.namespaces.state import Namespace
from nacos_core.features.values.state import Values
from nacos_core.replication.proposals import Result
from nacos_core.results.namespaces import NamespaceDetail
from nacos_core.server.authorization import check_namespace, may_enter
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import CONSOLE, DELETE, GET, POST, PUT, Variant, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, composed, given_text, optional_text
from nacos_core.server.response_styles import MissingParameter
from nacos_core.server.responses import RestResult, rest_result
from nacos_core.server.scans import find_readable_ids

_GLOBAL: Final = 0
_CUSTOM: Final = 1


def _read_entered(call: Call, id: str | None) -> str:
    if id is None:
        raise MissingParameter("namespaceId")
    check_namespace(call.context, call.request, id)
    return id


_ID: Final = "Namespace id."
_NEW_ID: Final = "Id of the namespace (default: a new UUID)."
_MISSING: Final = "required parameter '{}' is missing"
_DESCRIPTION: Final = optional_text(Input("namespaceDesc", "Description."))
_ENTERED: Final = composed(_read_entered, Input("namespaceId", _ID, required=ALWAYS))


@endpoint(
    GET("/nacos/v1/console/namespaces", "/nacos/v2/console/namespace/list", audience=CONSOLE),
    GET("/nacos/v3/admin/core/namespace/list", "/nacos/v3/console/core/namespace/list"),
    access="permission",
    response=list[NamespaceDetail],
)
async def list_namespaces(call: Call) -> RestResult[list[NamespaceDetail]]:
    """Return the namespaces in which the user has a permission: the default one, then the others by age."""
    found = (
        each
        for each in call.context.own(NamespaceService).all()
        if may_enter(call.context, call.request, each.namespace)
    )
    with_values = {each.namespace for each in call.context.state[Values]}
    return rest_result([await _describe(call, each, has_values=each.namespace in with_values) for each in found])


class OneNamespace(Parameters):
    id: str = _ENTERED


@endpoint(
    GET("/nacos/v1/console/namespaces", audience=CONSOLE, variant=Variant.SHOW_ALL),
    GET("/nacos/v2/console/namespace", audience=CONSOLE),
    GET("/nacos/v3/admin/core/namespace", "/nacos/v3/console/core/namespace"),
    access="permission",
    response=NamespaceDetail,
    statuses=(404,),
)
async def get_namespace(call: Call, asked: OneNamespace) -> NamespaceDetail:
    """Return a namespace."""
    return await _describe(call, call.context.own(NamespaceService).find(asked.id))


@endpoint(GET("/nacos/v3/admin/core/namespace/check"), access="permission", response=int)
def count_namespaces(call: Call, asked: OneNamespace) -> int:
    """Return 1 if a namespace was created, else 0. The default one was not created."""
    return int(call.context.own(NamespaceService).is_created(asked.id))


def _read_custom(call: Call, id: str | None) -> str:
    if id is None:
        raise MissingParameter("customNamespaceId")
    check_namespace(call.context, call.request, id)
    return id


class CustomNamespace(Parameters):
    id: str = composed(_read_custom, Input("customNamespaceId", _ID, required=ALWAYS))


@endpoint(GET("/nacos/v1/console/namespaces", audience=CONSOLE, variant=Variant.EXISTS), access="permission")
def is_namespace_created(call: Call, asked: CustomNamespace) -> bool:
    """Return whether a namespace was created."""
    return call.context.own(NamespaceService).is_created(asked.id)


@endpoint(GET("/nacos/v3/console/core/namespace/exist"), access="permission", response=bool)
def is_namespace_taken(call: Call, asked: CustomNamespace) -> bool:
    """Return whether a namespace exists."""
    return asked.id == DEFAULT_NAMESPACE or call.context.own(NamespaceService).is_created(asked.id)


class NewNamespace(Parameters):
    name: str = given_text("namespaceName", "Name of the namespace.", missing=_MISSING.format("namespaceName"))
    id: str | None = optional_text(Input("namespaceId", _NEW_ID))
    description: str | None = _DESCRIPTION


class NewCustomNamespace(NewNamespace):
    id: str | None = optional_text(Input("customNamespaceId", _NEW_ID))


@endpoint(
    POST("/nacos/v2/console/namespace", audience=CONSOLE),
    POST("/nacos/v3/admin/core/namespace"),
    access="administrator",
    response=bool,
)
def create_namespace(call: Call, asked: NewNamespace) -> Deferred:
    """Create a namespace."""
    return _create(call, asked)


@endpoint(POST("/nacos/v3/console/core/namespace"), access="administrator", response=bool, has_forecast=True)
def create_custom_namespace(call: Call, asked: NewCustomNamespace) -> Deferred:
    """Create a namespace."""
    rules.filter_names((asked.id or "").strip(), asked.name)
    return _create(call, asked)


def _create(call: Call, asked: NewNamespace) -> Deferred:
    command = call.context.own(NamespaceService).build_create(asked.id, asked.name, asked.description)

    def show(is_created: Result) -> bool:
        if not is_created:
            raise rules.exists(command.namespace)
        return True

    return call.propose(command, show)


class ChangedNamespace(Parameters):
    id: str = given_text("namespaceId", _ID, missing=_MISSING.format("namespaceId"))
    name: str = given_text("namespaceName", "New name of the namespace.", missing=_MISSING.format("namespaceName"))
    description: str | None = _DESCRIPTION


@endpoint(
    PUT("/nacos/v2/console/namespace", audience=CONSOLE),
    PUT("/nacos/v3/admin/core/namespace", "/nacos/v3/console/core/namespace"),
    access="administrator",
    response=bool,
    statuses=(404,),
    has_forecast=True,
)
def update_namespace(call: Call, asked: ChangedNamespace) -> Deferred:
    """Change the name and the description of a namespace. An omitted description stays."""

    def show(is_changed: Result) -> bool:
        if not is_changed:
            raise rules.absent(asked.id)
        return True

    return call.propose(_build_update(call, asked.id, asked.name, asked.description), show)


class RemovedNamespace(Parameters):
    id: str = given_text("namespaceId", _ID)


@endpoint(
    DELETE("/nacos/v2/console/namespace", audience=CONSOLE),
    DELETE("/nacos/v3/admin/core/namespace", "/nacos/v3/console/core/namespace"),
    access="administrator",
    response=bool,
    has_forecast=True,
)
def remove_namespace(call: Call, asked: RemovedNamespace) -> Deferred:
    """Remove a namespace. Its configurations and services stay. This also succeeds if it does not exist."""
    return call.propose(call.context.own(NamespaceService).build_remove(asked.id))


# --- v1 has other names, and answers false instead of an error


class NewNamespaceV1(Parameters):
    name: str = given_text("namespaceName", "Name of the namespace.")
    id: str | None = optional_text(Input("customNamespaceId", _NEW_ID))
    description: str | None = _DESCRIPTION


@endpoint(POST("/nacos/v1/console/namespaces", audience=CONSOLE), access="administrator")
def create_namespace_v1(call: Call, asked: NewNamespaceV1) -> bool | Deferred:
    """Create a namespace, and return whether this succeeded."""
    try:
        command = call.context.own(NamespaceService).build_create(asked.id, asked.name, asked.description)
    except InvalidParameter:
        return False
    return call.propose(command, bool)


class ChangedNamespaceV1(Parameters):
    id: str = given_text("namespace", _ID)
    name: str = given_text("namespaceShowName", "New name of the namespace.")
    description: str | None = _DESCRIPTION


@endpoint(PUT("/nacos/v1/console/namespaces", audience=CONSOLE), access="administrator")
def update_namespace_v1(call: Call, asked: ChangedNamespaceV1) -> bool | Deferred:
    """Change the name and the description of a namespace, and return whether this succeeded."""
    try:
        command = _build_update(call, asked.id, asked.name, asked.description)
    except InvalidParameter:
        return False
    return call.propose(command, bool)


@endpoint(DELETE("/nacos/v1/console/namespaces", audience=CONSOLE), access="administrator")
def remove_namespace_v1(call: Call, asked: RemovedNamespace) -> bool | Deferred:
    """Remove a namespace, and return whether this succeeded. Its configurations and services stay."""
    try:
        return call.propose(call.context.own(NamespaceService).build_remove(asked.id))
    except InvalidParameter:
        return False


async def _describe(call: Call, namespace: Namespace, *, has_values: bool = False) -> NamespaceDetail:
    id = namespace.namespace
    is_default = not id.strip() or id == DEFAULT_NAMESPACE
    own_id = DEFAULT_NAMESPACE if is_default else id
    usage, quota, _ = call.context.hub.configs.quota(own_id)
    readable = await find_readable_ids(call, own_id)
    count = usage if readable is None else len(readable)
    return NamespaceDetail(
        id=id,
        name=namespace.name,
        description=namespace.description,
        quota=quota,
        config_count=count,
        type=_GLOBAL if is_default else _CUSTOM,
        has_values=has_values,
    )


def _build_update(call: Call, id: str, name: str, description: str | None) -> UpdateNamespace:
    """Build the command that changes a namespace. An omitted description stays, an empty one removes it."""
    namespaces = call.context.own(NamespaceService)
    if description is None and namespaces.is_created(id):
        description = namespaces.find(id).description
    return namespaces.build_update(id, name, description)
