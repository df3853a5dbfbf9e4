"""Certificates that OpenSSL writes and the TLS library refuses: the message names cause and remedy."""

import contextlib
import ssl
import subprocess

import pytest

from nacos_core import _core
from support.tools import need

P256, P521 = (f"-newkey ec -pkeyopt ec_paramgen_curve:{curve} -nodes" for curve in ("P-256", "P-521"))


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory):
    need("openssl")
    folder = tmp_path_factory.mktemp("openssl")
    issued = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE"
    options = {
        "ca": P256,
        "good": f"{P256} {issued}",
        "p521": f"{P521} {issued}",
        "rsa1024": f"-newkey rsa:1024 -nodes {issued}",
        "server-only": f"{P256} {issued} -addext extendedKeyUsage=serverAuth",
        "self-signed": f"{P256} -addext basicConstraints=CA:FALSE",
        "ca521": P521,
        "of-ca521": f"{P256} {issued.replace('ca.', 'ca521.')}",
    }
    lines = [f"req -x509 {rest} -subj /CN={name} -keyout {name}.key -out {name}.pem" for name, rest in options.items()]
    for line in lines:
        subprocess.run(["openssl", *line.split()], cwd=folder, check=True, capture_output=True)
    (folder / "v1.pem").write_text(without_version((folder / "good.pem").read_text()))
    (folder / "v1.key").write_text((folder / "good.key").read_text())
    return folder


def without_version(pem: str) -> str:
    """Return the certificate without its version field, which makes it version 1. Newer OpenSSL cannot write those."""
    der = bytearray(ssl.PEM_cert_to_DER_cert(pem))
    assert der[4:6] + der[8:13] == bytes.fromhex("3082a003020102")
    del der[8:13]
    for at in (2, 6):  # the lengths of the certificate and of its signed part
        der[at : at + 2] = (int.from_bytes(der[at : at + 2]) - 5).to_bytes(2)
    return ssl.DER_cert_to_PEM_cert(bytes(der))


def hub_with(folder, name: str, authorities: bytes | None = None) -> _core.Hub:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    certificate, key = ((folder / f"{name}.{end}").read_bytes() for end in ("pem", "key"))
    hub.connections.set_tls(certificate, key, authorities, required=True)
    return hub


@pytest.mark.external
@pytest.mark.parametrize(
    ("name", "message"),
    [("v1", "version 1.*subjectAltName"), ("p521", "unsupported type: use ECDSA"), ("rsa1024", "RSA with 2048")],
)
def test_unsupported_server_certificate_is_explained(folder, name: str, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        hub_with(folder, name)


@pytest.mark.external
@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("good", ""),
        ("self-signed", ""),
        ("v1", "has X.509 version 1"),
        ("p521", "counts only if its key is ECDSA with P-256"),
        ("ca", "basicConstraints=CA:FALSE"),
        ("server-only", "extendedKeyUsage=clientAuth"),
        ("of-ca521", "is signed in an unsupported way"),
    ],
)
def test_unsupported_client_certificate_is_explained(folder, name: str, message: str) -> None:
    hub = hub_with(
        folder, "good", b"".join((folder / f"{each}.pem").read_bytes() for each in ("ca", "ca521", "self-signed"))
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(folder / f"{name}.pem", folder / f"{name}.key")
    received, sent = ssl.MemoryBIO(), ssl.MemoryBIO()
    client, connection = context.wrap_bio(received, sent), hub.connections.open("127.0.0.1", 1, grpc=False, now_ms=0)
    for _ in range(2):
        with contextlib.suppress(ssl.SSLWantReadError):
            client.do_handshake()
        hub.connections.feed(connection, sent.read(), 0)
        received.write(hub.connections.take_output(connection))
    reasons = [reason for _, reason in hub.connections.take_tls_failures()]
    assert len(reasons) == bool(message)
    assert message in "".join(reasons)
