"""A network namespace for a test that adds links, addresses or routes, so that the machine's network never changes."""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from support.patience import PATIENCE_S

_OF_THIS_THREAD = "/proc/thread-self/ns/net"
_inside: list[threading.Thread] = []


@contextmanager
def own_network() -> Iterator[None]:
    """Move this thread into an empty network for the block. Threads and programs that it starts are there, too.

    The kernel removes the network with all its links when its last user ends, even after a kill of the test run.

    Raises:
        OSError: this process may not create namespaces.
    """
    older_threads = set(threading.enumerate())
    with open(_OF_THIS_THREAD, "rb") as outside:
        os.unshare(os.CLONE_NEWNET)
        _inside.append(threading.current_thread())
        try:
            yield
        finally:
            _inside.pop()
            os.setns(outside, os.CLONE_NEWNET)
    for thread in set(threading.enumerate()) - older_threads:
        thread.join(PATIENCE_S)
        assert not thread.is_alive(), f"{thread} could serve later tests from the wrong network"


def is_in_own_network() -> bool:
    return bool(_inside)
