"""``client.backups``."""

import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import IO, NamedTuple

from nacos_core.client.administration.files import check_binary, check_target
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.remote import Remote
from nacos_core.client.administration.terms import Progress
from nacos_core.client.errors import NotFound, NotSupported
from nacos_core.client.http.transfers import download_backup
from nacos_core.common.blocking_methods import FoundPart, blocking
from nacos_core.common.wording import Parameter
from nacos_core.domain.backups import BackupRefused, Description, verify
from nacos_core.errors import NacosCoreError, SettingsError, for_python
from nacos_core.system.atomic_file import replace_atomically
from nacos_core.system.data_keys import load_keys


class Backup(NamedTuple):
    """A backup that was saved and verified."""

    size_bytes: int
    description: Description


class Backups:
    """The backups of all data. ``nacos-core restore`` reads them without a server."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote

    async def save(
        self,
        file: str | os.PathLike[str] | IO[bytes],
        *,
        data_key_file: str | os.PathLike[str] | None = None,
        progress: Progress | None = None,
    ) -> Backup:
        """Download a backup and verify it.

        Args:
            file: a path, which is replaced once the backup is complete, or an empty file that is open with ``w+b``,
                such as an ``io.BytesIO``. That file is rewound at the end, and empty again after a failure.
            data_key_file: accept only a backup that is encrypted with one of these keys.
            progress: counts bytes.
        """
        keys = None if data_key_file is None else load_keys(Path(data_key_file))
        with _open(Path(file)) if isinstance(file, str | os.PathLike) else _accept(file) as target:
            try:
                size_bytes = await download_backup(self._remote.admin, target, progress)
                target.seek(0)
                description = verify(target)
                target.seek(0)
            except NotFound as error:
                raise NotSupported(str(error)) from None
            except BackupRefused as error:
                raise for_python(BackupRefused(t"the server has not sent a usable backup: {error}")) from None
            if keys is not None and description.key_id not in keys.ids:
                found = f"needs the key {description.key_id}" if description.key_id else "is not encrypted"
                remedy = t"check {Parameter('data_key_file')}"
                raise for_python(BackupRefused(t"the backup of this server {found}, so it was not kept: {remedy}"))
        if not description.is_current:
            warn("this server knows no leader: the backup may lack the latest changes of other members")
        return Backup(size_bytes, description)


@contextmanager
def _accept(file: IO[bytes]) -> Iterator[IO[bytes]]:
    if not (file.readable() and file.writable() and file.seekable()):
        raise SettingsError("`file` must be open with `w+b`, because the backup is read again for its check")
    check_binary(file)
    position, size_bytes = file.tell(), file.seek(0, os.SEEK_END)
    if size_bytes:
        file.seek(position)
        raise SettingsError(f"`file` already has {size_bytes} bytes: pass an empty file, or a path")
    try:
        yield file
    except BaseException:
        file.truncate(file.seek(0))
        raise


def _open(path: Path) -> AbstractContextManager[IO[bytes]]:
    check_target(path)
    if path.exists() and not path.is_file():
        raise SettingsError(f"{path} is not a regular file: `backup -` writes to standard output")
    if not os.access(folder := path.resolve().parent, os.W_OK):
        raise NacosCoreError(f"cannot write to the folder {folder}: name another one, or use `backup - > FILE`")
    return replace_atomically(path)


class BlockingBackups(FoundPart[Backups]):
    """The methods of ``Backups`` for any thread."""

    save = blocking(Backups.save)
