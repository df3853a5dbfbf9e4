"""The paths and parameter names of configurations in the two versions of the API."""

from collections.abc import Mapping
from typing import Final, NamedTuple


class Route(NamedTuple):
    """A path, with the parameters that select an operation there."""

    path: str
    fixed: Mapping[str, str] = {}


class Dialect(NamedTuple):
    """Paths and parameter names of one version of the API."""

    namespace: str
    group: str
    tags: str
    list: Route
    history_list: Route
    history: Route
    export: Route
    import_: Route


V3: Final = Dialect(
    namespace="namespaceId",
    group="groupName",
    tags="configTags",
    list=Route("/nacos/v3/admin/cs/config/list"),
    history_list=Route("/nacos/v3/admin/cs/history/list"),
    history=Route("/nacos/v3/admin/cs/history"),
    export=Route("/nacos/v3/admin/cs/config/export", {"ids": ""}),  # Nacos 3.1 fails without it
    import_=Route("/nacos/v3/admin/cs/config/import"),
)
V1: Final = Dialect(
    namespace="tenant",
    group="group",
    tags="config_tags",
    list=Route("/nacos/v1/cs/configs"),
    history_list=Route("/nacos/v1/cs/history", {"search": "accurate"}),
    history=Route("/nacos/v1/cs/history"),
    export=Route("/nacos/v1/cs/configs", {"exportV2": "true"}),
    import_=Route("/nacos/v1/cs/configs", {"import": "true"}),
)
