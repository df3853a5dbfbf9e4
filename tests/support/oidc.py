"""A node whose users sign in with a real OpenID Connect provider: the npm package `oidc-provider`, on loopback."""

import fcntl
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path

from support.accounts import ADMINISTRATOR_PASSWORD
from support.node_process import NodeProcess
from support.ports import free_ports

FOLDER = Path(__file__).parent / "oidc_provider"
CERTIFICATE = Path(__file__).parent / "localhost.pem"
OIDC = "/nacos/v3/auth/oidc"
OTHER_PREFIXES = ("/registry", "")
"""Places at which a proxy may show /nacos."""
ENVIRONMENT = {
    "NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD,
    "NACOS_CORE_OIDC_CLIENT_SECRET": "secret+of/the%client=",
}
IS_MISSING = not (find_spec("authlib") and shutil.which("npm") and shutil.which("node"))
WHY_MISSING = "needs nacos-core[oidc], npm and node"


@contextmanager
def run_provider(port: int, callback: str) -> Iterator[None]:
    """Run the provider."""
    with (FOLDER / "provider.js").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # several workers may need the packages at once
        if not (FOLDER / "node_modules" / ".package-lock.json").exists():
            command = ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"]
            subprocess.run(command, cwd=FOLDER, check=True, capture_output=True, timeout=300)
    program = ["node", str(FOLDER / "provider.js"), str(port), callback, str(CERTIFICATE)]
    with subprocess.Popen(program, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as running:
        try:
            assert running.stdout is not None
            assert running.stdout.readline() == "ready\n"
            yield
        finally:
            running.kill()


@contextmanager
def run_node(folder: Path) -> Iterator[NodeProcess]:
    """Run a node with its provider."""
    port, provider_port = free_ports(2)
    address = f"http://localhost:{port}"
    arguments = {
        "--auth": "on",
        "--console-url": address,
        "--oidc-issuer": f"https://localhost:{provider_port}",
        "--oidc-client-id": "console",
        "--oidc-ca-file": str(CERTIFICATE),
        "--group-roles": "admins=ROLE_ADMIN,developers=develops",
    }
    node = NodeProcess(folder, *(part for pair in arguments.items() for part in pair), environment=ENVIRONMENT)
    node.port = port
    callbacks = [f"{address}{prefix}/v3/auth/oidc/callback" for prefix in ("/nacos", *OTHER_PREFIXES)]
    with run_provider(provider_port, ",".join(callbacks)), node:
        yield node
    assert "Traceback" not in node.errors
