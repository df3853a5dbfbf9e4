"""Registrations of the program that embeds the node: one publisher with many instances per service."""

from collections.abc import Sequence

from nacos_core.common.names import Key
from nacos_core.domain.naming.model import Instance


class LocalPublications:
    """Instances that the program has registered. The registry always takes the whole list of a publisher."""

    def __init__(self) -> None:
        self._services: dict[Key, dict[tuple[str, int, str], Instance]] = {}

    def with_instance(self, key: Key, instance: Instance) -> list[Instance]:
        """Return the list to publish after adding an instance. ``keep`` stores it after the publication."""
        return self.with_instances(key, [instance])

    def with_instances(self, key: Key, instances: Sequence[Instance]) -> list[Instance]:
        """Return the list to publish after adding several instances."""
        added = {_instance_key(instance): instance for instance in instances}
        return list({**self._services.get(key, {}), **added}.values())

    def without_instance(self, key: Key, ip: str, port: int, cluster: str) -> list[Instance]:
        """Return the list to publish after removing an instance. ``keep`` stores it after the publication."""
        return [each for at, each in self._services.get(key, {}).items() if at != (ip, port, cluster)]

    def of(self, key: Key) -> list[Instance]:
        """Return the stored instances of a service."""
        return list(self._services.get(key, {}).values())

    def services(self) -> list[Key]:
        """Return all services with stored instances."""
        return list(self._services)

    def keep(self, key: Key, instances: Sequence[Instance]) -> None:
        """Store a list that was published."""
        if instances:
            self._services[key] = {_instance_key(instance): instance for instance in instances}
        else:
            self._services.pop(key, None)


def _instance_key(instance: Instance) -> tuple[str, int, str]:
    return instance.ip, instance.port, instance.cluster
