"""The client of this package with the line protocol of tests/sdk/harness.py, as far as applications.py uses it."""

import asyncio
import os
import sys

from lines import say, serve

import nacos_core


class Program:
    def __init__(self, client, tasks):
        self.client = client
        self.tasks = tasks

    async def register(self, service, group, instance):
        await self.client.naming.register(service, instance["ip"], instance["port"], group=group)
        return True

    async def instances(self, service, group):
        return shown(await self.client.naming.list(service, group=group))

    async def subscribe(self, service, group):
        async def report():
            async with self.client.naming.subscribe(service, group=group) as states:
                async for state in states:
                    say({"event": "instances", "service": service, "group": group, "instances": shown(state)})

        self.tasks.create_task(report())
        return True

    async def publish(self, data_id, group, content):
        await self.client.config.publish(data_id, content, group=group)
        return True

    async def get(self, data_id, group):
        config = await self.client.config.get(data_id, group=group)
        return config and config.content

    async def listen(self, data_id, group):
        async def report():
            async with self.client.config.watch(data_id, group=group) as configs:
                async for config in configs:
                    say({"event": "config", "data_id": data_id, "group": group, "content": config and config.content})

        self.tasks.create_task(report())
        return True


def shown(service):
    return [{"port": each.port, "healthy": each.healthy} for each in service.hosts]


async def main(server):
    login = {"username": os.environ["CLIENT_USERNAME"], "password": os.environ["CLIENT_PASSWORD"]}
    async with nacos_core.open_client(server, **login) as client, asyncio.TaskGroup() as tasks:
        await serve(Program(client, tasks))


asyncio.run(main(sys.argv[1]))
