"""Lets the workers of uWSGI inherit a blocking client. Its master forks in C, and runs none of Python's hooks."""

import sys
from collections.abc import Callable
from functools import cache
from importlib import import_module
from typing import Any

from nacos_core.client import threads


@cache
def follow_forks(find_loops: Callable[[], list[threads.Loop]], after_in_child: Callable[[], None]) -> None:
    """Under uWSGI, stop the loops for each fork, and let a worker connect at its start and not at its first request."""
    if "uwsgi" not in sys.builtin_module_names and "uwsgi" not in sys.modules:
        return
    from nacos_core.common.optional_core import register_at_fork_in_c

    uwsgi: Any = import_module("uwsgi")
    earlier = getattr(uwsgi, "post_fork_hook", lambda: None)

    def follow() -> None:
        after_in_child()
        earlier()

    uwsgi.post_fork_hook = follow
    parking = threads.Parking()
    register_at_fork_in_c(lambda: parking.enter(find_loops()), parking.leave)
