"""The line ends of files in a folder, which Git for Windows turns into CRLF at a checkout (reference/deployment.md)."""

from typing import Final

from nacos_core.system.platforms import PLATFORM

DEFAULT: Final = "auto" if PLATFORM.checks_out_crlf else "exact"
MODES: Final = ("auto", "exact")


def to_lf(text: str) -> str:
    """Return a text with LF in the place of each CRLF."""
    return text.replace("\r\n", "\n")


def choose_content(in_file: str, on_server: str, mode: str) -> str:
    """Return the content that a file stands for. With ``auto``, it has CRLF only if the version on the server has."""
    if mode == "exact":
        return in_file
    if to_lf(in_file) == to_lf(on_server):
        return on_server
    return in_file if "\r\n" in on_server else to_lf(in_file)
