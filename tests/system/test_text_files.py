"""Text files are decoded as editors save them, or refused with the cause. They are never misread."""

from __future__ import annotations

import codecs

import pytest

from nacos_core import settings
from nacos_core.common.text_files import Decoded, NotText, decode
from nacos_core.errors import SettingsError

TEXT = "name: Grüße, 世界\r\nport: 80\rlast\n"


@pytest.mark.parametrize(
    ("mark", "codec", "note"),
    [
        (b"", "utf-8", ""),
        (codecs.BOM_UTF8, "utf-8", "its byte-order mark was dropped"),
        (codecs.BOM_UTF16_LE, "utf-16-le", "it was converted from UTF-16 to UTF-8"),
        (codecs.BOM_UTF16_BE, "utf-16-be", "it was converted from UTF-16 to UTF-8"),
        (codecs.BOM_UTF32_LE, "utf-32-le", "it was converted from UTF-32 to UTF-8"),
        (codecs.BOM_UTF32_BE, "utf-32-be", "it was converted from UTF-32 to UTF-8"),
    ],
)
def test_marked_text_is_decoded_with_its_line_ends(mark: bytes, codec: str, note: str) -> None:
    assert decode(mark + TEXT.encode(codec)) == Decoded(TEXT, note)


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        ("a: 1\nb: ü\n".encode("windows-1252"), "byte 0xfc in line 2.*iconv -f ENCODING -t UTF-8"),
        (
            "名字: 你好\n".encode("gbk"),
            "legacy encoding such as windows-1252 or GBK.*iconv -f ENCODING .*read the result",
        ),
        ("a: 你好\n".encode() + "b: 你好\n".encode("gbk"), "line 2. Other lines are UTF-8.*correct it in an editor$"),
        ('<?xml version="1.0" encoding="ascii"?><a>好</a>'.encode("gbk"), "iconv -f ENCODING"),
        ('<?xml version="1.0" encoding="GBK"?><a>好</a>'.encode("gbk"), "GBK, as it declares.*iconv -f GBK"),
        ("a: 1\nport: 80\n".encode("utf-16-le"), "UTF-16 without a byte-order mark: save it as UTF-8"),
        ("a: 1\nport: 80\n".encode("utf-16-be"), "UTF-16 without a byte-order mark: save it as UTF-8"),
        (codecs.BOM_UTF16_LE + b"a", "not UTF-16, though its byte-order mark says so: byte 2 is wrong"),
        (codecs.BOM_UTF8 + b"\xff", "not UTF-8, though its byte-order mark says so: byte 3 is wrong"),
    ],
)
def test_other_bytes_are_refused_with_the_cause(data: bytes, reason: str) -> None:
    with pytest.raises(NotText, match=reason):
        decode(data)


def test_empty_files_and_single_zeros_are_text() -> None:
    assert decode(b"") == Decoded("")
    assert decode(b"a\0b and more text") == Decoded("a\0b and more text")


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
    with pytest.raises(SettingsError, match=r"node.toml is not UTF-8: byte 0xfc in line 1.*iconv"):
        settings.load({"config": str(file)}, {})
