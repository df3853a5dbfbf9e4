"""Sends requests to a target, only to addresses within ``--webhook-networks``."""

from collections.abc import Sequence
from typing import Final

from nacos_core.features.webhooks import answers, formats, links
from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.state import Target
from nacos_core.server.context import Context
from nacos_core.system.outbound import Allowed, Caller, NotReached

ATTEMPT_SECONDS: Final = 15.0


def find_allowed(context: Context) -> Allowed:
    """Return the networks that webhooks may reach."""
    return Allowed("--webhook-networks", context.settings.webhook_networks)


class Sender(Caller):
    """Keeps the connection to one URL open between requests. Use it as a context manager."""

    def __init__(self, context: Context, target: Target) -> None:
        is_encrypted = target.url.lower().startswith("https:")
        run_in_thread = context.background.run_in_thread
        super().__init__(find_allowed(context), run_in_thread, context.version, is_encrypted=is_encrypted)
        self._context = context
        self._target = target

    async def send(self, id: str, events: Sequence[Event]) -> None:
        """Make one attempt, and raise ``NotDelivered`` if it fails."""
        now_ms, cluster_id = self._context.wall_clock(), self._context.cluster.cluster_id
        link = links.find_link(self._context.settings, self._context.state, events)
        request = formats.build(self._target, id, events, now_ms, cluster_id, link)
        try:
            response = await self.call("POST", request.url, request.headers, request.body, ATTEMPT_SECONDS)
        except NotReached as error:
            raise answers.NotDelivered(str(error)) from None
        answer = answers.Answer(response.status, response.body, response.headers.get("retry-after", ""))
        answers.check(self._target.format, answer, self._context.wall_clock())
