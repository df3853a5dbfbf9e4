"""Contents that Python programs pass: text, or bytes in UTF-8."""

from typing import Final

from nacos_core.errors import InvalidParameter

NO_CONTENT_MD5: Final = "0" * 32
"""MD5 that matches no content. As ``casMd5`` it means: only if the configuration does not exist."""


def read_content(content: str | bytes) -> str:
    """Return the content as text.

    Raises:
        InvalidParameter: the content is neither text nor UTF-8.
    """
    if isinstance(content, str):
        return content
    if not isinstance(content, bytes):
        raise InvalidParameter(
            f"content must be str or UTF-8 bytes, got {type(content).__name__}: serialize it first, for example as JSON"
        )
    try:
        return content.decode()
    except UnicodeDecodeError as error:
        raise InvalidParameter(
            f"content is not UTF-8 (byte {error.start}): decode it with its own encoding first"
        ) from None
