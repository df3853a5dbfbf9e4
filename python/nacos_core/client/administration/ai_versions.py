"""A version of an AI resource on this machine: reads its files with their name and version, and writes them."""

import os
from pathlib import Path
from typing import Any, Final

import msgspec

from nacos_core.client.administration.ai_files import Selection
from nacos_core.client.administration.files import decode_text, read_bytes
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.text_files import from_system, to_system
from nacos_core.common.windows_names import is_reserved
from nacos_core.common.wording import Message, Parameter
from nacos_core.domain.ai import archives, server_json
from nacos_core.domain.ai.files import ENDPOINT, SERVER, Files
from nacos_core.domain.ai.packages import AgentSpecReader, SkillReader, normalize_version
from nacos_core.errors import InvalidParameter, SettingsError
from nacos_core.formats.spaces import add_hint
from nacos_core.results.ai import MAIN_FILES, AiFile, Kind
from nacos_core.system.platforms import PLATFORM

_USUAL_PROMPT_NAMES: Final = frozenset({"system", "user", "prompt", "template", "instructions", "index", "readme"})
"""Collections have a folder for each prompt, and a file with such a name in each."""


def read_version(kind: Kind, path: Path, name: str | None, version: str | None) -> tuple[Selection, str, str | None]:
    """Return the files at a path, with the name and the version that they have unless these are given."""
    main = MAIN_FILES[kind]
    selection = Selection(main)
    files = selection.files
    try:
        if path.is_dir():
            selection.read_folder(path)
        elif (content := read_bytes(path)).startswith(b"PK\x03\x04"):
            selection.read_archive(content)
        else:
            files[main] = content
        if main not in files:
            raise InvalidParameter(f"it has no {main}")
        package = {"skill": SkillReader(), "agentspec": AgentSpecReader()}.get(kind)
        text_names = [main] if package else list(files)
        for each in text_names:
            files[each] = decode_text(files[each], each).encode()
        archives.check_files(files)
        if package:
            name = name or package.read_name(files)
            version = version or next(map(normalize_version, package.read_heading(files).versions), None)
        elif not name:
            name = from_system(path.resolve().stem) if kind == "prompt" else _read_name(files[main])
    except (InvalidParameter, *DECODING_ERRORS) as error:
        raise SettingsError(t"{path}: {error}") from None
    return selection, name, version


def list_warnings(kind: Kind, files: Files) -> list[str]:
    """Return the warnings for the publisher of files that a server has accepted."""
    if kind == "skill":
        return SkillReader().list_warnings(files)
    if kind == "mcp":
        return server_json.list_warnings(files.get(SERVER, b""), has_endpoint=ENDPOINT in files)
    return []


class _Named(msgspec.Struct):
    name: str | None = None
    server: Any = None
    """The API of the MCP registry wraps a ``server.json`` in it."""


def _read_name(document: bytes) -> str:
    try:
        found = msgspec.json.decode(document, type=_Named)
    except DECODING_ERRORS as error:
        raise InvalidParameter(add_hint(error, document)) from None
    name = found.name or (found.server.get("name") if isinstance(found.server, dict) else None)
    if not isinstance(name, str) or not name.strip():
        raise InvalidParameter(t"it has no field `name`: add it, or give {Parameter('name')}")
    return name


def check_prompt_name(given: Path, name: str) -> Message:
    """Keep two prompts whose files have one name from becoming versions of each other unnoticed. Return a warning."""
    path = given.resolve()
    twins = (folder / path.name for folder in path.parent.parent.glob("*/") if folder != path.parent)
    if name.lower() in _USUAL_PROMPT_NAMES and (twin := next(filter(os.path.exists, twins), None)):
        own, same = (Parameter("name", each) for each in (path.parent.name, name))
        raise SettingsError(
            t"the prompt {name} exists, and {twin} would get this name too:"
            t" give {own} for a prompt of its own, or {same} for a new version"
        )
    return t"{given} became a version of the existing prompt {name}: give {Parameter('name')} to choose the prompt"


def save_files(files: list[AiFile], folder: Path) -> None:
    """Write files into a new or empty folder."""
    if folder.exists() and not (folder.is_dir() and not any(folder.iterdir())):
        raise SettingsError(f"{folder} is not an empty folder: old files would mix with those of the version")
    contents = {each.path: each.data for each in files}
    archives.check_paths(contents)  # the server is not trusted with the disk
    if PLATFORM.has_windows_names and (reserved := [it for it in contents if any(map(is_reserved, it.split("/")))]):
        remedy = t"get single files with {Parameter('file')}"
        raise SettingsError(t"Windows cannot have the file {reserved[0]}: {remedy}")
    modes = {each.path: each.executable for each in files if isinstance(each.executable, bool)}
    for path, content in contents.items():
        file = folder / to_system(path)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch(0o777 if archives.is_executable(modes, path, content) else 0o666)
        file.write_bytes(content)
