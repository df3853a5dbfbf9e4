"""The Node.js SDK, npm package `nacos`, which uses HTTP: beats, long polls, and pushes over UDP."""

from typing import ClassVar

from harness import HERE, Allowance, ClientKind, build_if_changed, run
from scenarios import Scenarios

FOLDER = HERE / "node"


def build() -> list[str]:
    """Install the locked packages and return the command line of the client program."""

    def install() -> None:
        run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], FOLDER)

    build_if_changed(FOLDER / "node_modules", [FOLDER / "package.json", FOLDER / "package-lock.json"], install)
    return ["node", str(FOLDER / "client.js")]


class TestNode(Scenarios):
    kind: ClassVar[ClientKind] = ClientKind(
        "node",
        ("node", "npm"),
        build,
        lacks={
            "batch_register": "the SDK has no such function",
            "select_one": "the SDK has no such function",
            "publish_beta": "the SDK has no such function",
            "services": "the SDK has no such function",
            "publish_cas": "the SDK has no such function",
            "empty_notifications": "the SDK ignores lists without instances (ServiceInfo.isValid)",
        },
        removal_delay=Allowance(25.0, "expiry 3 s after the last beat instead of 30 s; the server checks every 5 s"),
        victim_metadata={
            "preserved.heart.beat.interval": "1000",
            "preserved.heart.beat.timeout": "2000",
            "preserved.ip.delete.timeout": "3000",
        },
    )
