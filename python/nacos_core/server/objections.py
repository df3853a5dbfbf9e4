"""How a request confirms a doubtful write, and how it is refused until then (docs/reference/objections.md)."""

from collections.abc import Iterable, Sequence
from typing import Final

from nacos_core._core import GrpcRequest, HttpRequest
from nacos_core.common.names import FORCE_HEADER, RECEIPT_HEADER, TYPED_HEADER
from nacos_core.common.objections import OBJECTED, Objection, Typed, explain_objections, is_confirmed, name_cause
from nacos_core.errors import Coded, ConfigRefused
from nacos_core.server.review_terms import wants_review

OBJECTIONS_COUNT_MAX: Final = 100
"""Of one cause in one answer. So no cause hides behind the objections of another."""


class Doubted(ConfigRefused, Coded):
    """A write has objections that its sender has not confirmed. Nothing was written."""

    status = 400
    code = (OBJECTED, "needs a confirmation")

    def __init__(self, objections: list[Objection], confirmed: Iterable[str] = ()) -> None:
        super().__init__(explain_objections(objections, confirmed))
        self.objections = objections
        self.data = {"detail": str(self), "objections": objections}


def is_own_writer(request: HttpRequest | GrpcRequest) -> bool:
    """Return whether a request has terms that no client of Nacos sends, so that it needs no answer of Nacos."""
    return RECEIPT_HEADER in request.headers or wants_review(request)


def read_confirmed(request: HttpRequest | GrpcRequest) -> frozenset[str]:
    """Return the codes that a request confirms."""
    given = [text for name, text in request.headers.items() if name.lower() == FORCE_HEADER]
    if isinstance(request, HttpRequest):
        given.append(request.parameters.get("force", ""))
    return frozenset(code.strip().lower() for each in given for code in each.split(","))


def read_typed(request: HttpRequest | GrpcRequest) -> Typed | None:
    """Return whether a person has typed the content of a request as an argument."""
    given = next((text for name, text in request.headers.items() if name.lower() == TYPED_HEADER), None)
    return None if given is None else "path" if given == "path" else "text"


def select_unconfirmed(objections: Iterable[Objection], confirmed: frozenset[str]) -> list[Objection]:
    """Return the objections that still need a confirmation, each once."""
    by_cause: dict[tuple[str, str], list[Objection]] = {}
    for each in objections:
        if not is_confirmed(each.code, confirmed):
            known = by_cause.setdefault(name_cause(each), [])
            if len(known) < OBJECTIONS_COUNT_MAX and each not in known:
                known.append(each)
    return [each for known in by_cause.values() for each in known]


def require_confirmed(objections: Sequence[Objection], confirmed: frozenset[str]) -> None:
    """Raise ``Doubted`` unless all objections are confirmed."""
    if unconfirmed := select_unconfirmed(objections, confirmed):
        raise Doubted(unconfirmed, confirmed.intersection(each.code for each in objections))
