"""The requests of all parts: typed answers, the terms of a write, and one error for what a server lacks."""

from collections.abc import Awaitable, Callable, Collection, Iterable
from copy import copy
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final, Self
from urllib.parse import urlencode

from nacos_core.client.administration.notes import report_overridden, warn
from nacos_core.client.administration.terms import AnyChange, Change, Confirm, Force, Steps, Terms, id_of
from nacos_core.client.answers import decode
from nacos_core.client.errors import NoSuchRoute, NotSupported, Objected, ServerRefused
from nacos_core.client.http.api import AdminApi
from nacos_core.client.paging import Listing, PagedList
from nacos_core.client.servers import ServerAddress
from nacos_core.client.threads import run_callback
from nacos_core.common.diagnostics import Diagnostic, reword
from nacos_core.common.items import Items
from nacos_core.common.names import FORCE_HEADER, RECEIPT_HEADER, TYPED_HEADER
from nacos_core.common.objections import Objection, explain_unknown_code, is_confirmed
from nacos_core.common.suggestions import guess_of
from nacos_core.common.wording import Message, Parameter, Reader
from nacos_core.errors import SettingsError
from nacos_core.limits import CHANGE_MESSAGE_CHARACTERS_MAX
from nacos_core.results.changes import ChangeDetails
from nacos_core.results.receipts import Receipt

if TYPE_CHECKING:
    from nacos_core.client.http.configs import ConfigRoutes


CHANGE_PATH: Final = "/nacos/v3/admin/change"
PROTECTIONS_PATH: Final = "/nacos/v3/admin/review/protection"
_DRAFT: Final = Parameter("draft", True)
_REVIEW_NEEDED: Final = 20403
_WARNINGS_SHARE: Final = 0.5
"""Of the timeout, for which a server may look for objections, and again for warnings."""


