"""``client.webhooks``."""

from collections.abc import Sequence
from typing import Final, TypedDict, Unpack

from nacos_core.client.administration import duplicates
from nacos_core.client.administration.remote import Remote
from nacos_core.client.answers import decode
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.common.blocking_methods import FoundPart, blocking, blocking_items
from nacos_core.common.items import one_page
from nacos_core.results.webhooks import AddedWebhook, ListedWebhook, TestedWebhook

_PATH: Final = "/nacos/v3/admin/core/webhook"
_TEST_SECONDS: Final = 20.0
"""Longer than the server waits for the receiver."""


class WebhookSettings(TypedDict, total=False):
    """The named arguments of a webhook (webhooks.md). An empty list means all, and None keeps a setting as it is."""

    format: str | None
    events: Sequence[str] | None
    namespaces: Sequence[str] | None
    groups: Sequence[str] | None
    """``!dubbo`` leaves that group out."""
    robot_secret: str | None
    """The secret of a DingTalk or Feishu robot."""
    differences: bool | None
    """Send the changed lines of configurations, with masks, and not only the names of their keys."""


class Webhooks:
    """The receivers of the cluster's events."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote.lacking("this server has no webhooks: it is Nacos")

    @one_page
    async def list(self) -> Sequence[ListedWebhook]:
        """Iterate over the webhooks, with the state of their deliveries."""
        return await self._remote.get(f"{_PATH}/list", list[ListedWebhook])

    async def create(self, name: str, url: str, **settings: Unpack[WebhookSettings]) -> AddedWebhook:
        """Create a webhook. Its secret cannot be read again."""
        await anext(self.list(), None)  # so that no server without webhooks gets the secret of a robot
        async with duplicates.by_list(name, self.list):
            return await self._remote.post(_PATH, AddedWebhook, name=name, url=url, **_encode(settings))

    async def update(self, name: str, *, url: str | None = None, **settings: Unpack[WebhookSettings]) -> None:
        """Change a webhook. Its secret and its waiting events stay."""
        await self._require(name)
        await self._remote.send("PUT", _PATH, name=name, url=url, **_encode(settings))

    async def test(self, name: str) -> None:
        """Send a test event. Raise ``ServerRefused`` unless it has arrived."""
        await self._require(name)
        found = await self._remote.admin.request("POST", f"{_PATH}/test", {"name": name}, read_seconds=_TEST_SECONDS)
        if error := decode(found, TestedWebhook).error:
            raise ServerRefused(f"cannot deliver to {name}: {error}")

    async def remove(self, name: str) -> None:
        """Remove a webhook and its waiting events."""
        await self._require(name)
        await self._remote.send("DELETE", _PATH, name=name)

    async def _require(self, name: str) -> None:
        if name not in [each.name async for each in self.list()]:
            raise NotFound(f"there is no webhook {name}")


def _encode(settings: WebhookSettings) -> dict[str, object]:
    if unknown := settings.keys() - WebhookSettings.__optional_keys__:
        raise TypeError(f"unknown argument {min(unknown)}")
    return {"robotSecret" if name == "robot_secret" else name: each for name, each in settings.items()}


class BlockingWebhooks(FoundPart[Webhooks]):
    """The methods of ``Webhooks`` for any thread."""

    list = blocking_items(Webhooks.list)
    create = blocking(Webhooks.create)
    update = blocking(Webhooks.update)
    test = blocking(Webhooks.test)
    remove = blocking(Webhooks.remove)
