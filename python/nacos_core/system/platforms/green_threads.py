"""gevent and eventlet replace the threads and the polling that a node needs."""

import _thread
import select

from nacos_core.errors import StartError


def refuse_green_threads() -> None:
    """Raise ``StartError`` if one of them has patched this process."""
    modules = (select.select.__module__, _thread.start_new_thread.__module__)
    for name in ("gevent", "eventlet"):
        if any(each.startswith(name) for each in modules):
            raise StartError(
                f"a node cannot run in a process that {name} has patched: start `nacos-core` as a process of its own, "
                "and use nacos_core.connect here"
            )
