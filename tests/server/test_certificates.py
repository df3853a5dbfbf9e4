"""Certificate files are accepted as people save them; others are refused with the reason."""

import ssl
import textwrap
from pathlib import Path

import pytest
import trio
import trio.testing

from nacos_core import _core
from nacos_core.cli.encryption import tls
from nacos_core.cli.encryption.authority import create_authority, issue_certificate
from nacos_core.client.servers import parse_servers
from nacos_core.client.tls import tls_for
from nacos_core.errors import SettingsError, StartError
from nacos_core.node import run_node
from nacos_core.server.connections import certificates
from nacos_core.server.connections.certificates import TLS_CHECK_SECONDS, Certificates
from nacos_core.settings import Settings, check
from support.paths import CERTIFICATE
from support.patience import PATIENCE_S

NOW = 1_900_000_000


@pytest.fixture(scope="module")
def pair() -> tuple[str, str]:
    key = create_authority(30, NOW)[1]
    return issue_certificate(key, ["localhost"], 30, NOW)


def load(folder: Path, certificate: bytes, key: bytes) -> int:
    (folder / "cert").write_bytes(certificate)
    (folder / "key").write_bytes(key)
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    settings = Settings(tls_cert=folder / "cert", tls_key=folder / "key")
    return Certificates(settings, hub, lambda: NOW * 1000).expires_seconds


@pytest.mark.parametrize(
    "save", [str.encode, lambda text: text.encode("utf-16"), lambda text: text.encode("utf-8-sig")]
)
def test_certificate_is_read_in_any_encoding(pair: tuple[str, str], tmp_path: Path, save) -> None:
    certificate, key = pair
    text_before = f"Bag Attributes\r\n    friendlyName: é\r\n{certificate}".replace("\n", "\r\n")
    assert load(tmp_path, save(text_before), save(key + certificate)) == NOW + 30 * 86_400


def test_unusable_file_is_refused_with_its_reason(pair: tuple[str, str], tmp_path: Path) -> None:
    certificate, key = (text.encode() for text in pair)
    for files, reason in (
        ((b"\x30\x82\x01\x00\x00", key), "is not a PEM file"),
        ((b"", key), "contains no certificate"),
        ((certificate, certificate), "contains no private key"),
        ((certificate[:300] + b"\n-----END CERTIFICATE-----\n", key), "damaged|end date"),
        ((certificate + b"x" * 1024 * 1024, key), "is longer than"),
    ):
        with pytest.raises(StartError, match=reason):
            load(tmp_path, *files)
    with pytest.raises(StartError, match=r"none\.pem: No such file"):
        Certificates(Settings(tls_cert=tmp_path / "none.pem", tls_key=tmp_path / "key"), None, lambda: 0)


def test_settings_that_contradict_each_other_are_refused() -> None:
    file = Path("a.pem")
    for given in ({"tls_cert": file}, {"tls_key": file}, {"tls_client_ca": file}):
        with pytest.raises(SettingsError, match="`tls_cert` and `tls_key`"):
            check(Settings(**given), ["127.0.0.1"])


def test_authority_issues_further_certificates_and_overwrites_nothing(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    place = ["--folder", str(tmp_path)]
    assert tls.main(["init", *place, "one,10.0.0.1"]) == 0
    assert (tmp_path / "ca-key.pem").stat().st_mode & 0o077 == 0
    first = {path.name: path.read_text() for path in tmp_path.iterdir()}
    assert tls.main(["init", *place, "two"]) == 0
    for wrong, reason in ((["two"], "exists already"), (["a", "a"], "same file"), (["a b"], "not a host name")):
        assert tls.main(["init", *place, *wrong]) == 2
        assert reason in capsys.readouterr().err
    assert tls.main(["init", *place, "--days", "0", "three"]) == 2
    now = {path.name: path.read_text() for path in tmp_path.iterdir()}
    assert now.keys() - first.keys() == {"two.pem", "two-key.pem"}
    assert now | first == now


def test_init_without_its_library_names_the_remedy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(tls, "find_spec", lambda _name: None)
    assert tls.main(["init", "--folder", str(tmp_path)]) == 1
    assert "nacos-core[tls]" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    "save",
    [
        lambda text: text.encode("utf-16"),
        lambda text: textwrap.indent(text, "    ").encode(),
        lambda text: text.replace("-----\n-----", "----------").encode(),
        lambda text: text.replace("\n", "\r").encode(),
    ],
    ids=["UTF-16", "copied from YAML", "joined without a line end", "CR"],
)
def test_node_and_client_read_every_part_of_a_file(pair: tuple[str, str], tmp_path: Path, save) -> None:
    certificate, key = pair
    chain = certificate + create_authority(30, NOW)[0]
    assert load(tmp_path, save(chain), save(certificate + key)) == NOW + 30 * 86_400
    assert tls_for(parse_servers("https://localhost"), tmp_path / "cert").http.cert_store_stats()["x509"] == 2


async def test_renewed_certificate_is_loaded_once_it_is_readable(
    pair: tuple[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch, autojump_clock: trio.testing.MockClock
) -> None:
    def deny(file: Path) -> bytes:
        raise PermissionError(13, "Permission denied", str(file))

    file = tmp_path / "both.pem"
    file.write_text("".join(pair))
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    loaded = Certificates(Settings(tls_cert=file, tls_key=file), hub, lambda: NOW * 1000)
    file.write_text("".join(issue_certificate(create_authority(90, NOW)[1], ["localhost", "renewed"], 90, NOW)))
    for read, days in ((deny, 30), (certificates._read, 90)):
        monkeypatch.setattr(certificates, "_read", read)  # these tests may run as root, who can read every file
        with trio.move_on_after(5 * TLS_CHECK_SECONDS):
            await loaded.run()
        assert loaded.days_left == days


async def test_streams_driver_speaks_tls(tmp_path: Path) -> None:
    file = CERTIFICATE
    near, far = trio.testing.memory_stream_pair()
    client = trio.SSLStream(near, ssl.create_default_context(cafile=file), server_hostname="localhost")
    settings = Settings(port=0, data=tmp_path, tls_cert=file, tls_key=file)
    with trio.fail_after(PATIENCE_S):
        async with run_node(settings) as node, trio.open_nursery() as nursery:
            nursery.start_soon(node.serve_stream, far)
            await client.send_all(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
            assert (await client.receive_some()).startswith(b"HTTP/1.1 200")
            nursery.cancel_scope.cancel()
