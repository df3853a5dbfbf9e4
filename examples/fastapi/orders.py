"""A FastAPI application that follows its configuration, registers itself, and finds the service payments."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from fastapi import FastAPI

import nacos_core


class Orders:
    """The connection to Nacos, and the current settings."""

    def __init__(self, client: nacos_core.Client) -> None:
        self.client = client
        self.settings = {"currency": "EUR"}

    async def follow_settings(self) -> None:
        async with self.client.config.watch("orders.json") as changes:
            async for config in changes:
                if config is not None:
                    self.settings = json.loads(config.text)

    async def find_payments(self) -> str:
        instance = await self.client.naming.select_one("payments")
        return f"http://{instance.ip}:{instance.port}"


def create_app(nacos_url: str = "http://127.0.0.1:8848", namespace: str = "public") -> FastAPI:
    @asynccontextmanager
    async def run_orders(app: FastAPI) -> AsyncIterator[None]:
        async with nacos_core.open_client(nacos_url, namespace=namespace) as client:
            app.state.orders = Orders(client)
            following = asyncio.create_task(app.state.orders.follow_settings())
            await client.naming.register("orders", "127.0.0.1", 8000)
            yield
            following.cancel()

    app = FastAPI(lifespan=run_orders)

    @app.get("/currency")
    async def currency() -> str:
        return app.state.orders.settings["currency"]

    @app.get("/payments")
    async def payments() -> str:
        return await app.state.orders.find_payments()

    return app
