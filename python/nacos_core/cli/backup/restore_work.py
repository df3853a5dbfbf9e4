"""The work of ``nacos-core restore``, which needs the core."""

import os
import shutil
import sys
from contextlib import suppress
from fnmatch import fnmatchcase
from pathlib import Path
from typing import IO, TYPE_CHECKING

import msgspec

from nacos_core.cli.backup.in_place import describe_old, write_folder
from nacos_core.cli.shared import streams
from nacos_core.domain.backups import BackupRefused
from nacos_core.errors import NacosCoreError
from nacos_core.features.backup.copies import explain_pause
from nacos_core.features.backup.kinds import KINDS
from nacos_core.features.backup.restoration import check_folder, restore
from nacos_core.node.backup_content import BackupContent
from nacos_core.node.survivor import read_survivor
from nacos_core.system.clock import system_wall_clock
from nacos_core.system.data_keys import Keyring, make_durable, open_keyring
from nacos_core.system.storage import PROTECTION_FILE

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer


def open_backup(path: Path | None, key_file: Path | None, empty: Path | None) -> tuple[BackupContent, Keyring | None]:
    """Read a backup from a file or from standard input. Check first that the folder ``empty`` can take it."""
    if empty is not None:
        check_folder(empty)
    keyring = open_keyring(key_file)
    try:
        with streams.open_temporary() if path is None else path.open("rb") as file:
            if path is None:
                _receive(file)
            return BackupContent(file, None if keyring is None else keyring.keys), keyring
    except OSError as error:
        raise BackupRefused(f"cannot read {path or 'standard input'}: {error.strerror}") from None
    except BackupRefused as error:
        raise BackupRefused(t"cannot use the backup {path or 'on standard input'}: {error}") from None


def _receive(file: IO[bytes]) -> None:
    shutil.copyfileobj(streams.open_input("the backup"), file)
    if not file.tell():
        raise BackupRefused("it is empty. `kubectl exec` and `docker run` pass it on only with -i")
    file.seek(0)


def write(out: Printer, content: BackupContent, data: Path, keyring: Keyring | None, *, is_replacing: bool) -> None:
    """Write the data folder."""
    lacks_mark = is_replacing and not content.is_protected and _lacks_mark(data, keyring)
    with write_folder(data, is_replacing=is_replacing) as folders:
        if lacks_mark:
            (data / PROTECTION_FILE).touch()
            make_durable(data / PROTECTION_FILE)
        id = restore(
            content.snapshot, folders.new, os.urandom, keyring=keyring, is_copy=True, shift_ms=content.shift_ms
        )
    result = {"data": str(data), "clusterId": id, "backup": content.description, "paused": content.paused()}
    result["credentials"] = credentials = content.list_credentials(system_wall_clock())
    if folders.old:
        result["old"] = str(folders.old)
        out.text(describe_old(data, folders.old))
    out.result(result, f"{data}: restored as the first member of the new cluster {id}")
    out.text(*explain_pause(content.paused()).splitlines())
    out.text(*_explain_credentials(credentials))
    if content.is_protected or (data / PROTECTION_FILE).exists():
        out.text("the data has run with authentication: start the node with --auth on")


def _lacks_mark(data: Path, keyring: Keyring | None) -> bool:
    """Return whether only the log shows a run with authentication, as in a folder of an earlier version."""
    with suppress(Exception):  # a log that cannot be applied is a reason to restore
        return not (data / PROTECTION_FILE).exists() and read_survivor(data, keyring).is_protected
    return False


def _explain_credentials(credentials: dict[str, list[str]]) -> list[str]:
    """Return the lines about the credentials of a backup, some of which may have been revoked since."""
    found = [
        f"  {subject}: {', '.join(names)}"
        for subject, key in (("passwords, logins and rights of", "users"), ("access tokens", "accessTokens"))
        if (names := credentials[key])
    ]
    return found and ["these credentials hold as at the time of the backup; repeat each later revocation:", *found]


def inspect(out: Printer, content: BackupContent, only: str | None, pattern: str | None) -> None:
    """Print the numbers of items, or the names of one kind or pattern."""
    if only is None and pattern is None:
        description, counts = msgspec.to_builtins(content.description), content.counts()
        names = (each for each in ("created", "version", "clusterId", "index", "keyId") if each in description)
        out.result({"backup": description, "counts": counts}, *(f"{name}: {description[name]}" for name in names))
        out.table(("KIND", "COUNT"), counts.items())
        return
    kinds = [only] if only else KINDS
    found = [
        {"kind": kind, "name": name}
        for kind in kinds
        for name in content.names(kind)
        if pattern is None or fnmatchcase(name, pattern)
    ]
    out.items(found, ("KIND", "NAME"), lambda each: list(each.values()))


def print_config(out: Printer, content: BackupContent, name: str) -> None:
    """Print the configuration NAMESPACE/GROUP/NAME."""
    if (config := content.config(*name.split("/"))) is None:
        raise NacosCoreError(f"the backup has no configuration {name}: --inspect --match lists names")
    if config.values:
        out.note(f"{name} is a template: publish it with `config set --values`")
    if out.is_json:
        attributes = {field: text for field, text in config.attributes().items() if text is not None}
        out.result({"content": config.text, "type": config.type, "md5": config.md5, **attributes})
    elif out.is_for_person:
        out.content(None, config.text)
    else:
        sys.stdout.buffer.write(config.content)
