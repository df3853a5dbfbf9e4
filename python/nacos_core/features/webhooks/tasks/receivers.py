"""The turns and pauses of receivers. A chat limits a robot, however many webhooks lead to it."""

import math
from collections.abc import Hashable, Mapping
from typing import Final
from urllib.parse import parse_qsl, urlsplit

import trio

from nacos_core.features.webhooks.state import Target, Webhooks

_ROBOT_PARAMETERS: Final = {"dingtalk": "access_token", "wecom": "key"}
"""They name the robot. Other chats name it in the path."""
_DEFAULT_PORTS: Final = {"http": 80, "https": 443}
_POLL_SECONDS: Final = 1.0


def identify_receiver(target: Target, added_index: int) -> Hashable:
    """Return a value that is equal for the webhooks that share a limit."""
    if target.format == "standard":
        return target.name, added_index
    url = urlsplit(target.url)
    query = dict(parse_qsl(url.query))
    robot = query.get(_ROBOT_PARAMETERS.get(target.format, "")) or frozenset(query.items())
    return url.hostname, url.port or _DEFAULT_PORTS.get(url.scheme), url.path.rstrip("/"), robot


class Receiver:
    """A program or a robot. It gets one request at a time."""

    def __init__(self, webhooks: Webhooks) -> None:
        self.turn = trio.StrictFIFOLock()
        self._webhooks = webhooks
        self._paused_until, self._paused_by = -math.inf, ""
        self._targets: Mapping[str, Target] = {}
        """The stored targets before the last request. ``webhook change`` replaces one, and so ends the pause."""

    def begin_request(self, name: str) -> None:
        """Note which webhook has the turn."""
        self._paused_by, self._targets = name, dict(self._webhooks.targets)

    def pause(self, seconds: float) -> None:
        """Send nothing for some time."""
        self._paused_until = trio.current_time() + seconds

    async def wait(self, name: str) -> None:
        """Wait for the end of the pause, or until this webhook or the one that has caused the pause is changed."""
        while (left_seconds := self._paused_until - trio.current_time()) > 0:
            names = self._targets.keys() & {name, self._paused_by}
            if any(self._webhooks.targets.get(each) is not self._targets[each] for each in names):
                self._paused_until = -math.inf
                return
            await trio.sleep(min(left_seconds, _POLL_SECONDS))
