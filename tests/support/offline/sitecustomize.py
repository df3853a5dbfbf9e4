"""Restrict the Python processes of the tests to loopback and to networks that belong to the tests.

Python imports this module at its start if this folder is on PYTHONPATH. `tests/conftest.py` puts it there, so that
nodes and tools that the tests start are covered, too. A forbidden connection raises an error that no code handles: the
test fails, and nothing was sent. Names other than those of this machine are unknown, without asking a name server.
"""

import os
import socket
import sys
from contextlib import suppress
from ipaddress import ip_address, ip_network
from typing import Any

NETWORKS = "NETWORKS_OF_TESTS"
"""Environment variable: further networks that may be reached, separated by commas."""
NAMES = "NAMES_OF_TESTS"
"""Environment variable: end of the names that the hosts file of a test's network namespace defines."""


class LeftTheMachine(BaseException):
    """A test process tried to connect to another machine."""


def is_ours(host: str) -> bool:
    """Return whether an address belongs to this machine or to a network of the tests."""
    if host == "127.0.0.1":  # nearly every connection, so it is not parsed
        return True
    address = ip_address(host.partition("%")[0])
    address = getattr(address, "ipv4_mapped", None) or address
    more = [ip_network(each) for each in os.environ.get(NETWORKS, "").split(",") if each]
    return address.is_loopback or address.is_unspecified or any(address in network for network in more)


def check(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("socket.connect", "socket.sendto", "socket.sendmsg"):
        target = arguments[1]
        if isinstance(target, tuple) and not is_ours(resolved(target[0])):
            raise LeftTheMachine(f"{event} to {target}: tests may only reach listeners of their own")
    elif event in ("socket.getaddrinfo", "socket.gethostbyname") and not is_defined_by_test(arguments[0]):
        resolved(arguments[0])


def is_defined_by_test(host: str | bytes | None) -> bool:
    name = host.decode() if isinstance(host, bytes) else host or ""
    return NAMES in os.environ and name.endswith(os.environ[NAMES])


def resolved(host: str | bytes | None) -> str:
    """Return the address of a host. Names of this machine are loopback; all other names are unknown."""
    name = host.decode() if isinstance(host, bytes) else host
    if name in (None, "", "127.0.0.1", "localhost", "ip6-localhost", socket.gethostname()):
        return "127.0.0.1"
    with suppress(ValueError):
        return str(ip_address(name.partition("%")[0]))
    raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")


sys.addaudithook(check)
