"""The guide's preStop hook in a pod, while the members restart."""

import copy
import json
import time

from kubernetes.applications import POD
from support.guide_hook import read_pod_spec

PROVIDER = """
import os, signal, sys, nacos_core
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
with nacos_core.connect("nacos-core:8848") as client:
    for name in ("orders", "providers:shop.Orders::"):
        client.naming.register(name, os.environ["POD_IP"], 8080)
    signal.pause()
"""


def build_pod():
    pod, guide = copy.deepcopy(POD), read_pod_spec()
    pod["spec"]["containers"][0] |= guide.pop("containers")[0]
    pod["spec"]["containers"][0]["command"] = ["/opt/nacos-core/bin/python", "-c", PROVIDER]
    return pod | {"spec": pod["spec"] | guide}


def test_hook_waits_for_caches_although_its_member_restarts(release):
    def is_listed():
        read = "curl -fsS --retry 5 --retry-all-errors 'nacos-core:8848/nacos/v1/ns/instance/list?serviceName=orders'"
        return bool(json.loads(release.type(f"kubectl exec applications -- {read}"))["hosts"])

    release.install("--set auth.enabled=false")
    release.type("kubectl apply --filename -", json.dumps(build_pod()))
    release.type("kubectl wait --for condition=Ready --timeout 400s pod/applications")
    release.wait(is_listed, "the instance")

    def route(pod):
        """Send new connections to one member, or to all."""
        patch = json.dumps({"spec": {"selector": {"statefulset.kubernetes.io/pod-name": pod}}})
        release.type(f"kubectl patch service nacos-core --patch '{patch}'")
        time.sleep(5)

    route("nacos-core-1")
    release.type("kubectl delete pod applications --wait=false")
    release.wait(lambda: not is_listed(), "the drain")
    route(None)
    restarted_at = time.monotonic()
    release.type("kubectl delete pod nacos-core-1 --wait=false")
    release.type("kubectl wait --for delete --timeout 400s pod/applications")
    assert time.monotonic() - restarted_at > 35, "the repeated request has waited for the caches anew"
    assert "FailedPreStopHook" not in release.type("kubectl get events")
    release.settle()
    for name in ("orders", "providers:shop.Orders::"):
        events = json.loads(release.tool(0, "naming", "history", name, "--json"))["events"]
        assert [each["reason"] for each in events[:2]] == ["deregistered", "drained"]
