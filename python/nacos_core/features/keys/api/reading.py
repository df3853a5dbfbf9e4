"""Endpoints that list the keys of a configuration, and the changes of one (docs/reference/keys.md)."""

from typing import Final

from nacos_core.common.names import Key
from nacos_core.features.config.versions import to_stored
from nacos_core.features.keys.api.parameters import CONFIG, paths, refuse_absent
from nacos_core.features.keys.past import Past
from nacos_core.features.values.state import Values
from nacos_core.formats.keys.messages import Listed, ListKeys, Traced, TraceKeys
from nacos_core.results.keys import KeyHistory, KeyList
from nacos_core.server.authorization import check, may
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.key_reader import KeyReader
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted, flag, text
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION


def _read_secrets(name: str, text: str) -> bool:
    if text not in ("hide", "reveal"):
        raise RequestError(400, VALIDATION, f"Parameter '{name}' is {text[:40]!r}: use hide or reveal")
    return text == "reveal"


_REVEALS: Final[bool] = converted(
    Input("secrets", "hide (default): mask the secrets. reveal: show them, and record that in the audit log."),
    _read_secrets,
    False,
)


class WantedKeys(Parameters):
    config: Key = CONFIG
    key: str = text("key", "Only this key.")
    reveals: bool = _REVEALS
    has_changes: bool = flag("changes", "Also return the last change of each key.")


@endpoint(GET(*paths("/list")), access="permission", response=KeyList, statuses=(404,))
async def list_keys(call: Call, asked: WantedKeys) -> KeyList:
    """Return the keys of a configuration in YAML, properties, JSON, TOML or an env file, with their values."""
    context, config = call.context, asked.config
    if asked.reveals:
        check(context, call.request, "r", "config", config)
    present = context.hub.configs.get(*config)
    if present is None:
        raise refuse_absent(config)
    past = Past(context.state, config, present, context.log_clock())
    known = context.state[Values].secret_texts(config[0])
    is_viewer = not may(context, call.request, "r", "config", config)
    question = ListKeys(config[2], known, to_stored(present), asked.key, asked.reveals, is_viewer)
    listed = await context.own(KeyReader).ask(question, Listed)
    if listed.missing:
        raise RequestError(404, NOT_FOUND, listed.missing)
    answer, has_revealed = KeyList(listed.format, listed.keys), listed.has_revealed
    if asked.has_changes:
        traced = await _trace(call, asked, past)
        await _add_last_changes(call, answer, past, traced)
        has_revealed |= traced.has_revealed
    if has_revealed:
        _note_reveal(call, config, "keys")
    return answer


async def _add_last_changes(call: Call, answer: KeyList, past: Past, traced: Traced) -> None:
    """Leave out the changes beyond the reach: a later one may be missing, and they would not be the last."""
    sure_count, answer.reach = past.find_reach(traced.changes)
    names = {each.key for each in answer.keys}

    def add(number: int) -> None:
        for change in traced.changes[number] or ():
            if change.key in names:
                answer.last_changes.setdefault(change.key, past.describe(number, change))

    await call.context.background.for_each(range(sure_count), add)


class WantedHistory(Parameters):
    config: Key = CONFIG
    key: str = text("key", "The key.", required=ALWAYS)
    reveals: bool = _REVEALS


@endpoint(GET(*paths("/history")), access="permission", response=KeyHistory, statuses=(404,))
async def list_key_changes(call: Call, asked: WantedHistory) -> KeyHistory:
    """Return who has changed a key, when, why and from what, and how far back the answer reaches."""
    context, config = call.context, asked.config
    if asked.reveals:
        check(context, call.request, "r", "config", config)
    if not asked.key:
        raise MissingParameter("key")
    past = Past(context.state, config, context.hub.configs.get(*config), context.log_clock())
    traced = await _trace(call, asked, past)
    if not past.versions:
        raise refuse_absent(config)
    if traced.has_revealed:
        _note_reveal(call, config, "history of a key")
    events = [past.describe(number, changes[0]) for number, changes in enumerate(traced.changes) if changes]
    return KeyHistory(asked.key, events, past.find_reach(traced.changes)[1])


async def _trace(call: Call, asked: WantedKeys | WantedHistory, past: Past) -> Traced:
    await call.context.background.run_steps(past.read())
    if not past.steps:
        return Traced([], has_revealed=False)
    namespace, _, data_id = asked.config
    known, steps = call.context.state[Values].secret_texts(namespace), [(each.old, each.new) for each in past.steps]
    question = TraceKeys(data_id, known, past.versions, steps, asked.key, asked.reveals)
    return await call.context.own(KeyReader).ask(question, Traced)


def _note_reveal(call: Call, config: Key, detail: str) -> None:
    """Record it without the name of a key, which may have a secret."""
    call.note("config.reveal", "{}:{}:config/{}".format(*config), detail)
