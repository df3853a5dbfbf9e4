"""Silent members, lost volumes, too much data, a wrong clock and costly requests, in real pods."""

import json
import re
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest

from kubernetes.applications import SERVICE, Applications
from kubernetes.cluster import CHART, block, is_ready

PODS = (0, 1, 2)
SILENCE_S = 45
"""Longer than any wait of a starting member, except that for members which may be gone for good."""
CLOCK_WITH_OFFSET = """
import pathlib, time
real_ns, file = time.time_ns, pathlib.Path("/tmp/clock-offset")
time.time_ns = lambda: real_ns() + int(file.exists() and file.read_text() or 0) * 10**9
time.time = lambda: time.time_ns() / 1e9
"""
CLOCK_VALUES = {
    "extraEnv": [{"name": "PYTHONPATH", "value": "/clock"}],
    "extraVolumes": [{"name": "clock", "configMap": {"name": "clock"}}],
    "extraVolumeMounts": [{"name": "clock", "mountPath": "/clock"}],
}


def curl(release, pod, path, options="", stdin=""):
    """Ask the node of a pod as administrator. Return the status, which is 0 without a response, and the body."""
    script = f"""
        url=http://127.0.0.1:8848
        token=$(curl -s $url/nacos/v3/auth/user/login -d username=nacos -d password=$NACOS_CORE_ADMIN_PASSWORD)
        token=$(echo $token | grep -Po 'accessToken":"\\K[^"]+')
        curl -s -w '\\n%{{http_code}}' -H "accessToken: $token" {options} "$url{path}"
    """
    (release.folder / f"curl-{pod}.sh").write_text(script)
    done = release.attempt(f'kubectl exec --stdin nacos-core-{pod} -- sh -c "$(cat curl-{pod}.sh)"', stdin)
    body, _, status = done.stdout.rpartition("\n")
    return int(status or 0), body


def health(release, pod):
    return release.attempt(f"kubectl exec nacos-core-{pod} -- curl -s http://127.0.0.1:8848/health").stdout


def leader(release):
    members = json.loads(release.tool(0, "cluster", "list", "--json"))["members"]
    (host,) = (member["ip"] for member in members if member["extendInfo"]["leader"])
    return int(host.partition(".")[0].removeprefix("nacos-core-"))


def restarts(release):
    return [pod["status"]["containerStatuses"][0]["restartCount"] for pod in release.members()]


def wait_for_node(release, pod):
    release.wait(lambda: health(release, pod), f"a node in pod {pod}")


def test_member_among_silent_ones_never_says_no_instances(release, request):
    if request.config.option.context:
        pytest.skip("needs the container engine of the test cluster")
    release.install()
    with Applications(release) as applications:
        states = [pod["status"]["containerStatuses"][0] for pod in release.members()[1:]]
        others = " ".join(state["containerID"].removeprefix("containerd://") for state in states)
        release.type("kubectl delete pvc data-nacos-core-0 --wait=false")
        release.type(f"for id in {others}; do ctr --namespace k8s.io tasks pause $id; done")
        try:
            before = release.pod_ids()
            release.type("kubectl delete pod --wait=false nacos-core-0")
            release.wait(lambda: release.pod_ids() - before, "a new pod")
            wait_for_node(release, 0)
            end = time.monotonic() + SILENCE_S
            while time.monotonic() < end:
                assert curl(release, 0, f"/nacos/v1/ns/instance/list?serviceName={SERVICE}")[0] == 503
                assert not is_ready(release.members()[0])
            assert applications.observed.short_lists == []
        finally:
            release.attempt(f"for id in {others}; do ctr --namespace k8s.io tasks resume $id || true; done")
        release.settle()
        # The pause was longer than the grace period of instances, so their clients must first register again.
        release.wait(lambda: not applications.take().short_lists, "complete lists", 120)
        print(applications.take())


