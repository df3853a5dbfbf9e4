import pytest
from orders import create_app


@pytest.fixture
def http(nacos_client):
    return create_app(nacos_client).test_client()


def test_currency_comes_from_the_configuration(http, nacos_server):
    assert http.get("/currency").text == "EUR"
    nacos_server.config.publish("orders.json", '{"currency": "USD"}')
    assert http.get("/currency").text == "USD"


def test_payments_are_found(http, nacos_server):
    nacos_server.naming.register("payments", "10.0.0.7", 8080)
    assert http.get("/payments").text == "http://10.0.0.7:8080"


def test_error_of_the_server_is_reported(http, nacos_server):
    with nacos_server.faults.refuse("config.get"):
        assert http.get("/currency").status_code == 500
    assert http.get("/currency").status_code == 200
