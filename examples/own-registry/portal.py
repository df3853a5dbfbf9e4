"""A FastAPI application that is its own registry. Start it with `uvicorn portal:app`."""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from fastapi import FastAPI, Request

import nacos_core

PORT = int(os.environ.get("REGISTRY_PORT", "8848"))
WEB_PORT = int(os.environ.get("UVICORN_PORT", "8000"))


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[dict[str, nacos_core.Client]]:
    """Run the node for as long as the application."""
    async with nacos_core.open_node(port=PORT, data="registry") as node, node.client() as client:
        await client.naming.register("portal", "127.0.0.1", WEB_PORT)
        yield {"client": client}


app = FastAPI(lifespan=lifespan)


@app.get("/services")
async def services(request: Request) -> list[str]:
    """List all that have registered here."""
    return [name async for name in request.state.client.naming.names()]
