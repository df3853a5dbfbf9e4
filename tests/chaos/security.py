"""Authentication and TLS of a run: the options of the members, and the settings of their clients."""

import copy
import secrets
import ssl
import subprocess
import time
from collections.abc import Sequence
from contextlib import redirect_stdout
from io import StringIO
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING

from chaos.faults import RECOVERY_S, wait_for
from nacos_core.cli.encryption import tls
from support.accounts import ADMINISTRATOR_PASSWORD, log_in
from support.cluster_process import ClusterProcess, ask
from support.patience import PATIENCE_S
from support.reviews import User

if TYPE_CHECKING:
    from harness import ClientKind
    from support.node_process import NodeProcess

USER = "application"
LOGIN_S = 3600.0
"""Interval of the operator's logins. A token lasts five hours."""
_AUTH = "/nacos/v3/auth"
_STORE_PASSWORD = "no secret"


class Security:
    """The passwords and certificates of one run. With TLS, the members accept no unencrypted connection."""

    def __init__(self, cluster: ClusterProcess, *, has_auth: bool, has_tls: bool) -> None:
        self._cluster = cluster
        self._has_auth = has_auth
        self._certificates = cluster.folder / "certificates" if has_tls else None
        self._admin_password, self._user_password = ADMINISTRATOR_PASSWORD, secrets.token_hex(12)
        self._logged_in_at = -inf

    def without_tls(self) -> Security:
        """Return the same passwords for clients that use no TLS, at members where it is optional."""
        plain = copy.copy(self)
        plain._certificates = None
        return plain

    def prepare_members(self) -> None:
        """Give the members their options. Call this before their first start."""
        if self._certificates is not None:
            self._issue_certificates(self._certificates)
        for node in self._cluster.nodes:
            if self._has_auth:
                node.arguments += ["--auth", "on"]
                node.environment["NACOS_CORE_ADMIN_PASSWORD"] = self._admin_password
            if (folder := self._certificates) is not None:
                node.arguments += [
                    "--tls-cert",
                    str(folder / "member.pem"),
                    "--tls-key",
                    str(folder / "member-key.pem"),
                ]
                node.trust = ssl.create_default_context(cafile=folder / "ca.pem")
                node.environment["NACOS_CORE_CA_FILE"] = str(folder / "ca.pem")

    def create_user(self, name: str = USER) -> None:
        """Create a user with the password of the applications, who may read and write in one namespace."""
        if not self._has_auth:
            return
        self.log_in()
        for path, fields in (
            ("user", {"username": name, "password": self._user_password}),
            ("role", {"role": name, "username": name}),
            ("permission", {"role": name, "resource": "public:*:*", "action": "rw"}),
        ):
            answer = ask(self._cluster.leader(), "POST", f"{_AUTH}/{path}", **fields)
            assert answer is not None and answer.status == 200, f"cannot create the {path}: {answer}"  # noqa: PT018

    def log_in(self) -> None:
        """Get the operator a token for all members, unless the last one is recent."""
        if not self._has_auth or time.monotonic() < self._logged_in_at + LOGIN_S:
            return

        def find_token() -> str:
            fields = {"username": "nacos", "password": self._admin_password}
            answer = ask(self._cluster.leader(), "POST", f"{_AUTH}/user/login", **fields)
            return answer.json["accessToken"] if answer is not None and answer.status == 200 else ""

        token = wait_for(find_token, RECOVERY_S, pause_s=3.0)  # the first leader may not have set the password yet
        assert token, "the administrator cannot log in"
        self._logged_in_at = time.monotonic()
        for node in self._cluster.nodes:
            node.headers = {"accessToken": token}

    def log_in_as_application(self, port: int) -> User:
        return User(port, log_in(port, USER, self._user_password))

    def servers(self, kind: ClientKind, nodes: Sequence[NodeProcess] = ()) -> str:
        """Return the addresses of these members, or of all, for a client. The Go program adds the scheme itself."""
        scheme = "https://" if self._certificates is not None and kind.name != "go" else ""
        return ",".join(scheme + self._cluster.advertised(each) for each in nodes or self._cluster.nodes)

    def operator_environment(self) -> dict[str, str]:
        """Return the variables with which commands reach the members."""
        environment = {"NACOS_CORE_ADMIN_PASSWORD": self._admin_password} if self._has_auth else {}
        if (folder := self._certificates) is not None:
            environment["NACOS_CORE_CA_FILE"] = str(folder / "ca.pem")
        return environment

    def client_environment(self) -> dict[str, str]:
        environment = {"CLIENT_USERNAME": USER, "CLIENT_PASSWORD": self._user_password} if self._has_auth else {}
        if (folder := self._certificates) is not None:
            # Logins, and all requests of Java 1.x, use HTTPS with the authorities that the runtime trusts.
            trust = "-Djavax.net.ssl.trustStore"
            environment["JAVA_TOOL_OPTIONS"] = f"{trust}={folder / 'trust.p12'} '{trust}Password={_STORE_PASSWORD}'"
            environment["SSL_CERT_FILE"] = str(folder / "ca.pem")
            environment["CLIENT_TLS"] = str(folder)
        return environment

    def _issue_certificates(self, folder: Path) -> None:
        cluster = self._cluster
        addresses = [*(node.address for node in cluster.nodes), *map(cluster.advertised, cluster.nodes)]
        hosts = sorted({each.rpartition(":")[0] for each in addresses})
        with redirect_stdout(StringIO()):
            assert tls.main(["init", "--folder", str(folder), ",".join(["member", *hosts]), "client"]) == 0
        store = ("-keystore", str(folder / "trust.p12"), "-storepass", _STORE_PASSWORD)
        command = ["keytool", "-importcert", "-noprompt", "-file", str(folder / "ca.pem"), *store]
        subprocess.run(command, check=True, capture_output=True, timeout=PATIENCE_S)
