"""Registrations by a program that embeds a node."""

from typing import Any

import pytest

import nacos_core
from nacos_core.errors import InvalidParameter


@pytest.mark.sweep(2)
@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"port": "80"}, "port must be an int from 0 to 65535, got '80'"),
        ({"port": 70000}, "port must be an int from 0 to 65535, got 70000"),
        ({"port": True}, "port must be an int from 0 to 65535, got True"),
        ({"ip": "localhost"}, "ip must be an IPv4 or IPv6 address as str, such as '10.0.0.7', got 'localhost'"),
        ({"ip": 10}, "ip must be an IPv4 or IPv6 address as str, such as '10.0.0.7', got 10"),
        ({"weight": "1"}, "weight must be a number from 0 to 10000, got '1'"),
        ({"metadata": {"version": 1}}, "metadata must have str keys and str values, got {'version': 1}"),
    ],
)
async def test_register_with_a_wrong_type_names_the_expected_type(fields: dict[str, Any], expected: str) -> None:
    async with nacos_core.open_node(port=None) as node:
        with pytest.raises(InvalidParameter) as raised:
            await node.naming.register(**({"service": "orders", "ip": "10.0.0.1", "port": 80} | fields))
        assert str(raised.value) == expected
        assert node.naming.list("orders").hosts == ()


async def test_register_accepts_ipv4_and_ipv6() -> None:
    async with nacos_core.open_node(port=None) as node:
        for ip in ("10.0.0.1", "fe80::1"):
            await node.naming.register("orders", ip, 80)
        assert {host.ip for host in node.naming.list("orders").hosts} == {"10.0.0.1", "fe80::1"}
