"""The client program for `nacos-sdk-python` 2.x and 3.x, which have the same API; harness.py defines the protocol."""

import asyncio
import logging
import os
import sys
from typing import Any

from lines import say, serve
from v2.nacos import (
    BatchRegisterInstanceParam,
    ClientConfigBuilder,
    ConfigParam,
    DeregisterInstanceParam,
    ListInstanceParam,
    ListServiceParam,
    NacosConfigService,
    NacosNamingService,
    RegisterInstanceParam,
    SubscribeServiceParam,
)


def to_library(service: str, group: str, one: dict[str, Any]) -> dict[str, Any]:
    fields = {name: one[name] for name in ("ip", "port", "weight", "healthy", "enabled", "ephemeral", "metadata")}
    return fields | {"cluster_name": one["cluster"], "service_name": service, "group_name": group}


def from_library(one: Any) -> dict[str, Any]:
    names = ("ip", "port", "weight", "healthy", "enabled", "ephemeral", "metadata")
    return {name: getattr(one, name) for name in names} | {"cluster": one.clusterName}


class Program:
    def __init__(self, naming: NacosNamingService, config: NacosConfigService) -> None:
        self.naming = naming
        self.config = config
        self.callbacks: dict[tuple[str, str], Any] = {}
        """Arguments of subscriptions and listeners, because removing one needs the same object."""

    async def register(self, service: str, group: str, instance: dict[str, Any]) -> bool:
        return await self.naming.register_instance(RegisterInstanceParam(**to_library(service, group, instance)))

    async def batch_register(self, service: str, group: str, instances: list[dict[str, Any]]) -> bool:
        each = [RegisterInstanceParam(**to_library(service, group, one)) for one in instances]
        request = BatchRegisterInstanceParam(service_name=service, group_name=group, instances=each)
        return await self.naming.batch_register_instances(request)

    async def update(self, service: str, group: str, instance: dict[str, Any]) -> bool:
        return await self.naming.update_instance(RegisterInstanceParam(**to_library(service, group, instance)))

    async def batch_deregister(self, service: str, group: str, instances: list[dict[str, Any]]) -> bool:
        each = [RegisterInstanceParam(**to_library(service, group, one)) for one in instances]
        request = BatchRegisterInstanceParam(service_name=service, group_name=group, instances=each)
        return await self.naming.batch_deregister_instances(request)

    async def deregister(self, service: str, group: str, instance: dict[str, Any]) -> bool:
        fields = to_library(service, group, instance)
        wanted = {name: fields[name] for name in DeregisterInstanceParam.model_fields}
        return await self.naming.deregister_instance(DeregisterInstanceParam(**wanted))

    async def instances(self, service: str, group: str, healthy_only: bool | None = None) -> list[dict[str, Any]]:
        request = ListInstanceParam(service_name=service, group_name=group, subscribe=False, healthy_only=healthy_only)
        return [from_library(one) for one in await self.naming.list_instances(request)]

    async def select_healthy(self, service: str, group: str) -> list[dict[str, Any]]:
        return await self.instances(service, group, True)

    async def of_cluster(self, service: str, group: str, cluster: str) -> list[dict[str, Any]]:
        which = {"service_name": service, "group_name": group, "clusters": [cluster]}
        request = ListInstanceParam(**which, subscribe=False, healthy_only=None)
        return [from_library(one) for one in await self.naming.list_instances(request)]

    async def server_is_up(self) -> bool:
        return await self.naming.server_health() and await self.config.server_health()

    async def services(self, group: str, page: int, page_size: int) -> dict[str, Any]:
        found = await self.naming.list_services(ListServiceParam(group_name=group, page_no=page, page_size=page_size))
        return {"count": found.count, "names": found.services}

    async def subscribe(self, service: str, group: str) -> bool:
        async def changed(instances: list[Any]) -> None:
            changed_instances = [from_library(one) for one in instances]
            say({"event": "instances", "service": service, "group": group, "instances": changed_instances})

        request = SubscribeServiceParam(service_name=service, group_name=group, subscribe_callback=changed)
        self.callbacks[service, group] = request
        await self.naming.subscribe(request)
        return True

    async def unsubscribe(self, service: str, group: str) -> bool:
        await self.naming.unsubscribe(self.callbacks[service, group])
        return True

    async def publish(
        self, data_id: str, group: str, content: str, md5: str = "", type: str = "", ips: str = ""
    ) -> bool:
        fields = {"data_id": data_id, "group": group, "content": content, "type": type}
        return await self.config.publish_config(ConfigParam(**fields, cas_md5=md5, beta_ips=ips))

    publish_cas = publish_as = publish_beta = publish

    async def get(self, data_id: str, group: str) -> str | None:
        return await self.config.get_config(ConfigParam(data_id=data_id, group=group)) or None

    async def remove(self, data_id: str, group: str) -> bool:
        return await self.config.remove_config(ConfigParam(data_id=data_id, group=group))

    async def listen(self, data_id: str, group: str) -> bool:
        async def changed(tenant: str, changed_group: str, changed_id: str, content: str) -> None:
            say({"event": "config", "data_id": changed_id, "group": changed_group, "content": content or None})

        self.callbacks[data_id, group] = changed
        await self.config.add_listener(data_id, group, changed)
        return True

    async def has_cancelled_listening(self) -> bool:
        """Return whether the SDK has ended its own task for all listeners, by closing a connection during its call."""
        return self.config.grpc_client_proxy.listen_task.cancelled()

    async def config_connection(self) -> str | None:
        """Return the id of the connection for configurations, or None while the SDK doubts it."""
        client = await self.config.grpc_client_proxy.fetch_rpc_client()
        return client.current_connection.get_connection_id() if client.is_running() else None

    async def cancel_listening(self) -> bool:
        """End that task, as the SDK does only by chance."""
        return self.config.grpc_client_proxy.listen_task.cancel()

    async def unlisten(self, data_id: str, group: str) -> bool:
        await self.config.remove_listener(data_id, group, self.callbacks[data_id, group])
        return True


