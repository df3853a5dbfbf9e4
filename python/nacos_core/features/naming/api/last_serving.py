"""The objection to a change in the console that leaves a service without a serving instance."""

from collections.abc import Iterable

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.naming.model import Instance
from nacos_core.features.naming.shares import Shares, object_to_outage
from nacos_core.server.call import Call
from nacos_core.server.forecasts import is_forecast
from nacos_core.server.objections import read_confirmed, require_confirmed
from nacos_core.server.steps import Findings

_read_instances = msgspec.json.Decoder(list[Instance]).decode


def check_last_serving(
    call: Call, service: Key, stopped: Iterable[tuple[str, int, str]], *, goes_on: bool = False
) -> Findings | None:
    """Return the answer to a forecast, and refuse an unconfirmed write of the console. Call it before any change.

    Args:
        stopped: address, port and cluster of the instances that get no requests afterwards.
        goes_on: the rest of the handler only proposes a write, so a forecast without an objection goes on to that.
    """
    if "x-nacos-console" not in call.request.headers and not is_forecast(call.request):
        return None
    shares, instances = call.context.state[Shares], _read_instances(call.context.hub.naming.all_instances(*service))
    serving = {(it.ip, it.port, it.cluster) for it in instances if shares.is_serving(service, it)}
    objections = [object_to_outage(service)] if serving and serving.issubset(stopped) else []
    if is_forecast(call.request) and (objections or not goes_on):
        return Findings(objections)
    require_confirmed(objections, read_confirmed(call.request))
    return None
