"""Because of pytest.ini, the client that orders.py creates at import uses the server of the fixture nacos_server."""

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import orders  # noqa: F401 - configures Django
import pytest
from django.test import Client


class Payments(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture(autouse=True)
def payments(nacos_server):
    with HTTPServer(("127.0.0.1", 0), Payments) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        nacos_server.naming.register("payments", *server.server_address)
        nacos_server.wait_for_clients()
        yield
        server.shutdown()


@pytest.fixture
def http():
    return Client(headers={"Host": "orders"})


def test_order_is_charged_in_the_configured_currency(http, nacos_server):
    nacos_server.config.publish("orders.yaml", "currency: USD")
    nacos_server.wait_for_clients()
    assert http.post("/order").json() == {"currency": "USD"}


def test_order_is_charged_in_euros_by_default(http):
    assert http.post("/order").json() == {"currency": "EUR"}
