"""The suite refuses connections to other machines. Only events are raised here: no socket is opened."""

import subprocess
import sys

import pytest

OUTSIDE = ("192.0.2.1", 80)


@pytest.mark.parametrize("event", ["socket.connect", "socket.sendto", "socket.sendmsg"])
def test_connections_to_other_machines_are_refused(event: str) -> None:
    sys.audit(event, None, ("127.0.0.1", 80))
    sys.audit(event, None, "/run/a.socket")
    with pytest.raises(BaseException, match="listeners of their own"):
        sys.audit(event, None, OUTSIDE)


def test_names_are_unknown_without_a_name_server() -> None:
    sys.audit("socket.getaddrinfo", "localhost", 80, 0, 0, 0)
    with pytest.raises(OSError, match="not known"):
        sys.audit("socket.getaddrinfo", "example.org", 80, 0, 0, 0)


def test_started_processes_are_guarded_too() -> None:
    program = f"import sys; sys.audit('socket.connect', None, {OUTSIDE!r})"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60, check=False)
    assert "LeftTheMachine" in done.stderr
