"""Changes of services in words, for the audit log. They contain no values that may be secret."""

from collections.abc import Iterable
from typing import Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.features.naming import changes as n

_LISTED_COUNT_MAX: Final = 20
"""Maximum number of addresses or metadata keys that an entry names."""


def describe_change(encoded: bytes) -> str:
    """Return the kind of a change of metadata, its instances or cluster, and the values that it sets."""
    kind = _read_kind(encoded).change
    try:
        return " ".join([kind, *_list_details(_read_change(encoded))])
    except DECODING_ERRORS:
        return kind


def _list_details(change: n.MetadataChange) -> list[str]:
    """Return the details without values of metadata and fields of health checks, which may contain passwords."""
    match change:
        case n.CreateService(_, threshold, metadata, selector) | n.UpdateService(_, threshold, metadata, selector):
            return _pairs(protectThreshold=threshold, selector=selector.type, metadataKeys=_join(metadata))
        case n.UpdateCluster(name, cluster):
            return _pairs(
                cluster=name,
                healthChecker=cluster.health_checker.type,
                checkPort=cluster.healthy_check_port,
                useInstancePort4Check=cluster.use_instance_port_for_check,
                metadataKeys=_join(cluster.metadata),
            )
        case n.UpdateInstance(instance, enabled, weight, overrides):
            keys = None if overrides is None else _join(overrides)
            values = _pairs(cluster=instance.cluster_name, enabled=enabled, weight=weight, metadataKeys=keys)
            return [_address(instance), *values]
        case n.SetHealth(instance, healthy):
            return [_address(instance), *_pairs(cluster=instance.cluster_name, healthy=healthy)]
        case n.MergeMetadata(instances, names) | n.StripMetadata(instances, names):
            return [_join(map(_address, instances)), *_pairs(metadataKeys=_join(names))]
        case _:
            return []


def _pairs(**values: str | float | None) -> list[str]:
    """Return ``name=value`` for each value that is not None, with the words of the API for booleans."""
    texts = {name: str(value).lower() if isinstance(value, bool) else value for name, value in values.items()}
    return [f"{name}={text}" for name, text in texts.items() if text is not None]


def _join(items: Iterable[str]) -> str:
    listed = list(items)
    rest_count = len(listed) - _LISTED_COUNT_MAX
    return "[" + ",".join(listed[:_LISTED_COUNT_MAX]) + (f" and {rest_count} more]" if rest_count > 0 else "]")


def _address(instance: n.InstanceName | _Instance) -> str:
    return f"{instance.ip}:{instance.port}"


def describe_instance(instance: bytes) -> str:
    """Return the address of an instance in JSON."""
    return _address(_read_instance(instance))


class _Kind(msgspec.Struct):
    change: str = ""


class _Instance(msgspec.Struct):
    ip: str = ""
    port: int = 0


_read_kind: Final = msgspec.json.Decoder(_Kind).decode
_read_change: Final = msgspec.json.Decoder(n.MetadataChange).decode
_read_instance: Final = msgspec.json.Decoder(_Instance).decode
