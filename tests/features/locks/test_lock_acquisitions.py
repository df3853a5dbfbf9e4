"""A release frees only the acquisition of its own connection."""

from nacos_core.features.locks.acquisitions import NOT_KNOWN, Acquisitions


def releases(acquisitions, connection, key):
    found = []
    acquisitions.find(connection, (None, key), found.append)
    return found


def test_connection_keeps_its_last_token_until_it_closes():
    acquisitions = Acquisitions(lambda key, token: False)
    acquisitions.begin(1, (None, "a"))(7)
    acquisitions.begin(1, (None, "a"))(None)
    acquisitions.begin(1, (None, "a"))(NOT_KNOWN)
    assert releases(acquisitions, 1, "a") == releases(acquisitions, 1, "a") == [7]
    assert releases(acquisitions, 1, "b") == releases(acquisitions, 2, "a") == [None]
    acquisitions.forget(1)
    assert releases(acquisitions, 1, "a") == [None]


def test_release_waits_for_a_pending_attempt():
    acquisitions = Acquisitions(lambda key, token: False)
    for key, outcome, expected in (("won", 7, 7), ("lost", None, NOT_KNOWN), ("unknown", NOT_KNOWN, NOT_KNOWN)):
        finish = acquisitions.begin(1, (None, key))
        found = releases(acquisitions, 1, key)
        assert found == []
        finish(outcome)
        assert found == [expected]


def test_forgotten_key_frees_nothing_and_held_locks_are_kept(monkeypatch):
    monkeypatch.setattr("nacos_core.features.locks.acquisitions.KEYS_COUNT_MAX", 3)
    acquisitions = Acquisitions(lambda key, token: key == "held")
    acquisitions.begin(1, (None, "held"))(1)
    for number in range(2, 50):
        acquisitions.begin(1, (None, str(number)))(number)
    assert releases(acquisitions, 1, "held") == [1]
    assert releases(acquisitions, 1, "2") == [NOT_KNOWN]
    assert sum(releases(acquisitions, 1, str(number)) == [number] for number in range(2, 50)) <= 3


def test_table_is_bounded_for_all_connections_together(monkeypatch):
    monkeypatch.setattr("nacos_core.features.locks.acquisitions.ALL_KEYS_COUNT_MAX", 10)
    acquisitions = Acquisitions(lambda key, token: key == "held")
    acquisitions.begin(0, (None, "held"))(1)
    finish_late = acquisitions.begin(1, (None, "pending"))
    for connection in range(1, 100):
        acquisitions.begin(connection, (None, "a"))(connection + 1)
        assert len(acquisitions) <= 11
    assert [releases(acquisitions, *each) for each in ((0, "held"), (1, "a"), (99, "a"))] == [[1], [NOT_KNOWN], [100]]
    for connection in range(100):
        acquisitions.forget(connection)
    finish_late(None)
    assert len(acquisitions) == 0
