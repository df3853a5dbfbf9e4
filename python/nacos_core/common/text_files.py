"""Decodes text files: with a byte-order mark, in UTF-8 or UTF-16. Legacy encodings are refused.

All text from files is decoded here: contents, schemas, settings, and files in archives. Line endings stay as they are,
so that a content has the same md5 as its file.
"""

import codecs
import os
import re
import sys
from typing import Final, NamedTuple

_MARKS: Final = (  # UTF-32 first, because its mark starts with that of UTF-16
    (codecs.BOM_UTF32_LE, "utf-32-le", "UTF-32"),
    (codecs.BOM_UTF32_BE, "utf-32-be", "UTF-32"),
    (codecs.BOM_UTF8, "utf-8", "UTF-8"),
    (codecs.BOM_UTF16_LE, "utf-16-le", "UTF-16"),
    (codecs.BOM_UTF16_BE, "utf-16-be", "UTF-16"),
)
_UTF16_SAMPLE_BYTES: Final = 4096
_find_declared_encoding = re.compile(rb"""\A\s*<\?xml\s[^>]*?encoding\s*=\s*["']([\w.-]+)""").search
_PEM_BOUNDARY: Final = re.compile(r"-----(?:BEGIN|END) [A-Z0-9 ]+-----")


class NotText(ValueError):
    """The encoding cannot be determined without guessing. The message says why and what to do."""


class Decoded(NamedTuple):
    """Decoded text, and a note about its conversion."""

    text: str
    note: str = ""
    """Empty if the bytes are the UTF-8 encoding of the text."""


def decode(data: bytes) -> Decoded:
    """Decode UTF-8, or the encoding of the byte-order mark, which is dropped.

    Raises:
        NotText: the data has neither.
    """
    for mark, codec, name in _MARKS:
        if data.startswith(mark):
            try:
                text = data[len(mark) :].decode(codec)
            except UnicodeDecodeError as error:
                at = len(mark) + error.start
                raise NotText(f"not {name}, though its byte-order mark says so: byte {at} is wrong") from None
            if name == "UTF-8":
                return Decoded(text, "its byte-order mark was dropped")
            return Decoded(text, f"it was converted from {name} to UTF-8")
    if _looks_like_utf16(data):
        raise NotText("not UTF-8 but UTF-16 without a byte-order mark: save it as UTF-8")
    try:
        return Decoded(data.decode())
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        raise NotText(f"not UTF-8: byte 0x{data[error.start]:02x} in line {line}. {_advise(data)}") from None


def _advise(data: bytes) -> str:
    """Return how to make a file UTF-8. Never guess an encoding: a conversion from a wrong one garbles the text."""
    if any(not line.isascii() and _is_in(line, "utf-8") for line in data.splitlines()):
        return "Other lines are UTF-8, so a conversion of the whole file may garble them: correct it in an editor"
    found = _find_declared_encoding(data)
    declared = found[1].decode() if found else ""
    if declared and _is_in(data, declared):
        origin, encoding = f"{declared}, as it declares", declared
    else:
        origin, encoding = "a legacy encoding such as windows-1252 or GBK", "ENCODING"
    return (
        f"It may be in {origin}: save it as UTF-8 in an editor that shows it correctly, or convert it with "
        f"iconv -f {encoding} -t UTF-8 and read the result, because a wrong encoding garbles it without an error"
    )


def _is_in(data: bytes, encoding: str) -> bool:
    try:
        data.decode(encoding)
    except ValueError, LookupError:
        return False
    return True


def decode_pem(data: bytes) -> str:
    """Return a PEM file in its strict form, also if it is indented or was joined from files without a last line end.

    Raises:
        NotText: the data is not text.
    """
    text = _PEM_BOUNDARY.sub(r"\n\g<0>\n", decode(data).text)
    lines = (line.strip() for line in text.splitlines())
    return "".join(f"{line}\n" for line in lines if line and line.isascii())


def _looks_like_utf16(data: bytes) -> bool:
    """Return whether almost every second byte is zero at the beginning, as in UTF-16 with Latin letters."""
    sample = data[:_UTF16_SAMPLE_BYTES]
    zeros_count, others_count = sorted((sample[0::2].count(0), sample[1::2].count(0)), reverse=True)
    return zeros_count * 4 > len(sample) and others_count * 16 <= len(sample)


def from_system(text: str) -> str:
    """Return an argument or a file name as text. Bytes that the locale cannot decode count as UTF-8."""
    return text.encode(errors="surrogateescape").decode(errors="surrogateescape")


def to_system(name: str) -> str:
    """Return a file name for the disk. In an ASCII locale, which has no other letters, it is written as UTF-8."""
    return os.fsdecode(name.encode()) if sys.getfilesystemencoding() == "ascii" else name
