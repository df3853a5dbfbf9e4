"""Declarations of request parameters.

A handler takes a struct, a subclass of ``Parameters``. The default value of each field is a declaration, made by one of
the functions below, and its type is the one that this function returns::

    class ListServices(Parameters):
        namespace: str = text("namespaceId", "Namespace id (default: public).")
        page_no: int = whole_number("pageNo", "Page number, from 1.", default=1)

The declaration holds everything about the parameter: its names in the API versions, its meaning for the API document,
its conversion and its default. A ``Plan`` binds the declarations to the names of one version. Fields are read in their
order, so the first one that is wrong decides the response.
"""

from collections.abc import Callable, Iterable, Mapping
from functools import cache, lru_cache
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple, cast

import msgspec

from nacos_core import _core
from nacos_core._core import HttpRequest
from nacos_core.server import sizes
from nacos_core.server.response_styles import InvalidFlag, MissingParameter

if TYPE_CHECKING:
    from nacos_core.server.call import Call

type Texts = Mapping[Any, str]
"""The texts of a request by the keys of the inputs."""
type Read = Callable[[Call, Texts], object]
type Type = Literal["string", "integer", "number", "boolean", "json"]

ALWAYS: Final = (1, 2, 3)
"""Value of ``required`` for parameters that every version of the API requires."""
_SELECTIONS_COUNT_MAX: Final = 16


class Input:
    """One parameter or header as it is on the wire.

    Args:
        name: its name in version 3, and in the others unless ``v1`` or ``v2`` differ.
        also: other names for it in the same version; the first one that is not empty counts.
        required: the API versions that require it.
        versions: the API versions that know it.
        header: a header that may carry it instead, and then counts; without a ``name`` it is only a header.
        in_query: it is always in the query, because the body of its requests may be something else than a form.
        is_document: only the size of the request limits it, so its handler must not decode or split it.
    """

    __slots__ = (
        "_v1", "_v2", "also", "header", "in_query", "is_document", "meaning", "name", "required", "type", "versions",
    )  # fmt: skip

    def __init__(
        self,
        name: str,
        meaning: str,
        type: Type = "string",
        *,
        v1: str = "",
        v2: str = "",
        also: tuple[str, ...] = (),
        required: tuple[int, ...] = (),
        versions: tuple[int, ...] = ALWAYS,
        header: str = "",
        in_query: bool = False,
        is_document: bool = False,
    ) -> None:
        self.name = name
        self.meaning = meaning
        self.type: Type = type
        self._v1 = v1 or name
        self._v2 = v2 or name
        self.also = also
        self.required = required
        self.versions = versions
        self.header = header
        self.in_query = in_query
        self.is_document = is_document

    def name_in(self, version: int) -> str:
        """Return its name in a version of the API."""
        return (self._v1, self._v2, self.name)[version - 1]

    def names_in(self, version: int) -> tuple[str, ...]:
        """Return all its names in a version; none if that does not know it."""
        return (self.name_in(version), *self.also) if self.name and version in self.versions else ()

    def key_in(self, version: int) -> object:
        """Return the key of its text: its name in a version, or itself if it has none there."""
        return self.name_in(version) if self.names_in(version) else self

    def foreign_names(self, version: int, taken: Iterable[str]) -> tuple[str, ...]:
        """Return its names in other versions, which requests may use as well, without those that are ``taken``.

        If a ``namespaceId`` was ignored, for example, version 1 would write into the default namespace.
        """
        if self._v1 == self._v2 == self.name:
            return ()
        return tuple(name for name in dict.fromkeys((self._v1, self._v2, self.name)) if name not in taken)


class Body:
    """A body that a request may have instead of a form.

    Args:
        schema: type of its JSON; None for an uploaded file.
        is_bulk: its JSON is a long list, and may have more values than that of other requests.
    """

    __slots__ = ("is_bulk", "schema")

    def __init__(self, schema: Any = None, *, is_bulk: bool = False) -> None:
        self.schema = schema
        self.is_bulk = is_bulk