def test_last_member_serves_its_data_when_the_others_are_gone_for_good(release):
    release.install("--set settings.distro-load-timeout-ms=40000")
    release.tool(0, "config", "set", "kept", "alone")
    release.type(f"helm upgrade nacos-core {CHART} --reuse-values --set replicaCount=0")
    release.settle(0)
    release.type("kubectl scale statefulset/nacos-core --replicas 1")
    release.settle(1)
    assert release.tool(0, "config", "get", "kept").strip() == "alone"
    release.wait(lambda: "out of reach" in health(release, 0), "a trouble", 30)


def test_two_empty_pods_do_not_displace_the_one_with_data(release):
    release.install("--set replicaCount=1", count=1)
    release.tool(0, "config", "set", "kept", "first")
    release.type("kubectl scale statefulset/nacos-core --replicas 0")
    release.settle(0)
    release.type(f"helm upgrade nacos-core {CHART} --reuse-values --set replicaCount=3 --force-conflicts")
    release.settle()
    assert [release.tool(pod, "config", "get", "kept").strip() for pod in PODS] == ["first"] * 3

    before = release.pod_ids()
    release.type("""
        kubectl delete pvc data-nacos-core-0 data-nacos-core-1 --wait=false
        kubectl delete pod --wait=false --selector app.kubernetes.io/name=nacos-core
    """)
    release.wait(lambda: not release.pod_ids() & before and len(release.members()) == 3, "new pods")
    release.wait(lambda: curl(release, 2, "/nacos/v1/cs/configs?dataId=kept&group=DEFAULT_GROUP")[1] == "first", "data")
    assert [is_ready(pod) for pod in release.members()[:2]] == [False, False]


def test_stored_data_leaves_room_for_a_start_a_repair_and_a_backup(release):
    release.install("--set resources.limits.memory=256Mi")
    fill = """
        for n in $(seq 200); do
            head -c 1500000 /dev/urandom | base64 | nacos-core config set large-$n --timeout 60 >/dev/null || break
        done
        echo $((n - 1))
    """
    done = release.attempt('kubectl exec --stdin nacos-core-0 -- sh -c "$(cat)"', fill)
    print(f"accepted {done.stdout.strip()} configurations of 2 MB; then: {done.stderr}")
    assert 1 < int(done.stdout) < 199
    assert "memory" in done.stderr
    assert all("memory" in health(release, pod) for pod in PODS)

    release.type(block("kubernetes.md", "backup -"))
    assert restarts(release) == [0, 0, 0]
    release.type("kubectl delete pod --wait=false --selector app.kubernetes.io/name=nacos-core")
    release.settle()
    release.type("kubectl delete pvc data-nacos-core-1 --wait=false; kubectl delete pod --wait=false nacos-core-1")
    release.settle()
    assert len(release.tool(1, "config", "get", "large-1")) > 2_000_000

    for number in (1, 2, 3):
        release.tool(0, "config", "remove", f"large-{number}")
    again = "kubectl exec --stdin nacos-core-0 -- nacos-core config set again"
    release.wait(lambda: release.attempt(again, "x" * 2_000_000).returncode == 0, "room after removals", 120)
    assert restarts(release) == [0, 0, 0]


def test_clock_of_the_leader_that_is_ahead_is_a_trouble_and_fires_nothing(release):
    release.type("kubectl create configmap clock --from-file sitecustomize.py=/dev/stdin", CLOCK_WITH_OFFSET)
    (release.folder / "clock.json").write_text(json.dumps(CLOCK_VALUES))
    release.install("--values clock.json")
    release.tool(0, "config", "set", "sale", "off")
    release.tool(0, "user", "add", "ann", stdin="password-of-ann")
    release.tool(0, "role", "add", "developers", "ann")
    release.tool(0, "permission", "add", "developers", "public:*:*", "rw")
    later = (datetime.now(UTC) + timedelta(hours=1)).isoformat(timespec="seconds")
    as_ann = ("--username", "ann", "--password", "password-of-ann")
    release.tool(0, "config", "set", "sale", "on", "--review", "in an hour", "--at", later, *as_ann)
    release.tool(0, "changes", "approve", "request-1", "--revision", "1")

    wrong = leader(release)
    right = (wrong + 1) % 3
    release.type(f"kubectl exec nacos-core-{wrong} -- sh -c 'echo 7200 >/tmp/clock-offset'")
    release.wait(lambda: "clock" in health(release, right), "a trouble", 60)
    release.tool(wrong, "config", "set", "meanwhile", "1")
    time.sleep(SILENCE_S)
    assert release.attempt(f"kubectl exec nacos-core-{right} -- nacos-core doctor").returncode == 1
    release.type(f"kubectl exec nacos-core-{wrong} -- rm /tmp/clock-offset")
    release.wait(lambda: "clock" not in health(release, right), "the end of the trouble", 60)
    assert release.tool(right, "config", "get", "sale").strip() == "off"