class Remote:
    """The HTTP API of a cluster, for one namespace. Its copies share their connections."""

    def __init__(self, admin: AdminApi, namespace: str) -> None:
        self.admin = admin
        self.namespace = namespace
        self.terms = Terms()
        self.review: dict[str, str] = {}
        """The parameters of the review or the time; none for a direct write."""
        self.steps: dict[str, Any] = {}
        """The parameters of the rollout; none if all clients get the change at once."""
        self.headers: dict[str, str] = {}
        self.receipts: list[Receipt] = []
        """Those of the write that ``on`` has begun. Nacos sends none."""
        self.told: Collection[str] = ()
        """The warnings that the plan of this write has given already."""
        self.replaced_ids: Collection[str] = ()
        """The open changes that the caller ends itself, so that their fate is no news."""
        self._given: Collection[str] = ()
        """The codes of ``force``. One is sent only after its objection, so the server records only needed ones."""
        self._needed: set[str] = set()
        """Those of them that have met an objection."""
        self._lack: Message = ""

    @property
    def configs(self) -> ConfigRoutes:
        """The lists, the history and the archives of its configurations."""
        from nacos_core.client.http.configs import ConfigRoutes

        return ConfigRoutes(self.admin, self.namespace)

    @property
    def reader(self) -> Reader:
        """The one for whom the texts of results are spelled."""
        return self.admin.reader

    @property
    def message(self) -> str:
        """The reason for the change."""
        return self.terms.get("message", "")

    @property
    def reason(self) -> str:
        """The message, or else that of the review or the override."""
        return self.message or (
            self.review.get("changeMessage", "") if self.review.get("review") != "scheduled" else ""
        )

    @property
    def cluster(self) -> str:
        """The id of the cluster that has made the write; empty if it has sent no receipt."""
        return self.receipts[-1].cluster if self.receipts else ""

    def lacking(self, lack: Message) -> Self:
        """Return a copy that explains a missing route with this text."""
        other = copy(self)
        other._lack = lack
        return other

    def on(self, terms: Terms, *, has_steps: bool = False, has_message: bool = True) -> Self:
        """Return a copy for a write. Its requests fail at a server that would ignore the terms and write at once."""
        if "namespace" in terms:
            raise TypeError("unknown argument namespace: a client has one namespace, as in connect(namespace=...)")
        if unknown := sorted(terms.keys() - Terms.__optional_keys__):
            raise TypeError(f"unknown argument {unknown[0]}{guess_of(unknown[0], Terms.__optional_keys__)}")
        other = copy(self)
        other.terms, other.review = terms, _read_review(terms)
        if other.review.get("review", "scheduled") != "scheduled" and self.admin.login is None:
            raise SettingsError(
                t"a review needs a server with authentication, and a login: give {Parameter('username')}"
            )
        if other.message and not has_message and other.review.get("changeMessage") != other.message:
            warn("this kind of change stores a message only as that of a review or a time")
        if (steps := terms.get("steps")) is not None:
            if not has_steps:
                raise SettingsError("this kind of change cannot be made in steps")
            other.steps = (steps if isinstance(steps, Steps) else Steps(steps))._to_fields()
        other.headers = {RECEIPT_HEADER: str(round(_WARNINGS_SHARE * min(self.admin.timeout_seconds, 60) * 1000))}
        other._given, other._needed = _read_force(terms.get("force")), set()
        if "typed" in terms:
            other.headers[TYPED_HEADER] = terms["typed"]
        other.receipts = []
        checked: dict[ServerAddress, dict[str, str]] = {}

        async def find_headers(server: ServerAddress) -> dict[str, str]:
            if other.review and server not in checked:
                checked[server] = await Remote(self.admin.at(server), self.namespace)._encode_review(other.review)
            return other.headers | checked.get(server, {})

        other.admin = self.admin.with_headers(find_headers, other.keep_receipt, other.insist)
        return other

    def accept(self, *codes: str) -> None:
        """Confirm the objections with these codes in all further requests of this write."""
        if codes:
            self.headers[FORCE_HEADER] = ",".join(sorted({*self._confirmed, *codes}))

    @property
    def _confirmed(self) -> list[str]:
        return self.headers[FORCE_HEADER].split(",") if FORCE_HEADER in self.headers else []

    def has_confirmed(self, code: str) -> bool:
        """Return whether this write has confirmed the objections with a code."""
        return code in self._given or is_confirmed(code, self._confirmed)

    def select_unconfirmed(self, objections: Iterable[Objection]) -> list[Objection]:
        """Return the objections that this write has not confirmed. Further requests confirm the others."""
        found = list(objections)
        self._needed |= {each.code for each in found if each.code in self._given}
        self.accept(*self._needed)
        return [reword(each, self.reader) for each in found if not self.has_confirmed(each.code)]

    async def settle(self, objections: Iterable[Objection]) -> None:
        """Return once all objections are confirmed. Raise ``Objected`` otherwise."""
        if unconfirmed := self.select_unconfirmed(objections):
            force = self.terms.get("force")
            if force is True:  # the server gets only the codes that it names, so that it can record them
                report_overridden(unconfirmed)
            elif not callable(force) or not await ask(force, unconfirmed):
                raise Objected(unconfirmed, self._needed) from None
            self.accept(*(each.code for each in unconfirmed))

    async def insist[Answer](self, send: Callable[[], Awaitable[Answer]]) -> Answer:
        """Send a request, and again after each confirmation. Its conditions stay, so no question makes it outdated."""
        while True:
            try:
                return await send()
            except Objected as error:
                if all(is_confirmed(it.code, self._confirmed) for it in error.objections):  # a proxy has dropped them
                    raise
                await self.settle(error.objections)

    def keep_receipt(self, data: object) -> None:
        """Note what the server has said about a write."""
        self.receipts.append(decode(data, Receipt))

    def conclude[Answer](self, details: Answer | None, id: str = "") -> Change[Answer]:
        """Return the result of a direct write, and report its warnings. ``id`` is the one in its answer, if any."""
        if not self.receipts:
            return Change(id, "done", details)
        receipt = self.receipts[-1]
        meetings = tuple(each for each in receipt.meetings if each.id not in self.replaced_ids)
        muted = {*self.told, *(self.reader.render(each) for each in receipt.meetings if each not in meetings)}
        warn(*(each for each in receipt.diagnostics if self.reader.render(each) not in muted))
        if receipt.state == "unchanged":
            return Change("", "unchanged", details, meetings=meetings)
        return Change(receipt.id or id, "done", details, cluster=receipt.cluster, meetings=meetings)

    async def _encode_review(self, review: dict[str, str]) -> dict[str, str]:
        lack = f"{self.admin.servers[0]} has no reviews: it is Nacos"
        await self.lacking(lack).send("GET", f"{PROTECTIONS_PATH}/list")
        if "reviewId" in review:
            review = review | {"reviewId": str(await self.find_request(review["reviewId"]))}
        return {"nacos-review": urlencode(review)}

    async def send(self, method: str, path: str, /, **fields: object) -> Any:
        """Send a request with the fields that are not None, and return the data of the response."""
        return await self.explain(self.admin.request(method, path, encode(**fields)))

    async def get[Answer](self, path: str, type: type[Answer], /, **fields: object) -> Answer:
        """Read an answer of this type."""
        return decode(await self.send("GET", path, **fields), type)

    async def post[Answer](self, path: str, type: type[Answer], /, **fields: object) -> Answer:
        """Post a form, and return an answer of this type."""
        return decode(await self.send("POST", path, **fields), type)

    def pages[Answer](
        self, path: str, listing: Listing, read_item: Callable[[Any], Answer], size: int, /, **fields: object
    ) -> Items[Answer]:
        """Iterate over a list in the pages of Nacos."""
        return PagedList(lambda page: self.send("GET", path, **fields, **page), listing, size).iterate(read_item)

    async def explain[Answer](self, request: Awaitable[Answer]) -> Answer:
        """Return the result of a request. Raise ``NotSupported`` if the server lacks its route."""
        try:
            return await request
        except NoSuchRoute as error:
            raise NotSupported(self._lack or await error.explain()) from None

    async def read_change(self, change: AnyChange) -> ChangeDetails:
        """Return a change."""
        cluster = change.cluster if isinstance(change, Change) else ""
        return await self.get(CHANGE_PATH, ChangeDetails, id=id_of(change), cluster=cluster or None)

    async def find_request(self, change: AnyChange) -> int:
        """Return the number of the request of a change. Raise ``ServerRefused`` if it has none."""
        kind, _, number = id_of(change).partition("-")
        if kind == "request" and number.isdecimal():
            return int(number)
        found = await self.read_meant_change(change)
        if found.change.request_id is None:
            raise ServerRefused(f"this change has no review and no time: its state is {found.change.state}")
        return found.change.request_id

    async def read_meant_change(self, change: AnyChange) -> ChangeDetails:
        """Return a change that is to be altered. A bare number is refused, because other things have numbers too."""
        if (id := id_of(change)).isdecimal():
            raise SettingsError(f"{id} is no id of a change: give the whole id, as in change-{id}")
        return await self.read_change(change)

    def name_config(self, data_id: str, group: str) -> dict[str, str]:
        """Return the parameters that name a configuration."""
        return {"namespaceId": self.namespace, "groupName": group, "dataId": data_id}


