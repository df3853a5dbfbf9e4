"""Reports the services whose instance lists are near or above the size that gRPC clients accept."""

import logging
from typing import Final

import trio

from nacos_core.common.names import Key
from nacos_core.server.context import Context
from nacos_core.system.troubles import Trouble

LARGE_PERCENT: Final = 80
_NAMED_COUNT_MAX: Final = 5
_REMEDY: Final = "shorten the metadata of its instances, or split the service"

_logger = logging.getLogger(__name__)


class ListSizes:
    """The large lists of this member. The core measures them, and sends none that is too large."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.fits: dict[Key, bool] = {}
        """Whether each large list can still be sent, the largest first."""
        bytes_max = context.settings.list_max_bytes
        context.hub.naming.limit_lists(bytes_max * LARGE_PERCENT // 100, bytes_max)

    async def measure(self) -> None:
        """Measure the lists that have changed. The caller repeats this periodically."""
        naming, position = self._context.hub.naming, 0
        while (rest := naming.measure_lists(position)) is not None:
            position = rest
            await trio.lowlevel.checkpoint()
        found = sorted(naming.large_lists(), key=lambda each: (-each[1], each[0]))
        for key, size_bytes, fits in found:
            if self.fits.get(key) != fits:
                _logger.warning("%s: bytes=%d", describe_list(key, fits=fits).text, size_bytes)
        self.fits = {key: fits for key, _, fits in found}

    def list_troubles(self) -> list[Trouble]:
        """Return the troubles. They need no login, so they name no service under authentication."""
        named_count = _NAMED_COUNT_MAX if self._context.authenticator is None else 0
        lists = [(key if at < named_count else None, fits) for at, (key, fits) in enumerate(self.fits.items())]
        return [describe_list(key, fits=fits) for key, fits in dict.fromkeys(lists)]


def describe_list(key: Key | None, *, fits: bool) -> Trouble:
    """Return the trouble of a large list, with or without the name of its service."""
    name = "a service (`nacos-core status` names it)" if key is None else "{1}@@{2} in namespace {0}".format(*key)
    names = () if key is None else (("name", "{1}@@{2}".format(*key)), ("namespace", key[0]))
    if fits:
        text = f"has over {LARGE_PERCENT} % of the size that gRPC clients accept"
        return Trouble("list_large", f"the instance list of {name} {text}: {_REMEDY}", arguments=names)
    text = "is larger than gRPC clients accept, so its subscribers keep an old list or have none"
    return Trouble("list_too_large", f"the instance list of {name} {text}: {_REMEDY}", arguments=names)
