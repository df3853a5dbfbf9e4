"""Start data of a server for tests: configurations, values, services and namespaces, from a dict or a folder.

A dict has this form. Each key is ``NAME`` or ``GROUP/NAME``::

    {
        "configs": {"app.yaml": "greeting: hello", "payments/app.yaml": {"content": "a=1", "type": "properties"}},
        "services": {"orders": ["10.0.0.7:8080", {"ip": "10.0.0.8", "port": 8080, "metadata": {"zone": "a"}}]},
        "values": {"db.host": "10.0.0.5", "db.password": {"secret": True, "value": "for tests"}},
        "namespaces": {"dev": {"configs": {...}, "services": {...}}},
    }

``folder`` describes the layout of a folder.
"""

import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, Final

import msgspec

from nacos_core.common.addresses import join_address, split_address
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE, Key
from nacos_core.common.optional_core import HAS_CORE, read_flag
from nacos_core.common.suggestions import guess_of
from nacos_core.config_folders.values import SeedValue, ValueKey, read_values
from nacos_core.domain.config import rules
from nacos_core.domain.config.archive import ArchivedConfig
from nacos_core.domain.config.contents import read_content
from nacos_core.domain.namespaces import check_id
from nacos_core.domain.naming.model import Instance, check_address, write_instances
from nacos_core.errors import InvalidParameter, SettingsError
from nacos_core.formats.content_types import ALL_TYPES, TYPE_ALIASES

type Source = Mapping[str, Any] | str | os.PathLike[str]
"""A dict or the path of a folder."""

PARTS: Final = ("configs", "services", "values")
"""Parts of each namespace."""
_ATTRIBUTES: Final = ("content", "type", "application", "description", "tags", "schema", "encrypted_data_key", "values")
_NO_TYPE: Final = "unset"
"""Type in exports of Nacos for configurations without a type."""
_INSTANCE_FIELDS: Final[dict[str, tuple[Any, str]]] = {
    "ip": (str, "an IP address"),
    "port": (int, "a number from 0 to 65535"),
    "weight": (float, "a number from 0 to 10000"),
    "healthy": (bool, "true or false"),
    "enabled": (bool, "true or false"),
    "ephemeral": (bool, "true or false"),
    "cluster": (str, "a text"),
    "metadata": (dict[str, str], "a map of texts"),
}


@dataclass(frozen=True, slots=True)
class Seeds:
    """Checked start data."""

    configs: Mapping[Key, ArchivedConfig] = field(default_factory=dict)
    services: Mapping[Key, tuple[Instance, ...]] = field(default_factory=dict)
    namespaces: tuple[str, ...] = ()
    """Ids of the namespaces to create."""
    values: Mapping[ValueKey, SeedValue] = field(default_factory=dict)


def describe(key: Key) -> str:
    """Return the name of a configuration or service, with its group and namespace unless they are the default ones."""
    namespace, group, name = key
    short = name if group == DEFAULT_GROUP else f"{group}/{name}"
    return short if namespace == DEFAULT_NAMESPACE else f"{short} in namespace {namespace}"


def place_of(instance: Instance) -> tuple[str, int, str]:
    """Return the fields that identify an instance within its service."""
    return instance.ip, instance.port, instance.cluster


def address_of(instance: Instance) -> str:
    """Return ``IP:PORT``."""
    return join_address(instance.ip, instance.port)


def read_dict(source: Mapping[str, Any]) -> Seeds:
    """Read and check start data from a dict. Raise ``SettingsError`` if something is wrong."""
    with located("seeds"):
        check_names(source, (*PARTS, "namespaces"))
        namespaces = _mapping("namespaces", source.get("namespaces"))
    parts = [("seeds", DEFAULT_NAMESPACE, source)]
    for name, content in namespaces.items():
        with located(f"seeds: namespace {name!r}"):
            check_namespace(name)
            parts.append((f"seeds: namespace {name!r}", name, _mapping("the namespace", content)))
            check_names(parts[-1][2], PARTS)
    configs: dict[Key, ArchivedConfig] = {}
    services: dict[Key, tuple[Instance, ...]] = {}
    values: dict[ValueKey, SeedValue] = {}
    for where, namespace, content in parts:
        with located(where):
            for name, value in _mapping("configs", content.get("configs")).items():
                with located(f"configuration {name!r}"):
                    key = read_key(namespace, name)
                    if key in configs:
                        raise InvalidParameter("it is there twice, with and without its default group")
                    configs[key] = _read_config(key, value)
            services |= read_services(namespace, content.get("services"))
            values |= read_values(namespace, content.get("values"), allows_secrets=True)
    return Seeds(configs, services, tuple(namespaces), values)


@contextmanager
def located(where: str) -> Iterator[None]:
    """Add the place to errors about invalid values."""
    try:
        yield
    except SettingsError as error:
        raise SettingsError(f"{where}: {error}") from None
    except ValueError as error:  # of our rules and of the core
        raise SettingsError(f"{where}: {getattr(error, 'detail', '') or error}") from None


def check_names(names: Iterable[object], known: tuple[str, ...]) -> None:
    """Raise ``InvalidParameter`` for an unknown name."""
    for name in names:
        if name not in known:
            raise InvalidParameter(f"unknown name {name!r}{guess_of(str(name), known)} (known: {', '.join(known)})")


