"""The control API of ``nacos-core dev``. Tests in any language use it like Python tests use their server object.

Each path below ``/dev`` has the name and the parameters of a method of ``nacos_core.testing.Server``. The parameters
are in the query, in a form, or in a JSON object. The response is JSON; an error is ``{"error": "..."}``.
"""

import logging
from collections.abc import Callable
from functools import partial
from inspect import signature
from itertools import count
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec
import trio

from nacos_core import _core
from nacos_core.common.addresses import host_of
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import NacosCoreError
from nacos_core.server.context import Context
from nacos_core.server.responses import JSON
from nacos_core.server.steps import Step
from nacos_core.settings import is_loopback
from nacos_core.system.supervision import Starter
from nacos_core.testing.faults import Fault
from nacos_core.testing.requests import check_selection
from nacos_core.testing.server import RunningNode
from nacos_core.testing.traffic import Handlers, Traffic

if TYPE_CHECKING:
    from nacos_core._core import HttpRequest, RequestShown

Given: TypeAlias = dict[str, Any]
"""Parameters of a request."""

_logger = logging.getLogger(__name__)

ROOT: Final = "/dev"
OPERATIONS: Final = {
    f"GET {ROOT}": "list these operations",
    f"GET {ROOT}/requests": "return the requests of clients; kind, name and other fields select some of them",
    f"DELETE {ROOT}/requests": "forget all requests",
    f"GET {ROOT}/wait_for": "return the first such request, or wait for it up to timeout_seconds (5); 404: none came",
    f"GET {ROOT}/faults": "return the active faults",
    f"POST {ROOT}/faults/EFFECT": "add a fault; kind and other fields select requests, times limits their number; "
    "effects: refuse, delay (by seconds), reset, cut, wrong_md5, drop_pushes, drop_acknowledgements, expire_tokens, "
    "no_leader",
    f"DELETE {ROOT}/faults": "remove all faults",
    f"DELETE {ROOT}/faults/ID": "remove a fault",
    f"POST {ROOT}/advance": "let time pass for beats, locks and tokens: seconds",
    f"POST {ROOT}/namespace": "return the id of a new namespace, for a test of its own",
    f"POST {ROOT}/reset": "restore the start data, and forget all requests and faults",
}
_EFFECTS: Final = (
    *("refuse", "delay", "reset", "cut", "wrong_md5"),
    *("drop_pushes", "drop_acknowledgements", "expire_tokens", "no_leader"),
)
"""Methods of ``Faults`` that add one."""
_NUMBERS: Final = {"times": int, "seconds": float, "timeout_seconds": float}
"""Parameters that are numbers in Python, but texts in a query."""
_WAITS_COUNT_MAX: Final = 100
_WAIT_SECONDS_MAX: Final = 600.0


class ControlledTraffic(Traffic):
    """Traffic of a node that also answers the requests of the control API. They are not recorded."""

    def __init__(self) -> None:
        super().__init__()
        self.control = Control(self)

    def attach(
        self, context: Context, handlers: Handlers, nursery: Starter, process_events: Callable[[], None]
    ) -> list[Step]:
        """See ``Traffic.attach``."""
        steps = super().attach(context, handlers, nursery, process_events)
        receive = handlers[_core.RequestShown]

        def receive_or_control(event: RequestShown) -> None:
            request = event.request
            if isinstance(request, _core.HttpRequest) and f"{request.path}/".startswith(f"{ROOT}/"):
                nursery.start_soon(answer, request)
            else:
                receive(event)

        async def answer(request: HttpRequest) -> None:
            status, result = await self.control.handle(request)
            body = msgspec.json.encode(result) + b"\n"
            context.hub.connections.reply_http(request.connection, request.call, status, JSON, body)
            process_events()

        handlers[_core.RequestShown] = receive_or_control
        return steps


