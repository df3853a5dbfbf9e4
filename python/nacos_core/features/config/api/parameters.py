"""Parameters that several endpoints of configuration share."""

from typing import Final

from nacos_core.common.names import Key, namespace_of
from nacos_core.domain.config.rules import check_key, read_message
from nacos_core.features.config.limits import CONFIG_IDS_COUNT_MAX
from nacos_core.server.authorization import ANY, action_of, author_of, check
from nacos_core.server.call import Call
from nacos_core.server.numbers import read_integer
from nacos_core.server.parameters import ALWAYS, Input, Parameters, composed, converted, flag, optional_text, text
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import VALIDATION


def _read_key(call: Call, data_id: str | None, group: str | None, namespace: str | None) -> Key:
    if not (group and data_id):
        # Nacos looks at the group first in version 3.
        is_group = not group and (call.version == 3 or data_id)
        raise MissingParameter(GROUP_INPUT.name_in(call.version) if is_group else "dataId")
    key = read_namespace(call, namespace), group, data_id
    check_key(*key)
    check(call.context, call.request, action_of(call.request), "config", key)
    return key


def check_same_namespace(call: Call, namespace: str | None) -> None:
    """Refuse a request whose parameter ``namespace``, which this API does not have, names another namespace."""
    named = call.request.parameters.get("namespace")
    if named and namespace_of(named) != (namespace or ANY):
        own = NAMESPACE_INPUT.name_in(call.version)
        raise RequestError(400, VALIDATION, f"Parameter 'namespace' is not supported here: use '{own}'.")


def read_namespace(call: Call, text: str | None) -> str:
    """Return the namespace that a request names; raise ``RequestError`` if ``namespace`` names another one."""
    namespace = namespace_of(text)
    check_same_namespace(call, namespace)
    return namespace


def read_ids(name: str, text: str) -> set[int]:
    """Return the ids in a comma list; raise ``RequestError`` if there are too many or one is no number."""
    ids = [id.strip() for id in text.split(",")]
    if len(ids) > CONFIG_IDS_COUNT_MAX:
        message = f"Parameter 'ids' names {len(ids)} configurations, over {CONFIG_IDS_COUNT_MAX}"
        raise RequestError(400, VALIDATION, message)
    return {read_integer("ids", id) for id in ids if id}


def read_scope(text: str | None) -> str | None:
    """Return the namespace in which ids are looked up; None for all, if the request names none or ``*``."""
    if text is None or text == ANY:
        return None
    namespace = namespace_of(text)
    check_key(namespace, "", "")
    return namespace


NAMESPACE_INPUT: Final = Input("namespaceId", "Namespace id (default: public).", v1="tenant")
GROUP_INPUT: Final = Input("groupName", "Group.", v1="group", v2="group", required=ALWAYS)
OPTIONAL_GROUP_INPUT: Final = Input("groupName", "Group.", v1="group", v2="group")
DATA_ID_INPUT: Final = Input("dataId", "Name of the configuration within its group.", required=ALWAYS)

KEY: Final[Key] = composed(_read_key, DATA_ID_INPUT, GROUP_INPUT, NAMESPACE_INPUT)
"""The configuration that a request is about. Reading it checks its names and the permission."""
AUTHOR: Final[str | None] = composed(
    lambda call, name: author_of(call.context, call.request, name),
    Input("srcUser", "User for the history, if authentication is off.", v1="src_user"),
)
MESSAGE: Final = converted(
    Input("changeMessage", "Reason for the change, for the history and the audit log."),
    lambda _, text: read_message(text),
    "",
)
IDS: Final[set[int]] = converted(
    Input("ids", "Ids of configurations, separated by commas.", required=ALWAYS), read_ids, set()
)
CAS_MD5: Final = text("casMd5", "Publish only if the current content has this MD5 (compare and set).", header="casMd5")
TAG: Final = text("tag", "Tag of a gray release.")
CLIENT_TAG: Final[str | None] = optional_text(
    Input("", "Tag of the client, for gray releases by tag.", header="Vipserver-Tag")
)
IS_LINEARIZABLE: Final = flag("linearizable", "Let the leader confirm that the response is up to date.")


class OneConfig(Parameters):
    """The parameters of endpoints that only name a configuration."""

    key: Key = KEY


class ConfigChange(Parameters):
    """The parameters of endpoints that change a configuration in one way."""

    key: Key = KEY
    author: str | None = AUTHOR
    message: str = MESSAGE
