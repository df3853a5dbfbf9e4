"""Creates start data in a node.

Seeded instances exist until the test removes them through the server object, or the server ends. They need no beats, so
they also stay when the test moves the time forward. As in Nacos, clients can only deregister their own instances.
"""

from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import NamedTuple

import msgspec

from nacos_core.common.names import Key
from nacos_core.config_folders.reading import Seeds, address_of, describe, place_of
from nacos_core.config_folders.values import SeedValue, ValueKey, find_stand_in
from nacos_core.domain.config import rules
from nacos_core.domain.config.archive import ArchivedConfig
from nacos_core.domain.naming.model import Instance
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.features.config.change_sets import ApplyWithValues
from nacos_core.features.namespaces.commands import CreateNamespace, RemoveNamespace
from nacos_core.features.values.changes import ValueChange, check_limits
from nacos_core.features.values.state import Values, reference_of
from nacos_core.formats.content_types import type_of_name
from nacos_core.node import Node


class PlantingStep(NamedTuple):
    """A step that makes the data of a node match its seeds."""

    done: str
    """Description of the step, in the past tense."""
    apply: Callable[[Node], Awaitable[object]]


async def plant(node: Node, seeds: Seeds) -> None:
    """Create all start data in a new node.

    Raises:
        SettingsError: the node refuses something. The message names it.
    """
    for change in plan_changes(Seeds(), seeds):
        try:
            await change.apply(node)
        except NacosCoreError as error:
            raise SettingsError(f"seeds: not {change.done}: {error}") from None


def plan_changes(old: Seeds, new: Seeds) -> Iterator[PlantingStep]:
    """Yield the steps from the old seeds to the new ones. Data of other origin stays."""
    for namespace in new.namespaces:
        if namespace not in old.namespaces:
            yield PlantingStep(
                f"created namespace {namespace}", partial(_propose, CreateNamespace(namespace, namespace))
            )
    for name, value in new.values.items():
        if value != old.values.get(name):
            yield PlantingStep(f"set the value {'/'.join(name)}", partial(_set_value, name, value))
    for key, config in new.configs.items():
        if config != old.configs.get(key):
            yield PlantingStep(f"published {describe(key)}", partial(_publish, key, config))
    for key in old.configs.keys() - new.configs.keys():
        yield PlantingStep(f"removed {describe(key)}", partial(_remove, key))
    for name in sorted(old.values.keys() - new.values.keys()):
        yield PlantingStep(f"removed the value {'/'.join(name)}", partial(_set_value, name, None))
    for key in sorted(old.services.keys() | new.services.keys()):
        before = {(*place_of(each), each.ephemeral): each for each in old.services.get(key, ())}
        after = {(*place_of(each), each.ephemeral): each for each in new.services.get(key, ())}
        for place, instance in before.items():
            if place not in after:
                done = f"deregistered {address_of(instance)} from {describe(key)}"
                yield PlantingStep(done, partial(_deregister, key, instance))
        for place, instance in after.items():
            if instance != before.get(place):
                done = f"registered {address_of(instance)} as {describe(key)}"
                yield PlantingStep(done, partial(_register, key, instance))
    for namespace in old.namespaces:
        if namespace not in new.namespaces:
            yield PlantingStep(f"removed namespace {namespace}", partial(_propose, RemoveNamespace(namespace)))


async def _propose(command: CreateNamespace | RemoveNamespace, node: Node) -> None:
    await node._proposer.apply(command)


async def _publish(key: Key, config: ArchivedConfig, node: Node) -> None:
    namespace, group, data_id = key
    await node.config.publish(
        data_id,
        config.content,
        group=group,
        namespace=namespace,
        # An omitted attribute would keep the value that it had in earlier seeds.
        type=config.type or type_of_name(data_id),
        encrypted_data_key=config.encrypted_data_key or "",
        description=config.description,
        application=config.application,
        tags=config.tags,
        schema=config.schema,
        values=bool(rules.read_values(config.values)),
        force=True,  # start data has no option for that
    )


async def _remove(key: Key, node: Node) -> None:
    namespace, group, data_id = key
    await node.config.remove(data_id, group=group, namespace=namespace)


async def _register(key: Key, instance: Instance, node: Node) -> None:
    namespace, group, service = key
    fields = msgspec.structs.asdict(instance)
    del fields["instance_id"]
    await node.naming.register(service, namespace=namespace, group=group, **fields)


async def _deregister(key: Key, instance: Instance, node: Node) -> None:
    namespace, group, service = key
    ip, port, cluster = place_of(instance)
    await node.naming.deregister(
        service, ip, port, namespace=namespace, group=group, cluster=cluster, ephemeral=instance.ephemeral
    )


async def _set_value(key: ValueKey, value: SeedValue | None, node: Node) -> None:
    """Set a value in a node, or remove it. A secret without a text gets a stand-in."""
    old = node.state_machine[Values].get(reference_of(*key))
    change = ValueChange(*key, None, old is not None and old.is_secret, (), old.current.revision if old else 0)
    if value is not None:
        text = find_stand_in(key[1]) if value.text is None else value.text
        change = msgspec.structs.replace(change, text=text, is_secret=value.is_secret, shared_with=value.shared_with)
        check_limits(change)
    if value is not None or old is not None:
        await node._proposer.apply(ApplyWithValues([], "start data", values=[change]))
