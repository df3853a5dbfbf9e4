"""An operator's terminal for one namespace of a Kubernetes, and the chart's release in it."""

import base64
import json
import shlex
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from kubernetes.downloads import CHECKOUT
from kubernetes.images import MANUAL_REGISTRY

WAIT_S = 480.0
CHART = "deploy/helm/nacos-core"


@dataclass(frozen=True)
class Cluster:
    enter: tuple[str, ...]
    """Starts a command where the cluster can be reached."""
    kubeconfig: str
    """The text of a file that names only this cluster."""
    registry: str
    work: Path


class Terminal:
    """A shell in an empty folder that has `deploy/`, as a checkout has."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster = cluster
        self.folder = cluster.work / name
        self.folder.mkdir(parents=True)
        (self.folder / "deploy").symlink_to(CHECKOUT / "deploy")
        (self.folder / "kubeconfig").touch(mode=0o600)
        (self.folder / "kubeconfig").write_text(cluster.kubeconfig)

    def command(self, script: str) -> list[str]:
        """Return the command line for a script. Further arguments become `$0`, `$1` and so on."""
        script = script.replace(MANUAL_REGISTRY, self.cluster.registry)
        kubeconfig = f"KUBECONFIG={self.folder}/kubeconfig"
        return [*self.cluster.enter, "env", kubeconfig, "bash", "-e", "-o", "pipefail", "-c", script]

    def attempt(self, script: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Type commands, up to the first one that fails."""
        command = self.command(script)
        return subprocess.run(
            command, cwd=self.folder, input=stdin, capture_output=True, text=True, timeout=WAIT_S, check=False
        )

    def type(self, script: str, stdin: str = "") -> str:
        """Type commands that must succeed, and return their output."""
        done = self.attempt(script, stdin)
        assert done.returncode == 0, f"exit code {done.returncode} of:\n{script}\n{done.stdout}{done.stderr}"
        return done.stdout


class Release(Terminal):
    """A new namespace, which is the default of `kubectl` and `helm`, for the release `nacos-core`."""

    def __init__(self, cluster: Cluster, namespace: str) -> None:
        super().__init__(cluster, f"{namespace}-{time.time_ns()}")
        self.namespace = namespace
        self.type(f"""
            kubectl create namespace {namespace}
            kubectl label namespace {namespace} pod-security.kubernetes.io/enforce=restricted
            kubectl config set-context --current --namespace {namespace}
        """)

    def install(self, options: str = "", count: int = 3) -> None:
        """Install the chart with the first command of the manual, and wait for its members."""
        self.type(f"{block('kubernetes.md', 'helm install').splitlines()[0]} {options}")
        self.settle(count)

    def remove(self) -> None:
        self.type(f"""
            kubectl delete statefulset,pod --all --grace-period 1 --wait=false
            kubectl delete namespace {self.namespace}
        """)

    def get(self, what: str) -> Any:
        return json.loads(self.type(f"kubectl get {what} --output json"))

    def members(self) -> list[Any]:
        return list(self.get("pods --selector app.kubernetes.io/name=nacos-core")["items"])

    def pod_ids(self) -> set[str]:
        """Tells new pods from old ones. `kubectl delete` may wait for ever if a pod of the same name follows."""
        return {pod["metadata"]["uid"] for pod in self.members()}

    def settle(self, count: int = 3) -> None:
        """Wait until there are `count` pods: all ready, none stopping, all with the newest settings."""

        def is_settled() -> bool:
            owner, pods = self.get("statefulset nacos-core"), self.members()
            if owner["status"].get("observedGeneration") != owner["metadata"]["generation"]:
                return False
            revisions = [pod["metadata"]["labels"]["controller-revision-hash"] for pod in pods]
            return revisions == [owner["status"]["updateRevision"]] * count and all(map(is_ready, pods))

        self.wait(is_settled, f"{count} ready pods")

    def wait(self, condition: Callable[[], object], expected: str, within_s: float = WAIT_S) -> None:
        end = time.monotonic() + within_s
        while not condition():
            assert time.monotonic() < end, f"expected {expected} within {within_s:.0f} s"
            time.sleep(2)

    @property
    def password(self) -> str:
        return base64.b64decode(self.get("secret nacos-core")["data"]["admin-password"]).decode()

    def tool(self, pod: int, *arguments: str, stdin: str = "") -> str:
        """Run `nacos-core` in a pod."""
        return self.type(f"kubectl exec --stdin nacos-core-{pod} -- nacos-core {shlex.join(arguments)}", stdin)

    def describe(self) -> str:
        """Return what explains a failure."""
        return self.attempt("""
            kubectl get pods --output wide
            kubectl get events --sort-by .lastTimestamp | tail -n 20
            kubectl logs --selector app.kubernetes.io/name=nacos-core --prefix --tail 40 --ignore-errors | cut -c 1-300
        """).stdout


def is_ready(pod: Any) -> bool:
    states = pod["status"].get("containerStatuses", [{}])
    return "deletionTimestamp" not in pod["metadata"] and all(state.get("ready") for state in states)


def block(page: str, text: str) -> str:
    """Return the first code block that contains the text, from the guide or else the reference with this name."""
    pages = "".join((CHECKOUT / "docs" / folder / page).read_text() for folder in ("guides", "reference"))
    blocks = [part.partition("\n")[2] for part in pages.split("```")[1::2]]
    found = [each for each in blocks if text in each]
    assert found, f"{page} has no code block with {text!r}"
    return found[0]
