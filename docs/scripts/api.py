"""Write docs/reference/api.md from the signatures and docstrings of the public API: run `make api`."""

import ast
import inspect
import re
import textwrap
from annotationlib import Format
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from importlib import import_module
from itertools import pairwise
from pathlib import Path
from pkgutil import iter_modules
from typing import Any, Literal, NamedTuple, TypeAliasType, Unpack, get_args, get_origin

import nacos_core
from nacos_core import _core, results, testing
from nacos_core.client import ServiceName, blocking
from nacos_core.client.administration import terms
from nacos_core.client.administration.backups import Backup
from nacos_core.client.administration.config import Configurations
from nacos_core.client.administration.naming import Services, StoredInstance
from nacos_core.client.administration.webhooks import WebhookSettings
from nacos_core.client.counters import Counters
from nacos_core.client.diagnosis import Finding
from nacos_core.client.parts import LazyPart
from nacos_core.common.objections import ObjectionCode
from nacos_core.common.own_servers import ClientOptions
from nacos_core.domain.backups import Description
from nacos_core.domain.naming.model import ServicePage
from nacos_core.features.locks.state import Lock
from nacos_core.integrations import (
    aiohttp,
    asgi,
    balancing,
    django,
    grpc,
    gunicorn,
    httpx,
    registration,
    requests,
    sqlalchemy,
)
from nacos_core.node import embedded
from nacos_core.results import conversions

PAGE = Path(__file__).parents[1] / "reference" / "api.md"
STUB = Path(nacos_core.__file__).with_name("_core.pyi")
WIDTH = 120

BLOCKS: dict[Any, str] = {
    Iterator: "with",
    AbstractContextManager: "with",
    AsyncIterator: "async with",
    AbstractAsyncContextManager: "async with",
}
"""Statements for functions that return a context manager, by the type in their signature."""


INTERNAL = ("cluster", "hub", "process_events", "pushes", "raft", "standing", "state_machine")
"""Members of a node that only this project uses."""
GRPC_METHODS = (
    *("unary_unary", "unary_stream", "stream_unary", "stream_stream"),
    *("subscribe", "unsubscribe", "get_state", "wait_for_state_change", "channel_ready"),
)
HTTP_METHODS = ("handle_request", "handle_async_request", "close", "aclose", "send")
GRPC_METHODS = (
    *("unary_unary", "unary_stream", "stream_unary", "stream_stream"),
    *("subscribe", "unsubscribe", "get_state", "wait_for_state_change", "channel_ready"),
)
HTTP_METHODS += ("build_connection_pool_key_attributes",)
"""Methods that httpx and requests call."""
SAME_ATTRIBUTES = ("text", *(name for name in nacos_core.Config.__struct_fields__ if name != "content"))
"""Attributes that the configurations of clients and of nodes have in common."""
CONVERTED = {
    conversions.Time: "datetime",
    conversions.OptionalTime: "datetime | None",
    conversions.Times: "dict[str, datetime]",
    conversions.Names: "list[str]",
}


class Entry(NamedTuple):
    """A section of the page.

    ``call`` is the expression that users write for the object, ``hidden`` lists methods that only this package calls.
    """

    title: str
    value: Any
    call: str = ""
    hidden: tuple[str, ...] = ()
    is_created: bool = False
    """Users call the class themselves."""


def list_parts() -> Iterator[Entry]:
    """Yield the parts of the client for administration."""
    for name, part in vars(nacos_core.Client).items():
        if isinstance(part, LazyPart):
            yield Entry(f"client.{name}", getattr(import_module(part._module), part._name), f"client.{name}")


def list_results() -> Iterator[Entry]:
    """Yield the types that those parts return, with the types of their fields."""
    modules = [import_module(f"{results.__name__}.{each.name}") for each in iter_modules(results.__path__)]
    modules.remove(conversions)
    known = {name: each for module in modules for name, each in vars(module).items() if inspect.isclass(each)}
    known = {name: each for name, each in known.items() if each.__module__.startswith("nacos_core.")}  # not `Any`
    known |= {each.__name__: each for each in (Backup, Description, Finding, StoredInstance)}
    parts = [Configurations, Services, *(each.value for each in list_parts())]
    texts = [
        inspect.get_annotations(method, format=Format.STRING)["return"]
        for part in parts
        for name, method in vars(part).items()
        if name[0] != "_"
    ]
    for text in texts:
        for name in re.findall(r"\w+", text):
            if found := known.pop(name, None):
                yield Entry(name, found)
                texts.extend(str(inspect.get_annotations(base, format=Format.STRING)) for base in found.__mro__)


def list_own(part: type) -> tuple[str, ...]:
    """Return the methods that a part for operators adds to that for applications."""
    return tuple(name for name in vars(part) if not hasattr(part.__base__, name))