class Declaration:
    """How one field of a struct is read from a request.

    Args:
        bind: returns the function that reads the value in a version.
        default: value for requests without any of the inputs. If there is none, the function is called for them, too.
    """

    __slots__ = ("bind", "body", "default", "inputs")

    def __init__(
        self, bind: Callable[[int], Read], *inputs: Input, default: object = msgspec.UNSET, body: Body | None = None
    ) -> None:
        self.bind = bind
        self.inputs = inputs
        self.default = default
        self.body = body

    def optional_keys(self, version: int) -> list[object] | None:
        """Return the keys of the inputs, or None if the value must be read even if the request has none of them."""
        if self.default is msgspec.UNSET or any(version in each.required for each in self.inputs):
            return None
        return [each.key_in(version) for each in self.inputs]


class Parameters(msgspec.Struct):
    """Base of the structs that handlers take."""


def declarations(parameters: type[Parameters]) -> tuple[Declaration, ...]:
    """Return the declarations of the fields of a struct, in their order."""
    return cast("tuple[Declaration, ...]", parameters.__struct_defaults__)


class _Selection(msgspec.Struct, frozen=True):
    """The work for requests that have one set of parameters."""

    reads: list[tuple[int, Read]]
    """The fields that do not keep their default, by position."""
    limited: list[object]
    """Keys of the inputs that are no documents."""


class _Source(NamedTuple):
    """An input that may also come under another name, or in a header."""

    key: object
    header: str
    names: tuple[str, ...]


def _list_sources(inputs: list[Input], version: int) -> list[_Source]:
    taken = {name for input in inputs for name in input.names_in(version)}
    sources = []
    for input in inputs:
        names = (*input.names_in(version), *input.foreign_names(version, taken))
        if input.header or len(names) > 1:
            sources.append(_Source(input.key_in(version), input.header.lower(), names))
    return sources


class Plan:
    """The way to read a struct from requests to one version of the API.

    It is fast for most requests: they have few of the parameters, the same as earlier requests, and under their names
    in that version.
    """

    def __init__(self, parameters: type[Parameters], version: int) -> None:
        declared = declarations(parameters)
        inputs = [input for each in declared for input in each.inputs if version in input.versions]
        self._parameters = parameters
        self._inputs = {input.key_in(version): input for input in inputs}
        self._bodies = [each.body for each in declared if each.body is not None and each.body.schema is not None]
        self._fields = [(each.bind(version), each.optional_keys(version)) for each in declared]
        self._defaults = [each.default for each in declared]
        self._keys = frozenset(self._inputs)
        self._selection = lru_cache(_SELECTIONS_COUNT_MAX)(self._select)
        self._sources = _list_sources(inputs, version)
        self._other_names = {name for key, _, names in self._sources for name in names if name != key}
        self._headers = {header for _, header, _ in self._sources if header}

    def read(self, call: Call) -> Parameters:
        """Return the struct; raise the error of the first parameter that is wrong."""
        texts = self._texts(call.request)
        selection = self._selection(self._keys.intersection(texts))
        for each in self._bodies:
            sizes.check_json("The body", call.request.body, is_bulk=each.is_bulk)
        for key in selection.limited:
            if len(texts[key]) > sizes.SHORT_CHARACTERS_MAX:
                self._check_size(key, texts[key])
        values = self._defaults.copy()
        for position, read in selection.reads:
            values[position] = read(call, texts)
        return self._parameters(*values)

    def _select(self, given: frozenset[object]) -> _Selection:
        reads = [
            (position, read)
            for position, (read, keys) in enumerate(self._fields)
            if keys is None or not given.isdisjoint(keys)
        ]
        return _Selection(reads, [key for key, input in self._inputs.items() if key in given and not input.is_document])

    def _check_size(self, key: object, text: str) -> None:
        input = self._inputs[key]
        subject = f"Parameter '{key if isinstance(key, str) else input.name}'"
        if input.type == "json":
            sizes.check_json(subject, text.encode(), is_bulk=True)
        else:
            sizes.check_text(subject, text)

    def _texts(self, request: HttpRequest) -> Texts:
        parameters, headers = request.parameters, request.headers
        if parameters.keys().isdisjoint(self._other_names) and headers.keys().isdisjoint(self._headers):
            return parameters
        texts: dict[Any, str] = dict(parameters)
        for key, header, names in self._sources:
            found = [text for text in (headers.get(header), *map(parameters.get, names)) if text is not None]
            if found:
                texts[key] = next(filter(None, found), "")
        return texts


plan: Final = cache(Plan)
"""Returns the plan of a struct and a version, which all routes of that version share."""


# --- kinds of parameters


