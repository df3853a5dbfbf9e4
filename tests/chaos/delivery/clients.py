"""The clients that the judge of delivery runs."""

import re
import sys
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import yaml

import java_build
import test_go
import test_java
import test_node
import test_python
import test_rust
from harness import HERE, ClientKind
from java_objects import NEWEST_SOURCES

MANUAL = HERE.parents[1] / "docs" / "start" / "applications.md"


def _build_spring() -> list[str]:
    """Return the manual's command line for a small container, in which the Java client has the fewest threads."""
    java, *rest = java_build.build_spring_with("recorder", "recorder.Recorder")
    options = re.findall(r"`java (.*?)-jar", MANUAL.read_text())[0].split()
    return [java, "-XX:ActiveProcessorCount=2", *options, *rest]


KINDS = {
    each.name: each
    for each in (
        replace(test_java.V1, name="java-1.4"),
        replace(test_java.V2, name="java-2.2", build=partial(test_java.sdk_client, "v22")),
        replace(test_java.V3, name="java", build=partial(java_build.build, "v33", "SdkClient", *NEWEST_SOURCES)),
        ClientKind("spring", java_build.TOOLCHAIN, _build_spring),
        replace(test_go.TestGo.kind, name="go-2.2", build=partial(test_go.build_old, "v2.2.7")),
        replace(test_go.TestGo.kind, name="go-2.2.9", build=partial(test_go.build_old, "v2.2.9")),
        test_go.TestGo.kind,
        replace(test_python.TestPython3.kind, name="python"),
        test_node.TestNode.kind,
        test_rust.TestRust.kind,
        ClientKind("nacos-core", (), lambda: [sys.executable, str(test_python.FOLDER / "own_client.py")]),
    )
}
"""A name without a version stands for the newest one."""
USUAL_KINDS = [name for name in KINDS if name != "go-2.2.9"]
"""That release never renews its login, so it cannot outlast a run with logins."""


def write_spring_settings(folder: Path, files: Sequence[str], login: Mapping[str, str]) -> None:
    """Write the settings that the manual shows, with the files, the login and the namespace of a run."""
    settings = yaml.safe_load(re.findall(r"```yaml\n(spring:.*?)```", MANUAL.read_text(), re.DOTALL)[0])
    settings["spring"]["config"]["import"] = [f"nacos:{each}" for each in files]
    nacos = settings["spring"]["cloud"]["nacos"]
    nacos |= {"username": login.get("CLIENT_USERNAME", ""), "password": login.get("CLIENT_PASSWORD", "")}
    nacos["config"]["namespace"] = nacos["discovery"]["namespace"] = "public"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "application.yaml").write_text(yaml.safe_dump(settings))
