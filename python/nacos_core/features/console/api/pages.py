"""The files of the web console.

The build (build_backend/) puts them into the folder ``site``, compressed. A node reads them at its start.
Addresses of views, such as /nacos/ui/configs, return the page itself, which then shows the view. A proxy may mount
the node anywhere, so the page names its files by relative addresses.
"""

import zlib
from functools import cache
from hashlib import sha256
from pathlib import Path
from typing import Final, NamedTuple

from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, optional_text, text
from nacos_core.server.responses import Headers, Reply

_SITE: Final = Path(__file__).parents[1] / "site"
_PAGE: Final = "index.html"
_GZIP: Final = 31
"""Argument of zlib that selects the gzip format; the module gzip would take memory in each node."""
_TYPES: Final = {
    ".css": "text/css;charset=UTF-8",
    ".html": "text/html;charset=UTF-8",
    ".js": "text/javascript;charset=UTF-8",
    ".md": "text/plain;charset=UTF-8",
    ".svg": "image/svg+xml",
}
_SECURITY: Final[Headers] = (
    (
        "Content-Security-Policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; "
        "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
    ),
    ("Cross-Origin-Opener-Policy", "same-origin"),
    ("Cross-Origin-Resource-Policy", "same-origin"),
    ("Referrer-Policy", "no-referrer"),
    ("X-Content-Type-Options", "nosniff"),
    ("X-Frame-Options", "DENY"),
)
_OFF: Final = "The web console is off: this node was started with --console off.\n"
_MISSING: Final = (
    "The web console is not part of this installation: its files were not built. Run `make build` in a checkout, or "
    "install the package with pip.\n"
)


class _File(NamedTuple):
    compressed: bytes
    headers: Headers
    tag: str


@cache
def load_files() -> dict[str, _File]:
    """Return all files by name. Their names change with their content, except the one of the page."""
    return {path.stem: _file(path.stem, path.read_bytes()) for path in sorted(_SITE.glob("*.gz"))}


@cache
def _page(folder: str) -> _File | None:
    """Return the page for an address from which ``folder`` leads to the files."""
    built = load_files().get(_PAGE)
    if built is None:
        return None
    content = zlib.decompress(built.compressed, _GZIP).replace(b'="./', f'="{folder}'.encode())
    return _file(_PAGE, zlib.compress(content, wbits=_GZIP))


def _file(name: str, compressed: bytes) -> _File:
    tag = f'"{sha256(compressed).hexdigest()[:16]}"'
    age = "no-cache" if name == _PAGE else "public, max-age=31536000, immutable"
    headers = (
        ("Cache-Control", age),
        ("ETag", tag),
        ("Vary", "Accept-Encoding"),
        *_SECURITY,
        ("Content-Type", _TYPES[Path(name).suffix]),
    )
    return _File(compressed, headers, tag)


def is_built() -> bool:
    """Return whether this installation contains the console."""
    return _PAGE in load_files()


class OnePage(Parameters):
    encodings: str | None = optional_text(
        Input("", "The response is compressed if this has gzip.", header="Accept-Encoding")
    )
    known: str | None = optional_text(Input("", "ETag that the browser has.", header="If-None-Match"))


class OneFile(OnePage):
    name: str = text("name", "Name of a file or of a view.", required=ALWAYS)


@endpoint(GET("/nacos/ui"), access="open", content="bare", statuses=(304, 404))
def get_console(call: Call, asked: OnePage) -> Reply:
    """Return the page of the web console."""
    return _reply(call, _page("./" if call.request.has_trailing_slash else "./ui/"), asked)


@endpoint(GET("/nacos/ui/{name}"), access="open", content="bare", statuses=(304, 404))
def get_console_file(call: Call, asked: OneFile) -> Reply:
    """Return a file of the web console, or its page for the address of a view."""
    if "." in asked.name:
        return _reply(call, load_files().get(asked.name), asked)
    return _reply(call, _page("../" if call.request.has_trailing_slash else "./"), asked)


def _reply(call: Call, file: _File | None, asked: OnePage) -> Reply:
    if not call.context.settings.console:
        return Reply(404, responses.TEXT, _OFF.encode())
    if file is None:
        reason = "There is no such file.\n" if is_built() else _MISSING
        return Reply(404, responses.TEXT, reason.encode())
    if file.tag in (asked.known or ""):
        return Reply(304, file.headers, b"")
    if "gzip" in (asked.encodings or ""):
        return Reply(200, (*file.headers, ("Content-Encoding", "gzip")), file.compressed)
    return Reply(200, file.headers, zlib.decompress(file.compressed, _GZIP))
