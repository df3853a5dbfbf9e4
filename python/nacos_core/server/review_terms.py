"""How a request asks for a review instead of a change, and how it is answered (docs/reference/review.md)."""

from collections.abc import Mapping, Sequence
from typing import Any, ClassVar, Final
from urllib.parse import parse_qsl

from nacos_core._core import GrpcRequest, HttpRequest
from nacos_core.common.diagnostics import Diagnostic, to_diagnostic
from nacos_core.common.meetings import Meeting
from nacos_core.common.wording import Message, join
from nacos_core.errors import Coded, ConfigRefused, NacosCoreError
from nacos_core.replication.proposals import Unapplied

REVIEW_HEADER: Final = "nacos-review"
"""Carries the parameters as a query, for gRPC and for clients that cannot add parameters."""
_NAMES: Final = frozenset({"review", "reviewAt", "reviewId"})


class ReviewNeeded(NacosCoreError, Coded):
    """A direct write to a protected namespace. Nothing was written."""

    status = 403
    code = (20403, "namespace is protected")


class Submitted(Unapplied):
    """The change was stored for review instead of being made.

    It is sent like an error, so that no client takes it for done.
    """

    status: ClassVar[int] = 202
    code: ClassVar[int] = 20202

    note: Diagnostic
    """Its sentence, with the warnings."""
    details: dict[str, Any]

    @classmethod
    def of(cls, id: int, state: str, change_id: str, text: Message, meetings: Sequence[Meeting] = ()) -> Submitted:
        """Build the answer for the request with this number."""
        data: dict[str, Any] = {"id": id, "state": state, "changeId": change_id}
        return cls(to_diagnostic(text, "note"), data | ({"meetings": meetings} if meetings else {}))

    @property
    def text(self) -> str:
        """The message of the answer."""
        return self.note.text

    @property
    def data(self) -> dict[str, Any]:
        """The data of the answer."""
        return self.details | {"diagnostic": self.note}

    @property
    def warnings(self) -> list[Diagnostic]:
        """Those that its data has."""
        return list(self.details.get("diagnostics", ()))

    def with_warnings(self, warnings: Sequence[Diagnostic]) -> Submitted:
        """Return this answer with further warnings in its text and its data."""
        if not warnings:
            return self
        note, every = join("", (self.note, *(t" ({each})" for each in warnings))), [*warnings, *self.warnings]
        data = self.details | {"warnings": list(map(str, every)), "diagnostics": every}
        return Submitted(to_diagnostic(note, "note"), data)


def wants_review(request: HttpRequest | GrpcRequest) -> bool:
    """Return whether the sender wants a review. A mistake in that wish must not turn into a direct write."""
    if type(request) is GrpcRequest and REVIEW_HEADER not in map(str.lower, request.headers):  # the frequent case
        return False
    terms = read_terms(request)
    return bool(terms) and (terms.get("review") != "override" or "reviewAt" in terms or "reviewId" in terms)


def read_terms(request: HttpRequest | GrpcRequest) -> Mapping[str, str]:
    """Return the parameters of a request if it mentions a review."""
    if isinstance(request, HttpRequest):
        parameters, query = request.parameters, request.headers.get(REVIEW_HEADER)
    else:  # the payload of gRPC keeps the case of names
        parameters = {}
        query = next((it for name, it in request.headers.items() if name.lower() == REVIEW_HEADER), None)
    if query is not None:
        return {"review": "", **parameters, **dict(parse_qsl(query))}
    return {} if parameters.keys().isdisjoint(_NAMES) else parameters


def read_number(terms: Mapping[str, str], name: str) -> int | None:
    """Return an id or a time among the terms. Raise ``ConfigRefused`` if it is no number."""
    text = terms.get(name)
    if text and not (text.isascii() and text.isdecimal() and len(text) <= 18):  # it fits into 64 bits
        raise ConfigRefused(f"parameter '{name}' is {text[:40]!r}, it must be a whole number")
    return int(text) if text else None