def test_costly_requests_disturb_no_application(release):
    release.install("--set resources.limits.memory=256Mi --set settings.webhook-networks=127.0.0.0/8")
    add_webhooks = "for n in $(seq 32); do nacos-core webhook add hook-$n http://127.0.0.1:1/; done"
    release.type('kubectl exec nacos-core-0 -- sh -ec "$(cat)"', add_webhooks)
    first = leader(release)
    with Applications(release) as applications:
        for host in ("a", "b"):
            hosts = "".join(f"- host: {host}{number}.example\n  enabled: true\n" for number in range(500))
            release.tool(first, "config", "set", "hosts.yaml", stdin=hosts)
        oversized = json.dumps({"remove": [{"dataId": "a"}] * 700_000})
        as_json = "-H 'Content-Type: application/json' --data-binary @-"
        assert curl(release, first, "/nacos/v3/admin/cs/apply", as_json, oversized)[0] in (400, 413)
        login = "curl -s -o /dev/null -w %{http_code} 127.0.0.1:8848/nacos/v3/auth/user/login -d password=wrong"
        logins = [f"kubectl exec nacos-core-{first} -- {login} -d username=user-{number}" for number in range(16)]
        with ThreadPoolExecutor(16) as pool:
            assert set(pool.map(release.type, logins)) <= {"403", "429"}
        observed = applications.take()
    print(observed)
    assert (observed.failures, observed.short_lists) == ([], [])
    assert (leader(release), restarts(release)) == (first, [0, 0, 0])


def test_pod_with_a_damaged_volume_heals_itself(release):
    release.install()
    release.tool(0, "config", "set", "kept", "before the damage")
    before = release.pod_ids()
    release.type("kubectl exec nacos-core-1 -- sh -c 'truncate --size 600 data/log/segment-*'")
    release.type("kubectl delete pod --wait=false nacos-core-1")
    release.wait(lambda: release.pod_ids() - before, "a new pod")
    release.settle()
    assert "segment-" in release.type("kubectl exec nacos-core-1 -- ls data/damaged/log")
    assert release.tool(1, "config", "get", "kept").strip() == "before the damage"
    members = json.loads(release.tool(1, "cluster", "list", "--json"))["members"]
    assert ([member["extendInfo"]["part"] for member in members], restarts(release)) == (["voter"] * 3, [0] * 3)


def test_upgrade_is_refused_while_a_pod_is_down(release):
    release.install()
    upgrade = f"helm upgrade nacos-core {CHART} --reuse-values --set settings.self-heal"
    release.type(f"{upgrade}=off")
    release.settle()
    release.type("kubectl exec nacos-core-0 -- sh -c 'truncate --size 600 data/log/segment-*'")
    release.type("kubectl delete pod --wait=false nacos-core-0")
    release.wait(lambda: "set-aside" in release.attempt("kubectl logs nacos-core-0").stdout, "a pod that exits")

    before = release.pod_ids()
    refused = release.attempt(f"{upgrade}=on")
    assert refused.returncode != 0
    assert "repair nacos-core-0 first" in refused.stderr
    release.tool(2, "config", "set", "kept", "the other two still write")
    assert release.pod_ids() == before

    (force,) = re.findall(r"--set forceRevision=\d+", refused.stderr)
    release.type(f"{upgrade}=on {force}")
    release.settle()
    assert release.tool(0, "config", "get", "kept").strip() == "the other two still write"
