"""Long polls of 1.x clients wait until one of their keys changes, or their timeout has passed."""

from math import inf

import pytest

from nacos_core.server.push.long_poll import LongPolls, WaitingRequest

A = ("a.yaml", "G", None, "md5 of a")
B = ("b.yaml", "G", "", "")
C = ("c.yaml", "G", "dev", "")


def test_change_answers_waiting_requests_with_the_sent_key() -> None:
    polls = LongPolls()
    polls.add(1, 10, [A, B, C], 29_500, 0.0)
    polls.add(2, 20, [C], 29_500, 0.0)
    answered = polls.take_changed("dev", "G", "c.yaml")
    assert [(request.connection, request.call, key) for request, key in answered] == [(1, 10, C[:3]), (2, 20, C[:3])]
    assert polls.take_changed("dev", "G", "c.yaml") == []
    assert len(polls) == 0


def test_missing_and_empty_tenant_are_the_default_namespace() -> None:
    polls = LongPolls()
    polls.add(1, 10, [A], 29_500, 0.0)
    polls.add(2, 20, [B], 29_500, 0.0)
    assert polls.take_changed("", "G", "a.yaml") == []
    assert [key for _, key in polls.take_changed("public", "G", "a.yaml")] == [A[:3]]
    assert [key for _, key in polls.take_changed("public", "G", "b.yaml")] == [B[:3]]


def test_request_is_answered_once() -> None:
    polls = LongPolls()
    polls.add(1, 10, [A, B], 29_500, 0.0)
    assert len(polls.take_changed("public", "G", "a.yaml")) == 1
    assert polls.take_changed("public", "G", "b.yaml") == []
    assert polls.next_deadline() == inf
    assert polls.take_expired(100.0) == []


def test_request_ends_after_its_timeout() -> None:
    polls = LongPolls()
    polls.add(1, 10, [A], 29_500, 0.0)
    polls.add(2, 20, [A], 10_000, 0.0)
    assert polls.next_deadline() == 10.0
    assert [request.call for request in polls.take_expired(10.0)] == [20]
    assert [request.call for request in polls.take_expired(29.5)] == [10]
    assert len(polls) == 0
    assert polls.take_changed("public", "G", "a.yaml") == []


def test_duplicate_key_is_answered_once() -> None:
    polls = LongPolls()
    polls.add(1, 10, [A, A], 29_500, 0.0)
    assert len(polls.take_changed("public", "G", "a.yaml")) == 1


def test_closed_connection_drops_its_requests() -> None:
    polls = LongPolls()
    polls.add(1, 10, [A], 29_500, 0.0)
    polls.add(1, 11, [B], 29_500, 0.0)
    polls.drop_connection(1)
    polls.drop_connection(1)
    assert len(polls) == 0
    assert polls.take_changed("public", "G", "a.yaml") == []


def test_number_of_requests_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.server.push.long_poll.LONG_POLLS_COUNT_MAX", 1)
    polls = LongPolls()
    assert polls.add(1, 10, [A], 29_500, 0.0)
    assert not polls.add(2, 20, [A], 29_500, 0.0)


def test_only_requests_with_changed_content_are_answered() -> None:
    polls = LongPolls()
    polls.add(1, 10, [A, B], 29_500, 0.0, client_ip="10.0.0.1", tag="t")
    polls.add(2, 20, [A], 29_500, 0.0, client_ip="10.0.0.2")
    asked = []

    def has_changed(request: WaitingRequest, md5: str) -> bool:
        asked.append((request.client_ip, request.tag, md5))
        return request.client_ip == "10.0.0.2"

    assert [request.call for request, _ in polls.take_changed("public", "G", "a.yaml", has_changed)] == [20]
    assert asked == [("10.0.0.1", "t", "md5 of a"), ("10.0.0.2", None, "md5 of a")]
    assert len(polls) == 1
    assert [key for _, key in polls.take_changed("public", "G", "b.yaml")] == [B[:3]], "the other request still waits"


def test_waiting_requests_are_listed_until_answered() -> None:
    polls = LongPolls()
    polls.add(1, 10, [A, (*C[:3], "two")], 29_500, 0.0, client_ip="10.0.0.1")
    polls.add(2, 20, [(*C[:3], "three")], 29_500, 0.0, client_ip="10.0.0.2")
    assert polls.find_listeners("dev", "G", "c.yaml") == [("10.0.0.1", "two"), ("10.0.0.2", "three")]
    assert polls.find_keys("10.0.0.1") == [("public", "G", "a.yaml", "md5 of a"), ("dev", "G", "c.yaml", "two")]
    assert polls.find_keys("10.0.0.2") == [("dev", "G", "c.yaml", "three")]
    polls.take_changed("public", "G", "a.yaml")
    assert polls.find_listeners("dev", "G", "c.yaml") == [("10.0.0.2", "three")]
    assert polls.find_keys("10.0.0.1") == []
