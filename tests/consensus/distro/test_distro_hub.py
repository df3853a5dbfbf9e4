"""Records of the Rust core's hub: each hub understands the bytes of another one and refuses invalid bytes."""

import json

import pytest

from nacos_core._core import Hub

NOW_MS = 1_795_435_036_797
KEY = ("public", "DEFAULT_GROUP", "orders")
ALL_BYTES = 1 << 30
LEAVES = list(range(4096))


def hub(node_id: str, incarnation: int = 1) -> Hub:
    made = Hub(digest_key=b"k" * 16, abilities={}, require_tokens=False)
    made.distro.open(node_id, incarnation)
    return made


def register(into: Hub, *ips: str) -> int:
    publisher = into.naming.open_publisher()
    into.naming.register(publisher, *KEY, json.dumps([{"ip": ip, "port": 80} for ip in ips]).encode(), NOW_MS)
    return publisher


def shown(of: Hub) -> list[str]:
    hosts = json.loads(of.naming.service_info(*KEY, "", False, NOW_MS))["hosts"]
    return sorted(host["ip"] for host in hosts)


def changes(of: Hub) -> bytes:
    batch = of.distro.take_changes(ALL_BYTES)
    assert batch is not None
    return batch


def test_changes_of_one_hub_are_applied_by_another() -> None:
    one, other = hub("a"), hub("b")
    publisher = register(one, "10.0.0.1", "10.0.0.2")
    result = other.distro.apply(changes(one), NOW_MS)
    assert (result.applied, result.older, result.ours) == (1, 0, b"")
    assert one.distro.take_changes(ALL_BYTES) is None
    assert shown(other) == ["10.0.0.1", "10.0.0.2"]
    own, of_other = one.distro.owners()[0], other.distro.owners()[1]
    assert (own.node_id, own.incarnation, own.records, own.instances, own.revision) == ("a", 1, 1, 2, 1)
    assert (of_other.node_id, of_other.digest, of_other.changed_ms) == ("a", own.digest, NOW_MS)
    assert len(own.digest) == 16
    assert own.digest != other.distro.owners()[0].digest == bytes(16)
    (published,) = other.distro.publishers(*KEY)
    assert (published.node_id, published.incarnation, published.kind) == ("a", 1, "connection")
    assert (published.publisher, published.epoch, published.revision) == (str(publisher), 0, 1)
    assert (published.published_ms, published.last_beat_ms, published.hidden) == (NOW_MS, None, 0)
    assert one.naming.deregister(publisher, *KEY, NOW_MS)
    assert other.distro.apply(changes(one), NOW_MS).applied == 1
    assert shown(other) == []
    assert (one.distro.forget_removals(NOW_MS, 1), one.distro.forget_removals(NOW_MS, 2)) == (0, 1)


def test_difference_is_located_and_repaired() -> None:
    one, other = hub("a"), hub("b")
    register(one, "10.0.0.1")
    surplus = register(one, "10.0.0.2")
    other.distro.apply(changes(one), NOW_MS)
    register(one, "10.0.0.3")
    one.naming.deregister(surplus, *KEY, NOW_MS)
    changes(one)

    def different(parent: int) -> list[int]:
        mine, theirs = one.distro.digests("a", 1, parent), other.distro.digests("a", 1, parent)
        assert len(mine) == len(theirs) == 64 * 16
        return [at for at in range(64) if mine[16 * at : 16 * at + 16] != theirs[16 * at : 16 * at + 16]]

    leaves = [64 * node + leaf for node in different(-1) for leaf in different(node)]
    assert 1 <= len(leaves) <= 2
    versions = one.distro.versions("a", 1, leaves)
    found = other.distro.differences("a", 1, leaves, versions)
    assert (found.wanted_count, found.surplus) == (1, 1)
    assert other.distro.apply(one.distro.fetch("a", 1, found.wanted), NOW_MS).applied == 1
    assert other.distro.drop_surplus("a", 1, leaves, versions, NOW_MS) == 1
    assert shown(other) == shown(one) == ["10.0.0.1", "10.0.0.3"]
    assert other.distro.owners()[1].digest == one.distro.owners()[0].digest


def test_hub_is_loaded_in_pages_and_a_dead_owner_dropped() -> None:
    one, other = hub("a"), hub("b")
    for number in range(20):
        register(one, f"10.0.0.{number}")
    after, pages = b"", 0
    while pages == 0 or after:
        batch, after = one.distro.load(after, 300)
        other.distro.apply(batch, NOW_MS)
        pages += 1
    assert pages > 3
    assert shown(other) == shown(one)
    assert other.distro.adopt("a", 1, NOW_MS) == 0
    assert other.distro.drop_owner("a", 1, NOW_MS) == 20
    assert shown(other) == []
    assert [owner.node_id for owner in other.distro.owners()] == ["b"]


def test_changes_are_recorded_only_between_open_and_leave() -> None:
    alone = Hub(digest_key=b"k" * 16, abilities={}, require_tokens=False)
    publisher = register(alone, "10.0.0.1")
    assert alone.distro.take_changes(ALL_BYTES) is None
    assert alone.distro.publishers(*KEY)[0].published_ms is None
    with pytest.raises(ValueError, match="before the first ephemeral publication"):
        alone.distro.open("a", 1)
    one = hub("a")
    publisher = register(one, "10.0.0.1")
    changes(one)
    one.distro.leave()
    one.naming.deregister(publisher, *KEY, NOW_MS)
    assert one.distro.take_changes(ALL_BYTES) is None


def test_invalid_bytes_are_refused() -> None:
    one = hub("a")
    with pytest.raises(ValueError, match="a batch of publications must begin with"):
        one.distro.apply(b"nonsense", NOW_MS)
    for read in (
        lambda: one.distro.differences("a", 1, LEAVES, b""),
        lambda: one.distro.drop_surplus("a", 1, LEAVES, b"NPV\x01", NOW_MS),
        lambda: one.distro.fetch("a", 1, b"NPW\x01\xff\xff\xff\xff"),
    ):
        with pytest.raises(ValueError, match="what another node sent cannot be read"):
            read()
    with pytest.raises(ValueError, match="a cursor has 4 bytes"):
        one.distro.load(b"x", 1)
    for parent in (-2, 64):
        with pytest.raises(ValueError, match="in the digest tree"):
            one.distro.digests("a", 1, parent)
    with pytest.raises(ValueError, match="there is no leaf or node 4096"):
        one.distro.versions("a", 1, [4096])
