"""The endpoint with which the console compares by key. It stores nothing: the console applies its result."""

from functools import partial

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key, namespace_of
from nacos_core.features.config.api.changes import ABSENT
from nacos_core.features.config.masking.api import VIEWED_KEY, describe_version, find_known_secrets
from nacos_core.features.config.masking.hiding import hide_pair
from nacos_core.features.config.promotion.outline import Uncertain
from nacos_core.features.config.promotion.pairs import Pair, Version
from nacos_core.features.config.rules import check_key
from nacos_core.results.config import ConfigVersion
from nacos_core.results.promotion import KeyDifference
from nacos_core.server.authorization import check
from nacos_core.server.call import Call
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.parameters import Input, Parameters, converted, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION


class PromotedVersion(msgspec.Struct, rename="camel"):
    """The target with the chosen keys."""

    content: str
    is_template: bool
    type: str
    revision: str
    """That of the present target, for an apply."""
    hidden_before: str
    hidden_after: str
    """Both contents with their secrets masked."""


class ComparedKeys(msgspec.Struct):
    """The keys that differ, or those that were chosen."""

    keys: list[KeyDifference]
    promoted: PromotedVersion | None
    obstacle: str
    """Why the keys cannot be compared or copied."""


def _read_keys(name: str, text: str) -> tuple[str, ...]:
    try:
        return msgspec.json.decode(text, type=tuple[str, ...])
    except DECODING_ERRORS:
        raise RequestError(400, VALIDATION, f"Parameter '{name}' is not a list of texts in JSON") from None


class CompareKeys(Parameters):
    key: Key = VIEWED_KEY
    source: str = text("source", "Id of the namespace to compare with (default: public).")
    keys: tuple[str, ...] = converted(Input("keys", "The keys to copy, as a list in JSON."), _read_keys, ())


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
    return await call.context.background.run_in_thread(
        partial(_compare, asked, describe_version(source), describe_version(target), known)
    )


def _compare(asked: CompareKeys, source: ConfigVersion, target: ConfigVersion, known: frozenset[str]) -> ComparedKeys:
    new, old = (Version(each.content, each.type, bool(each.attributes["values"])) for each in (source, target))
    try:
        pair = Pair(asked.key[2], new, old, known)
        if not asked.keys:
            return ComparedKeys(pair.compare(), None, "")
        result = pair.promote(keys := pair.choose(asked.keys))
    except Uncertain as error:
        return ComparedKeys([], None, str(error))
    hidden = hide_pair(old.content, result.content, pair.format, asked.key[2], known=known)
    promoted = PromotedVersion(result.content, result.is_template, target.type, target.revision, *hidden)
    return ComparedKeys([pair.describe(each) for each in keys], promoted, "")