def list_inherited(part: type) -> tuple[str, ...]:
    """Return its other names."""
    return tuple(name for name in dir(part) if name not in list_own(part))


CHAPTERS: dict[str, tuple[str, tuple[Entry, ...]]] = {
    "Clients": (
        "`connect` is for all programs. `open_client` does the same under trio and asyncio: its client has the same "
        "methods, with `await` before each call, and `async` before `with` and `for`. [client.md](client.md) describes "
        "how clients behave.",
        (
            Entry("connect", nacos_core.connect),
            Entry("BlockingClient", nacos_core.BlockingClient, "client"),
            Entry("client.config", blocking.BlockingConfigClient, "client.config", hidden=list_own(Configurations)),
            Entry("client.naming", blocking.BlockingNamingClient, "client.naming", hidden=list_own(Services)),
            Entry("client.locks", blocking.BlockingLockClient, "client.locks"),
            Entry("LiveSettings", nacos_core.LiveSettings, "settings"),
            Entry("Counters", Counters, "client.counters"),
            Entry("HeldLock", nacos_core.HeldLock, "lock"),
            Entry("Leader", nacos_core.Leader, "leader"),
            Entry("Changes", blocking.Changes, "changes"),
            Entry("open_client", nacos_core.open_client),
            Entry("Client", nacos_core.Client, "client"),
        ),
    ),
    "Integrations": (
        "These names are in `nacos_core.integrations`. See [python.md](python.md).",
        (
            Entry("httpx.ServiceTransport", httpx.ServiceTransport, is_created=True, hidden=HTTP_METHODS),
            Entry("requests.ServiceAdapter", requests.ServiceAdapter, "adapter", is_created=True, hidden=HTTP_METHODS),
            Entry("aiohttp.ServiceMiddleware", aiohttp.ServiceMiddleware, is_created=True),
            Entry("grpc.ServiceChannel", grpc.ServiceChannel, "channel", is_created=True, hidden=GRPC_METHODS),
            Entry(
                "grpc.AsyncServiceChannel", grpc.AsyncServiceChannel, "channel", is_created=True, hidden=GRPC_METHODS
            ),
            Entry("balancing.selecting", balancing.selecting),
            Entry("balancing.Balancer", balancing.Balancer, "balancer", is_created=True),
            Entry("balancing.Call", balancing.Call, "call", hidden=("find", "find_async")),
            Entry("asgi.Registration", asgi.Registration, is_created=True),
            Entry("registration.Registered", registration.Registered, is_created=True),
            Entry("gunicorn.register", gunicorn.register),
            Entry("django.follow", django.follow),
            Entry("sqlalchemy.follow", sqlalchemy.follow),
        ),
    ),
    "Data": (
        "Clients and nodes return the same types. Times are in milliseconds since 1970.",
        (
            Entry("Config", nacos_core.Config),
            Entry("Config of a node", _core.ConfigView, hidden=SAME_ATTRIBUTES),
            Entry("Service", nacos_core.Service),
            Entry("Instance", nacos_core.Instance),
            Entry("ServiceName", ServiceName),
            Entry("ServicePage", ServicePage),
            Entry("Lock", Lock),
        ),
    ),
    "Nodes": (
        "[embedding.md](embedding.md) has examples, [settings.md](settings.md) lists the settings.",
        (
            Entry("open_node", nacos_core.open_node),
            Entry("Node", nacos_core.Node, "node", hidden=INTERNAL),
            Entry("node.config", embedded.ConfigService, "node.config"),
            Entry("node.naming", embedded.Naming, "node.naming", hidden=("close",)),
            Entry("node.locks", embedded.LockService, "node.locks"),
            Entry("open_cluster", nacos_core.open_cluster),
            Entry("EmbeddedCluster", nacos_core.EmbeddedCluster, "cluster", hidden=("start_all",)),
            Entry("BlockingNode", nacos_core.BlockingNode, "node"),
            Entry("BlockingCluster", nacos_core.BlockingCluster, "cluster"),
            Entry("ClientOptions", ClientOptions),
        ),
    ),
    "Servers for tests": (
        "Any thread may use them. `server.config`, `server.naming` and `server.locks` have the methods of a node, but "
        "they block. [testing.md](testing.md) has examples.",
        (
            Entry("testing.server", testing.server),
            Entry("testing.Server", testing.Server, "server"),
            Entry("testing.cluster", testing.cluster),
            Entry("testing.Cluster", testing.Cluster, "cluster"),
            Entry("testing.Faults", testing.Faults, "server.faults", hidden=("take",)),
            Entry("testing.Fault", testing.Fault, "fault"),
            Entry("testing.Request", testing.Request, "request"),
        ),
    ),
    "Administration": (
        "[client.md](client.md#administration) has the rules and the errors that these methods share. "
        "`Items` is an iterator.",
        (
            Entry(
                "client.config for operators",
                blocking.BlockingConfigClient,
                "client.config",
                hidden=list_inherited(Configurations),
            ),
            Entry(
                "client.naming for operators",
                blocking.BlockingNamingClient,
                "client.naming",
                hidden=list_inherited(Services),
            ),
            *list_parts(),
            *(
                Entry(each.__name__, each)
                for each in (terms.Change, terms.OfChange, terms.Terms, terms.Steps, terms.Scope)
            ),
            Entry("WebhookSettings", WebhookSettings),
        ),
    ),
    "Results of administration": (
        "Most of these types are in the modules of `nacos_core.results`. Times are in UTC.",
        tuple(list_results()),
    ),
}


