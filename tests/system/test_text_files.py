"""Text files are decoded as editors save them, or refused with the cause. They are never misread."""

import codecs

import pytest

from nacos_core import settings
from nacos_core.common.text_files import Decoded, NotText, decode, decode_chunks
from nacos_core.errors import SettingsError

TEXT = "name: Grüße, 世界\r\nport: 80\rlast\n"


@pytest.mark.parametrize(
    ("mark", "codec", "note"),
    [
        (b"", "utf-8", ""),
        (codecs.BOM_UTF8, "utf-8", "its byte-order mark was dropped"),
        (codecs.BOM_UTF16_LE, "utf-16-le", "it was converted from UTF-16 to UTF-8"),
        (codecs.BOM_UTF16_BE, "utf-16-be", "it was converted from UTF-16 to UTF-8"),
    ],
)
def test_marked_text_is_decoded_with_its_line_ends(mark: bytes, codec: str, note: str) -> None:
    assert decode(mark + TEXT.encode(codec)) == Decoded(TEXT, note)


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        ("a: 1\nb: ü\n".encode("windows-1252"), "byte 0xfc in line 2"),
        ("a: 你好\n".encode() + "b: 你好\n".encode("gbk"), "byte 0xc4 in line 2"),
        ('<?xml version="1.0" encoding="GBK"?><a>好</a>'.encode("gbk"), "byte 0xba in line 1"),
        ("a: 1\nport: 80\n".encode("utf-16-le"), "zero byte"),
        ("a: 1\nport: 80\n".encode("utf-16-be"), "zero byte"),
        ("a: 1\nport: 80\n".encode("utf-32"), "zero byte"),
        ("a\n".encode("utf-16") + b"a", "byte 0x61 in line 2"),
        (codecs.BOM_UTF8 + b"\xff", "byte 0xff in line 1"),
    ],
)
def test_other_bytes_are_refused_with_the_cause(data: bytes, reason: str) -> None:
    with pytest.raises(NotText, match=f"^not UTF-8: .*{reason}.* Save it as UTF-8$"):
        decode(data)


@pytest.mark.parametrize("codec", ["utf-8", "utf-8-sig", "utf-16"])
def test_chunks_may_end_within_a_mark_or_a_character(codec: str) -> None:
    assert "".join(decode_chunks(bytes([each]) for each in TEXT.encode(codec))) == TEXT


def test_empty_files_and_single_zeros_are_text() -> None:
    assert decode(b"") == Decoded("")
    assert decode(b"ab\0c and more text") == Decoded("ab\0c and more text")


@pytest.mark.parametrize("codec", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_settings_files_are_read_as_editors_save_them(tmp_path, codec, line_end) -> None:
    file = tmp_path / "node.toml"
    file.write_bytes(f'port = 1{line_end}log_level = "error"{line_end}'.encode(codec))
    chosen = settings.load({"config": str(file)}, {})
    assert (chosen.port, chosen.log_level) == (1, "error")


def test_settings_files_in_a_legacy_encoding_are_refused_with_the_fix(tmp_path) -> None:
    file = tmp_path / "node.toml"
    file.write_bytes("# Grüße\nport = 1\n".encode("windows-1252"))
    with pytest.raises(SettingsError, match=r"node.toml is not UTF-8: byte 0xfc in line 1. Save it as UTF-8"):
        settings.load({"config": str(file)}, {})
