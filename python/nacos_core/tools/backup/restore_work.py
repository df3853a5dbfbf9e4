"""The work of ``nacos-core restore``, which needs the core."""

import argparse
import os
import shutil
import sys
from fnmatch import fnmatchcase
from pathlib import Path
from typing import IO

import msgspec

from nacos_core.errors import NacosCoreError
from nacos_core.features.backup.copies import explain_pause
from nacos_core.features.backup.file_format import BackupRefused
from nacos_core.features.backup.kinds import KINDS
from nacos_core.features.backup.restoration import check_folder, restore
from nacos_core.node.backup_content import BackupContent
from nacos_core.system.data_keys import Keyring, open_keyring
from nacos_core.tools.backup.in_place import describe_old, write_folder
from nacos_core.tools.shared import streams
from nacos_core.tools.shared.remote import DONE, REFUSED, print_json, print_line, print_message, print_table


def run(args: argparse.Namespace) -> int:
    """Restore or inspect the backup, and return the exit code."""
    try:
        if args.data is not None and not args.replace:
            check_folder(args.data)
        keyring = open_keyring(args.data_key_file)
        content = _open(args.file, keyring)
        if args.data is not None:
            return _restore(args, content, None if args.decrypt else keyring)
        return _inspect(args, content) if args.inspect else _print_config(args, content)
    except NacosCoreError as error:
        print_message("restore", str(error))
        return REFUSED


def _open(path: Path | None, keyring: Keyring | None) -> BackupContent:
    try:
        with streams.open_temporary() if path is None else path.open("rb") as file:
            if path is None:
                _receive(file)
            return BackupContent(file, None if keyring is None else keyring.keys)
    except OSError as error:
        raise BackupRefused(f"cannot read {path or 'standard input'}: {error.strerror}") from None
    except BackupRefused as error:
        raise BackupRefused(f"cannot use the backup {path or 'on standard input'}: {error}") from None


def _receive(file: IO[bytes]) -> None:
    shutil.copyfileobj(streams.open_input("the backup"), file)
    if not file.tell():
        raise BackupRefused("it is empty. `kubectl exec` and `docker run` pass it on only with -i")
    file.seek(0)


def _restore(args: argparse.Namespace, content: BackupContent, keyring: Keyring | None) -> int:
    with write_folder(args.data, is_replacing=args.replace) as folders:
        cluster_id = restore(
            content.snapshot, folders.new, os.urandom, keyring=keyring, is_copy=True, shift_ms=content.shift_ms
        )
    if args.json:
        result = {"data": str(args.data), "clusterId": cluster_id, "backup": msgspec.to_builtins(content.description)}
        print_json(result | {"paused": content.paused()} | ({"old": str(folders.old)} if folders.old else {}))
        return DONE
    if folders.old:
        print_line(describe_old(args.data, folders.old))
    print_line(f"{args.data}: restored as the first member of the new cluster {cluster_id}")
    for line in explain_pause(content.paused()).splitlines():
        print_line(line)
    return DONE


def _inspect(args: argparse.Namespace, content: BackupContent) -> int:
    description = msgspec.to_builtins(content.description)
    if args.kind is None and args.match is None:
        counts = content.counts()
        if args.json:
            print_json({"backup": description, "counts": counts})
            return DONE
        for name in ("created", "version", "clusterId", "index", "keyId"):
            if name in description:
                print_line(f"{name}: {description[name]}")
        print_table(("KIND", "COUNT"), [(kind, str(count)) for kind, count in counts.items()])
        return DONE
    kinds = [args.kind] if args.kind else KINDS
    found = [
        (kind, name)
        for kind in kinds
        for name in content.names(kind)
        if args.match is None or fnmatchcase(name, args.match)
    ]
    if args.json:
        print_json([{"kind": kind, "name": name} for kind, name in found])
    else:
        print_table(("KIND", "NAME"), found)
    return DONE


def _print_config(args: argparse.Namespace, content: BackupContent) -> int:
    namespace, group, data_id = args.config.split("/")
    config = content.config(namespace, group, data_id)
    if config is None:
        print_message("restore", f"the backup has no configuration {args.config}: --inspect --match lists names")
        return REFUSED
    if config.values:
        print_message("restore", f"{args.config} is a template: publish it with `config set --values`")
    if args.json:
        attributes = {name: value for name, value in config.attributes().items() if value is not None}
        print_json({"content": config.text, "type": config.type, "md5": config.md5, **attributes})
    else:
        sys.stdout.buffer.write(config.content)
    return DONE
