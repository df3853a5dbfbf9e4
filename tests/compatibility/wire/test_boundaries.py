"""This server accepts what Nacos 1.4, 2.2 or 2.4 accepts, except for the cases in docs/reference/differences.md."""

import json

from compatibility.boundaries import RECORDED, ask_all
from support.node_thread import NodeThread

SIGNS = "emoji, space, /, @, +, *"
DIFFERENCES = {
    "config dataId": "257 long",
    "config group": "129 long",
    "config tenant": f"Chinese, accent, ., :, {SIGNS}, 65 long, 128 long, 129 long",
    "config type": "33 long",
    "config appName": "129 long",
    "instance serviceName": "space, 513 long",
    "instance groupName": f"{SIGNS}, 129 long",
    "instance namespaceId": f"Chinese, accent, ., :, {SIGNS}, 65 long",
    "instance clusterName": "65 long",
    "instance ip": "Chinese, URL, 129 long",
    "instance port": "-1, 65536",
    "instance weight": "-1, 10001",
    "instance metadata": "65537 long, short timeout",
    "service protectThreshold": "-1",
}


def test_only_the_listed_input_of_older_sites_is_refused(tmp_path):
    with NodeThread(tmp_path) as node:
        ours = ask_all(node.port, node.grpc_port)
    theirs = {case: " ".join(row.values()) for case, row in json.loads(RECORDED.read_text()).items()}
    refused = {case for case in ours if {*theirs[case].split()} - {*ours[case].split()}}
    assert refused == {f"{field} {label}" for field, labels in DIFFERENCES.items() for label in labels.split(", ")}
