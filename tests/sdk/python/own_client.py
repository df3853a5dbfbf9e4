"""The client program for the client of this package, with three operations; harness.py defines the protocol."""

import asyncio
import os
import sys

from lines import say, serve

from nacos_core import open_client


class Program:
    def __init__(self, client, tasks):
        self.client, self.tasks = client, tasks

    async def register(self, service, group, instance):
        await self.client.naming.register(service, instance["ip"], instance["port"], group=group)
        return True

    async def subscribe(self, service, group):
        async def follow():
            async with self.client.naming.subscribe(service, group=group) as lists:
                async for found in lists:
                    instances = [{"port": each.port, "healthy": each.healthy} for each in found.hosts]
                    say({"event": "instances", "service": service, "group": group, "instances": instances})

        self.tasks.create_task(follow())
        return True

    async def listen(self, data_id, group):
        async def follow():
            async with self.client.config.watch(data_id, group=group) as versions:
                async for config in versions:
                    say({"event": "config", "data_id": data_id, "group": group, "content": config and config.text})

        self.tasks.create_task(follow())
        return True


async def main(servers):
    login = {name: os.environ.get(f"CLIENT_{name.upper()}") for name in ("username", "password")}
    async with open_client(servers, **login) as client, asyncio.TaskGroup() as tasks:
        await serve(Program(client, tasks))


asyncio.run(main(sys.argv[1]))
