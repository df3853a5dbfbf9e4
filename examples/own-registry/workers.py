"""The same with several workers: their parent process runs the node. Start it with `python workers.py`."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import uvicorn
from fastapi import FastAPI
from portal import PORT, WEB_PORT, services

import nacos_core


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[dict[str, nacos_core.Client]]:
    """Connect a worker to the node."""
    async with nacos_core.open_client(f"127.0.0.1:{PORT}") as client:
        await client.naming.register("portal", "127.0.0.1", WEB_PORT)
        yield {"client": client}


app = FastAPI(lifespan=lifespan)
app.add_api_route("/services", services)

if __name__ == "__main__":
    with nacos_core.open_node(port=PORT, data="registry"):
        uvicorn.run("workers:app", port=WEB_PORT, workers=2)
