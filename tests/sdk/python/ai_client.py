"""Calls the AI service of `nacos-sdk-python` and of `nacos-maintainer-sdk-python`; harness.py defines the protocol.

An operation is `ai`, `http` (the same service with prompts over HTTP) or `maintainer`, with the name of a `method` and
its `arguments`. Subscriptions send `{"event": "changed", "value": ...}`.
"""

import asyncio
import base64
import os
import sys
import typing
from typing import Any

from lines import say, serve
from maintainer.ai.nacos_ai_maintainer_service import NacosAIMaintainerService
from pydantic import BaseModel, TypeAdapter
from v2.nacos import ClientConfigBuilder
from v2.nacos.ai.nacos_ai_service import NacosAIService


def shown(value: Any) -> Any:
    if isinstance(value, BaseModel):
        return value.model_dump(mode="json", exclude_none=True, by_alias=True)
    if isinstance(value, list | tuple):
        return [shown(each) for each in value]
    return base64.b64encode(value).decode() if isinstance(value, bytes) else value


async def changed(*arguments: Any) -> None:
    say({"event": "changed", "value": shown(arguments[-1])})


class Program:
    def __init__(self, server: str, folder: str) -> None:
        self.server, self.folder = server, folder
        self.services: dict[str, Any] = {}

    async def method(self, service: Any, transport: str, name: str) -> Any:
        key = f"{service.__name__} {transport}"
        if key not in self.services:
            builder = ClientConfigBuilder().server_address(self.server).log_dir(f"{self.folder}/logs")
            builder.username(os.environ["CLIENT_USERNAME"]).password(os.environ["CLIENT_PASSWORD"])
            builder.namespace_id(os.environ["CLIENT_NAMESPACE"]).cache_dir(f"{self.folder}/cache")
            builder.ai_transport_mode(transport).ai_prompt_cache_update_interval(1)
            self.services[key] = await service.create_ai_service(builder.build())
        return getattr(self.services[key], name)

    async def ai(self, method: str, arguments: dict[str, Any], transport: str = "grpc") -> Any:
        call = await self.method(NacosAIService, transport, method)
        if "subscribe" in method:
            arguments["subscribe_callback"] = changed
        return shown(await call(typing.get_type_hints(call)["param"](**arguments)))

    async def http(self, method: str, arguments: dict[str, Any]) -> Any:
        return await self.ai(method, arguments, "http")

    async def maintainer(self, method: str, arguments: dict[str, Any]) -> Any:
        call = await self.method(NacosAIMaintainerService, "http", method)
        types = typing.get_type_hints(call)
        typed = {name: value and TypeAdapter(types[name]).validate_python(value) for name, value in arguments.items()}
        return shown(await call(**typed))


asyncio.run(serve(Program(sys.argv[1], sys.argv[2])))