def converted[T](input: Input, convert: Callable[[str, str], T], default: T, *, missing: str = "") -> T:
    """Declare a parameter whose text is converted; an empty text is like none.

    Args:
        convert: takes the name in the version of the request and the text.
        missing: text of the error if it is required and missing, where Nacos has one of its own.
    """

    def bind(version: int) -> Read:
        key, name, is_required = input.key_in(version), input.name_in(version), version in input.required

        def read(call: Call, texts: Texts) -> object:
            text = texts.get(key)
            if text:
                return convert(name, text)
            if is_required:
                raise MissingParameter(name, missing)
            return default

        return read

    return cast("T", Declaration(bind, input, default=default))


def composed[T](
    convert: Callable[..., T],
    *inputs: Input,
    default: T | msgspec.UnsetType = msgspec.UNSET,
    body: Body | None = None,
) -> T:
    """Declare a value that is made of several parameters, or needs the request.

    Args:
        convert: takes the call, and the text of each input or None.
        default: value for requests without any of the inputs. If there is none, ``convert`` handles them as well.
        body: of requests that may carry the value as something else than parameters.
    """

    def bind(version: int) -> Read:
        keys = [each.key_in(version) for each in inputs]
        return lambda call, texts: convert(call, *map(texts.get, keys))

    return cast("T", Declaration(bind, *inputs, default=default, body=body))


def text(
    name: str,
    meaning: str,
    *,
    default: str = "",
    strip: bool = False,
    v1: str = "",
    v2: str = "",
    also: tuple[str, ...] = (),
    required: tuple[int, ...] = (),
    header: str = "",
) -> str:
    """Declare a text; an empty one is like none."""
    input = Input(name, meaning, v1=v1, v2=v2, also=also, required=required, header=header)
    return converted(input, _strip if strip else _keep, default)


def document(name: str, meaning: str, *, required: tuple[int, ...] = ()) -> str:
    """Declare a text that may be as long as the request."""
    return converted(Input(name, meaning, required=required, is_document=True), _keep, "")


def json_text(name: str, meaning: str) -> str:
    """Declare JSON that the handler decodes."""
    return converted(Input(name, meaning, "json"), _keep, "")


def optional_text(input: Input, *, missing: str = "") -> str | None:
    """Declare a text that may be missing (None) or empty, which is not the same. If required, it may still be empty."""

    def bind(version: int) -> Read:
        key, name, is_required = input.key_in(version), input.name_in(version), version in input.required

        def read(call: Call, texts: Texts) -> str | None:
            text = texts.get(key)
            if text is None and is_required:
                raise MissingParameter(name, missing)
            return text

        return read

    return cast("str | None", Declaration(bind, input, default=None))


def given_text(
    name: str, meaning: str, *, v1: str = "", v2: str = "", required: tuple[int, ...] = ALWAYS, missing: str = ""
) -> str:
    """Declare a text that must be sent but may be empty."""
    return cast("str", optional_text(Input(name, meaning, v1=v1, v2=v2, required=required), missing=missing))


def flag(name: str, meaning: str, *, default: bool = False, required: tuple[int, ...] = ()) -> bool:
    """Declare a flag: true, false, or another word that clients use for them."""
    return converted(Input(name, meaning, "boolean", required=required), read_flag, default)


def optional_flag(name: str, meaning: str, *, also: tuple[str, ...] = ()) -> bool | None:
    """Declare a flag that may be missing."""
    return converted(Input(name, meaning, "boolean", also=also), read_flag, None)


def lenient_flag(name: str, meaning: str, *, default: bool = False) -> bool:
    """Declare a flag that is only changed by the opposite of its default: everything else is ignored."""
    opposite = str(not default).lower()
    return converted(Input(name, meaning, "boolean"), lambda _, text: default is (text.lower() != opposite), default)


def _keep(name: str, text: str) -> str:
    return text


def _strip(name: str, text: str) -> str:
    return text.strip()


def read_flag(name: str, text: str) -> bool:
    value = _core.read_flag(text)
    if value is None:
        raise InvalidFlag(name)
    return value


OTHER_NAMESPACE_NAMES: Final = ("tenant", "namespace")
"""Names in the API of configurations and in clients. If they were ignored, a write would go to ``public``."""
NAMESPACE_ID_INPUT: Final = Input("namespaceId", "Namespace id (default: public).", also=OTHER_NAMESPACE_NAMES)
