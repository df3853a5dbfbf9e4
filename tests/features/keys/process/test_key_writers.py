"""Writers of different keys lose nothing on three real members, also when the leader dies."""

import http.client
import json
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from support.cluster_process import read, wait_published
from support.keys import KEYS
from support.patience import PATIENCE_S, wait_until
from support.wire import phrases
from support.wire.client import call_http

NAME = "a.properties"
WRITERS_COUNT, KEYS_COUNT = 20, 5


def test_twenty_writers_lose_no_key_while_the_leader_is_killed(cluster_of):
    """Each write adds a key of its own, so no later write can make up for a lost one."""
    cluster = cluster_of()
    cluster.start()
    leader = cluster.leader()
    wait_published(leader, NAME, "first=1\n")
    confirmed, is_killed = [], Event()

    def write(writer):
        turns = iter(range(writer, 10**9))
        node = cluster.nodes[next(turns) % 3]

        def is_written():
            nonlocal node
            body = json.dumps({"edits": [{"key": key, "value": "1"}]}).encode()
            try:
                query = {"dataId": NAME, "groupName": phrases.GROUP}
                answer = call_http(node.port, "POST", KEYS, query, body, {}, node.host, PATIENCE_S)
            except OSError, http.client.HTTPException:
                node = cluster.nodes[next(turns) % 3]
                return False
            assert answer.status == 200 or answer.status >= 500, "another writer is no reason for a refusal"
            return answer.status == 200

        for number in range(KEYS_COUNT):
            if number == KEYS_COUNT - 1:
                assert is_killed.wait(PATIENCE_S)
            key = f"writer{writer}.key{number}"
            wait_until(is_written)
            confirmed.append(key)

    with ThreadPoolExecutor(WRITERS_COUNT) as pool:
        writing = pool.map(write, range(WRITERS_COUNT))
        wait_until(lambda: len(confirmed) >= WRITERS_COUNT)
        leader.kill()
        is_killed.set()
        list(writing)
    leader.start()
    cluster.wait_same([NAME])
    assert len(confirmed) == WRITERS_COUNT * KEYS_COUNT
    assert sorted(read(leader, NAME).split()) == sorted(f"{key}=1" for key in ("first", *confirmed))
