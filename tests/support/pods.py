"""Nodes that run like the pods of a StatefulSet: DNS names of their own, and a new address after each restart.

Each pod is a network namespace with its own hosts file. A small API server tells all pods the size
of the StatefulSet.
"""

import json
import shutil
import signal
import ssl
import subprocess
import sys
import threading
from collections.abc import Sequence
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Self

from support.cluster_process import ask, is_running, wait_ready, wait_until
from support.network_namespaces import PORT, SECRET, NamespaceCluster, _ip
from support.node_process import NodeProcess
from support.offline.sitecustomize import NAMES, NETWORKS
from support.patience import PATIENCE_S

NAME, SERVICE, NAMESPACE = "nacos", "nacos-headless", "prod"
_CODE = """
import sys
from pathlib import Path
from nacos_core.container import kubernetes
from nacos_core.container.__main__ import main
kubernetes.ACCOUNT = Path({account!r})
sys.exit(main(sys.argv[1:]))
"""


class Pods(NamespaceCluster):
    """Up to ``count`` pods. ``scale`` starts and stops them like ``podManagementPolicy: Parallel``."""

    def __init__(self, folder: Path, count: int) -> None:
        self.replicas = 0
        self._account = folder / "account"
        self._starts_count = 0
        self._addresses = [""] * count
        self._servers: list[tuple[ThreadingHTTPServer, threading.Thread]] = []
        super().__init__(folder, count=count)

    def __enter__(self) -> Self:
        super().__enter__()
        self._serve_api()
        return self

    def __exit__(self, *exception: object) -> None:
        try:
            for server, thread in self._servers:
                server.shutdown()
                server.server_close()
                thread.join()
            super().__exit__(*exception)
        finally:
            for number in range(self.count):
                shutil.rmtree(self._files(number), ignore_errors=True)

    @property
    def running(self) -> Sequence[NodeProcess]:
        return [node for node in self.nodes if is_running(node)]

    def scale(self, replicas: int) -> None:
        """Change the size of the StatefulSet, and wait until its pods are ready and the others have ended."""
        before, self.replicas = self.replicas, replicas
        for number in range(before, replicas):
            self._launch(number)
        for number in range(before, replicas):
            wait_ready(self.nodes[number])
        self._end(range(replicas, before))

    def restart(self, number: int, *, loses_volume: bool = False) -> None:
        """Delete a pod. Kubernetes starts it again with another address."""
        self._end([number])
        if loses_volume:
            shutil.rmtree(self.nodes[number].data)
        self._launch(number)
        wait_ready(self.nodes[number])

    def voters(self) -> dict[str, str]:
        """Return the id of each voter by the name of its pod, according to the first pod."""
        answer = ask(self.nodes[0], "GET", "/nacos/v3/admin/core/cluster/node/list")
        assert answer is not None
        return {
            each["address"].partition(".")[0]: each["extendInfo"]["nodeId"]
            for each in answer.json["data"]
            if each["extendInfo"]["part"] == "voter"
        }

    def wait_members(self) -> dict[str, str]:
        """Wait until exactly the pods of the StatefulSet are voters."""
        wanted = {f"{NAME}-{number}" for number in range(self.replicas)}
        wait_until(lambda: self.voters().keys() == wanted, PATIENCE_S, lambda: f"{self.voters()} are not {wanted}")
        return self.voters()

    def _launch(self, number: int) -> None:
        self._starts_count += 1
        name, address = self._name(number), f"10.99.0.{100 + self._starts_count}"
        _ip("-n", name, "address", "flush", "dev", "inner")
        _ip("-n", name, "address", "add", f"{address}/24", "dev", "inner")
        self._addresses[number] = address
        self._write_hosts()
        self.nodes[number].launch()

    def _end(self, numbers: Sequence[int]) -> None:
        """Stop pods as the chart does: preStop first, then SIGTERM."""
        for number in numbers:
            self.nodes[number].process.send_signal(signal.SIGUSR1)
        for number in numbers:
            self.nodes[number].process.send_signal(signal.SIGTERM)
        for number in numbers:
            assert self.nodes[number].process.wait(PATIENCE_S) == 0
            self.nodes[number].stop()

    def _write_hosts(self) -> None:
        lines = ["127.0.0.1 localhost"]
        for number, address in enumerate(self._addresses):
            if address:
                lines.append(f"{address} {NAME}-{number}.{SERVICE}.{NAMESPACE}.svc")
        for number in range(self.count):
            self._files(number).mkdir(parents=True, exist_ok=True)
            (self._files(number) / "hosts").write_text("\n".join(lines) + "\n")  # same inode: it is mounted
            (self._files(number) / "nsswitch.conf").write_text("hosts: files\n")

    def _files(self, number: int) -> Path:
        """Return the folder whose files ``ip netns exec`` mounts over those in /etc."""
        return Path("/etc/netns") / self._name(number)

    def _new_node(self, number: int) -> NodeProcess:
        folder = self.folder / f"pod-{number}"
        environment = {
            "POD_NAME": f"{NAME}-{number}",
            "POD_NAMESPACE": NAMESPACE,
            "STATEFULSET_NAME": NAME,
            "STATEFULSET_SERVICE": SERVICE,
            "KUBERNETES_SERVICE_HOST": self._outer_host(number, 1),
            "NACOS_CORE_HOST": "0.0.0.0",
            "NACOS_CORE_INSECURE": "on",
            "NACOS_CORE_DATA": str(folder / "data"),
            "NACOS_CORE_CLUSTER_SECRET": SECRET,
            "NACOS_CORE_CLUSTER_TLS": "required",
            NETWORKS: f"10.99.0.0/24,{self._outer_host(number, 0)}/30",
            NAMES: ".svc",
        }
        code = _CODE.format(account=str(self._account))
        command = ("ip", "netns", "exec", self._name(number), sys.executable, "-c", code)
        node = NodeProcess(folder, environment=environment, command=command)
        node.port, node.host = PORT, self._outer_host(number, 2)
        return node

    def _serve_api(self) -> None:
        """Start an API server at the test's end of each pod's link."""
        self._account.mkdir(parents=True)
        (self._account / "token").write_text("token of the pod\n")
        hosts = [self._outer_host(number, 1) for number in range(self.count)]
        key, certificate = self._account / "key.pem", self._account / "ca.crt"
        names = ",".join(f"IP:{host}" for host in hosts)
        new_key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", str(key))
        subject = ("-subj", "/CN=API server", "-addext", f"subjectAltName={names}")
        command = ["openssl", "req", "-x509", "-days", "2", *new_key, *subject, "-out", str(certificate)]
        subprocess.run(command, check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        pods = self

        class Answer(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                is_known = self.path == f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{NAME}"
                is_allowed = self.headers["Authorization"] == "Bearer token of the pod"
                body = json.dumps({"metadata": {"name": NAME}, "spec": {"replicas": pods.replicas}}).encode()
                self.send_response(200 if is_known and is_allowed else 403)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_: object) -> None:
                pass

        for host in hosts:
            server = ThreadingHTTPServer((host, 443), Answer)
            server.socket = context.wrap_socket(server.socket, server_side=True)
            thread = threading.Thread(target=server.serve_forever, daemon=True)
            thread.start()
            self._servers.append((server, thread))
