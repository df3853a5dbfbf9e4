"""Parameters that several endpoints of naming share, and the errors of this subject."""

import re
from math import isfinite
from typing import Any, Final, TypeAlias

import msgspec

from nacos_core import _core
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key
from nacos_core.errors import CommandRefused, NacosCoreError, ParameterRefused
from nacos_core.features.naming.changes import (
    MergeMetadata,
    MetadataChange,
    Pairs,
    StripMetadata,
    UpdateInstance,
    write_change,
)
from nacos_core.features.naming.commands import ChangeMetadata
from nacos_core.features.naming.instance_log import MESSAGE_CHARACTERS_MAX, ChangeInstances
from nacos_core.server.authorization import ANY, action_of, author_of, check, may
from nacos_core.server.call import Call, Deferred
from nacos_core.server.parameters import (
    ALWAYS,
    NAMESPACE_ID_INPUT,
    Input,
    composed,
    converted,
    text,
)
from nacos_core.server.response_styles import InvalidInstanceMetadata, MissingParameter, RequestError
from nacos_core.server.responses import VALIDATION, Code

Hosts: TypeAlias = list[dict[str, object]]

PAGE_SIZE_DEFAULT: Final = 100

# Codes of protocol/http.md section 8.
WEIGHT: Final = (21001, "weight error")
INSTANCE_METADATA: Final = (21002, "instance metadata error")
SERVICE_METADATA: Final = (21005, "service metadata error")
SELECTOR: Final = (21006, "selector error")
SERVICE_EXISTS: Final = (21007, "service already exist")
SERVICE_ABSENT: Final = (21008, "service not exist")
DELETE_FAILURE: Final = (21009, "service delete failure")
HEALTH_PARAMETER: Final = (21010, "healthy param miss")
CHECK_RUNNING: Final = (21011, "health check still running")

read_hosts = msgspec.json.Decoder(Hosts).decode


def refusal_of_core(error: ValueError, code: Code = VALIDATION) -> Exception:
    """Return the error of a request for a refusal of the core."""
    if isinstance(error, _core.FilteredParameter):
        return ParameterRefused(str(error))
    return RequestError(400, code, str(error))


_PORT: Final = re.compile(r"\+?0*([0-9]{1,5})|-0+")
"""All that the core reads as the port of a registration."""
_METADATA_TOO_LONG: Final = re.compile(r"Param 'metadata' is illegal, the param length should not exceed \d+\.")


def _refusal_of_log(error: CommandRefused, code: Code) -> Exception:
    # Outcomes in the log are texts, which members of all versions must write alike.
    text = str(error)
    return ParameterRefused(text) if _METADATA_TOO_LONG.fullmatch(text) else RequestError(400, code, text)


# --- kinds of parameters


def whole_number(name: str, meaning: str, *, default: int = 0, required: tuple[int, ...] = ()) -> int:
    """Declare a whole number of up to nine digits."""
    return converted(Input(name, meaning, "integer", required=required), _read_whole_number, default)


def number(name: str, meaning: str, code: Code = VALIDATION, *, required: tuple[int, ...] = ()) -> float | None:
    """Declare a finite number that may be missing. ``code``: of the response for anything else."""

    def read(name: str, text: str) -> float:
        try:
            value = float(text)
        except ValueError:
            value = float("nan")
        if not isfinite(value):
            raise RequestError(400, code, f"Param '{name}' is illegal, it should be a number.")
        return value

    return converted(Input(name, meaning, "number", required=required), read, None)


def port(name: str, meaning: str) -> int:
    """Declare a required port."""
    return converted(Input(name, meaning, "integer", required=ALWAYS), _read_port, 0)


def is_null(text: str) -> bool:
    """Return whether a parameter is JSON's null, which Java clients send for a value that is not set."""
    return text.strip() == "null"


def service_metadata() -> Pairs | None:
    """Declare the metadata of a service or a cluster. None: it is missing or null. An empty text has no pairs."""

    def read(call: Call, text: str | None) -> Pairs | None:
        try:
            return None if text is None or is_null(text) else _core.parse_metadata(text)
        except ValueError as error:
            raise RequestError(400, SERVICE_METADATA, str(error)) from None

    return composed(read, Input("metadata", _METADATA, "json"), default=None)


def instance_metadata(*, required: tuple[int, ...] = ()) -> Pairs | None:
    """Declare the metadata of an instance."""
    return converted(Input("metadata", _METADATA, "json", required=required), _read_instance_metadata, None)


def decode_json(text: str, type: Any, error: RequestError) -> Any:
    """Decode the JSON in a parameter; raise ``error`` for anything else. Numbers may be sent as texts."""
    try:
        return msgspec.json.decode(text, type=type, strict=False)
    except DECODING_ERRORS:
        raise error from None


def _read_whole_number(name: str, text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) < 10):
        raise RequestError(400, VALIDATION, f"Param '{name}' is illegal, it should be a whole number.")
    return int(text)


def _read_port(name: str, text: str) -> int:
    found = _PORT.fullmatch(text.strip())
    if found is None or int(found[1] or 0) > 65535:
        raise ParameterRefused(f"Param '{name}' is illegal, the value should be between 0 and 65535.")
    return int(found[1] or 0)


