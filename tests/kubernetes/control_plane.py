"""Starts a Kubernetes of one node, and a Docker engine, in the sandbox."""

import json
import resource
import time
import uuid
from typing import Any

from kubernetes import sandbox
from kubernetes.downloads import ROOT
from kubernetes.images import ARCHIVES, PAUSE, server_image
from kubernetes.sandbox import ADDRESS, KUBECONFIG, NAME_SERVER, RUN, SERVICES

DNS_CACHE_S = 30
LONG_DNS_CACHE_S = 90
LONG_DNS_CACHE_NAMESPACE = "long-dns-cache"
START_S = 300

_PODS = "10.244.0.0/24"
_OPEN_FILES = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
_CONTAINERD = f"""version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE}"
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true # root in a container may not lower a score
cni = {{ bin_dir = "/usr/lib/cni", conf_dir = "{RUN}/cni" }}
"""
_BRIDGE = {
    "cniVersion": "1.0.0",
    "name": "pods",
    "plugins": [
        {
            "type": "bridge",
            "isDefaultGateway": True,
            "hairpinMode": True,
            "ipam": {"type": "host-local", "subnet": _PODS},
        }
    ],
}
_KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "authentication": {"x509": {"clientCAFile": f"{RUN}/ca.crt"}},
    "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
    "clusterDNS": [NAME_SERVER],
    "clusterDomain": "cluster.local",
    "resolvConf": "",
    "failCgroupV1": False,
    "failSwapOn": False,
    # The kubelet must leave the machine as it is, whatever its free disk space.
    "protectKernelDefaults": True,
    "oomScoreAdj": 0,
    "maxOpenFiles": _OPEN_FILES,
    "imageGCHighThresholdPercent": 100,
    "evictionHard": {"memory.available": "100Mi"},
}
_STORAGE_CLASS = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    "provisioner": "kubernetes.io/no-provisioner",
    "volumeBindingMode": "WaitForFirstConsumer",
}


def start_kubernetes() -> None:
    _write_credentials()
    (RUN / "cni").mkdir()
    (RUN / "cni/pods.conflist").write_text(json.dumps(_BRIDGE))
    (RUN / "containerd.toml").write_text(_CONTAINERD)
    (RUN / "kubelet.json").write_text(json.dumps(_KUBELET))
    (RUN / "Corefile").write_text(
        _zone(".", DNS_CACHE_S) + _zone(f"{LONG_DNS_CACHE_NAMESPACE}.svc.cluster.local", LONG_DNS_CACHE_S)
    )
    as_admin = f"--kubeconfig={KUBECONFIG}"

    sandbox.start_daemon("containerd", "--config=containerd.toml")
    sandbox.start_daemon("etcd", "--data-dir=etcd", "--unsafe-no-fsync", "--log-level=warn")
    sandbox.start_daemon(
        "kube-apiserver",
        *(f"--bind-address={ADDRESS}", f"--advertise-address={ADDRESS}", f"--service-cluster-ip-range={SERVICES}"),
        *("--etcd-servers=http://127.0.0.1:2379", "--authorization-mode=RBAC", "--client-ca-file=ca.crt"),
        *("--tls-cert-file=api.crt", "--tls-private-key-file=api.key"),
        *("--kubelet-client-certificate=admin.crt", "--kubelet-client-key=admin.key"),
        *("--service-account-key-file=api.crt", "--service-account-signing-key-file=api.key"),
        "--service-account-issuer=https://kubernetes.default.svc",
    )
    _wait_for("ctr", "version", daemon="containerd")
    import_images()
    _wait_for("kubectl", "get", "--raw=/readyz", daemon="kube-apiserver")

    alone = ("--leader-elect=false", "--secure-port=0")
    accounts = ("--root-ca-file=ca.crt", "--service-account-private-key-file=api.key")
    sandbox.start_daemon("kube-controller-manager", as_admin, *alone, *accounts, "--node-monitor-grace-period=10m")
    sandbox.start_daemon("kube-scheduler", as_admin, *alone)
    sandbox.start_daemon("kubelet", as_admin, "--config=kubelet.json", f"--node-ip={ADDRESS}")
    _wait_for("kubectl", "wait", "--for=condition=Ready", "node/node", daemon="kubelet")

    # With 0, the proxy changes no setting of the kernel.
    unchanged = ("max-per-core", "tcp-timeout-established", "tcp-timeout-close-wait")
    conntrack = [f"--conntrack-{name}=0" for name in unchanged]
    sandbox.start_daemon("kube-proxy", as_admin, f"--cluster-cidr={_PODS}", "--oom-score-adj=0", *conntrack)
    sandbox.start_daemon("coredns", "-conf=Corefile")
    _create(_STORAGE_CLASS)


