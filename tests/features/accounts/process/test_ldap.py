"""Logins with a real LDAP directory, which runs on this machine: OpenLDAP's slapd."""

import os
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD, AUTH, Accounts
from support.cluster_process import wait_until
from support.node_process import COMMAND, NodeProcess
from support.paths import CERTIFICATE
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.wire.client import HttpAnswer, call_http

SLAPD, SLAPADD = (shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin") for name in ("slapd", "slapadd"))
ENVIRONMENT = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD, "NACOS_CORE_LDAP_PASSWORD": "of-the-reader"}
BASE = "dc=example,dc=org"
SETTINGS = f"""
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload retcode
TLSCertificateFile {CERTIFICATE}
TLSCertificateKeyFile {CERTIFICATE}
database mdb
maxsize 16777216
suffix "{BASE}"
directory FOLDER
access to attrs=userPassword by anonymous auth by * none
access to dn.exact="uid=locked,ou=people,{BASE}" by * read
access to * by dn.exact="cn=reader,{BASE}" read by * none
overlay retcode
retcode-parent "ou=answers,{BASE}"
retcode-indir on
"""
ENTRIES = f"""
dn: {BASE}
objectClass: dcObject
objectClass: organization
o: example
dc: example

dn: cn=reader,{BASE}
objectClass: organizationalRole
objectClass: simpleSecurityObject
userPassword: of-the-reader
cn: reader

dn: ou=people,{BASE}
objectClass: organizationalUnit

dn: ou=groups,{BASE}
objectClass: organizationalUnit

dn: ou=projects,{BASE}
objectClass: organizationalUnit

dn: ou=self,ou=groups,{BASE}
objectClass: organizationalUnit

dn: uid=lee,ou=people,{BASE}
objectClass: inetOrgPerson
uid: lee
uid: lee.wu
cn: lee
sn: lee
userPassword: of-lee

dn: cn=Testers,ou=groups,{BASE}
objectClass: posixGroup
cn: Testers
gidNumber: 7
memberUid: lee.wu

dn: uid=locked,ou=people,{BASE}
objectClass: inetOrgPerson
objectClass: errAuxObject
errCode: 19
errOp: bind
uid: locked
cn: locked
sn: locked
userPassword: of-locked
"""


def person(name: str) -> str:
    kind = "objectClass: inetOrgPerson"
    return f"\ndn: uid={name},ou=people,{BASE}\n{kind}\nuid: {name}\ncn: {name}\nsn: {name}\nuserPassword: of-{name}\n"


def group(name: str, unit: str, *members: str, alias: str = "") -> str:
    lines = f"cn: {alias}\n" * bool(alias) + "".join(f"member: uid={each},ou=people,{BASE}\n" for each in members)
    return f"\ndn: cn={name},ou={unit},{BASE}\nobjectClass: groupOfNames\ncn: {name}\n{lines}"


pytestmark = [
    pytest.mark.external,
    pytest.mark.skipif(find_spec("ldap") is None, reason="needs nacos-core[ldap]"),
    pytest.mark.skipif(SLAPD is None or SLAPADD is None, reason="there is no slapd: apt install slapd"),
]


@contextmanager
def directory(folder: Path, *addresses: str) -> Iterator[None]:
    """Run a directory on loopback."""
    assert SLAPD is not None
    assert SLAPADD is not None
    data = folder / "directory"
    data.mkdir()
    settings, entries = folder / "slapd.conf", folder / "entries.ldif"
    settings.write_text(SETTINGS.replace("FOLDER", str(data)))
    people = "".join(person(name) for name in ("ann", "dora", "eve", "kim", "olga", "max"))
    # Anyone with a project may name its groups, so they must not count.
    groups = [
        group("admins", "groups", "ann", "locked"),
        group("Developers", "groups", "dora", "max"),
        group("admins", "projects", "eve"),
        group("admins", "self,ou=groups", "eve"),
        group("testers", "self,ou=groups", "eve"),
        group("chess", "groups", "eve", alias="admins"),
        group("quality", "groups", "kim", alias="auditors"),
        group("ops", "self,ou=groups", "olga"),
        *(group(f"list-{number}", "groups", "max") for number in range(501)),  # slapd returns 500 entries at most
    ]
    entries.write_text(ENTRIES.lstrip() + people + "".join(groups))
    subprocess.run([SLAPADD, "-q", "-f", settings, "-l", entries], check=True, capture_output=True, timeout=PATIENCE_S)
    with subprocess.Popen([SLAPD, "-d", "0", "-f", settings, "-h", " ".join(addresses)]) as running:
        try:
            port = int(addresses[0].rpartition(":")[2])
            wait_until(lambda: is_open(port), PATIENCE_S, lambda: "slapd does not listen")
            yield
        finally:
            running.terminate()


def is_open(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, str]]:
    """Start a directory, and return its address without and with TLS."""
    plain, encrypted = free_ports(2)
    addresses = f"ldap://127.0.0.1:{plain}", f"ldaps://127.0.0.1:{encrypted}"
    with directory(tmp_path_factory.mktemp("ldap"), *addresses):
        yield addresses


