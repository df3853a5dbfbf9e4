"""The Helm chart refuses upgrades that end the majority or shrink by accident. It asks a small API server."""

import json
import os
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

import nacos_core
from support.paths import ROOT
from support.tools import need

CHART = ROOT / "deploy" / "helm" / "nacos-core"
CONTAINER = {"name": "nacos-core", "image": f"nacos-core:{nacos_core.__version__}"}
SCALED = {"managedFields": [{"manager": "helm"}, {"manager": "kubectl", "subresource": "scale"}]}
GROUPS = {
    "apps": ["StatefulSet"],
    "policy": ["PodDisruptionBudget"],
    "networking.k8s.io": ["NetworkPolicy"],
    "rbac.authorization.k8s.io": ["Role", "RoleBinding"],
}


def objects(ready: str, metadata: object = None) -> dict[str, object]:
    """Return the answers by path. ``ready`` has one letter for each pod: y or n."""

    def resources(version: str, *kinds: str) -> object:
        listed = [{"name": f"{kind.lower()}s", "kind": kind, "namespaced": True, "verbs": ["get"]} for kind in kinds]
        return {"kind": "APIResourceList", "groupVersion": version, "resources": listed}

    found = {
        "/version": {"major": "1", "minor": "31", "gitVersion": "v1.31.0"},
        "/api": {"kind": "APIVersions", "versions": ["v1"]},
        "/api/v1": resources("v1", "Pod", "Secret", "Service", "ServiceAccount"),
        "/apis": {
            "groups": [{"name": name, "versions": [{"groupVersion": f"{name}/v1", "version": "v1"}]} for name in GROUPS]
        },
        **{f"/apis/{name}/v1": resources(f"{name}/v1", *kinds) for name, kinds in GROUPS.items()},
        "/apis/apps/v1/namespaces/prod/statefulsets/nacos-core": {
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": metadata or {},
            "spec": {"replicas": len(ready), "template": {"spec": {"containers": [CONTAINER]}}},
        },
    }
    for number, letter in enumerate(ready):
        conditions = [{"type": "Ready", "status": str(letter == "y")}, {"type": "PodScheduled", "status": "True"}]
        pod = {"apiVersion": "v1", "kind": "Pod", "status": {"conditions": conditions}}
        found[f"/api/v1/namespaces/prod/pods/nacos-core-{number}"] = pod
    return found


@pytest.mark.external
@pytest.mark.parametrize(
    ("ready", "values", "refusal"),
    [
        ("nyy", "replicaCount=1", "no ready majority: repair nacos-core-0 first"),
        ("ynnyy", "replicaCount=3", "no ready majority: repair nacos-core-1, nacos-core-2 first"),
        ("yynnn", "replicaCount=3", ""),
        ("nyy", "replicaCount=0", ""),
        ("nyy", "image.tag=new", "another one is down: repair nacos-core-0 first"),
        ("nyn", "image.tag=new", "another one is down: repair nacos-core-0 first"),
        ("yny", "image.tag=new,forceRevision=7", "add --set forceRevision=1"),
        ("yny", "image.tag=new,forceRevision=1", ""),
        ("nyy", "maintenance=true", ""),
        ("yyy", "image.tag=new", ""),
        ("yyn", "image.tag=repaired", ""),
        ("nnn", "image.tag=repaired", ""),
    ],
)
def test_chart_stops_no_pod_that_the_majority_needs(tmp_path: Path, ready: str, values: str, refusal: str) -> None:
    check_upgrade(tmp_path, objects(ready), values, refusal)


@pytest.mark.external
@pytest.mark.parametrize(
    ("version", "strategy", "refusal"),
    [
        ("v1.37.0-gke.1", {"partition": 0, "maxUnavailable": 1}, ""),
        ("v1.37.0", {"partition": 0}, "repair nacos-core-0 first"),
        ("v1.37.0", {"partition": 0, "maxUnavailable": 2}, "repair nacos-core-0 first"),
        ("v1.36.2", {"partition": 0, "maxUnavailable": 1}, "repair nacos-core-0 first"),
    ],
)
def test_upgrade_passes_if_kubernetes_replaces_unready_pods_first(tmp_path: Path, version, strategy, refusal) -> None:
    answers = objects("nyy") | {"/version": {"major": "1", "minor": version.split(".")[1], "gitVersion": version}}
    stateful_set = answers["/apis/apps/v1/namespaces/prod/statefulsets/nacos-core"]
    stateful_set["spec"]["updateStrategy"] = {"rollingUpdate": strategy}
    check_upgrade(tmp_path, answers, "image.tag=new", refusal)


@pytest.mark.external
@pytest.mark.parametrize(
    ("last_count", "values", "refusal"),
    [
        ("3", "maintenance=true", "scaled without Helm: add --set replicaCount=5"),
        (None, "maintenance=true", "scaled without Helm"),
        ("3", "image.tag=new,replicaCount=5", ""),
        ("5", "image.tag=new", "from 5 to 3 members while it changes the image"),
        ("5", "replicaCount=3", ""),
    ],
)
def test_chart_shrinks_only_on_purpose(tmp_path: Path, last_count: str | None, values: str, refusal: str) -> None:
    noted = {"annotations": {"nacos-core/replica-count": last_count}} if last_count else {}
    check_upgrade(tmp_path, objects("yyyyy", SCALED | noted), values, refusal)


def check_upgrade(tmp_path: Path, answers: dict[str, object], values: str, refusal: str) -> None:
    need("helm")
    environment = os.environ | {"KUBECACHEDIR": str(tmp_path)}

    class Answer(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            found = answers.get(self.path.partition("?")[0])
            self.send_response(200 if found else 404)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(found or {}).encode())

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Answer) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        settings = {
            "clusters": [{"name": "a", "cluster": {"server": f"http://127.0.0.1:{server.server_port}"}}],
            "contexts": [{"name": "a", "context": {"cluster": "a"}}],
            "current-context": "a",
        }
        (path := tmp_path / "kubeconfig").write_text(json.dumps(settings))
        options = f"--namespace prod --set {values}".split()
        options += ["--dry-run=server", "--is-upgrade", "--disable-openapi-validation"]
        command = ["helm", "template", "nacos-core", str(CHART), "--kubeconfig", str(path), *options]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        server.shutdown()
    assert (done.returncode != 0, refusal in done.stderr) == (bool(refusal), True), done.stderr
