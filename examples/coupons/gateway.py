"""The entrance, on FastAPI: uvicorn gateway:app"""

import json
from decimal import Decimal
from typing import Annotated
from urllib.parse import quote

import httpx2
from fastapi import FastAPI, Header

import nacos_core
from nacos_core.integrations.asgi import Registration
from nacos_core.integrations.balancing import selecting
from nacos_core.integrations.grpc import AsyncServiceChannel
from nacos_core.integrations.httpx import ServiceTransport

app = FastAPI()
client = nacos_core.connect(application="gateway")
http = httpx2.AsyncClient(transport=ServiceTransport(client))
channel = AsyncServiceChannel(client, "calculation", repeatable=["Calculate"])
calculate = channel.unary_unary("/coupons.Calculation/Calculate")
app.add_middleware(Registration, "gateway", client=client)


@app.get("/price/{code}")
async def price(code: str, amount: Decimal, version: Annotated[str | None, Header()] = None) -> dict[str, str]:
    coupon = (await http.get(f"http://templates/coupons/{quote(code)}")).raise_for_status().json()
    with selecting("calculation", {"version": version} if version else None):  # for testers
        return json.loads(await calculate(json.dumps({"amount": str(amount), **coupon}).encode(), timeout=10))