class Control:
    """Executes the requests of the control API."""

    def __init__(self, traffic: Traffic) -> None:
        self.running: RunningNode | None = None
        """None: the node is still starting."""
        self._traffic = traffic
        self._faults: dict[int, Fault] = {}
        self._numbers = count(1)
        self._waits = trio.CapacityLimiter(_WAITS_COUNT_MAX)

    async def handle(self, request: HttpRequest) -> tuple[int, object]:
        """Return status and result of a request."""
        if request.is_foreign or not _is_this_machine(request.headers.get("host", "")):
            return _fail(403, "web pages of other sites must not control this server")
        if self.running is None:
            return _fail(503, "the server is starting")
        try:
            return 200, await self._run(self.running, request.method, request.path, _read(request))
        except _Unknown as error:
            return _fail(404, str(error))
        except AssertionError as error:  # of wait_for
            return _fail(404, str(error))
        except (NacosCoreError, ValueError, TypeError) as error:
            return _fail(400, str(error))
        except Exception:
            _logger.exception("%s %s failed", request.method, request.path)
            return _fail(500, "unexpected error: see the log of the server")

    async def _run(self, running: RunningNode, method: str, path: str, given: Given) -> object:
        faults = self._traffic.faults
        match (method, *path.removeprefix(ROOT).strip("/").split("/")):
            case "GET", "":
                return OPERATIONS
            case "GET", "requests":
                kind = given.pop("kind", "*")
                check_selection(kind, given)
                return [each for each in self._traffic.requests if each.matches(kind, given)]
            case "DELETE", "requests":
                self._traffic.clear()
            case "GET", "wait_for":
                return await self._wait_for(**given)
            case "GET", "faults":
                active = faults.active
                return [_describe(number, fault) for number, fault in self._faults.items() if fault in active]
            case "POST", "faults", effect if effect in _EFFECTS:
                add = getattr(faults, effect)
                signature(add).bind(**given)  # raises a TypeError that names the parameter
                number, fault = next(self._numbers), add(**given)
                self._faults[number] = fault
                return _describe(number, fault)
            case "DELETE", "faults":
                faults.clear()
            case "DELETE", "faults", number if number.isdecimal() and int(number) in self._faults:
                self._faults.pop(int(number)).remove()
            case "POST", "advance":
                await running.advance(**given)
            case "POST", "namespace":
                return {"namespace": f"test-{next(running.namespace_numbers)}"}
            case "POST", "reset":
                await running.reset()
            case _:
                raise _Unknown(f"there is no {method} {path}: GET {ROOT} lists all operations")
        return {}

    async def _wait_for(self, *, kind: str = "*", timeout_seconds: float = 5.0, **fields: object) -> object:
        if not 0 <= timeout_seconds <= _WAIT_SECONDS_MAX:
            raise ValueError(f"timeout_seconds must be a number from 0 to {_WAIT_SECONDS_MAX:g}")
        wait = partial(self._traffic.wait_for, kind, timeout_seconds=timeout_seconds, **fields)
        return await trio.to_thread.run_sync(wait, abandon_on_cancel=True, limiter=self._waits)


class _Unknown(Exception):
    """There is no such operation or fault."""


def _fail(status: int, message: str) -> tuple[int, object]:
    return status, {"error": message}


def _describe(number: int, fault: Fault) -> object:
    return {"id": number, "effect": fault.effect.name.lower(), "kind": fault.kind, "count": fault.count}


def _read(request: HttpRequest) -> Given:
    """Return the parameters of the query, the form and the JSON body.

    Raises:
        ValueError: the body is not JSON, or a value is not a number.
    """
    given: Given = dict(request.parameters)
    if any(name.startswith("{") for name in given):
        raise ValueError("this is JSON labelled as a form: add the header Content-Type: application/json")
    if request.body:
        try:
            given |= msgspec.json.decode(request.body, type=dict[str, Any])
        except DECODING_ERRORS as error:
            raise ValueError(f"the body is not a JSON object: {error}") from None
    for name, type in _NUMBERS.items():
        if name in given:
            try:
                given[name] = msgspec.convert(given[name], type, strict=False)
            except msgspec.ValidationError:
                raise ValueError(f"{name} must be a number, got {given[name]!r}") from None
    return given


def _is_this_machine(host: str) -> bool:
    """Return whether a browser cannot have found this server under a name of another site (DNS rebinding)."""
    name = host_of(host)
    return name == "localhost" or is_loopback(name)
