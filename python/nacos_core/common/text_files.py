"""Decodes text files: with a byte-order mark, in UTF-8 or UTF-16. Legacy encodings are refused.

All text from files is decoded here: contents, schemas, settings, and files in archives. Line endings stay as they are,
so that a content has the same md5 as its file.
"""

import os
import re
import sys
from codecs import BOM_UTF8
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

_PEM_BOUNDARY: Final = re.compile(r"-----(?:BEGIN|END) [A-Z0-9 ]+-----")


class NotText(ValueError):
    """The bytes are not text in a known encoding. The message follows "FILE is", and says what to do."""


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
    import webencodings

    try:
        text, encoding = webencodings.decode(data, "utf-8", "strict")
    except UnicodeDecodeError as error:
        line = error.object[: error.start].decode(error.encoding).count("\n") + 1
        raise NotText(f"not UTF-8: byte 0x{error.object[error.start]:02x} in line {line}. Save it as UTF-8") from None
    _check_start(text)
    if encoding.name != "utf-8":
        return Decoded(text, "it was converted from UTF-16 to UTF-8")
    return Decoded(text, "its byte-order mark was dropped" if data.startswith(BOM_UTF8) else "")


def decode_chunks(chunks: Iterable[bytes]) -> Iterator[str]:
    """Do as ``decode`` for a long file that may have binary parts. Their bytes become surrogates.

    Raises:
        NotText: the data is not text from its start, or not the UTF-16 that its mark promises.
    """
    import webencodings

    try:
        texts, _ = webencodings.iter_decode(chunks, "utf-8", "surrogateescape")
        _check_start(first := next(texts, ""))
        yield first
        yield from texts
    except UnicodeDecodeError:
        raise NotText("not UTF-16, though its byte-order mark says so. Save it as UTF-8") from None


def _check_start(text: str) -> None:
    """Raise ``NotText`` for a zero at the start. Binary files and UTF-16 without a mark can be valid UTF-8."""
    if "\0" in text[:2]:
        raise NotText(
            "not UTF-8: it starts with a zero byte, as UTF-16 without a byte-order mark does. Save it as UTF-8"
        )


def decode_pem(data: bytes) -> str:
    """Return a PEM file in its strict form, also if it is indented or was joined from files without a last line end.

    Raises:
        NotText: the data is not text.
    """
    text = _PEM_BOUNDARY.sub(r"\n\g<0>\n", decode(data).text)
    lines = (line.strip() for line in text.splitlines())
    return "".join(f"{line}\n" for line in lines if line and line.isascii())


def from_system(text: str) -> str:
    """Return an argument or a file name as text. Bytes that the locale cannot decode count as UTF-8."""
    return text.encode(errors="surrogateescape").decode(errors="surrogateescape")


def to_system(name: str) -> str:
    """Return a file name for the disk. In an ASCII locale, which has no other letters, it is written as UTF-8."""
    return os.fsdecode(name.encode()) if sys.getfilesystemencoding() == "ascii" else name
