"""The optional attributes of configurations, with their names, lengths and places in the API.

Parameters, gRPC publications, validation, responses, archives, migration and the console follow from ``Attributes``.
The log and the store have lists of their own: ``PublishConfig``, and ``ATTRIBUTES`` in rust/core/src/configs/model.rs.
"""

from collections.abc import Mapping
from enum import IntEnum
from typing import Annotated, Final, Literal

import msgspec

from nacos_core import limits

CONFIG_TAGS_COUNT_MAX: Final = 5
IS_TEMPLATE: Final = "true"
"""The attribute ``values`` of a template."""


class Omitted(IntEnum):
    """Flags of attributes that a publication omits, in addition to those that are None. New attributes need no flag."""

    TYPE = 1
    DESCRIPTION = 2
    USE = 4
    EFFECT = 8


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
    """When versions 2 and 3 show it with a configuration. Version 1 also shows those of "never"."""
    omitted: int = 0
    """Flag of publications that omit it. Without one, the attribute is omitted if it is None."""
    column: str = ""
    """Its column in the table ``config_info`` of Nacos; empty: there is none."""


class Attributes(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """Base of configurations in archives and migrations. Missing attributes are empty."""

    description: Annotated[
        str,
        Attribute(
            "desc",
            "Description.",
            128,
            event_name="c_desc",
            shown="always",
            omitted=Omitted.DESCRIPTION,
            column="c_desc",
        ),
    ] = ""
    application: Annotated[
        str, Attribute("appName", "Name of the application.", 128, shown="always", column="app_name")
    ] = ""
    tags: Annotated[
        str,
        Attribute(
            "configTags",
            "Tags, separated by commas.",
            CONFIG_TAGS_COUNT_MAX * (limits.CONFIG_TAG_CHARACTERS_MAX + 1),
            v1_name="config_tags",
            event_name="config_tags",
            shown="always",
        ),
    ] = ""
    use: Annotated[
        str,
        Attribute(
            "use",
            "Purpose of the configuration.",
            32,
            event_name="c_use",
            shown="never",
            omitted=Omitted.USE,
            column="c_use",
        ),
    ] = ""
    effect: Annotated[
        str,
        Attribute(
            "effect",
            "Effect of the configuration.",
            32,
            event_name="effect",
            shown="never",
            omitted=Omitted.EFFECT,
            column="effect",
        ),
    ] = ""
    schema: Annotated[
        str,
        Attribute(
            "schema",
            "JSON Schema of the content. An empty one removes the current schema; by default it stays.",
            32768,
            event_name="c_schema",
            shown="always",
            column="c_schema",
        ),
    ] = ""

    values: Annotated[
        str,
        Attribute(
            "values",
            "true: the content is a template, and clients get it with named values filled in. false: it is plain. "
            "By default a template stays one, and a content without references cannot replace it.",
            len("false"),
        ),
    ] = ""

    def attributes(self) -> dict[str, str | None]:
        """Return them by field like ``ConfigView.attributes``: None if missing."""
        return {field: getattr(self, field) or None for field in ATTRIBUTES}


ATTRIBUTES: Final[dict[str, Attribute]] = {
    field: annotation.__metadata__[0] for field, annotation in Attributes.__annotations__.items()
}
"""All attributes by their names in ``PublishConfig`` and ``ConfigView.attributes()``."""
COLUMNS: Final = {field: each.column for field, each in ATTRIBUTES.items() if each.column}


def by_api_name(values: Mapping[str, str | None]) -> dict[str, str | None]:
    """Return attributes under their names in the API and in archives."""
    return {each.name: values[field] or None for field, each in ATTRIBUTES.items()}


def by_field(named: Mapping[str, object]) -> dict[str, str]:
    """Return the attributes among the values of a response or an archive, as arguments of ``Attributes``."""
    return {field: str(named.get(each.name) or "") for field, each in ATTRIBUTES.items()}
