"""The web console. The endpoints for its views belong to their features."""

from typing import Final

from nacos_core.features.console.api import front_page, pages, session
from nacos_core.server.feature import Feature, Host


def _open(host: Host) -> None:
    if host.settings.console:
        pages.load_files()


FEATURE: Final = Feature(endpoints=[front_page, pages, session], open=_open)
