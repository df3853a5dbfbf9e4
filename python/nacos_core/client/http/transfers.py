"""Files on their way from and to a server: archives and backups."""

import os
from contextlib import suppress
from typing import IO, Final

from nacos_core.client.administration.terms import Progress
from nacos_core.client.errors import NoSuchRoute, NotFound, Unreachable
from nacos_core.client.http.api import CLIENT_TRANSFER_SECONDS, AdminApi
from nacos_core.client.http.confirmation import Unconfirmed, requiring_confirmation
from nacos_core.client.http.exchange import Response
from nacos_core.client.http.requests import Request
from nacos_core.client.http.responses import parse_response

_BACKUP: Final = "/nacos/v3/admin/core/backup"


class Download:
    """A file that gets the body of a response."""

    def __init__(self, file: IO[bytes], progress: Progress | None) -> None:
        self._file, self._progress = file, progress
        self._written_bytes = 0

    async def save(self, response: Response) -> int:
        """Write the body to the file, and return its size in bytes."""
        if self._written_bytes:  # another server has failed in the middle
            self._begin_anew()
        if response.headers.get("content-type", "").startswith("application/json"):
            parse_response(response.status, await response.read())  # raises for an error with the status 200
        length = response.headers.get("content-length")
        chunk = response.body or await response.receive()
        while chunk:
            self._file.write(chunk)
            self._written_bytes += len(chunk)
            if self._progress:
                self._progress(self._written_bytes, None if length is None else int(length))
            chunk = await response.receive()
        return self._written_bytes

    def _begin_anew(self) -> None:
        if not self._file.seekable():
            raise Unreachable("the download cannot begin anew, because a part is in the pipe")
        self._file.flush()
        self._file.truncate(self._file.seek(-self._written_bytes, os.SEEK_CUR))
        self._written_bytes = 0


async def download_backup(admin: AdminApi, file: IO[bytes], progress: Progress | None) -> int:
    """Write a backup of all data of the server to ``file``, which is empty. Return its size in bytes.

    Raises:
        NotFound: the server makes no backups.
        Unreachable, ServerRefused: the file is then incomplete.
    """
    request = Request("GET", _BACKUP, silence_seconds=CLIENT_TRANSFER_SECONDS)
    save = Download(file, progress).save
    try:
        with suppress(Unconfirmed), requiring_confirmation():
            return int(await admin.send(request, save))
        return int(await admin.without_confirmation().send(request, save))  # the backup says that it is not current
    except NoSuchRoute:
        raise NotFound("this server makes no backups: it is Nacos", 404) from None


def build_upload(content: bytes, progress: Progress | None) -> Request:
    """Build a request, still without a path, that posts a form with one file named ``file`` (RFC 7578)."""
    import httpx2

    form = httpx2.Request("POST", "/", files={"file": ("configs.zip", content, "application/zip")})
    return Request(
        "POST",
        "",
        headers={"Content-Type": form.headers["Content-Type"]},
        body=form.read(),
        progress=progress,
        silence_seconds=CLIENT_TRANSFER_SECONDS,
    )
