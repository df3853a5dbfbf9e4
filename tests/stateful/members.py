"""Three members in one event loop with a stopped clock. At most one of them has a fault."""

import dataclasses
import select
import threading
from contextlib import ExitStack, asynccontextmanager
from http.client import HTTPConnection
from math import inf
from random import Random
from typing import NamedTuple
from unittest.mock import patch

import msgspec
import trio
from msgspec.structs import replace

from nacos_core.consensus.raft.pending_writes import WRITE_WAIT_SECONDS
from nacos_core.formats.keys import key_process
from nacos_core.formats.keys.messages import LENGTH_BYTES
from nacos_core.node.background import Background
from nacos_core.node.embedded_cluster import cluster_settings
from nacos_core.server import key_reader
from nacos_core.testing import clock
from nacos_core.testing.clock import wait_until_idle
from nacos_core.testing.cluster import RunningCluster
from simulation.nodes.scheduling import Pause, _Pauses, current_pause
from stateful.network import Links, Network
from support.accounts import ADMINISTRATOR_PASSWORD
from support.node_thread import keep_log

NUMBERS = (0, 1, 2)
SILENCE_SECONDS = 6
"""A client gives up after this time."""
_HEARTBEAT_SECONDS = 1
_ELECTION_SECONDS = 2
_SKIP_MS = 500
"""A stop at each timer would take several times as long."""
_SETTLE_SECONDS = 60


async def run_at_once(work, *arguments, **options):
    """Stand in for a worker thread, which could end at any later step."""
    await trio.lowlevel.checkpoint()
    return work(*arguments)


async def _read_keys_at_once(process, request):
    """Stand in for the process that reads keys."""
    question = msgspec.msgpack.decode(request[LENGTH_BYTES:], type=key_process._AnyQuestion)
    return await run_at_once(key_process._encode_answer, question)


async def _pause(seconds):
    """Stand in for the short waits in real time. Each one would cost a thread."""
    await trio.sleep(_HEARTBEAT_SECONDS)


class Fault(NamedTuple):
    kind: str
    """`cut`: it loses its peers. `pause`: its process stops. `lag`: it reads the messages of its peers late."""
    number: int


class Strike(NamedTuple):
    """A fault that begins during the next write."""

    kind: str
    turns_count: int
    """Turns of the event loop between the arrival of the request and the fault."""
    hits_leader: bool
    """Otherwise it hits the member that gets the request."""


