"""The faults, their random sequence, and the operator who repairs the cluster after each."""

import random
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import cycle, islice
from typing import TYPE_CHECKING, Any

from chaos.starvation import STARVED_S, StarvationWatch
from support.cluster_process import ask, is_published, is_ready, is_running, publish
from support.patience import PATIENCE_S
from support.wire import phrases

if TYPE_CHECKING:
    from support.network_namespaces import NamespaceCluster
    from support.node_process import NodeProcess


_ADMIN = "/nacos/v3/admin/core"
SLOW_LINK = "50mbit"
LARGE_BYTES = 5_000_000
RECOVERY_S = 90.0
"""After a long cut, TCP may wait as long again before it sends."""


class BrokenPromise(Exception):
    """The cluster did something that it promises not to do."""


@dataclass(frozen=True)
class Fault:
    kind: str
    seconds: int
    hits_leader: bool
    """Otherwise the victim is the follower with the most clients."""
    is_peer_leader: bool = False
    """Whether the link of a follower breaks to the leader, or to another follower."""


class Operator:
    """Causes faults and repairs them, with the commands of the manual."""

    def __init__(self, cluster: NamespaceCluster, *, allows_overload: bool = False) -> None:
        self._cluster = cluster
        self._allows_overload = allows_overload

    def spread_clients(self, shift: int = 0) -> None:
        """Give each member a share of the connections. They gather at the member that had no fault for longest."""
        nodes = self._cluster.nodes
        targets = islice(cycle(nodes), shift, None)
        connections = {each: node for node in nodes for each in _get(node, "loader/current") or ()}
        for connection, target in zip(sorted(connections), targets, strict=False):
            if connections[connection] is not target:
                move = {"connectionId": connection, "redirectAddress": self._cluster.advertised(target)}
                ask(connections[connection], "POST", f"{_ADMIN}/loader/reloadClient", **move)

    def choose(self, fault: Fault) -> tuple[NodeProcess, NodeProcess, str]:
        """Return the victim, a second member, and a description."""
        leader = self._cluster.leader()
        clients = {node: len(_get(node, "loader/current") or ()) for node in self._cluster.nodes}
        busiest, second, *_ = sorted(set(clients) - {leader}, key=lambda node: (-clients[node], node.host))
        victim, peer = (leader, busiest) if fault.hits_leader else (busiest, leader if fault.is_peer_leader else second)
        roles = {node: f"{'leader' if node is leader else 'follower'} {node.folder.name}" for node in (victim, peer)}
        where = " to ".join(roles.values()) if fault.kind in ("broken-link", "one-way-link") else roles[victim]
        return victim, peer, f"{fault.kind} ({where}, {clients[victim]} connections, {fault.seconds} s)"

    def isolate(self, victim: NodeProcess, _peer: NodeProcess, seconds: int) -> None:
        self._cluster.cut(victim)
        time.sleep(seconds)
        self._cluster.heal()

    def break_link(self, victim: NodeProcess, peer: NodeProcess, seconds: int) -> None:
        with self._cluster.losing(victim, peer), self._cluster.losing(peer, victim):
            time.sleep(seconds)

    def break_one_way(self, victim: NodeProcess, peer: NodeProcess, seconds: int) -> None:
        with self._cluster.losing(victim, peer):
            time.sleep(seconds)

    def pause(self, victim: NodeProcess, _peer: NodeProcess, seconds: int) -> None:
        victim.process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        victim.process.send_signal(signal.SIGCONT)

    def write_on_slow_links(self, victim: NodeProcess, _peer: NodeProcess, seconds: int) -> None:
        leader, term, end = self._cluster.leader(), self._term(), time.monotonic() + seconds
        with StarvationWatch(leader.process.pid) as watch, self._cluster.slowed(SLOW_LINK):
            while time.monotonic() < end:
                content = str(time.monotonic()).ljust(LARGE_BYTES, "x")
                publish(victim, "large", content)  # may take longer than the member waits for the outcome
                if not wait_for(
                    lambda content=content: all(holds(n, "large", content) for n in self._cluster.nodes), 30
                ):
                    raise BrokenPromise("a large write did not reach all members")
        if self._term() == term:
            return
        loss = f"the machine kept the former leader {leader.folder.name} from running for {watch.longest_loss_s:.1f} s"
        if not (self._allows_overload and watch.longest_loss_s > STARVED_S):
            raise BrokenPromise(f"a large write caused an election; {loss}")
        print(f"{'':19}excused an election: {loss}", flush=True)

    def crash(self, victim: NodeProcess, _peer: NodeProcess, seconds: int) -> None:
        victim.kill()
        time.sleep(seconds)
        self._start(victim)

    def restore_old_folder(self, victim: NodeProcess, _peer: NodeProcess, seconds: int) -> None:
        victim.process.send_signal(signal.SIGSTOP)  # like a snapshot of its disk
        time.sleep(0.1)  # until it has stopped, it may rename files
        copy = shutil.copytree(victim.data, victim.folder / "copy")
        victim.process.send_signal(signal.SIGCONT)
        time.sleep(seconds)
        victim.kill()
        shutil.rmtree(victim.data)
        copy.rename(victim.data)
        self._start(victim)

    def empty_folder(self, victim: NodeProcess, _peer: NodeProcess, seconds: int) -> None:
        victim.kill()
        _move_aside(victim)
        time.sleep(seconds)
        self._start(victim)

    def remove(self, victim: NodeProcess, peer: NodeProcess, seconds: int) -> None:
        """Remove a running member. It returns with an empty folder."""
        done = self._command(peer, "remove", victim)
        time.sleep(seconds)
        if done.returncode and self._part(victim, according_to=peer) is not None:
            raise BrokenPromise(f"a healthy cluster refused a removal: {done.stderr.strip()}")
        was_ready = is_ready(victim)
        self.empty_folder(victim, peer, 0)
        if was_ready:
            raise BrokenPromise("a removed member was ready")

    def remove_wrong_member(self, victim: NodeProcess, _peer: NodeProcess, seconds: int) -> None:
        """Crash as many members as the cluster tolerates, then try to remove a live one."""
        others = [node for node in self._cluster.nodes if node is not victim]
        down = [victim, *others[: len(others) // 2 - 1]]
        for node in down:
            node.kill()
        time.sleep(seconds)
        leader = self._cluster.leader()
        wrong = next(node for node in others if node is not leader and node not in down)
        self._command(leader, "remove", wrong)
        is_removed = self._part(wrong, according_to=leader) is None
        for node in down:
            node.launch()
        if is_removed:
            wrong.kill()
            _move_aside(wrong)
            raise BrokenPromise("the removal of a member destroyed the majority")

    def recover(self) -> bool:
        """Wait until all members are ready, vote, and have a new write. Return whether they did so in time."""
        for node in self._cluster.nodes:
            if not is_running(node):
                node.launch()
        return wait_for(self._repair, RECOVERY_S)

    def _repair(self) -> bool:
        nodes = self._cluster.nodes
        if (mark := self._mark()) is None:
            return False
        leader = self._cluster.leader()
        without_vote = [node for node in nodes if self._part(node, according_to=leader) != "voter"]
        for node in without_vote:
            self._command(leader, "add", node)
        return not without_vote and wait_for(
            lambda: all(is_ready(node) and holds(node, mark, mark) for node in nodes), 5
        )

    def _start(self, node: NodeProcess) -> None:
        """Start a member. When it is ready, it must have a write that it has missed."""
        if not (mark := wait_for(self._mark, RECOVERY_S)):
            raise BrokenPromise("the majority accepted no write")
        node.launch()
        wait_for(lambda: is_ready(node) or not is_running(node), PATIENCE_S, pause_s=0.05)
        if is_ready(node) and not holds(node, mark, mark):
            raise BrokenPromise("a member was ready before it had caught up")

    def _mark(self) -> str | None:
        """Write a new configuration whose content is its name. Return the name if a member acknowledges it."""
        mark = f"mark-{time.monotonic_ns()}"
        return mark if any(is_published(publish(node, mark, mark)) for node in self._cluster.nodes) else None

    def _term(self) -> int:
        return max((_get(node, "raft/state") or {}).get("term", 0) for node in self._cluster.nodes)

    def _part(self, node: NodeProcess, according_to: NodeProcess) -> str | None:
        """Return voter or learner; DOWN for a silent member, and None for a node that is no member."""
        members = _get(according_to, "cluster/node/list") or ()
        found = [each for each in members if each["address"] == self._cluster.advertised(node)]
        return next(("DOWN" if each["state"] == "DOWN" else each["extendInfo"]["part"] for each in found), None)

    def _command(self, server: NodeProcess, verb: str, member: NodeProcess) -> subprocess.CompletedProcess[str]:
        address = server.address if server.trust is None else f"https://{server.address}"
        arguments = ["cluster", verb, self._cluster.advertised(member), "--server", address]
        done = subprocess.run(
            [self._cluster.interpreter, "-m", "nacos_core", *arguments],
            env=server.environment,  # with the password and the authority, if any
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
        )
        with (self._cluster.folder / "commands.log").open("a") as log:
            log.write(f"{time.strftime('%X')} {' '.join(arguments)}\n{done.stdout}{done.stderr}")
        return done


KINDS: dict[str, tuple[Callable[[Operator, NodeProcess, NodeProcess, int], None], Sequence[int]]] = {
    "isolation": (Operator.isolate, range(5, 46)),
    "broken-link": (Operator.break_link, range(5, 46)),
    "one-way-link": (Operator.break_one_way, range(5, 46)),
    "pause": (Operator.pause, range(2, 46)),
    "slow-links": (Operator.write_on_slow_links, range(4, 13)),
    "crash": (Operator.crash, range(31)),
    "old-folder": (Operator.restore_old_folder, range(3, 11)),
    "empty-folder": (Operator.empty_folder, range(11)),
    "removal": (Operator.remove, range(18, 31)),
    "wrong-removal": (Operator.remove_wrong_member, range(11)),
}
"""How each fault is caused, and its possible durations in seconds."""


def random_faults(seed: int, kinds: Sequence[str]) -> Iterator[Fault]:
    """Yield faults without end. Each kind occurs once before any is repeated."""
    chance = random.Random(seed)
    while True:
        for kind in chance.sample(kinds, len(kinds)):
            yield Fault(kind, chance.choice(KINDS[kind][1]), chance.random() < 0.5, chance.random() < 0.5)


def holds(node: NodeProcess, data_id: str, content: str) -> bool:
    answer = ask(node, "GET", phrases.V1_CONFIG, dataId=data_id, group=phrases.GROUP)
    return answer is not None and answer.status == 200 and answer.text == content


def _move_aside(node: NodeProcess) -> None:
    """Move the data folder of a stopped member aside. Only the last such folder is kept."""
    aside = node.folder / "data.before"
    shutil.rmtree(aside, ignore_errors=True)
    node.data.rename(aside)


def _get(node: NodeProcess, path: str) -> Any:
    answer = ask(node, "GET", f"{_ADMIN}/{path}")
    return answer.json["data"] if answer is not None and answer.status == 200 else None


def wait_for[Found](find: Callable[[], Found], within_s: float, pause_s: float = 0.5) -> Found:
    """Return the first true result, or the last one after `within_s` seconds."""
    deadline = time.monotonic() + within_s
    while not (found := find()) and time.monotonic() < deadline:
        time.sleep(pause_s)
    return found
