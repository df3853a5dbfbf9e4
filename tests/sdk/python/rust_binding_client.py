"""The client program for `nacos-sdk-rust-binding-py`, which contains the Rust SDK; harness.py defines the protocol."""

from __future__ import annotations

import asyncio
import sys
from typing import Any

from lines import say, serve
from nacos_sdk_rust_binding_py import ClientOptions, NacosConfigClient, NacosNamingClient, NacosServiceInstance

FIELDS = ("ip", "port", "weight", "healthy", "enabled", "ephemeral", "metadata")


def to_library(one: dict[str, Any]) -> NacosServiceInstance:
    return NacosServiceInstance(**{name: one[name] for name in FIELDS}, cluster_name=one["cluster"])


def from_library(one: Any) -> dict[str, Any]:
    return {name: getattr(one, name) for name in FIELDS} | {"cluster": one.cluster_name}


class Program:
    def __init__(self, options: ClientOptions) -> None:
        self.naming, self.config = NacosNamingClient(options), NacosConfigClient(options)

    async def register(self, service: str, group: str, instance: dict[str, Any]) -> None:
        self.naming.register_instance(service, group, to_library(instance))

    async def batch_register(self, service: str, group: str, instances: list[dict[str, Any]]) -> None:
        self.naming.batch_register_instance(service, group, [to_library(one) for one in instances])

    async def deregister(self, service: str, group: str, instance: dict[str, Any]) -> None:
        self.naming.deregister_instance(service, group, to_library(instance))

    async def instances(self, service: str, group: str) -> list[dict[str, Any]]:
        return [from_library(one) for one in self.naming.get_all_instances(service, group, None, False)]

    async def subscribe(self, service: str, group: str) -> None:
        def changed(instances: list[Any]) -> None:
            found = [from_library(one) for one in instances]
            say({"event": "instances", "service": service, "group": group, "instances": found})

        self.naming.subscribe(service, group, None, changed)

    async def publish(self, data_id: str, group: str, content: str) -> bool:
        return self.config.publish_config(data_id, group, content)

    async def get(self, data_id: str, group: str) -> str:
        return self.config.get_config(data_id, group)

    async def listen(self, data_id: str, group: str) -> None:
        def changed(config: Any) -> None:
            say({"event": "config", "data_id": data_id, "group": group, "content": config.content})

        self.config.add_listener(data_id, group, changed)


asyncio.run(serve(Program(ClientOptions(server_addr=sys.argv[1], namespace=""))))
