"""Members whose names lead nowhere or to other nodes: the address book, its file, and the Kubernetes API."""

import json
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest
import trio

from nacos_core.consensus.membership.address_driver import ADDRESSES_FILE, SAVED_AGE_MS_MAX, AddressKeeper
from nacos_core.consensus.membership.lookout_driver import Lookout
from nacos_core.consensus.membership.requests import Introduction
from nacos_core.consensus.peers.address_book import HOSTS_COUNT_MAX, AddressBook
from nacos_core.consensus.peers.addresses import PeerAddress, parse_member
from nacos_core.container import kubernetes
from nacos_core.errors import PeerUnreachable
from nacos_core.system.storage import MemoryFiles
from support.peers import MemoryNetwork, PeerNode, Question, connected, until

if TYPE_CHECKING:
    from nacos_core.consensus.peers.network import Connection

pytestmark = pytest.mark.usefixtures("autojump_clock")

IP = "10.0.0.7"


class Routed(MemoryNetwork):
    """A network in which some hosts lead to other ones, or to no machine at all (None)."""

    def __init__(self, routes: dict[str, str | None]) -> None:
        super().__init__()
        self.routes = routes

    async def dial(self, address: PeerAddress) -> Connection:
        host = self.routes.get(address.host, address.host)
        if host is None:
            await trio.sleep_forever()
        connection = await super().dial(address._replace(host=host))
        return connection._replace(remote=str(address))


def test_book_keeps_two_addresses_of_a_limited_number_of_names() -> None:
    book, changed = AddressBook(), []
    book.listeners.append(changed.append)
    for ip in ("10.0.0.1", "10.0.0.2", "::ffff:10.0.0.3", "10.0.0.2", "0.0.0.0", "name", ""):
        book.note("b", ip)
    for host in ("10.0.0.9", "localhost", ""):
        book.note(host, IP)
    assert (book.entries(), changed) == ({"b": ("10.0.0.2", "10.0.0.3")}, ["b"] * 3)
    for number in range(HOSTS_COUNT_MAX):
        book.note(f"host-{number}", IP)
    assert (len(book.entries()), book.find("b")) == (HOSTS_COUNT_MAX, ())


@pytest.mark.thorough
@pytest.mark.parametrize("stale", [None, "nobody", "a", "c", "stranger"])
async def test_member_is_found_whatever_its_name_leads_to(stale: str | None) -> None:
    network = Routed({"b": stale, IP: "b"})
    a, b, c = (PeerNode(network, name, cluster_id="ours") for name in "abc")
    async with a.running(), b.running(), c.running(), PeerNode(network, "stranger", cluster_id="theirs").running():
        a.dials(b)
        await trio.sleep(0.5)
        assert not a.peers.is_connected("b")
        a.peers.book.note("b", IP)
        await until(lambda: a.peers.is_connected("b"), 0.5)
        assert a.peers.identity_of("b").node_id == "b"
        a.dials()
        await a.peers.call(b.address, Question("which"))
        assert len(b.of("accepted")) == 2, "a single request also reaches the node with this name"


@pytest.mark.thorough
@pytest.mark.parametrize("holder", ["a", "c", "stranger"])
async def test_former_address_of_another_node_is_not_used(holder: str) -> None:
    network = Routed({"b": "nobody", IP: holder})
    a, b, c = (PeerNode(network, name, cluster_id="ours") for name in "abc")
    a.peers.book.note("b", IP)
    async with a.running(), b.running(), c.running(), PeerNode(network, "stranger", cluster_id="theirs").running():
        with pytest.raises(PeerUnreachable, match="b:9849 cannot be reached"):
            await a.peers.call(b.address, Question("which"))
        a.dials(b)
        await trio.sleep(3)
        assert a.events == []
        del network.routes["b"]
        await connected(a, b)


@pytest.mark.parametrize(
    ("content", "found"),
    [
        ({"saved_ms": 1, "ips": {"b": [IP, "10.0.0.8"]}}, (IP, "10.0.0.8")),
        ({"saved_ms": 0, "ips": {"b": [IP]}}, ()),
        ({"saved_ms": 1, "ips": {"b": ["other.example"]}}, ()),
        ("damaged", ()),
    ],
)
async def test_only_recent_and_valid_saved_addresses_count(content: object, found: tuple[str, ...]) -> None:
    files, peers = MemoryFiles(), PeerNode(MemoryNetwork(), "a").peers
    files.replace(ADDRESSES_FILE, json.dumps(content).encode())
    AddressKeeper(peers, files, lambda: SAVED_AGE_MS_MAX + 1, trio.to_thread.run_sync)
    assert peers.book.find("b") == found


@pytest.mark.parametrize(
    ("address", "listed", "is_found"),
    [("x:8848", "x:8848,y:8848", False), ("b:8848", "b:8848,y:8848", True), ("b.example:8848", "a:8848,b:8848", True)],
)
async def test_new_node_ignores_a_stranger_at_a_listed_name(address: str, listed: str, is_found: bool) -> None:
    async def call(*arguments: object, seconds: float) -> Introduction:
        return Introduction("other", address, 9849, listed, 0, None)

    names = ("a:8848", "b:8848")
    own = Introduction("a", "a:8848", 9849, ",".join(names), 0, None)
    contacts = tuple(map(parse_member, names))
    lookout = Lookout(contacts=contacts, listed=names, guest=SimpleNamespace(call=call), introduce=lambda: own)
    assert ("b:8848" in await lookout.ask_all()) == is_found


@pytest.mark.thorough
async def test_pod_without_links_gets_addresses_from_the_api_server(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    pods = [{"hostname": "nacos-1", "addresses": [IP]}, {"addresses": ["10.0.0.8"]}]
    answers = [
        (403, b""),
        (403, b""),
        (200, json.dumps({"items": [{"endpoints": None}, {"endpoints": pods}]}).encode()),
    ]

    async def run_sync(call: Any, *arguments: object, abandon_on_cancel: bool) -> Any:
        return call(*arguments)

    monkeypatch.setattr(trio.to_thread, "run_sync", run_sync)
    monkeypatch.setattr(kubernetes, "_get", lambda path: answers.pop(0))
    book, machine = AddressBook(), SimpleNamespace(state=SimpleNamespace(is_removed=False, configuration=None))
    node = SimpleNamespace(cluster=SimpleNamespace(suggest_address=book.note), raft=SimpleNamespace(machine=machine))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(kubernetes.Pod("prod", "nacos", 0, tmp_path, "members").guide, node)
        await until(book.entries)
        nursery.cancel_scope.cancel()
    assert book.entries() == {"nacos-1.members.prod.svc": (IP,)}
    assert caplog.text.count("needs to list endpointslices") == 1
