"""The Rust SDK, nacos-sdk."""

import os
import shutil
import time
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

import test_python
from harness import HERE, Allowance, Client, ClientKind, instance, locked, run, unique
from scenarios import Scenarios, wait_listed, wait_listening
from support.patience import PATIENCE_S

FOLDER = HERE / "rust"


def build(name: str = "plain", *options: str) -> list[str]:
    """Build the client program; Cargo skips the work if nothing has changed.

    The variants have a common folder, because most of their libraries are the same.
    """
    target = Path(os.environ["CARGO_TARGET_DIR"], "sdk") if "CARGO_TARGET_DIR" in os.environ else FOLDER / "target"
    program = target / name / "sdk-client"
    with locked(target):
        command = ["cargo", "build", "--quiet", "--locked", *options]
        run(command, FOLDER, within_s=1500, CARGO_TARGET_DIR=str(target))
        program.parent.mkdir(exist_ok=True)
        copy = shutil.copy(target / "debug" / program.name, program.with_suffix(".new"))
        Path(copy).replace(program)  # the old one may be running
    return [str(program)]


@pytest.mark.timeout(1800)  # compiling the client takes minutes
class TestRust(Scenarios):
    kind = ClientKind(
        name="rust",
        toolchain=("cargo",),
        build=build,
        lacks={
            "batch_deregister": "the SDK has no such function",
            "server_is_up": "the SDK has no such function",
            "creation_notifications": "the SDK assumes that the first content is older than the listener",
            "removal_notifications": "the SDK logs a read error and does not call the listener",
        },
        recovery_time=Allowance(
            PATIENCE_S + 60, "the SDK registers its configuration listeners again only once a minute"
        ),
    )
    with_tls = replace(kind, name="rust-tls", build=partial(build, "tls", "--features=tls"))
    """The SDK speaks either TLS or plain text, depending on how it was compiled."""


@pytest.mark.sdk
@pytest.mark.slow
class TestRust04:
    """Versions up to 0.5.1 refuse a response that lacks a field of Nacos 2. The Python binding needs no compiler."""

    kind = ClientKind("rust-0.4", (), partial(test_python.build, "rust", "rust_binding_client.py", "3.12"))
    """The binding has wheels only up to CPython 3.12."""

    def test_instances_are_listed_and_pushed(self, alice: Client, bob: Client) -> None:
        service, both = unique("orders"), [instance(1, metadata={"zone": "a"}), instance(2)]
        assert bob.instances(service) == []
        subscription, since = bob.subscribe(service), time.monotonic()
        alice.register(service, both[0])
        subscription.wait_for([1], since)
        alice.batch_register(service, both)
        subscription.wait_for([1, 2], since)
        wait_listed(bob, service, both)

    def test_configuration_is_read_and_pushed(self, server: str, alice: Client, bob: Client) -> None:
        data_id = unique("app")
        alice.publish(data_id, "first")
        assert bob.get(data_id) == "first"
        listener, since = bob.listen(data_id), time.monotonic()
        wait_listening(server, data_id)
        alice.publish(data_id, "second")
        listener.wait_for("second", since, PATIENCE_S)
