"""Loading and validation of the cluster secret."""

import tempfile
from pathlib import Path

import pytest

from nacos_core.consensus.membership.settings import check_secret
from nacos_core.consensus.peers.addresses import parse_members
from nacos_core.errors import SettingsError
from nacos_core.system.secret import SECRET_VARIABLE, load_secret, parse_secret

SECRET = b"sixteen letters!"


def test_secret_file_takes_precedence_over_the_environment(tmp_path: Path) -> None:
    warnings: list[str] = []
    file = tmp_path / "secret"
    file.write_bytes(SECRET + b"\n")
    file.chmod(0o600)
    environment = {SECRET_VARIABLE: "from the environment"}
    assert load_secret(file, environment, warnings.append) == SECRET
    assert load_secret(None, environment, warnings.append) == b"from the environment"
    assert load_secret(None, {}, warnings.append) is None
    assert warnings == []


@pytest.mark.parametrize("mode", [0o640, 0o604, 0o644])
def test_readable_secret_file_causes_a_warning(mode: int, tmp_path: Path) -> None:
    warnings: list[str] = []
    file = tmp_path / "secret"
    file.write_bytes(SECRET)
    file.chmod(mode)
    assert load_secret(file, {}, warnings.append) == SECRET
    assert len(warnings) == 1
    assert f"others can read the cluster secret in {file} (mode {mode:o})" in warnings[0]
    assert SECRET.decode() not in warnings[0]


def test_secret_file_that_everybody_can_read_is_refused() -> None:
    with tempfile.NamedTemporaryFile(dir="/tmp") as opened:
        file = Path(opened.name)
        file.write_bytes(SECRET)
        assert load_secret(file, {}, pytest.fail) == SECRET
        file.chmod(0o644)
        with pytest.raises(SettingsError, match="chmod 600"):
            load_secret(file, {}, pytest.fail)


def test_missing_secret_file_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(SettingsError, match=r"cannot read the cluster secret from .*: No such file"):
        load_secret(tmp_path / "nothing", {}, lambda text: None)


@pytest.mark.parametrize("end", [b"", b"\n", b"\r\n"])
def test_final_line_break_is_not_part_of_the_secret(end: bytes) -> None:
    assert parse_secret(SECRET + end, "x") == SECRET


@pytest.mark.parametrize(
    ("data", "problem"),
    [
        (b"", "x: the cluster secret has 0 characters; at least 16 are needed"),
        (b"fifteen letters\n", "has 15 characters"),
        (b"short" + b" " * 20, "has 5 characters"),
        ("éééééééé".encode(), "has 8 characters"),
        (b"a line that is long enough\nand another", "more than one line"),
        (b"# the secret of production\nsixteenletters00", "more than one line"),
        (b"\n\n\n", "has 0 characters"),
        (b"\xff" * 20, "not UTF-8"),
        (b"a" * 4097, "longer than 4096 bytes"),
    ],
)
def test_invalid_secrets_are_refused(data: bytes, problem: str) -> None:
    with pytest.raises(SettingsError, match=problem) as caught:
        parse_secret(data, "x")
    if len(data.strip()) > 5:
        assert data.decode(errors="replace").strip() not in str(caught.value), "the error must not contain it"


@pytest.mark.parametrize(
    ("data", "secret", "named"),
    [
        (b"\xef\xbb\xbf" + SECRET + b"\r\n", b"\xef\xbb\xbf" + SECRET, "a byte-order mark at its start"),
        (SECRET + b" \n", SECRET + b" ", "a space at its end"),
        (b"\t" + SECRET + b"  ", b"\t" + SECRET + b"  ", "a tab at its start and a space at its end"),
        (SECRET + b"\n\n", SECRET + b"\n", "a blank line at its end"),
        (SECRET + b"\xc2\xa0x", SECRET + b"\xc2\xa0x", "the character U+00A0 NO-BREAK SPACE inside"),
    ],
)
def test_invisible_characters_are_named_and_kept(data: bytes, secret: bytes, named: str) -> None:
    """Version 0.1.0 derives these secrets, and its members must accept an upgraded one."""
    warnings: list[str] = []
    assert load_secret(None, {SECRET_VARIABLE: data.decode()}, warnings.append) == secret
    (warning,) = warnings
    assert f"{SECRET_VARIABLE}: the cluster secret has {named}." in warning
    assert SECRET.decode() not in warning


@pytest.mark.parametrize(
    ("data", "secret"),
    [
        (SECRET + b"\n\n\n", SECRET),
        (SECRET + b"\n \n", SECRET),
        (b"\xef\xbb\xbf\r\n" + SECRET + b" \r\n", SECRET),
        ((SECRET.decode() + "\r\n").encode("utf-16"), SECRET),
        (b"a+" * 32 + b"\n" + b"b/" * 11 + b"==\n", b"a+" * 32 + b"b/" * 11 + b"=="),
    ],
    ids=["blank lines", "line of spaces", "blank first line", "UTF-16", "openssl rand -base64 64"],
)
def test_blank_lines_and_wrapping_are_not_part_of_the_secret(data: bytes, secret: bytes) -> None:
    assert parse_secret(data, "x", pytest.fail) == secret


def test_error_names_the_environment_variable() -> None:
    with pytest.raises(SettingsError, match=f"{SECRET_VARIABLE}: the cluster secret has 5 characters"):
        load_secret(None, {SECRET_VARIABLE: "short"}, lambda text: None)


def test_cluster_without_secret_must_be_on_one_machine() -> None:
    check_secret(parse_members("127.0.0.1:8848,localhost:8850,[::1]:8852"), None)
    check_secret(parse_members("10.0.0.1:8848"), SECRET)
    with pytest.raises(SettingsError, match=r"the member 10\.0\.0\.1:8848 is not on a loopback address"):
        check_secret(parse_members("127.0.0.1:8848,10.0.0.1:8848"), None)
