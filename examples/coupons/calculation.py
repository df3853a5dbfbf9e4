"""Calculates prices, over gRPC: python calculation.py VERSION"""

import json
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from decimal import Decimal

import grpc

import nacos_core
from nacos_core.integrations.registration import Registered


@dataclass
class Rules:
    discount_max: Decimal


version = sys.argv[1]
client = nacos_core.connect(application="calculation")
rules = client.config.live("calculation.yaml", Rules)


def calculate(request: bytes, context: grpc.ServicerContext) -> bytes:
    """The messages are JSON, so that the example needs no generated code."""
    order = json.loads(request)
    amount = Decimal(order["amount"])
    discount = min(amount * order["percent"] / 100, rules.value.discount_max)
    return json.dumps({"price": f"{amount - discount:.2f}", "version": version}).encode()


methods = {"Calculate": grpc.unary_unary_rpc_method_handler(calculate)}
server = grpc.server(ThreadPoolExecutor(4), [grpc.method_handlers_generic_handler("coupons.Calculation", methods)])
port = server.add_insecure_port("127.0.0.1:0")
server.start()
with Registered("calculation", client=client, port=port, metadata={"version": version}):
    server.wait_for_termination()
server.stop(grace=5).wait()
