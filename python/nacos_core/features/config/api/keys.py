"""The endpoint with which the console compares by key. It stores nothing: the console applies its result."""

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key, namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.features.config.api.changes import ABSENT
from nacos_core.features.config.api.viewing import VIEWED_KEY, describe_version, find_known_secrets
from nacos_core.features.config.tasks.comparer import Comparer
from nacos_core.formats.comparison.messages import ComparedKeys, Comparison
from nacos_core.results.config import ConfigVersion
from nacos_core.server.authorization import check
from nacos_core.server.call import Call
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.parameters import Input, Parameters, converted, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION


def _read_keys(name: str, text: str) -> tuple[str, ...]:
    try:
        return msgspec.json.decode(text, type=tuple[str, ...])
    except DECODING_ERRORS:
        raise RequestError(400, VALIDATION, f"Parameter '{name}' is not a list of texts in JSON") from None


class CompareKeys(Parameters):
    key: Key = VIEWED_KEY
    source: str = text("source", "Id of the namespace to compare with (default: public).")
    keys: tuple[str, ...] = converted(
        Input("keys", "The keys to copy, as a list in JSON. Those that the source lacks are removed."), _read_keys, ()
    )


@endpoint(POST("/nacos/v3/console/cs/config/keys"), access="permission", response=ComparedKeys, statuses=(404,))
async def compare_keys(call: Call, asked: CompareKeys) -> ComparedKeys:
    """Compare a configuration of two namespaces by key, and return the target with chosen keys of the source."""
    keys = (namespace_of(asked.source), *asked.key[1:]), asked.key
    for key in keys:
        check_key(*key)
        check(call.context, call.request, "r", "config", key)
    source, target = (call.context.hub.configs.get(*key) for key in keys)
    if source is None or target is None:
        raise RequestError(404, NOT_FOUND, ABSENT)
    known = find_known_secrets(call, keys[0][0]) | find_known_secrets(call, keys[1][0])
    new, old = describe_version(source), describe_version(target)
    comparison = Comparison(asked.key[2], _to_side(new), _to_side(old), old.revision, asked.keys, known)
    return await call.context.own(Comparer).compare(comparison)


def _to_side(version: ConfigVersion) -> tuple[str, str, bool]:
    return version.content, version.type, bool(version.attributes["values"])
