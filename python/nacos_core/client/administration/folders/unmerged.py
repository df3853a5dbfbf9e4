"""Unmerged changes as files: one folder that reverts nothing, one for conflicts, and the secrets of each."""

import shlex
from pathlib import Path
from urllib.parse import quote

from nacos_core.client.administration.folders import exports
from nacos_core.client.administration.folders.export import write_new_folder
from nacos_core.client.administration.notes import describe_setting
from nacos_core.client.any_server.model import Config
from nacos_core.client.http.api import AdminApi
from nacos_core.common.names import Key
from nacos_core.common.wording import HTTP, PYTHON, Reader, action
from nacos_core.config_folders.values import SeedValue, ValueKey
from nacos_core.errors import SettingsError
from nacos_core.results.cluster import ComparedChange
from nacos_core.system.platforms import PLATFORM


def check_new(folder: Path) -> None:
    """Raise SettingsError unless a folder is missing or empty."""
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise SettingsError(f"{folder} is not an empty folder: give a new one")


async def write(
    admin: AdminApi, path: str, changes: list[ComparedChange], root: Path, position: str
) -> tuple[list[str], bool]:
    """Write the folders, once all is read. Return the next steps for the user, and whether everything was written.

    Args:
        position: the latest changes of the server before it has compared. Those are no reason to object to an apply.
    """
    missing, conflicts = _Folder(root), _Folder(_beside(root, "conflicts"))
    for each in changes:
        if each.now != "equal":
            await (missing if each.now == "differs" else conflicts).fetch(admin, path, each)
    missing.check()
    conflicts.check()
    is_written, advice, reader = missing.write(), [], admin.reader
    if not missing.is_empty:
        exports.write(root, exports.Notes(dict.fromkeys(missing.namespaces, position)))
        advice.append(f"{missing.describe()}. Check them with {reader.mention(action('config plan', str(root)))}")
        advice += missing.explain_secrets("Set these secrets first", reader)
    if not conflicts.is_empty:
        is_written &= conflicts.write()
        advice.append(
            f"{conflicts.describe()}, changed on both sides. Applying them reverts newer changes: "
            f"compare with {reader.mention(action('config plan', str(conflicts.root)))}"
        )
        advice += conflicts.explain_secrets("Only to revert the newer secrets, run these commands", reader)
    return advice, is_written


def _beside(folder: Path, suffix: str) -> Path:
    named = folder if folder.name not in ("", "..") else folder.resolve()
    return named.with_name(f"{named.name}-{suffix}")


class _Folder:
    """A folder for ``config apply``. It may go into Git, so the texts of its secrets are in a folder beside it."""

    def __init__(self, root: Path) -> None:
        self.root, self._secrets_root = root, _beside(root, "secrets")
        self._configs: dict[Key, Config] = {}
        self._values: dict[ValueKey, SeedValue] = {}
        self._secret_files: dict[ValueKey, Path] = {}

    @property
    def is_empty(self) -> bool:
        return not self._configs and not self._values

    @property
    def namespaces(self) -> set[str]:
        return {key[0] for key in (*self._configs, *self._values)}

    async def fetch(self, admin: AdminApi, path: str, change: ComparedChange) -> None:
        if change.md5 and change.key:
            namespace, group, data_id = change.key
            fields = {"namespaceId": namespace, "groupName": group, "dataId": data_id}
            kept = await admin.request("POST", f"{path}/reveal", fields)
            content = kept["content"], kept["type"], kept["encryptedDataKey"]
            attributes = {"values": "false"} | kept["attributes"]  # a plain content may replace a template
            self._configs[namespace, group, data_id] = Config(group, data_id, *content, **attributes)
        elif change.value:
            namespace, name = change.value
            kept = await admin.request("POST", f"{path}/value/reveal", {"namespaceId": namespace, "name": name})
            self._values[namespace, name] = SeedValue(kept["text"], kept["isSecret"], tuple(sorted(kept["sharedWith"])))
            if kept["isSecret"]:  # the number separates names that differ only in namespace or case
                file_name = f"{len(self._secret_files) + 1}-{quote(name, safe='')}"
                self._secret_files[namespace, name] = self._secrets_root / file_name

    def check(self) -> None:
        if not self.is_empty:
            check_new(self.root)
        if self._secret_files:
            check_new(self._secrets_root)

    def write(self) -> bool:
        if self._secret_files:
            self._secrets_root.mkdir(mode=0o700, parents=True, exist_ok=True)
            _write_private(self._secrets_root / ".gitignore", "*\n")
        for key, path in self._secret_files.items():
            _write_private(path, self._values[key].text or "")
        return write_new_folder(self.root, self._configs, self._values)

    def describe(self) -> str:
        values = f" and {len(self._values)} values" if self._values else ""
        return f"{self.root}: {len(self._configs)} configurations{values}"

    def explain_secrets(self, purpose: str, reader: Reader) -> list[str]:
        shell = HTTP if reader is PYTHON else reader  # only a shell reads a file into a command
        commands = [
            f"  {shell.spell_action(describe_setting(*key))} --keep-line-break < {shlex.quote(str(path))}"
            for key, path in self._secret_files.items()
        ]
        return [f"{purpose}, and then delete {self._secrets_root}:", *commands] if commands else []


def _write_private(path: Path, text: str) -> None:
    with open(path, "xb", opener=PLATFORM.open_private) as file:
        file.write(text.encode())