def _read_instance_metadata(name: str, text: str) -> Pairs | None:
    try:
        return None if is_null(text) else _core.parse_metadata(text)
    except ValueError as error:
        raise InvalidInstanceMetadata(str(error)) from None


# --- names of services and instances


def service_key(call: Call, namespace: str, group: str, name: str) -> Key:
    """Return the key of a service with its defaults filled in.

    Raises:
        ParameterRefused, RequestError: a name breaks the rules of names.
        Denied: the user lacks the permission.
    """
    try:
        key = _core.service_key(namespace, group, name)
    except ValueError as error:
        raise refusal_of_core(error) from None
    check_services(call, *key)
    return key


def check_services(call: Call, namespace: str, group: str = ANY, name: str = ANY) -> None:
    """Raise ``Denied`` unless the user may do this with these services."""
    check(call.context, call.request, action_of(call.request), "naming", (namespace, group, name))


def may_read_services(call: Call, namespace: str = ANY, group: str = ANY, name: str = ANY) -> bool:
    """Return whether the user may read these services, by default all."""
    return may(call.context, call.request, "r", "naming", (namespace, group, name))


def _read_service(call: Call, name: str | None, namespace: str | None, group: str | None) -> Key:
    if not name:
        raise MissingParameter("serviceName")
    return service_key(call, namespace or "", group or "", name)


def _read_namespace(call: Call, text: str | None) -> str:
    namespace = (text or "").strip() or "public"
    check_services(call, namespace)
    return namespace


_METADATA: Final = "Metadata: a JSON object of strings, or `name=value` pairs separated by commas."

GROUP_INPUT: Final = Input("groupName", "Group (default: DEFAULT_GROUP).", also=("group",))
SERVICE_NAME_INPUT: Final = Input(
    "serviceName", "Service name. Its group may precede it, as in `group@@name`.", required=ALWAYS
)
CLUSTER_INPUT: Final = Input("clusterName", "Cluster within the service (default: DEFAULT).", also=("cluster",))

SERVICE: Final[Key] = composed(_read_service, SERVICE_NAME_INPUT, NAMESPACE_ID_INPUT, GROUP_INPUT)
"""The service that a request is about. Reading it checks the permission."""
SERVICES_NAMESPACE: Final[str] = composed(_read_namespace, NAMESPACE_ID_INPUT)
"""The namespace whose services are listed. Reading it checks the permission for all of them."""
IP: Final = text("ip", "IP address of the instance.", strip=True, required=ALWAYS)
PORT: Final = port("port", "Port of the instance.")
CLUSTER: Final = converted(CLUSTER_INPUT, lambda _, text: text.strip(), "")
ONE_CLUSTER: Final = text("clusterName", "Only instances of this cluster.", strip=True)
GROUP_PART: Final = text("groupNameParam", "Part of the group name, or a pattern with `*`.", strip=True)
SERVICE_PART: Final = text("serviceNameParam", "Part of the service name, or a pattern with `*`.", strip=True)
PAGE_NO: Final = whole_number("pageNo", "Page number, from 1.", default=1)
PAGE_SIZE: Final = whole_number("pageSize", "Items per page (default: 100).", default=PAGE_SIZE_DEFAULT)
REQUIRED_PAGE_NO: Final = whole_number("pageNo", "Page number, from 1.", required=ALWAYS)
REQUIRED_PAGE_SIZE: Final = whole_number("pageSize", "Items per page.", required=ALWAYS)


def grouped(key: Key) -> str:
    """Return the name of a service as ``group@@name``."""
    return f"{key[1]}@@{key[2]}"


# --- changes


def encode_change(change: MetadataChange, code: Code) -> bytes:
    """Return a change as the log stores it. Raise the error with this code if one of its values is invalid."""
    encoded = write_change(change)
    try:
        _core.Naming.check_metadata_change(encoded)
    except ValueError as error:
        raise refusal_of_core(error, code) from None
    return encoded


def change_service(
    call: Call, key: Key, change: MetadataChange, *, code: Code = VALIDATION, data: object = "ok"
) -> Deferred:
    """Append a change of a service to the log and answer with ``data`` once it is applied.

    Args:
        code: of the response if the change is refused.
    """
    encoded = encode_change(change, code)

    def explain(error: NacosCoreError) -> Exception:
        return _refusal_of_log(error, code) if isinstance(error, CommandRefused) else error

    command = ChangeMetadata(*key, encoded)
    if not isinstance(change, UpdateInstance | MergeMetadata | StripMetadata):
        return call.propose(command, lambda _: data, explain)
    return call.propose(ChangeInstances(*read_operator(call), [command]), lambda _: data, explain)


def read_operator(call: Call) -> tuple[str | None, str]:
    """Return the author of a change of instances, or else its address, and its reason."""
    get = call.request.parameters.get
    if len(message := get("changeMessage", "").strip()) > MESSAGE_CHARACTERS_MAX:
        raise RequestError(400, VALIDATION, f"too long changeMessage, over {MESSAGE_CHARACTERS_MAX}")
    return author_of(call.context, call.request, get("srcUser")) or call.request.client_ip, message
