"""The endpoint with which the dry run of a move asks about instances. Nacos has none."""

from typing import Annotated, Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key
from nacos_core.errors import InvalidParameter
from nacos_core.features.naming.api.parameters import SERVICE
from nacos_core.features.naming.reach import Reach
from nacos_core.server.call import Call
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.parameters import Parameters, json_text
from nacos_core.system.networks import NotAllowed

_COUNT_MAX: Final = 20
_read_list: Final = msgspec.json.Decoder(Annotated[list[dict[str, object]], msgspec.Meta(max_length=_COUNT_MAX)]).decode


class InstanceVerdict(msgspec.Struct, rename="camel"):
    """What would become of one instance."""

    refusal: str
    """Empty: its registration is accepted."""
    may_be_checked: bool
    """Health checks may connect to its address."""
    is_port_only: bool
    """They would only open a connection, also in place of an HTTP or MySQL check."""


class CheckedInstances(Parameters):
    key: Key = SERVICE
    instances: str = json_text("instances", f"A JSON list of up to {_COUNT_MAX} instances.")


@endpoint(POST("/nacos/v3/admin/ns/instance/check"), access="permission", response=list[InstanceVerdict])
def check_instances(call: Call, asked: CheckedInstances) -> list[InstanceVerdict]:
    """Return whether this node would accept some instances, and check their health. Nothing is changed."""
    try:
        instances = _read_list(asked.instances or "[]")
    except DECODING_ERRORS as error:
        raise InvalidParameter(f"Param 'instances' is illegal: {error}") from None
    reach = call.context.own(Reach)
    return [
        InstanceVerdict(
            _find_refusal(call, asked.key, each),
            not isinstance(reach.find(str(each.get("ip"))), NotAllowed),
            not reach.sends_data,
        )
        for each in instances
    ]


def _find_refusal(call: Call, key: Key, instance: dict[str, object]) -> str:
    try:
        call.context.hub.naming.check_instance(*key, msgspec.json.encode(instance))
    except ValueError as error:
        return str(error)
    return ""
