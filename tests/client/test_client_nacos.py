"""The client against recorded responses of an official Nacos server."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import anyio
import pytest

from nacos_core.client import open_client, session
from nacos_core.client.connection import Connection

RECORDED = json.loads((Path(__file__).parent / "recorded" / "nacos-2.5.1.json").read_text())


class RecordedConnection(Connection):
    """Returns recorded responses. Nacos responds differently to clients without the labels of naming clients."""

    labels: Mapping[str, str] | None = None

    def open_push_stream(self, setup: Any) -> None:
        self.labels = setup["labels"]

    async def call(self, type: str, fields: object, headers: Mapping[str, str], **options: bool) -> bytes:
        await anyio.lowlevel.checkpoint()
        answers = RECORDED["answers"]
        if self.labels != RECORDED["labels_of_a_naming_client"]:
            answers = answers | RECORDED["answers_to_others"]
        return json.dumps(answers[type]).encode()


async def test_client_registers_and_subscribes_at_nacos(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session, "Connection", RecordedConnection)
    listener = await anyio.create_tcp_listener(local_host="127.0.0.1")
    port = listener.extra(anyio.abc.SocketAttribute.local_port)
    async with listener, open_client(f"127.0.0.1:{port - 1000}") as client:
        await client.naming.register("orders", "10.0.0.7", 8080)
        async with client.naming.subscribe("orders") as states:
            service = await anext(states)
    assert [(host.ip, host.port) for host in service.hosts] == [("10.0.0.7", 8080)]


async def test_registration_waits_until_nacos_knows_the_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nacos 3.1 answers health checks a moment before its registry has learned of a new connection."""
    message = "Client [1_127.0.0.1_2] connection already disconnect, can't register ephemeral instance."
    refusals = [json.dumps({"resultCode": -401, "errorCode": -401, "message": message}).encode()] * 2

    class EarlyConnection(RecordedConnection):
        async def call(self, type: str, fields: object, headers: Mapping[str, str], **options: bool) -> bytes:
            return (
                refusals.pop() if type == "InstanceRequest" and refusals else await super().call(type, fields, headers)
            )

    monkeypatch.setattr(session, "Connection", EarlyConnection)
    listener = await anyio.create_tcp_listener(local_host="127.0.0.1")
    port = listener.extra(anyio.abc.SocketAttribute.local_port)
    async with listener, open_client(f"127.0.0.1:{port - 1000}") as client:
        await client.naming.register("orders", "10.0.0.7", 8080)
    assert not refusals
