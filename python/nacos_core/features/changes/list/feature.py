"""The list of changes and their undoing. It reads ``change_store``, the history, requests and rollouts."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from nacos_core.features.changes.list.api import changes, keys, planned, receipts
from nacos_core.server.feature import Feature, Host
from nacos_core.server.steps import Step, is_of_own_writer, one_by_one


def _open(host: Host) -> None:
    host.keep(keys.KnownKeys())


def _steps(host: Host) -> Iterator[Step]:
    yield Step("results", is_of_own_writer, one_by_one(partial(receipts.name_change, host.context)))


FEATURE: Final = Feature(endpoints=[changes, planned], open=_open, steps=_steps)
