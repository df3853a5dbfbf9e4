"""The optional attributes of configurations, with their names, lengths and places in the API.

Parameters, gRPC publications, validation and responses follow from this list. The log and the store have lists of their
own: ``PublishConfig`` in replication/commands.py, and ``ATTRIBUTES`` in rust/core/src/configs/model.rs.
"""

from typing import Final, Literal

import msgspec

from nacos_core import limits
from nacos_core.features.config.commands import Omitted
from nacos_core.features.config.limits import CONFIG_TAGS_COUNT_MAX


class Attribute(msgspec.Struct, frozen=True):
    """A text that publications keep if they omit it, and remove if it is empty."""

    name: str
    """Name in the API."""
    meaning: str
    """Description in the API document."""
    characters_max: int
    v1_name: str = ""
    """Name of the parameter in version 1 and over gRPC, if it differs."""
    event_name: str = ""
    """Name in the ``extInfo`` of history events. If it is empty, the catalog of version 1 does not show it either."""
    shown: Literal["always", "if set", "never"] = "if set"
    """When versions 2 and 3 show it with a configuration. Version 1 always does."""
    omitted: int = 0
    """Flag of publications that omit it. Without one, the attribute is omitted if it is None."""


ATTRIBUTES: Final = {
    "description": Attribute(
        "desc", "Description.", 128, event_name="c_desc", shown="always", omitted=Omitted.DESCRIPTION
    ),
    "application": Attribute("appName", "Name of the application.", 128, shown="always"),
    "tags": Attribute(
        "configTags",
        "Tags, separated by commas.",
        CONFIG_TAGS_COUNT_MAX * (limits.CONFIG_TAG_CHARACTERS_MAX + 1),
        v1_name="config_tags",
        event_name="config_tags",
        shown="always",
    ),
    "use": Attribute(
        "use", "Purpose of the configuration.", 32, event_name="c_use", shown="never", omitted=Omitted.USE
    ),
    "effect": Attribute(
        "effect", "Effect of the configuration.", 32, event_name="effect", shown="never", omitted=Omitted.EFFECT
    ),
    "schema": Attribute(
        "schema",
        "JSON Schema of the content. An empty one removes the current schema; by default it stays.",
        32768,
        event_name="c_schema",
    ),
}
"""All attributes by their names in ``PublishConfig`` and ``ConfigView.attributes()``."""
