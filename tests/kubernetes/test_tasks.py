"""The tasks of an operator, typed from the code blocks of kubernetes.md in docs/guides and docs/reference."""

import json

from kubernetes.cluster import CHART, block

PAGE = "kubernetes.md"
PODS = (0, 1, 2)
WAIT_FOR_NO_PODS = "kubectl wait --for delete pod --selector app.kubernetes.io/name=nacos-core --timeout 120s"
VOLUMES = "data-nacos-core-0 data-nacos-core-1 data-nacos-core-2"


def type_block(release, text):

    return release.type(block(PAGE, text))


def assert_one_cluster(release, content):
    """Check that all pods are voters of one cluster, have the configuration, and accept changes."""
    release.settle()
    states = [json.loads(release.tool(pod, "cluster", "list", "--json")) for pod in PODS]
    assert len({each["raft"]["clusterId"] for each in states}) == 1
    assert [member["extendInfo"]["part"] for member in states[0]["members"]] == ["voter"] * 3
    for pod in PODS:
        assert release.tool(pod, "config", "get", "kept").strip() == content
        release.tool(pod, "config", "set", "later", str(pod))


def lose_volumes(release, claims):
    release.type(f"""
        kubectl scale statefulset/nacos-core --replicas 0
        {WAIT_FOR_NO_PODS}
        kubectl delete persistentvolumeclaim {claims}
        kubectl scale statefulset/nacos-core --replicas 3
    """)


def test_backup_is_restored_over_newer_data_and_after_a_total_loss(release):
    release.install("--set settings.webhook-networks=127.0.0.1/32")
    release.tool(0, "config", "set", "kept", "saved")
    release.tool(0, "webhook", "add", "hook", "http://127.0.0.1:8848/health/live", "--events", "config")
    type_block(release, "backup -")
    assert (release.folder / "nacos.backup").stat().st_mode & 0o077 == 0
    release.tool(0, "config", "set", "kept", "newer")
    assert "a node is running" in release.attempt(block(PAGE, "restore -")).stderr

    type_block(release, "maintenance=true")
    assert type_block(release, "restore -").count("moved the old files") == 3
    type_block(release, "maintenance=false")
    assert_one_cluster(release, "saved")
    health = "kubectl exec nacos-core-1 -- curl --silent http://127.0.0.1:8848/health"
    assert "cluster resume" in release.type(health)
    type_block(release, "cluster resume")
    release.wait(lambda: "cluster resume" not in release.type(health), "the end of the pause")
    assert "term" in release.type(
        "kubectl exec nacos-core-1 -- sh -c 'nacos-core cluster recover data/old-* --inspect'"
    )

    release.type(f"helm uninstall nacos-core; kubectl delete secret/nacos-core; kubectl delete pvc {VOLUMES}")
    release.install("--set settings.webhook-networks=127.0.0.1/32")
    for text in ("maintenance=true", "restore -", "maintenance=false"):
        type_block(release, text)
    assert_one_cluster(release, "saved")


def test_one_survivor_becomes_a_new_cluster(release):
    release.install()
    release.tool(0, "config", "set", "kept", "survived")
    lose_volumes(release, "data-nacos-core-0 data-nacos-core-1")
    release.type("kubectl wait --for create pod/nacos-core-2 --timeout 120s")
    release.type("kubectl wait --for jsonpath='{.status.containerStatuses[0].started}'=true pod --all --timeout 300s")

    type_block(release, "maintenance=true")
    inspected = release.attempt(f"set +e; {block(PAGE, '--inspect')}")
    assert (inspected.stdout.count("data: term"), inspected.stderr.count("nacos-core cluster recover:")) == (1, 2)
    type_block(release, "recover data --data")
    type_block(release, "maintenance=false")
    assert_one_cluster(release, "survived")


def test_key_is_rotated_with_tls(release):
    release.type(f"""
        new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc"
        $new -subj /CN=authority -keyout ca.key -out ca.crt
        $new -subj /CN=nacos -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key \\
            -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:nacos-core.{release.namespace}
        kubectl create secret tls nacos-tls --cert tls.crt --key tls.key
    """)
    release.install("--set tls.secret=nacos-tls")
    assert "leader" in type_block(release, "cluster list")
    release.tool(0, "config", "set", "kept", "encrypted")
    type_block(release, "encryption.secret=nacos-keys")
    assert "others can read" not in release.type("kubectl logs nacos-core-0")
    type_block(release, "backup -")

    type_block(release, "key rotate")
    (both,), (current,) = (list(release.folder.glob(f"keys-*.{end}")) for end in ("all", "current"))
    assert both.read_text().splitlines()[2].split()[0] == (release.folder / "data.key").read_text().strip()
    assert current.read_text().splitlines() == both.read_text().splitlines()[:2]
    release.type("kubectl delete pod --wait=false --selector app.kubernetes.io/name=nacos-core")
    assert_one_cluster(release, "encrypted")
    members = json.loads(release.tool(0, "key", "status", "--json"))["members"]
    new_id = current.read_text().split()[-1]
    assert [[key["id"] for key in each["status"]["keys"]] for each in members] == [[new_id]] * 3

    type_block(release, "backup -")
    for text in ("maintenance=true", "restore -", "maintenance=false"):
        type_block(release, text)
    assert_one_cluster(release, "encrypted")


def test_reinstall_keeps_password_and_data(release):
    release.install()
    password = release.password
    release.tool(0, "config", "set", "kept", "installed")
    release.type(f"helm uninstall nacos-core; {WAIT_FOR_NO_PODS}")
    release.install("--set settings.dns-port=8853")
    assert release.password == password
    assert_one_cluster(release, "installed")

    query = (
        "import socket, dns.message, dns.query; name = 'orders.DEFAULT_GROUP.public.nacos'; "
        "print(dns.query.udp(dns.message.make_query(name, 'A'), socket.gethostbyname('nacos-core'), 30, 8853))"
    )
    assert "QR" in release.type(f'kubectl exec nacos-core-0 -- python3 -c "{query}"')
    assert "must be 8848" in release.attempt(f"helm upgrade nacos-core {CHART} --set settings.port=9000").stderr