def options(address: str, *more: str) -> list[str]:
    pairs = {
        "--auth": "on",
        "--ldap-url": address,
        "--ldap-bind-dn": f"cn=reader,{BASE}",
        "--ldap-user-base": f"ou=people,{BASE}",
        "--ldap-group-base": f"ou=groups,{BASE}",
        "--group-roles": "admins=ROLE_ADMIN,developers=develops,testers=tests,auditors=audits",
    }
    by_name = [
        f"--group-roles=CN={name},ou=self,ou=groups,{BASE}=ROLE_ADMIN".replace(",", "\\,") for name in ("ops", "no")
    ]
    return [*(part for pair in pairs.items() for part in pair), *by_name, *more]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory, address: tuple[str, str]) -> Iterator[NodeProcess]:
    folder = tmp_path_factory.mktemp("node")
    with NodeProcess(folder, *options(address[0]), environment=ENVIRONMENT) as running:
        yield running
    assert "Traceback" not in running.errors
    assert "of-ann" not in running.errors
    files = [path.read_bytes() for path in running.data.rglob("*") if path.is_file()]
    assert not any(b"of-ann" in content for content in files), "the password is not stored"


def log_in(node: NodeProcess, user: str, password: str) -> HttpAnswer:
    form = {"username": user, "password": password}
    return call_http(node.port, "POST", f"{AUTH}/user/login", form=form, within_s=PATIENCE_S)


def test_groups_of_the_directory_decide_the_permissions(node: NodeProcess) -> None:
    accounts = Accounts(node.port)
    administrator = log_in(node, "ann", "of-ann").json
    assert (administrator["username"], administrator["globalAdmin"]) == ("ldap ann", True)
    headers = {"accessToken": administrator["accessToken"]}
    assert call_http(node.port, "GET", f"{AUTH}/user/list", headers=headers).status == 200
    developer = log_in(node, "DORA", "of-dora").json
    assert (developer["username"], developer["globalAdmin"]) == ("ldap dora", False)
    headers = {"accessToken": developer["accessToken"]}
    query = {"pageNo": "1", "pageSize": "9", "namespaceId": "dev"}
    path = "/nacos/v3/console/cs/config/list"
    assert call_http(node.port, "GET", path, query, headers=headers).status == 403
    accounts.do("POST", "permission", role="develops", resource="dev:*:*", action="r")
    assert call_http(node.port, "GET", path, query, headers=headers).status == 200
    basic = {"username": "dora", "password": "of-dora"}
    assert call_http(node.port, "GET", path, query, headers=basic).status == 200


@pytest.mark.parametrize(
    ("user", "password"),
    [
        ("ann", "wrong"),
        ("ann", ""),
        ("nobody", "x"),
        ("locked", "of-locked"),
        ("a*", "of-ann"),
        ("ann)(uid=*", "of-ann"),
        ("nacos", "wrong"),
    ],
)
def test_wrong_login_and_missing_group_are_refused(node: NodeProcess, user: str, password: str) -> None:
    assert log_in(node, user, password).status == 403


def test_namesakes_of_mapped_groups_give_no_role(node: NodeProcess) -> None:
    assert log_in(node, "eve", "of-eve").status == 403
    wait_until(lambda: f"cn=admins,ou=self,ou=groups,{BASE}" in node.errors, PATIENCE_S, lambda: node.errors)


@pytest.mark.parametrize(
    ("user", "is_administrator"),
    [("olga", True), ("kim", False), ("max", False)],
    ids=["distinguished name", "second cn", "over 500 groups"],
)
def test_meant_group_gives_its_role(node: NodeProcess, user: str, is_administrator: bool) -> None:
    assert log_in(node, user, f"of-{user}").json["globalAdmin"] is is_administrator


def test_each_name_of_a_user_counts_in_any_case(node: NodeProcess) -> None:
    assert {log_in(node, each, "of-lee").json["username"] for each in ("lee", "lee.wu", "LEE")} == {"ldap lee"}


def test_local_user_has_precedence(node: NodeProcess) -> None:
    accounts = Accounts(node.port)
    accounts.do("POST", "user", username="dora", password="local")
    assert log_in(node, "dora", "local").json["username"] == "dora"
    assert log_in(node, "dora", "of-dora").status == 403
    accounts.do("DELETE", "user", username="dora")
    assert log_in(node, "dora", "of-dora").status == 200


def test_certificate_of_the_directory_is_checked(address: tuple[str, str], tmp_path: Path) -> None:
    trusted = options(address[1], "--ldap-ca-file", str(CERTIFICATE))
    with NodeProcess(tmp_path / "trusts", *trusted, environment=ENVIRONMENT) as node:
        assert log_in(node, "ann", "of-ann").status == 200
    with NodeProcess(tmp_path / "strict", *options(address[1]), environment=ENVIRONMENT) as node:
        answer = log_in(node, "ann", "of-ann")
        assert (answer.status, "retry-after" in answer.headers) == (429, True), "the password may be right"
        assert "cannot check a login with ldaps://" in node.errors
        assert Accounts(node.port), "local users can log in without the directory"


def test_authorities_of_the_system_are_trusted(address: tuple[str, str], tmp_path: Path) -> None:
    environment = ENVIRONMENT | {"LDAPTLS_CACERT": str(CERTIFICATE)}  # like TLS_CACERT in ldap.conf
    with NodeProcess(tmp_path, *options(address[1]), environment=environment, command=COMMAND) as node:
        assert log_in(node, "ann", "of-ann").status == 200


def test_missing_authority_file_is_reported_at_the_start(address: tuple[str, str], tmp_path: Path) -> None:
    node = NodeProcess(tmp_path, *options(address[1], "--ldap-ca-file", "none.pem"), environment=ENVIRONMENT)
    with pytest.raises(RuntimeError, match=r"--ldap-ca-file .*none\.pem: .*No such file"), node:
        pass
