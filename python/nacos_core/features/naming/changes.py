"""Changes of service metadata, as the log stores them. The core parses, checks and applies them.

The effect of a change must depend only on the change and the log. It must not depend on ephemeral instances, because
these differ between nodes. A condition such as "all instances of the service" is therefore resolved before the command
is built.
"""

from typing import Literal, TypeAlias

import msgspec

type Pairs = dict[str, str]


class Selector(msgspec.Struct, frozen=True, omit_defaults=True):
    """Filter for the instances that subscribers get. ``label`` needs an expression."""

    type: Literal["none", "label"]
    expression: str | None = None


class HealthChecker(msgspec.Struct, frozen=True, omit_defaults=True, rename="camel"):
    """Health check of the instances in a cluster. Fields such as ``path`` apply to HTTP, others to MySQL."""

    type: Literal["TCP", "HTTP", "MYSQL", "NONE"]
    path: str | None = None
    headers: str | None = None
    expected_response_code: int | None = None
    user: str | None = None
    pwd: str | None = None
    cmd: str | None = None


class Cluster(msgspec.Struct, frozen=True, rename="camel"):
    """All metadata of a cluster."""

    health_checker: HealthChecker
    healthy_check_port: int
    use_instance_port_for_check: bool
    metadata: Pairs


class InstanceName(msgspec.Struct, frozen=True, rename="camel"):
    """Key of an instance within its service."""

    ip: str
    port: int
    cluster_name: str


class _Change(msgspec.Struct, frozen=True, tag_field="change", rename="camel"):
    """Base of all changes."""


class CreateService(_Change, frozen=True, tag="service.create"):
    """Creates a service that stays until it is deleted. Refused if the service exists."""

    ephemeral: bool
    protect_threshold: float
    metadata: Pairs
    selector: Selector


class UpdateService(_Change, frozen=True, tag="service.update"):
    """Replaces the metadata of a service. Its clusters stay, and so does its type if it was created explicitly."""

    ephemeral: bool
    protect_threshold: float
    metadata: Pairs
    selector: Selector


class DeleteService(_Change, frozen=True, tag="service.delete"):
    """Removes a service with its metadata and instances. Refused if it has persistent instances."""


class UpdateCluster(_Change, frozen=True, tag="cluster.update"):
    """Replaces the metadata of a cluster."""

    cluster_name: str
    cluster: Cluster


class UpdateInstance(_Change, frozen=True, tag="instance.update", omit_defaults=True):
    """Overrides fields of an instance, whatever its client registers. None keeps the current override."""

    instance: InstanceName
    enabled: bool | None = None
    weight: float | None = None
    metadata: Pairs | None = None
    unset: list[Literal["enabled", "weight"]] = []
    """Fields whose override is removed. Earlier releases ignore this field and use the values above."""


class MergeMetadata(_Change, frozen=True, tag="instances.merge"):
    """Adds pairs to the overridden metadata of instances."""

    instances: list[InstanceName]
    metadata: Pairs


class StripMetadata(_Change, frozen=True, tag="instances.strip"):
    """Removes keys from the overridden metadata of instances. Registered metadata stays."""

    instances: list[InstanceName]
    keys: list[str]


class SetHealth(_Change, frozen=True, tag="instance.health"):
    """Sets the health of a persistent instance. Does nothing if there is no such instance."""

    instance: InstanceName
    healthy: bool
    operator: str | msgspec.UnsetType = msgspec.UNSET
    """The user who has set it, for the history of instances. Unset: a health check."""
    cause: str | msgspec.UnsetType = msgspec.UNSET
    """Why the check has failed, for that history too."""


class Expire(_Change, frozen=True, tag="expire"):
    """Drops the metadata of services and instances that no longer exist, unless it has changed since the scan."""

    service: int | None
    """Revision of the metadata of the service. None keeps it."""
    instances: list[tuple[str, int]]
    """``ip:port:cluster``, and revision of the metadata."""


MetadataChange: TypeAlias = (
    CreateService
    | UpdateService
    | DeleteService
    | UpdateCluster
    | UpdateInstance
    | MergeMetadata
    | StripMetadata
    | SetHealth
    | Expire
)

write_change = msgspec.json.Encoder().encode


class _Tagged(msgspec.Struct):
    change: str


def find_updated(change: bytes) -> InstanceName | None:
    """Return the instance of an encoded ``UpdateInstance``; None for other changes."""
    is_update = msgspec.json.decode(change, type=_Tagged).change == UpdateInstance.__struct_config__.tag
    return msgspec.json.decode(change, type=UpdateInstance).instance if is_update else None


def may_add_data(change: bytes) -> bool:
    """Return whether an encoded change may make the metadata larger."""
    tag = msgspec.json.decode(change, type=_Tagged).change
    return all(tag != each.__struct_config__.tag for each in (DeleteService, StripMetadata, SetHealth, Expire))
