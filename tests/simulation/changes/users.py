"""People who log in and send HTTP requests to any member."""

from collections.abc import Awaitable, Callable
from typing import Any, Final, NamedTuple

import msgspec
import trio

from simulation.conditions import SERVE_SECONDS, STEP_SECONDS
from simulation.invariants import Violation
from simulation.nodes.calls import Calls
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.http import Method, send_request
from simulation.nodes.machine import Process

CONFIG_PATH: Final = "/nacos/v3/admin/cs/config"
GROUP: Final = "DEFAULT_GROUP"
PASSWORD: Final = "the password of a simulated user"
ROLE: Final = "writers"
_AUTH_PATH: Final = "/nacos/v3/auth"


class Answer(NamedTuple):
    """The result of a request."""

    status: int = 0
    """0: there was no response."""
    data: Any = None
    """The data of a success, or the text of a failure."""

    @property
    def is_done(self) -> bool:
        """Whether the request has certainly succeeded."""
        return 200 <= self.status < 300

    @property
    def is_refused(self) -> bool:
        """Whether the request has certainly changed nothing."""
        return 400 <= self.status < 500


class User:
    """A person with random numbers of their own."""

    def __init__(self, name: str, cluster: NodesCluster, calls: Calls) -> None:
        self.name = name
        self.rng = cluster.timeline.rng(f"user {name}")
        self._cluster = cluster
        self._calls = calls
        self._login: dict[str, str] = {}

    def new_content(self) -> str:
        """Return a content that no other request has."""
        return str(self._calls.next_number())

    async def work(self, action: Callable[[], Awaitable[None]], pause_seconds: float, until: trio.Event) -> None:
        """Repeat an action at random intervals."""
        while not until.is_set():
            await action()
            await trio.sleep(self.rng.expovariate(1 / pause_seconds))

    async def send(self, method: Method, path: str, json: str = "", **fields: object) -> Answer:
        """Send a request once, to a random member."""
        processes = self._cluster.running()
        return await self._send_to(self.rng.choice(processes) if processes else None, method, path, json, fields)

    async def insist(self, method: Method, path: str, json: str = "", **fields: object) -> Any:
        """Repeat a request at the leader until it succeeds, and return its data. It is for times without faults."""
        end, may_be_done = trio.current_time() + SERVE_SECONDS, False
        while True:
            answer = await self._send_to(self._cluster.leader(), method, path, json, fields)
            if answer.is_done or (answer.is_refused and may_be_done):
                return answer.data
            if trio.current_time() >= end:
                raise Violation("Heals", f"{method} {path} of {self.name} does not succeed without faults: {answer}")
            may_be_done = may_be_done or not (answer.is_refused or method == "GET")
            await trio.sleep(STEP_SECONDS)

    async def add_writers(self, users: list[User]) -> None:
        """Create users who may read and write everything, and log them in."""
        for user in users:
            await self.insist("POST", f"{_AUTH_PATH}/user", username=user.name, password=PASSWORD)
            await self.insist("POST", f"{_AUTH_PATH}/role", role=ROLE, username=user.name)
            await user.log_in()
        await self.insist("POST", f"{_AUTH_PATH}/permission", role=ROLE, resource="*:*:*", action="rw")

    async def log_in(self) -> None:
        """Get a token for all further requests."""
        token = await self.insist("POST", f"{_AUTH_PATH}/user/login", username=self.name, password=PASSWORD)
        self._login = {"accessToken": token["accessToken"]}

    async def _send_to(
        self, process: Process | None, method: Method, path: str, json: str, fields: dict[str, object]
    ) -> Answer:
        if process is None:
            await trio.lowlevel.checkpoint()
            return Answer()
        texts = {name: str(value) for name, value in fields.items()}
        response = await send_request(process, method, path, texts | self._login, json=json)
        answer = Answer() if response is None else Answer(response.status, response.body)
        if answer.is_done:
            self._calls.answered_count += 1
            body = msgspec.json.decode(answer.data)
            return answer._replace(data=body.get("data", body))
        if answer.is_refused:
            self._calls.refused_count += 1
        else:
            self._calls.unknown_count += 1
        return answer
