"""Digests of instance lists. Equal lists have the same digest in any order; all other lists have different digests."""

import json
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from nacos_core._core import Hub
from support.sessions import DIGEST_KEY, NOW_MS, new_hub

KEY = ("public", "g", "s")

instances = st.fixed_dictionaries(
    {
        "ip": st.sampled_from(["10.0.0.1", "10.0.0.2"]),
        "port": st.integers(1, 3),
        "weight": st.sampled_from([1.0, 2.0, 0.5]),
        "healthy": st.booleans(),
        "enabled": st.just(True),
        "ephemeral": st.just(True),
        "clusterName": st.sampled_from(["DEFAULT", "c1"]),
        "metadata": st.dictionaries(st.sampled_from("ab"), st.sampled_from("xy"), max_size=2),
    }
)
publications = st.lists(st.lists(instances, min_size=1, max_size=4), min_size=1, max_size=6)
Publications = list[list[dict[str, Any]]]


def published(lists: Publications, hub: Hub | None = None) -> tuple[Hub, list[int]]:
    hub = hub or new_hub()
    publishers = []
    for publication in lists:
        publishers.append(hub.naming.open_publisher())
        hub.naming.register(publishers[-1], *KEY, json.dumps(publication).encode(), NOW_MS)
    return hub, publishers


def digest(hub: Hub) -> bytes | None:
    return hub.naming.service_digest(*KEY)


def canonical(lists: Publications) -> list[str]:
    return sorted(json.dumps(one, sort_keys=True) for publication in lists for one in publication)


@given(publications, st.randoms(use_true_random=False))
def test_digest_does_not_depend_on_order(lists: Publications, shuffle: Any) -> None:
    shuffled = [list(publication) for publication in lists]
    shuffle.shuffle(shuffled)
    for publication in shuffled:
        shuffle.shuffle(publication)
    assert digest(published(lists)[0]) == digest(published(shuffled)[0])


@given(publications, publications)
def test_different_lists_have_different_digests(one: Publications, other: Publications) -> None:
    same = canonical(one) == canonical(other)
    assert (digest(published(one)[0]) == digest(published(other)[0])) == same


@given(publications, st.integers(2, 4))
def test_duplicate_lists_change_digest(lists: Publications, times: int) -> None:
    once, often = digest(published(lists)[0]), digest(published(lists * times)[0])
    assert often != once
    assert often != digest(published([])[0])


@given(publications, publications)
def test_removed_instances_leave_no_trace_in_digest(kept: Publications, removed: Publications) -> None:
    hub, _ = published(kept)
    before = digest(hub)
    _, publishers = published(removed, hub)
    for publisher in publishers:
        hub.naming.deregister(publisher, *KEY, NOW_MS + 1)
    assert digest(hub) == before
    assert digest(hub) == digest(published(kept)[0]), "the updated digest equals a newly computed one"


@given(publications, publications)
def test_replaced_instances_leave_no_trace_in_digest(first: Publications, then: Publications) -> None:
    count = min(len(first), len(then))
    hub, publishers = published(first[:count])
    for publisher, publication in zip(publishers, then, strict=False):
        hub.naming.register(publisher, *KEY, json.dumps(publication).encode(), NOW_MS + 1)
    assert digest(hub) == digest(published(then[:count])[0])


@given(publications, st.binary(min_size=16, max_size=16))
def test_digest_depends_on_key(lists: Publications, key: bytes) -> None:
    other = Hub(digest_key=key, abilities={}, require_tokens=False)
    published(lists, other)
    assert (digest(other) == digest(published(lists)[0])) == (key == DIGEST_KEY)