class Members(RunningCluster):
    """Context manager that `Site` uses as it does a `NodeThread`. Its `node` is the leader of the sound members."""

    def __init__(self, seed, history_count=10):
        settings = cluster_settings(
            len(NUMBERS),
            election_timeout_ms=_ELECTION_SECONDS * 1000,
            heartbeat_ms=_HEARTBEAT_SECONDS * 1000,
            auth=True,
            admin_password=ADMINISTRATOR_PASSWORD,
        )
        settings = [dataclasses.replace(each, threads=1, config_history_count=history_count) for each in settings]
        super().__init__(settings, stopped_clock=True)
        self._links = Links()
        self.fault = self.strike = None
        self.is_writing = False
        """The model expects an unknown outcome, so a strike may come."""
        self.troubles_count = 0
        """Of the requests that a fault may have disturbed."""
        self.leader_number = 0
        self._chance = Random(seed)
        self._pauses = [Pause(self._chance) for _ in NUMBERS]
        self._paused_seconds, self._paused_at = [0.0 for _ in NUMBERS], 0.0
        self._log_lines = []
        self._turn = threading.Lock()

    def __enter__(self):
        def wait_and_respond(connection, respond=HTTPConnection.getresponse):
            if connection._method == "GET" and self.fault == ("pause", self._ports.index(connection.port)):
                self.troubles_count += 1
                raise TimeoutError("timed out")
            with self._turn:
                self.run(self._await_answer(connection.sock, connection.port))
            return respond(connection)

        def strike_and_request(connection, method, url, *arguments, request=HTTPConnection.request, **options):
            def send():
                request(connection, method, url, *arguments, **options)

            if self.strike and self.is_writing and method != "GET" and "/login" not in url:
                self.run(self._strike(send, self._ports.index(connection.port)))
            else:
                send()

        with ExitStack() as stack:
            # The clock would wait for a question of a member that is paused, or whose write needs a timeout.
            stack.enter_context(patch.object(clock, "ASKING_COUNT", trio.lowlevel.RunVar("nobody_asks", 0)))
            stack.enter_context(patch.object(key_reader, "_exchange", _read_keys_at_once))
            stack.enter_context(patch.object(HTTPConnection, "getresponse", wait_and_respond))
            stack.enter_context(patch.object(HTTPConnection, "request", strike_and_request))
            self._background = Background(self._open, clock=self.clock)
            stack.callback(self._background.stop)
            stack.callback(lambda: self.run(self._end_fault()))  # a paused task could not end
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._stack.close()

    @asynccontextmanager
    async def _open(self):
        keep_log(self._log_lines)
        trio.lowlevel.add_instrument(_Pauses())
        async with self.open():
            yield self

    def _runtime_of(self, number):
        """The task of the member calls this, so all its tasks inherit the pause."""
        current_pause.set(self._pauses[number])
        return replace(
            super()._runtime_of(number),
            network=Network(self._links, number),
            traffic=None,
            pause=_pause,
            run_in_thread=run_at_once,
            random_bytes=self._chance.randbytes,
            skipped_seconds=lambda: self.clock.current_time() - self._paused_seconds[number],
        )

    def run(self, work):
        return self._background.wait_for(work)

    @property
    def node(self):
        return self.nodes[self.leader_number]

    @property
    def port(self):
        return self._ports[self.leader_number]

    @property
    def address(self):
        return self.addresses[self.leader_number]

    @property
    def errors(self):
        return "".join(self._log_lines)

    def find_port(self, number):
        return self._ports[number]

    async def list_digests(self):
        return [node.state_machine.freeze().digests() for node in self.nodes.nodes]

    # --- time

    def advance(self, *, seconds, steps_count_max):
        """Let time pass. No heartbeat is sent during a long skip, so the members may elect another leader."""
        self.run(self._advance(seconds))

    async def _advance(self, seconds):
        if seconds > 2 * SILENCE_SECONDS:
            if self.fault and self.fault.kind == "lag":  # it could become the leader
                await self._end_fault()
            await self.clock.pass_time(seconds, 1)
            await self.settle()
            seconds = _HEARTBEAT_SECONDS
        await self.clock.pass_time(seconds, max(round(seconds / _HEARTBEAT_SECONDS), 1))
        await self.settle()

    async def decide_writes(self):
        """Wait until no write of a sound member is pending. A write that is not applied by then must never be."""
        await self.settle()
        await self._advance(WRITE_WAIT_SECONDS)

    async def settle(self):
        assert await self._skip_until(self._is_settled, _SETTLE_SECONDS), "the sound members do not agree"

    async def _skip_until(self, is_done, seconds):
        """Skip time whenever all tasks wait. Return False if `seconds` have passed in vain."""
        await wait_until_idle()
        for _ in range(seconds * 1000 // _SKIP_MS):
            if is_done():
                return True
            self.clock.skip(_SKIP_MS)
            await wait_until_idle()
        return is_done()

    def _is_settled(self):
        """Return whether the sound members have one leader, and have applied its whole log."""
        sound = {it: self.nodes[it] for it in NUMBERS if not self.fault or it != self.fault.number}
        leaders = [number for number, node in sound.items() if node.raft.is_leader]
        if len(leaders) != 1 or not (self.fault or super()._is_settled()):
            return False
        (self.leader_number,) = leaders
        raft = self.node.raft
        return all(
            (node.raft.leader_id, node.raft.last_applied) == (raft.leader_id, raft.last_log_index)
            for node in sound.values()
        )

    async def _await_answer(self, socket, port):
        """Skip the time in which a member lets a client wait."""
        if self.fault and (port == self._ports[self.fault.number] or not self._is_settled()):
            self.troubles_count += 1
        if not await self._skip_until(lambda: select.select([socket], [], [], 0)[0], SILENCE_SECONDS):
            raise TimeoutError("timed out")

    # --- faults

    async def disturb(self, fault):
        """Begin a fault, and wait until the other members have a leader. The member itself may not know yet."""
        self._begin(fault)
        await self.settle()

    async def heal(self):
        await self._end_fault()
        await self._advance(WRITE_WAIT_SECONDS + _HEARTBEAT_SECONDS)

    async def restart_member(self, number):
        await self.kill(number)
        await self.nodes.start(number)
        await self.settle()

    def _begin(self, fault):
        assert self.fault is None
        self.fault, self.strike = fault, None
        if fault.kind == "cut":
            self._links.separate([frozenset({fault.number})])
        elif fault.kind == "pause":
            self._pauses[fault.number].ends_at, self._paused_at = inf, trio.current_time()
        else:
            self._links.lagging_number = fault.number

    async def _end_fault(self):
        if self.fault and self.fault.kind == "pause":
            self._paused_seconds[self.fault.number] += trio.current_time() - self._paused_at
        self.fault = self.strike = self._links.lagging_number = None
        self._links.separate([])
        for pause in self._pauses:
            pause.abandon()

    async def _strike(self, send, number):
        """Send a request from within the event loop, so that the fault can begin at any of its stages."""
        strike, self.strike = self.strike, None
        await wait_until_idle()
        send()
        for _ in range(strike.turns_count):
            await trio.lowlevel.checkpoint()
        self._begin(Fault(strike.kind, self.leader_number if strike.hits_leader else number))
        self.troubles_count += 1