class ProgramWithMcp(Program):
    """Operations of 3.x. The MCP service has a separate connection, which the first operation opens."""

    def __init__(self, naming: NacosNamingService, config: NacosConfigService, settings: Any) -> None:
        super().__init__(naming, config)
        self.settings = settings
        self.service: Any = None

    async def registry(self) -> tuple[Any, Any]:
        """Return the MCP service and the module with the parameters of its methods."""
        from v2.nacos.ai.model import ai_param
        from v2.nacos.ai.nacos_ai_service import NacosAIService

        if self.service is None:
            self.service = await NacosAIService.create_ai_service(self.settings)
        return self.service, ai_param

    async def mcp_release(self, server: Any, tools: Any, endpoint: Any) -> str:
        service, params = await self.registry()
        given = {"server_spec": server, "tool_spec": tools, "mcp_endpoint_spec": endpoint}
        return await service.release_mcp_server(params.ReleaseMcpServerParam(**given))

    async def mcp_get(self, name: str, version: str | None) -> Any:
        service, params = await self.registry()
        return shown(await service.get_mcp_server(params.GetMcpServerParam(mcp_name=name, version=version)))

    async def mcp_register(self, name: str, address: str, port: int, version: str | None) -> bool:
        service, params = await self.registry()
        endpoint = {"mcp_name": name, "address": address, "port": port, "version": version}
        await service.register_mcp_server_endpoint(params.RegisterMcpServerEndpointParam(**endpoint))
        return True

    async def mcp_subscribe(self, name: str, version: str | None) -> Any:
        async def changed(_id: str, _namespace: str, _name: str, server: Any) -> None:
            say({"event": "mcp", "server": shown(server)})

        service, params = await self.registry()
        asked = {"mcp_name": name, "version": version, "subscribe_callback": changed}
        return shown(await service.subscribe_mcp_server(params.SubscribeMcpServerParam(**asked)))


def shown(server: Any) -> Any:
    return server.model_dump(mode="json", exclude_none=True)


async def main(server: str, folder: str) -> None:
    settings = ClientConfigBuilder().server_address(server).log_dir(f"{folder}/logs").log_level(logging.INFO).build()
    settings.username = os.environ.get("CLIENT_USERNAME", settings.username)
    settings.password = os.environ.get("CLIENT_PASSWORD", settings.password)
    settings.namespace_id = os.environ.get("CLIENT_NAMESPACE", settings.namespace_id)
    settings.app_name = os.environ.get("CLIENT_APPLICATION", settings.app_name)
    if os.environ.get("CLIENT_USES_ONE_PORT"):
        settings.grpc_config.port_offset = 0
    if certificates := os.environ.get("CLIENT_TLS"):
        from v2.nacos.common.client_config import TLSConfig

        settings.tls_config = TLSConfig(
            enabled=True,
            ca_file=f"{certificates}/ca.pem",
            cert_file=f"{certificates}/client.pem",
            key_file=f"{certificates}/client-key.pem",
        )
    settings.set_cache_dir(f"{folder}/cache")
    settings.set_update_cache_when_empty(True)
    settings.disable_use_config_cache = True
    program = ProgramWithMcp(
        await NacosNamingService.create_naming_service(settings),
        await NacosConfigService.create_config_service(settings),
        settings,
    )
    await serve(program)


asyncio.run(main(sys.argv[1], sys.argv[2]))