def render() -> str:
    """Return the whole page."""
    lines = [
        "# Python API",
        "",
        *wrap(
            "All names are in `nacos_core`. This page is generated from their documentation in the source, which "
            "`help(nacos_core.connect)` shows as well."
        ),
    ]
    for title, (text, entries) in CHAPTERS.items():
        lines += ["", f"## {title}", "", *wrap(text)]
        for entry in entries:
            lines += ["", f"### {entry.title}", "", *(of_class(entry) if inspect.isclass(entry.value) else of(entry))]
    return "\n".join([*lines, "", "## Errors", "", *errors(), ""])


def of(entry: Entry) -> list[str]:
    """Describe a function."""
    return [*signature(entry.value, entry.title), "", *documentation(entry.value)]


def of_class(entry: Entry) -> list[str]:
    """Describe a class: its attributes, then its methods in the order of the source."""
    bases = [base for base in reversed(entry.value.__mro__) if base.__module__.startswith("nacos_core")]
    lines = of(entry) if entry.is_created else documentation(entry.value)
    by_name: dict[str, str] = {}
    for base in bases:
        by_name |= {name: row for name, row in attributes(base).items() if name not in by_name}
    rows = [row for name, row in by_name.items() if name not in entry.hidden]
    if rows:
        lines += ["", "| Attribute | Type | |", "|---|---|---|", *rows]
    for name in dict.fromkeys(name for base in bases for name in vars(base)):
        method = inspect.getattr_static(entry.value, name)
        if inspect.isfunction(method) and not name.startswith("_") and name not in entry.hidden:
            lines += ["", *signature(method, f"{entry.call}.{name}"), "", *documentation(method)]
    return lines


def attributes(value: type) -> dict[str, str]:
    """Return a row of a table for each attribute and property of a class."""
    rows = {}
    body = class_body(value)
    setup = [
        each for node in body if isinstance(node, ast.FunctionDef) and node.name == "__init__" for each in node.body
    ]
    for node, following in pairwise([*body, *setup, ast.Pass()]):
        text = ""
        match following:
            case ast.Expr(value=ast.Constant(value=str(text))):
                pass
        match node:
            case ast.AnnAssign(target=ast.Name(id=name), annotation=type):
                pass
            case ast.AnnAssign(target=ast.Attribute(attr=name), annotation=type) if text:
                pass
            case ast.Assign(targets=[ast.Attribute(attr=name)]) if text:
                type = ast.Constant("")
            case ast.FunctionDef(name=name, returns=ast.expr() as type, decorator_list=[ast.Name(id="property")]):
                text = (ast.get_docstring(node) or "").partition("\n\n")[0].removeprefix("Return ")
            case _:
                continue
        if not name.startswith("_"):
            type_name = re.sub(r"^LazyPart\[(.*)]", r"\1", spell_out(type, value))
            name, type_name, text = prefer_conversion(value, name, type_name, text)
            type_name = short(type_name).replace(" | ", " or ")
            rows[name] = (
                f"| `{name}` | {type_name and f'`{type_name}`'} | {inline(text)[:1].upper()}{inline(text)[1:]} |"
            )
    return rows


def prefer_conversion(owner: type, name: str, type_name: str, text: str) -> tuple[str, str, str]:
    """Return name, type and description of a field, or those of its conversion."""
    for other_name, conversion in vars(owner).items():
        if isinstance(conversion, conversions.Conversion) and conversion.field == name:
            text = re.sub(r"^(Milliseconds since 1970|In ms)[^.]*\.|,? in (ms|milliseconds since 1970)\b", "", text)
            return other_name, CONVERTED[type(conversion)], re.sub(r"\b0\b", "None", text)
    return name, type_name, text


def spell_out(annotation: ast.expr, owner: type) -> str:
    """Return an annotation, with its texts in the place of a name for them."""
    text = ast.unparse(annotation)
    alias = getattr(inspect.getmodule(owner), text, None)
    alias = alias.__value__ if list_aliases(alias) else alias
    return str(alias) if get_origin(alias) is Literal else text


