"""The addresses that a node may check. Nothing connects here."""

import pytest

from nacos_core.features.naming.changes import HealthChecker
from nacos_core.features.naming.reach import choose_reach
from nacos_core.system.networks import NotAllowed

LOOPBACK = ["127.0.0.1", "127.9.9.9", "::1", "[::1]", "::ffff:127.0.0.1"]
PRIVATE = ["10.0.0.7", "172.31.0.1", "192.168.1.1", "fd12::1", "::ffff:10.0.0.7"]
NEITHER = [
    *("169.254.169.254", "::ffff:169.254.169.254", "fe80::1", "fd00:ec2::254", "[fd20:ce::254]", "100.100.100.200"),
    *("0.0.0.0", "::", "192.0.2.1", "172.32.0.1", "224.0.0.1", "64:ff9b::10.0.0.7", "2002:7f00:1::", "::127.0.0.1"),
    *("localhost", "db.example", "2130706433", "127.1", "010.0.0.7", "fd12::1%lo", ""),
]


@pytest.mark.parametrize(
    ("listed", "own", "checked"),
    [
        ("", ["127.0.0.1", "::1"], LOOPBACK),
        ("", ["0.0.0.0"], PRIVATE),
        ("", ["::"], PRIVATE),
        ("", ["127.0.0.1", "192.0.2.5"], PRIVATE),
        ("192.0.2.0/24", ["0.0.0.0"], ["192.0.2.1"]),
        ("none", ["127.0.0.1"], []),
    ],
)
def test_node_reaches_only_its_kind_of_addresses(listed, own, checked):
    reach = choose_reach(listed, own, has_proxies=False)
    assert [ip for ip in (*LOOPBACK, *PRIVATE, *NEITHER) if not isinstance(reach.find(ip), NotAllowed)] == checked


@pytest.mark.parametrize(
    ("listed", "own", "has_proxies", "type"),
    [
        ("", "127.0.0.1", False, "HTTP"),
        ("", "127.0.0.1", True, "TCP"),
        ("", "0.0.0.0", False, "TCP"),
        ("10.0.0.0/8", "0.0.0.0", True, "HTTP"),
    ],
)
def test_remote_writers_send_data_only_to_listed_networks(listed, own, has_proxies, type):
    assert choose_reach(listed, [own], has_proxies=has_proxies).limit(HealthChecker("HTTP")).type == type
