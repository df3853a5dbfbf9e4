"""The Go SDK, `nacos-sdk-go/v2`."""

import shutil
from typing import ClassVar

from harness import GROUP, HERE, Client, ClientKind, build_if_changed, run, unique
from scenarios import Scenarios

FOLDER = HERE / "go"
PROGRAM = FOLDER / ".build" / "client"
QUICK_BUILD = ("-gcflags=all=-N -l", "-trimpath")
"""Options without optimization. Programs with the same options share the compiled SDK."""
SDK = "github.com/nacos-group/nacos-sdk-go/v2"
OLD_SUMS = {
    "v2.2.7": ("wCC1f3/VzIR1WD30YKeJGZAOchYCK/35mLC8qWt6Q6o=", "VYlyDPlQchPC31PmfBustu81vsOkdpCuO5k0dRdQcFc="),
    "v2.2.9": ("etzCMnB9EBeSKfaDIOe8zH4HO/8fycpc6s0AmXCrmAw=", "9FKXl6FqOiVmm72i8kADtbeK71egyG9y3uRDBg41tpQ="),
}
"""Of the module and of its go.mod."""


def build() -> list[str]:
    """Compile the client program with the locked modules and return its command line."""

    def compile_it() -> None:
        run(["go", "build", *QUICK_BUILD, "-o", str(PROGRAM), "."], FOLDER, CGO_ENABLED="0", GOWORK="off")

    build_if_changed(PROGRAM.parent, [FOLDER / "go.mod", FOLDER / "go.sum", FOLDER / "main.go"], compile_it)
    return [str(PROGRAM)]


def build_old(version: str) -> list[str]:
    """Compile the same program with an SDK before 2.3, which needs the same other modules."""
    folder = PROGRAM.parent / version

    def compile_it() -> None:
        for name in ("go.mod", "go.sum", "main.go"):
            shutil.copy(FOLDER / name, folder)
        with (folder / "go.sum").open("a") as sums:
            sums.write("{0} h1:{1}\n{0}/go.mod h1:{2}\n".format(f"{SDK} {version}", *OLD_SUMS[version]))
        run(["go", "mod", "edit", "-require", f"{SDK}@{version}"], folder)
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
