"""Answers to DNS queries about services."""

import random
from functools import partial
from typing import Final

from nacos_core.server.access_notes import note_dns_client
from nacos_core.server.feature import Feature, Host


def _open(host: Host) -> None:
    if host.settings.dns_port is None:
        return
    from nacos_core.features.dns.tasks import open_dns_port  # it needs an optional library

    rng = random.Random(host.random_bytes(8)).random
    note = partial(note_dns_client, host.context)
    port = open_dns_port(host.settings, host.hub, host.context.is_serving, rng, host.supervisor, host.resources, note)
    host.keep_running("dns", host.keep(port).run)


FEATURE: Final = Feature(open=_open)
