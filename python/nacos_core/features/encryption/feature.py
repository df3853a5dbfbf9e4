"""Encryption of the stored data (reference/tls.md). This feature only changes the keys."""

from collections.abc import Iterator
from typing import Final

from nacos_core.features.encryption import api
from nacos_core.features.encryption.api import TOPIC, find_status
from nacos_core.features.encryption.tasks import Encryption
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.metrics import Family, Sample, single


def _open(host: Host) -> None:
    """Start at once: the key file may change while a member is still catching up."""
    if host.storage.keyring is None:
        return
    encryption = host.keep(Encryption(host, host.storage.keyring))
    host.context.cluster_query.answer(TOPIC, lambda _: find_status(host.context))
    host.context.standing.sources.append(encryption.troubles)
    host.keep_running("key file", encryption.watch)


async def _start(host: Host) -> None:
    if host.storage.keyring is not None:
        host.keep_running("encryption", host.context.own(Encryption).run)


def _measure(context: Context) -> Iterator[Family]:
    if context.settings.data_key_file is None:
        return
    status = context.own(Encryption).status
    text = "1 if all stored data of this node has the current key."
    yield single("encryption_complete", "gauge", text, int(status.state == "encrypted"))
    counts = {"current": status.keys[0].files, "old": status.old_files, "none": status.plain_files}
    samples: list[Sample] = [({"key": name}, count) for name, count in counts.items()]
    yield Family("encryption_files", "gauge", "Stored files by their key. Labels: key (current, old, none).", samples)


FEATURE: Final = Feature(
    endpoints=[api],
    open=_open,
    start=_start,
    metrics=_measure,
)
