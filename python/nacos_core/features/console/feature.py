"""The web console. The endpoints for its views belong to their features."""

from typing import Final

from nacos_core.features.console.api import front_page, pages
from nacos_core.server.feature import Feature

FEATURE: Final = Feature(endpoints=[front_page, pages], rare_endpoints=[f"{__package__}.api.session"])
