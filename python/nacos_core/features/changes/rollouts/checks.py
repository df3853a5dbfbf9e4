"""Judges the answers to the outside checks of a rollout (docs/reference/rollouts.md)."""

from typing import Final, Literal

import msgspec

from nacos_core.features.changes.rollouts.reasons import say
from nacos_core.features.changes.store.reasons import NO_REASON, Reason
from nacos_core.results.rollouts import Kind, State

_HINT: Final = "PromQL info:"
"""Start of a warning that concerns only the style of a query. Prometheus 3 lists these apart."""


class Reading(msgspec.Struct, frozen=True):
    """The result of one request. Only an answer that says so is bad; all other failures are unknown."""

    state: State
    detail: Reason = NO_REASON
    """Why it is not good. It contains no text of the answer."""
    silence: Literal["hanging", "unreached"] | None = None
    """Why there is no answer. ``hanging``: the connection was accepted, so the network is not the cause."""


def name_check(kind: Kind) -> Reason:
    """Return the name of a check as the subject of a reason."""
    return {"health": say("health-path"), "prometheus": say("prometheus"), "url": say("url")}[kind]


def read_status(status: int) -> Reading:
    """Judge the answer of a health path or a URL."""
    if status // 100 == 2:
        return Reading("good")
    detail = say("status", status=status)
    if status // 100 == 3:
        detail += say("redirect")
    return Reading("bad" if status // 100 == 5 else "unknown", detail)


class _Sample(msgspec.Struct):
    value: tuple[float, str]


class _Vector(msgspec.Struct, tag_field="resultType", tag="vector"):
    result: list[_Sample]


class _Scalar(msgspec.Struct, tag_field="resultType", tag="scalar"):
    result: tuple[float, str]


class _QueryAnswer(msgspec.Struct, rename="camel"):
    status: Literal["success"]
    data: _Vector | _Scalar
    warnings: list[str] | None = None
    """Prometheus and Thanos report here that a source of data has failed, or that samples were left out."""
    is_partial: bool | None = None
    """The mark of VictoriaMetrics for the same."""


def read_query(status: int, body: bytes) -> Reading:
    """Judge the answer of Prometheus. Only 1 is good: a query in the style of an alert returns other numbers."""
    if status in (400, 422):
        return Reading("unknown", say("query-refused"))
    if status != 200:
        return Reading("unknown", read_status(status).detail or say("status", status=status))
    try:
        answer = msgspec.json.decode(body, type=_QueryAnswer)
        data = answer.data
        samples = [data.result] if isinstance(data, _Scalar) else [each.value for each in data.result]
        values = {float(text) for _, text in samples}
    except ValueError, RecursionError:
        return Reading("unknown", say("query-answer"))
    if answer.is_partial or not all(each.startswith(_HINT) for each in answer.warnings or ()):
        return Reading("unknown", say("query-partial"))
    if not values:
        return Reading("unknown", say("query-empty"))
    if not values <= {0, 1}:
        return Reading("unknown", say("query-not-boolean"))
    return Reading("bad", say("query-zero")) if 0 in values else Reading("good")
