"""The side of a client program in the protocol that harness.py defines."""

from __future__ import annotations

import asyncio
import json
import os
import sys
from typing import Any

OUTPUT = os.fdopen(os.dup(1), "w", encoding="utf-8")
os.dup2(2, 1)  # the SDK prints to standard output, which is reserved for replies


def say(message: dict[str, Any]) -> None:
    OUTPUT.write(json.dumps(message) + "\n")
    OUTPUT.flush()


async def serve(program: Any) -> None:
    """Answer each command with the method of its name, until standard input ends."""
    say({"event": "ready"})
    while line := await asyncio.to_thread(sys.stdin.readline):
        command = json.loads(line)
        number, op = command.pop("id"), command.pop("op")
        try:
            say({"id": number, "ok": True, "result": await getattr(program, op)(**command)})
        except (Exception, asyncio.CancelledError) as error:  # the SDK cancels open calls when it reconnects
            say({"id": number, "ok": False, "error": repr(error)})
    os._exit(0)  # the shutdown of the SDK would wait up to 5 s for a timer