def encode(**fields: object) -> dict[str, str]:
    """Return the fields that are not None as parameters."""
    return {name: _to_text(each) for name, each in fields.items() if each is not None}


def _to_text(value: object) -> str:
    match value:
        case bool():
            return str(value).lower()
        case datetime():
            return str(to_ms(value))
        case list() | tuple() | set() | frozenset():
            return ",".join(value)
        case _:
            return str(value)


def require_unprotected(refusal: Diagnostic | None) -> None:
    """Raise the error of the real write, if a dry run has found that it needs a review."""
    if refusal is not None:
        raise ServerRefused(refusal, _REVIEW_NEEDED)


def to_ms(time: datetime) -> int:
    """Return a time in milliseconds since 1970, and never 0, which servers take for "at once"."""
    if not isinstance(time, datetime):
        raise SettingsError(f"a time must be a datetime, got {time!r}")
    return max(1, round(time.timestamp() * 1000))


async def ask[Answer](confirm: Confirm[Answer], plan: Answer) -> bool:
    """Return whether the program accepts a plan. Its function may wait for a person, so it runs in another thread."""
    answer = await run_callback(confirm, plan)
    return await answer if isinstance(answer, Awaitable) else answer


def name_override(terms: Terms) -> Terms:
    """Add the reason of an override to the message, for the history."""
    message, reason = terms.get("message", ""), terms.get("override")
    if not reason or reason in message:
        return terms
    note = f" (override: {reason})"
    room_count = CHANGE_MESSAGE_CHARACTERS_MAX - len(note)
    return terms | {"message": message[:room_count] + note if message and room_count > 0 else reason}


def _read_force(force: Force | None) -> Collection[str]:
    """Return the codes that are confirmed without a question."""
    if not force or force is True or callable(force):
        return ()
    if isinstance(force, str) or not isinstance(force, Collection):
        raise SettingsError(f"force must be a list with codes of objections, a function, or True, got {force!r}")
    if why := explain_unknown_code(force):
        raise SettingsError(f"force: {why}")
    return force


def _read_review(terms: Terms) -> dict[str, str]:
    """Return the parameters of the override, the review or the time of a write; none for a direct one."""
    at, request = terms.get("at"), terms.get("request")
    numbers = encode(reviewAt=None if at is None else to_ms(at), reviewId=None if request is None else id_of(request))
    is_reviewed = terms.get("review") not in (None, False) or request is not None
    override = terms.get("override")
    if override is not None:
        if is_reviewed or numbers or terms.get("draft"):
            others = t"neither {_DRAFT}, {Parameter('at')} nor {Parameter('request')}"
            raise SettingsError(t"{Parameter('override')} changes at once: it takes {others}, and no review")
        return {"review": "override", "changeMessage": override}
    if is_reviewed:
        return {"review": "draft" if terms.get("draft") else "open", "changeMessage": _word_request(terms), **numbers}
    if terms.get("draft"):
        raise SettingsError(t"{_DRAFT} belongs to {Parameter('review', option='--review MESSAGE')}")
    return {"review": "scheduled", "changeMessage": terms.get("message") or "scheduled", **numbers} if numbers else {}


def _word_request(terms: Terms) -> str:
    """Return the message of a request for review. ``review=True`` takes that of the change."""
    review, message = terms.get("review"), terms.get("message", "")
    if review is not True:
        return review or ""
    if not message and terms.get("request") is None:  # a new request needs a message
        return "no reason was given"
    return message