def class_body(value: type) -> list[ast.stmt]:
    """Return the statements of a class in its source, or in the stub of the extension module."""
    source = STUB.read_text() if value.__module__ == _core.__name__ else inspect.getsource(value)
    classes = (node for node in ast.parse(source).body if isinstance(node, ast.ClassDef))
    return next(node.body for node in classes if node.name == value.__name__)


def list_aliases(annotation: object) -> list[TypeAliasType]:
    """Return the aliases in an annotation. The page shows what they stand for, apart from long lists of codes."""
    if isinstance(annotation, TypeAliasType):
        return [] if annotation is ObjectionCode else [annotation]
    return [alias for each in get_args(annotation) for alias in list_aliases(each)]


class Short:
    """An annotation without the names of modules."""

    def __init__(self, annotation: object) -> None:
        if get_origin(annotation) is Unpack:  # each version of Python spells it differently
            annotation = f"Unpack[{get_args(annotation)[0].__name__}]"
        self._text = short(inspect.formatannotation(annotation))
        for alias in list_aliases(annotation):
            self._text = re.sub(rf"\b{alias.__name__}\b", repr(Short(alias.__value__)), self._text)

    def __repr__(self) -> str:
        return self._text


def signature(function: Callable[..., Any], call: str) -> list[str]:
    """Return a code block with the call of a function, its parameters, and the type of its result."""
    found = inspect.signature(function, annotation_format=Format.FORWARDREF)
    result = function if inspect.isclass(function) else found.return_annotation
    statement = "await " if inspect.iscoroutinefunction(function) and not call.startswith("client.") else ""
    if block := BLOCKS.get(get_origin(result)):
        statement, (result, *_) = f"{block} ", get_args(result)
    parameters = [
        each.replace(annotation=Short(each.annotation)) for name, each in found.parameters.items() if name != "self"
    ]
    text = str(found.replace(parameters=parameters, return_annotation=Short(result))).replace("'", '"')
    lines = [f"{statement}{call}{text}"]
    if len(lines[0]) > WIDTH - 10:
        given, _, returned = text[1:].rpartition(") -> ")
        each_given = re.split(r", (?=\w+:|\*)", given)
        lines = [f"{statement}{call}(", *(f"    {one}," for one in each_given), f") -> {returned}"]
    return ["```", *lines, "```"]


def documentation(value: object) -> list[str]:
    """Return a docstring as Markdown: paragraphs, then a list of arguments and a list of errors."""
    lines: list[str] = []
    for paragraph in docstring(value).split("\n\n"):
        title, _, rest = paragraph.partition("\n")
        if title in ("Args:", "Raises:"):
            items = re.split(r"\n(?! )", textwrap.dedent(rest))
            lines += ["", "Arguments:" if title == "Args:" else "Errors:", ""]
            for item in items:
                names, colon, text = inline(item).partition(":")
                quoted = ", ".join(f"`{name.strip('. ')}`" for name in names.split(","))
                lines += wrap(f"- {quoted}{colon}{text}", indent="  ")
        elif paragraph.startswith("- "):
            items = re.split(r"\n(?=- )", paragraph)
            lines += ["", *(line for item in items for line in wrap(inline(item), indent="  "))]
        else:
            lines += ["", *wrap(inline(paragraph))]
    return lines[1:]


def docstring(value: object) -> str:
    """Return the docstring. That of a class in the extension module is in its stub."""
    if inspect.isclass(value) and value.__module__ == _core.__name__:
        return ast.get_docstring(ast.ClassDef("", [], [], class_body(value), [])) or ""
    return inspect.getdoc(value) or ""


def errors() -> list[str]:
    """Return a table of all public errors."""
    found = [getattr(nacos_core, name) for name in nacos_core.__all__]
    rows = [each for each in found if inspect.isclass(each) and issubclass(each, Exception)]
    return [
        "| Error | Base | Meaning |",
        "|---|---|---|",
        *(
            f"| `{each.__name__}` | {', '.join(f'`{it.__name__}`' for it in each.__bases__)} | "
            f"{inline(inspect.getdoc(each) or '')} |"
            for each in sorted(rows, key=lambda each: each.__name__)
        ),
    ]


def wrap(text: str, indent: str = "") -> list[str]:
    """Break a paragraph into lines."""
    return textwrap.wrap(text, WIDTH, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)


def inline(text: str) -> str:
    """Return a text of a docstring as one line of Markdown."""
    return re.sub(r"\s+", " ", text).replace("``", "`").strip()


def short(annotation: str) -> str:
    """Remove the modules from the names of types."""
    annotation = re.sub(r"ForwardRef\((.*?), owner=.*?>\)", r"\1", annotation)
    return re.sub(r"\b(?:\w+\.)+(?=\w)", "", annotation).translate({ord("'"): None, ord('"'): None})


if __name__ == "__main__":
    PAGE.write_text(render())
