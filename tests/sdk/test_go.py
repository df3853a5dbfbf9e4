"""The Go SDK, `nacos-sdk-go/v2`."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING, ClassVar

from harness import GROUP, HERE, ClientKind, build_if_changed, run, unique
from scenarios import Scenarios

if TYPE_CHECKING:
    from harness import Client

FOLDER = HERE / "go"
PROGRAM = FOLDER / ".build" / "client"
QUICK_BUILD = ("-gcflags=all=-N -l", "-trimpath")
"""Options without optimization. Programs with the same options share the compiled SDK."""
OLD_SDK = ("github.com/nacos-group/nacos-sdk-go/v2", "v2.2.9")
OLD_SUMS = (
    " h1:etzCMnB9EBeSKfaDIOe8zH4HO/8fycpc6s0AmXCrmAw=",
    "/go.mod h1:9FKXl6FqOiVmm72i8kADtbeK71egyG9y3uRDBg41tpQ=",
)


def build() -> list[str]:
    """Compile the client program with the locked modules and return its command line."""

    def compile_it() -> None:
        run(["go", "build", *QUICK_BUILD, "-o", str(PROGRAM), "."], FOLDER, CGO_ENABLED="0", GOWORK="off")

    build_if_changed(PROGRAM.parent, [FOLDER / "go.mod", FOLDER / "go.sum", FOLDER / "main.go"], compile_it)
    return [str(PROGRAM)]


def build_old() -> list[str]:
    """Compile the same program with the last SDK before 2.3, which needs the same other modules."""
    folder = PROGRAM.parent / "old"

    def compile_it() -> None:
        for name in ("go.mod", "go.sum", "main.go"):
            shutil.copy(FOLDER / name, folder)
        with (folder / "go.sum").open("a") as sums:
            sums.writelines(f"{' '.join(OLD_SDK)}{each}\n" for each in OLD_SUMS)
        run(["go", "mod", "edit", "-require", "@".join(OLD_SDK)], folder)
        run(["go", "build", *QUICK_BUILD, "-o", PROGRAM.name, "."], folder, CGO_ENABLED="0", GOWORK="off")

    build_if_changed(folder, [FOLDER / "go.mod", FOLDER / "go.sum", FOLDER / "main.go"], compile_it)
    return [str(folder / PROGRAM.name)]


class TestGo(Scenarios):
    kind: ClassVar[ClientKind] = ClientKind(
        "go",
        ("go",),
        build,
        lacks={
            "batch_deregister": "the SDK has no such function",
            "tagged_releases": "the SDK cannot parse the response: it expects a boolean as tag",
        },
    )

    def test_configurations_are_searched(self, alice: Client, bob: Client) -> None:
        stem = unique("searched")
        for name in ("a", "b"):
            assert alice.publish(f"{stem}-{name}", "1")
        assert bob.call("search", data_id=f"{stem}*", group=GROUP) == [f"{stem}-a", f"{stem}-b"]