def check_namespace(namespace: object) -> None:
    """Raise ``InvalidParameter`` unless this is the id of a namespace that can be created."""
    if not isinstance(namespace, str) or not namespace.strip():
        raise InvalidParameter("the id must be a text that is not blank")
    if namespace == DEFAULT_NAMESPACE:
        raise InvalidParameter("this is the default namespace: move its data up, beside 'namespaces'")
    check_id(namespace)


def read_key(namespace: str, name: object) -> Key:
    """Split ``NAME`` or ``GROUP/NAME``.

    Raises:
        InvalidParameter: the name has another form.
    """
    if not isinstance(name, str):
        raise InvalidParameter(f"the name must be a text, got {name!r}")
    group, slash, rest = name.partition("/")
    if not slash:
        return namespace, DEFAULT_GROUP, name
    if not group or not rest:
        raise InvalidParameter("the name must be NAME or GROUP/NAME")
    return namespace, group, rest


def _mapping(name: str, value: object) -> Mapping[Any, Any]:
    if value is None:
        return {}
    if not isinstance(value, Mapping):
        raise InvalidParameter(f"{name} must be a map, got {value!r}")
    return value


def _read_config(key: Key, value: object) -> ArchivedConfig:
    given: dict[str, Any] = {"content": value}
    if isinstance(value, Mapping):
        check_names(value, _ATTRIBUTES)
        given = dict(value)
        if "content" not in given:
            raise InvalidParameter("its content is missing")
    given["content"] = read_content(given["content"])
    if isinstance(given.get("values"), bool):
        given["values"] = str(given["values"]).lower()
    for name, text in given.items():
        if text is not None and not isinstance(text, str):
            raise InvalidParameter(f"{name} must be a text, got {text!r}")
    config = ArchivedConfig(key[1], key[2], **{name: text for name, text in given.items() if text is not None})
    check_config(key, config)
    return config


def check_config(key: Key, config: ArchivedConfig) -> None:
    """Raise ``InvalidParameter`` if a node would refuse the configuration."""
    if not config.content or config.content.isspace():
        raise InvalidParameter("it is blank, and servers refuse blank configurations: add a comment, or delete it")
    if config.type and config.type.lower() not in {*ALL_TYPES, *TYPE_ALIASES, _NO_TYPE}:
        raise InvalidParameter(f"unknown type {config.type!r} (known: {', '.join(sorted(ALL_TYPES))})")
    namespace, group, data_id = key
    rules.check_key(namespace, group, data_id)
    rules.check_key_present(group, data_id)
    rules.check_new_key(group, data_id)
    rules.check_content(config.content)
    config.content.encode()  # raises for a lone surrogate, which UTF-8 cannot hold
    rules.read_values(config.values)
    rules.check_attributes(config.attributes() | {"values": None, "encrypted_data_key": config.encrypted_data_key})


def read_services(namespace: str, value: object) -> dict[Key, tuple[Instance, ...]]:
    """Read a map of service names to lists of instances.

    Raises:
        SettingsError: a name or an instance is wrong. The message names the service.
    """
    services: dict[Key, tuple[Instance, ...]] = {}
    for name, items in _mapping("services", value).items():
        with located(f"service {name!r}"):
            _, group, service = read_key(namespace, name)
            key = _check_service((namespace, group, service))
            if key in services:
                raise InvalidParameter("it is there twice, with and without its default group")
            if not isinstance(items, list | tuple | None):
                raise InvalidParameter(f"a list of instances such as 10.0.0.7:8080 expected, got {items!r}")
            services[key] = _read_instances(key, items or ())
    return services


def _check_service(key: Key, instance: Instance | None = None) -> Key:
    """Apply the rules of the core, and return the key as it stores it. Without a core, nothing registers services."""
    if not HAS_CORE:
        return key
    from nacos_core._core import Naming, service_key

    if instance is not None:
        Naming.check_persistent(*key, write_instances(instance))  # checks the other kind alike
    return service_key(*key)


def _read_instances(key: Key, items: Iterable[object]) -> tuple[Instance, ...]:
    found: dict[tuple[str, int, str], Instance] = {}
    for item in items:
        instance = _read_instance(item)
        if place_of(instance) in found:
            raise InvalidParameter(f"the instance {address_of(instance)} is there twice")
        _check_service(key, instance)
        found[place_of(instance)] = instance
    if len({each.ephemeral for each in found.values()}) > 1:
        raise InvalidParameter("its instances must be either all ephemeral or all persistent")
    return tuple(found.values())


def _read_instance(item: object) -> Instance:
    if isinstance(item, str):
        if (found := split_address(item.strip())) is None:
            raise InvalidParameter(f"{item!r} is not IP:PORT")
        item = {"ip": found[0], "port": found[1]}
    if not isinstance(item, Mapping):
        raise InvalidParameter(f"an instance must be IP:PORT or a map with ip and port, got {item!r}")
    check_names(item, tuple(_INSTANCE_FIELDS))
    fields: dict[str, Any] = {}
    for name, value in item.items():
        if value is None:
            continue
        type, expected = _INSTANCE_FIELDS[name]
        if type is bool and isinstance(value, str):
            value = read_flag(value)
        try:
            fields[name] = msgspec.convert(value, type, strict=False)
        except msgspec.ValidationError:
            raise InvalidParameter(f"{name} must be {expected}, got {item[name]!r}") from None
    for name in ("ip", "port"):
        if name not in fields:
            raise InvalidParameter(f"an instance needs ip and port, and {name} is missing in {item!r}")
    check_address(fields["ip"], fields["port"])
    return Instance(**fields)
