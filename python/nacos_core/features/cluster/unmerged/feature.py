"""Changes that a forced promotion has left behind."""

from typing import Final

from nacos_core.features.cluster.unmerged import api
from nacos_core.features.cluster.unmerged.tasks import Unmerged
from nacos_core.server.feature import Feature, Host


def _open(host: Host) -> None:
    if host.cluster is not None:
        host.keep(Unmerged(host))


FEATURE: Final = Feature(endpoints=[api], open=_open)
