"""The URLs that a node calls for webhooks and for the checks of rollouts. They may contain secrets."""

import re
from typing import Final
from urllib.parse import urlsplit

from nacos_core.common.diagnostics import refusal
from nacos_core.errors import InvalidParameter

URL_CHARACTERS_MAX: Final = 2048


def check_url(url: str) -> None:
    """Raise ``InvalidParameter`` for a URL that a node cannot call. The message does not repeat it."""
    if len(url) > URL_CHARACTERS_MAX:
        raise InvalidParameter(f"the URL has {len(url)} characters; the limit is {URL_CHARACTERS_MAX}")
    try:
        parts = urlsplit(url)
        is_valid = parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        is_valid = False
    if not is_valid or not re.fullmatch(r"[!-\[\]-~]+", url):
        raise InvalidParameter(
            refusal("url-unfit", "the URL must be http://HOST/PATH or https://HOST/PATH, in ASCII and without spaces")
        )


def show_url(url: str) -> str:
    """Return scheme, host and port of a URL. The rest is secret: chats put their tokens there."""
    parts = urlsplit(url)
    return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}/…"
