import time

import pytest
from fastapi.testclient import TestClient
from orders import create_app


@pytest.fixture
def http(nacos_server):
    with TestClient(create_app(nacos_server.url, nacos_server.namespace_id)) as client:
        yield client


def test_settings_follow_the_configuration(http, nacos_server):
    assert http.get("/currency").json() == "EUR"
    nacos_server.config.publish("orders.json", '{"currency": "USD"}')
    end = time.monotonic() + 10
    while http.get("/currency").json() != "USD":
        assert time.monotonic() < end
        time.sleep(0.01)


def test_payments_are_found(http, nacos_server):
    nacos_server.naming.register("payments", "10.0.0.7", 8080)
    assert http.get("/payments").json() == "http://10.0.0.7:8080"


def test_application_registers_itself(http, nacos_server):
    request = nacos_server.wait_for("naming.register", name="orders")
    assert request.instances[0].port == 8000
