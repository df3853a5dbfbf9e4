"""Parameters that the endpoints of all kinds share."""

from collections.abc import AsyncGenerator, Callable, Sequence
from typing import Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import namespace_of
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.features.ai.api.access import Target
from nacos_core.features.ai.kind import Kind
from nacos_core.features.ai.lifecycle import description_of
from nacos_core.features.ai.state import Resource
from nacos_core.formats.spaces import add_hint
from nacos_core.server.authorization import action_of
from nacos_core.server.call import Call, Deferred
from nacos_core.server.forecasts import Outdated
from nacos_core.server.numbers import PAGE_NO, PAGE_SIZE
from nacos_core.server.parameters import ALWAYS, NAMESPACE_ID_INPUT, Input, Parameters, composed, text
from nacos_core.server.response_styles import MissingParameter
from nacos_core.server.responses import Page, page, success, to_json

AI_PAGE_SIZE_MAX: Final = 1000
"""Larger page sizes are reduced to this, also for the number of pages."""
AI_QUERY_CHARACTERS_MAX: Final = 1024
AI_LIST_CHARACTERS_MAX: Final = 100_000
"""A list of tags or words. A longer one is refused before it is split."""


def both(path: str) -> tuple[str, str]:
    """Return a path below ``/ai`` in the API for administrators and in that for consoles."""
    return f"/nacos/v3/admin/ai{path}", f"/nacos/v3/console/ai{path}"


def named(kind: Kind, parameter: str) -> Target:
    """Declare the resource of a request: `namespaceId` and a name. Put it first, because it checks the permission."""

    def read(call: Call, namespace: str | None, name: str | None) -> Target:
        name = (name or "").strip()
        found = Target(
            call.context,
            call.request,
            action=action_of(call.request),
            kind=kind,
            namespace=namespace_of(namespace),
            name=name,
        )
        if not name:
            raise MissingParameter(parameter)
        return found

    return composed(read, NAMESPACE_ID_INPUT, Input(parameter, f"Name of the {kind.title}.", required=ALWAYS))


def any_of(kind: Kind, parameter: str = "") -> Target:
    """Declare all resources of a kind in `namespaceId`, with an optional name for ``Target.search``."""

    def read(call: Call, namespace: str | None, name: str | None = None) -> Target:
        found = Target(call.context, call.request, action_of(call.request), kind, namespace_of(namespace))
        found.name = (name or "").strip()
        return found

    return composed(read, NAMESPACE_ID_INPUT, *([Input(parameter, "The name, or a part of it.")] if parameter else []))


def read_json[T](name: str, text: str | bytes, type: type[T]) -> T:
    """Return the value of a parameter that is JSON."""
    try:
        return msgspec.json.decode(text, type=type)
    except DECODING_ERRORS as error:
        raise Refused(Reason.INVALID, f"parameter `{name}` is invalid: {add_hint(error, text)}") from None


def read_tags(text: str) -> list[str]:
    """Return the tags in a JSON array, or in a text with commas."""
    if len(text) > AI_LIST_CHARACTERS_MAX:
        raise Refused(Reason.INVALID, f"a list may have {AI_LIST_CHARACTERS_MAX} characters, got {len(text)}")
    tags = read_json("bizTags", text, list[str]) if text.lstrip().startswith("[") else text.split(",")
    return [each.strip() for each in tags if each.strip()]


def search_mode(default: str) -> bool:
    """Declare whether a list wants the whole name."""

    def read(call: Call, text: str | None) -> bool:
        if (mode := (text or default).lower()) not in ("accurate", "blur"):
            raise Refused(Reason.INVALID, "Request parameter `search` should be `accurate` or `blur`.")
        return mode == "accurate"

    return composed(read, Input("search", f"blur: a part of the name; accurate: all of it (default: {default})."))


IS_EXACT: Final = search_mode("blur")
VERSION: Final = text("version", "Name of the version.", strip=True)
SEEN_LATEST: Final = text("seenLatest", "Change it only if this is still its latest version.")
REQUIRED_VERSION: Final = text("version", "Name of the version.", strip=True, required=ALWAYS)
LABEL: Final = text("label", "A label of the version. It counts if there is no `version`.", strip=True)
MESSAGE: Final = text("commitMsg", "Message about the changes in this version.")


class Paged(Parameters):
    """Base of the parameters of lists."""

    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE

    def cut[T](self, items: Sequence[T], show: Callable[[T], object]) -> Page:
        """Return the requested page, with ``show(item)`` for its items."""
        size = min(self.page_size, AI_PAGE_SIZE_MAX)
        chosen = items[(self.page_no - 1) * size : self.page_no * size]
        return page([show(each) for each in chosen], len(items), self.page_no, size)

    async def stream[T](self, call: Call, items: Sequence[T], show: Callable[[T], object]) -> Deferred:
        """Answer with the requested page item by item, because the items may be large."""
        chosen: list[T] = []
        empty = msgspec.structs.replace(self.cut(items, chosen.append), page_items=[])

        async def parts() -> AsyncGenerator[bytes]:
            for each in chosen:
                yield to_json([show(each)])

        before, _, after = success(empty).partition(b"[]")
        return await call.stream_list(parts(), (before, after))


def read_words(call: Call, name: str, first: str | None) -> list[str]:
    """Return the words in all values of a parameter."""
    values = (first or "", *(value for each, value in call.request.repeated if each == name))
    return list(dict.fromkeys(word for each in values for word in read_tags(each)))


def words(name: str, meaning: str) -> list[str]:
    """Declare a list of words."""
    meaning += " Repeat the parameter, or separate several with commas."
    return composed(lambda call, first: read_words(call, name, first), Input(name, meaning))


def _read_query(call: Call, text: str | None) -> list[str]:
    if len(text or "") > AI_QUERY_CHARACTERS_MAX:
        raise Refused(Reason.INVALID, f"parameter `query` may have {AI_QUERY_CHARACTERS_MAX} characters")
    return (text or "").lower().split()


QUERY: Final[list[str]] = composed(
    _read_query, Input("query", "Words that must all be in the name, description or tags.", also=("keyword",))
)
TAGS: Final = words("tagsAll", "Tags that a result must have.")


def matches(resource: Resource, query: list[str], tags: list[str]) -> bool:
    """Return whether applications get a resource, and it has these words and tags."""
    text = " ".join((resource.name, description_of(resource), *resource.tags)).lower()
    is_served = resource.is_enabled and resource.latest is not None
    return is_served and all(each in resource.tags for each in tags) and all(each in text for each in query)


class Searched(Paged):
    """Base of the parameters of the searches for applications."""

    query: list[str] = QUERY
    tags: list[str] = TAGS

    def accepts(self, resource: Resource) -> bool:
        """Return whether a resource matches. For ``Target.search``."""
        return matches(resource, self.query, self.tags)


def check_latest(resource: Resource, seen: str) -> None:
    """Raise ``Outdated`` if the caller has named a version in ``SEEN_LATEST`` that is no longer the latest."""
    if seen and (resource.latest is None or resource.latest.name != seen):
        raise Outdated(f"nothing was changed, because {seen} is no longer the latest version of {resource.name}")
