"""The configuration that a request for keys is about."""

from typing import Final

from nacos_core.common.names import Key, namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.server.authorization import check, check_view
from nacos_core.server.call import Call
from nacos_core.server.parameters import ALWAYS, Input, composed
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION


def paths(end: str = "") -> tuple[str, str]:
    """Return the paths of a route."""
    return f"/nacos/v3/admin/cs/config/key{end}", f"/nacos/v3/console/cs/config/key{end}"


def refuse_absent(key: Key) -> RequestError:
    """Return the error for a configuration that does not exist."""
    return RequestError(404, NOT_FOUND, f"there is no configuration {'/'.join(key)}")


def _read_config(call: Call, data_id: str | None, group: str | None, namespace: str | None) -> Key:
    if not (group and data_id):
        raise MissingParameter("dataId" if group else "groupName")
    key = namespace_of(namespace), group, data_id
    if (named := call.request.parameters.get("namespace")) and namespace_of(named) != key[0]:
        raise RequestError(400, VALIDATION, "Parameter 'namespace' is not supported here: use 'namespaceId'.")
    check_key(*key)
    if call.request.method == "GET":
        check_view(call.context, call.request, key)
    else:
        check(call.context, call.request, "w", "config", key)
        check(call.context, call.request, "r", "config", key)  # the answer confirms a guess of a key or a value
    return key


CONFIG: Final[Key] = composed(
    _read_config,
    Input("dataId", "Name of the configuration within its group.", required=ALWAYS),
    Input("groupName", "Group.", required=ALWAYS),
    Input("namespaceId", "Namespace id (default: public)."),
)
"""Reading it checks its names and the permissions."""
