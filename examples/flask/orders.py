"""A Flask application that reads its configuration from Nacos and finds the service payments."""

import json

import flask

import nacos_core


def create_app(nacos: nacos_core.BlockingClient) -> flask.Flask:
    app = flask.Flask(__name__)

    @app.get("/currency")
    def currency() -> str:
        config = nacos.config.get("orders.json")
        return "EUR" if config is None else json.loads(config.text)["currency"]

    @app.get("/payments")
    def payments() -> str:
        instance = nacos.naming.select_one("payments")
        return f"http://{instance.ip}:{instance.port}"

    return app


if __name__ == "__main__":
    with nacos_core.connect("http://127.0.0.1:8848") as client:
        client.naming.register("orders", "127.0.0.1", 5000)
        create_app(client).run(port=5000)
