"""A FastAPI application whose three processes are also the members of their registry.

Start all three together, each with a port of MEMBERS:

    REGISTRY_PORT=8848 uvicorn orders:app --port 8001

To deploy, stop one with SIGTERM, and start it again. Go on with the next when `nacos-core naming list orders` shows it.
"""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from fastapi import FastAPI

import nacos_core
from nacos_core.integrations.asgi import Registration

MEMBERS = os.environ.get("MEMBERS", "127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868")
PORT = int(os.environ["REGISTRY_PORT"])

client = nacos_core.connect(MEMBERS)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    """Run a member for as long as the application."""
    async with nacos_core.open_node(port=PORT, data=f"registry-{PORT}", cluster=MEMBERS, start_timeout_seconds=60):
        yield


app = FastAPI(lifespan=lifespan)
# uvicorn closes its port before the lifespan ends. This removes the instance earlier, so that no call fails.
app.add_middleware(Registration, "orders", client=client)


@app.get("/process")
async def process() -> int:
    """Tell which process has answered."""
    return os.getpid()