def import_images() -> None:
    for archive in sorted(ARCHIVES.glob("*.tar")):
        sandbox.run("ctr", "--namespace=k8s.io", "images", "import", str(archive))


def add_volumes(count: int) -> None:
    """Offer new volumes. Like a new disk, each belongs to root and has a folder `lost+found`."""
    node = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["node"]}
    volumes = []
    for _ in range(count):
        name = f"volume-{uuid.uuid4().hex[:12]}"
        (ROOT / "volumes" / name / "lost+found").mkdir(mode=0o700, parents=True)
        spec = {
            "storageClassName": "local",
            "capacity": {"storage": "5Gi"},
            "accessModes": ["ReadWriteOnce"],
            "local": {"path": f"/volumes/{name}"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [node]}]}},
        }
        volumes.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec})
    _create(*volumes)


def start_docker() -> None:
    """Start the engine unless it runs, and give it the image under the manual's name `nacos-core`."""
    if not sandbox.succeeds("docker", "version"):
        sandbox.start_daemon("dockerd", f"--default-ulimit=nofile={_OPEN_FILES}", "--cgroup-parent=/docker")
        _wait_for("docker", "version", daemon="dockerd")
    sandbox.run("docker", "load", "--input", str(ARCHIVES / "server.tar"))
    sandbox.run("docker", "tag", server_image(), "nacos-core")


def stop_docker() -> None:
    """Stop the engine as a reboot does."""
    sandbox.run("sh", "-ec", "kill $(cat /run/docker.pid)")
    _wait_for("test", "!", "-e", "/run/docker.pid")


def _write_credentials() -> None:
    def certify(name: str, subject: str, *options: str) -> None:
        key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout", f"{name}.key")
        sandbox.run("openssl", "req", "-x509", *key, "-subj", subject, "-out", f"{name}.crt", *options)

    signed = ("-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE")
    names = f"subjectAltName=IP:{ADDRESS},IP:10.96.0.1,DNS:kubernetes.default.svc"
    certify("ca", "/CN=tests", "-addext", "keyUsage=keyCertSign")
    certify("api", "/CN=api", *signed, "-addext", names)
    certify("admin", "/CN=admin/O=system:masters", *signed)
    for setting in (
        ("set-cluster", "tests", f"--server=https://{ADDRESS}:6443", f"--certificate-authority={RUN}/ca.crt"),
        ("set-credentials", "admin", f"--client-certificate={RUN}/admin.crt", f"--client-key={RUN}/admin.key"),
        ("set-context", "tests", "--cluster=tests", "--user=admin"),
        ("use-context", "tests"),
    ):
        sandbox.run("kubectl", "config", *setting)


def _zone(name: str, cache_s: int) -> str:
    return f"""{name} {{
    bind {NAME_SERVER}
    kubernetes cluster.local {{
        kubeconfig {KUBECONFIG}
        ttl {cache_s}
    }}
    cache {cache_s}
}}
"""


def _create(*objects: dict[str, Any]) -> None:
    sandbox.run("kubectl", "create", "--filename=-", stdin="\n".join(map(json.dumps, objects)))


def _wait_for(*command: str, daemon: str = "catatonit") -> None:
    """Repeat a command until it succeeds, as long as the daemon runs."""
    end = time.monotonic() + START_S
    while not sandbox.succeeds(*command):
        time.sleep(1)
        assert sandbox.succeeds("pgrep", "--exact", daemon), f"{daemon} has ended: see {RUN}/logs"
        assert time.monotonic() < end, f"{' '.join(command)} fails: see {RUN}/logs"
