"""Uploads of skills and agent specs. The name is inside the archive, so they need the permission for a whole kind."""

import copy
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final, NamedTuple

import trio

from nacos_core.common.wording import action
from nacos_core.domain.ai import archives, private_files
from nacos_core.domain.ai.files import Files, Modes
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.errors import InvalidParameter
from nacos_core.features.ai import lifecycle
from nacos_core.features.ai.api.access import Target
from nacos_core.features.ai.api.parameters import MESSAGE, any_of, both
from nacos_core.features.ai.kind import Actor, rank
from nacos_core.features.ai.packages import AGENT_SPEC, SKILL, PackageKind, choose_version
from nacos_core.features.ai.state import Resource
from nacos_core.replication.proposals import Unapplied
from nacos_core.results.ai import Status
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.parameters import Body, Parameters, composed, flag, text
from nacos_core.server.response_styles import EXPECTED_ERRORS, RequestError
from nacos_core.server.review_terms import Submitted

BATCH_SKILLS_COUNT_MAX: Final = 100

_CREATE, _OVERWRITE, _REPLACE = _ACTIONS = "CREATE_DRAFT", "OVERWRITE_DRAFT", "DELETE_DRAFT_AND_CREATE"


class Upload(Parameters):
    """An archive with an agent spec."""

    target: Target = any_of(AGENT_SPEC)
    body: bytes = composed(lambda call: call.request.body, body=Body())
    overwrites: bool = flag("overwrite", "Replace the draft if there is one.")
    version: str = text("targetVersion", "Name of the version, unless the files name one that is free.", strip=True)
    message: str = MESSAGE
    action: str = text("uploadAction", f"One of {', '.join(_ACTIONS)}. It counts instead of `overwrite`.")
    publishes: bool = flag("autoPublishIfNew", "Put the version online if it is the first one.")


class SkillUpload(Upload):
    """An archive with skills."""

    target: Target = any_of(SKILL)


class _Package(NamedTuple):
    files: Files
    modes: Modes


@asynccontextmanager
async def _open(call: Call, kind: PackageKind, body: bytes) -> AsyncIterator[dict[str, _Package]]:
    """Yield the files of each package by its folder. Other folders at the top have none. Uploads take turns."""
    if not body:
        raise RequestError(400, responses.DATA_EMPTY, "File is required: send a zip archive (curl -F file=@x.zip)")
    async with call.context.background.archive:
        try:
            found = await call.context.background.run_in_thread(_unpack, kind, body)
        except InvalidParameter as error:
            raise RequestError(400, responses.PARSING_FAILED, f"Failed to parse zip file: {error}") from None
        if not found:
            raise Refused(Reason.INVALID, f"{kind.main} file not found in zip")
        if len(found) > BATCH_SKILLS_COUNT_MAX:
            raise Refused(Reason.INVALID, f"the archive has {len(found)} folders, over {BATCH_SKILLS_COUNT_MAX}")
        yield found


def _unpack(kind: PackageKind, body: bytes) -> dict[str, _Package]:
    files, modes = archives.unpack_with_modes(body)
    found = archives.split(files, kind.main)
    tops = {each.partition("/")[0] for each in found}
    others = {path.partition("/")[0] for path in files if "/" in path} - tops if found and "" not in tops else ()
    found |= {f"{each}/": {} for each in sorted(others)}
    return {
        folder: _Package(own, {path: modes[folder + path] for path in own if folder + path in modes})
        for folder, own in found.items()
    }


def _check_secrets(files: Files) -> None:
    """Refuse credentials. The answer to an upload is only a name, so it could not report a skipped file."""
    if paths := [path for path, content in files.items() if private_files.is_secret(path, content)]:
        text = f"the archive has {', '.join(paths[:5])}, which may hold secrets that every reader would get"
        raise Refused(Reason.INVALID, t"{text}: pack it without them, or use {action('ai publish')}")


def _add(kind: PackageKind, asked: Upload, package: _Package, before: Resource, actor: Actor) -> Resource:
    """Return the resource with the uploaded files as its last version."""
    files, modes = package
    action, heading, draft = asked.action.upper(), kind.read_heading(files), before.draft
    if action not in ("", *_ACTIONS):
        raise Refused(Reason.INVALID, f"uploadAction must be one of {', '.join(_ACTIONS)}")
    version = choose_version(before, (*heading.versions, asked.version))
    if draft is not None and action != _CREATE and (action or asked.overwrites):
        version = version if action == _REPLACE else draft.name if action == _OVERWRITE else version or draft.name
        before = lifecycle.remove_draft(kind, before)
    status: Status = "online" if asked.publishes and not before.revision else "draft"
    after = lifecycle.add_version(
        kind, before, actor, files, version, message=asked.message, status=status, modes=modes
    )
    if kind is AGENT_SPEC:  # an earlier card may have set them
        description = "" if heading.description else None
        after = lifecycle.describe(after, description, heading.tags or None)
    return after


async def _store(kind: PackageKind, asked: Upload, package: _Package) -> str | Unapplied:
    """Store one package, and return its name."""
    target, done = copy.copy(asked.target), trio.Event()
    target.name = kind.read_name(package.files)
    _check_secrets(package.files)
    results: list[Resource | Unapplied | Exception] = []

    def finish(result: Resource | Unapplied | Exception) -> None:
        results.append(result)
        done.set()

    target.change("upload", lambda before, actor: _add(kind, asked, package, before, actor), finish, creates=True)
    target.context.background.process_events()  # otherwise the write would wait for the next event of the node
    await done.wait()
    if isinstance(result := results.pop(), Exception):
        raise result
    return result if isinstance(result, Unapplied) else target.name


async def _upload_one(call: Call, kind: PackageKind, asked: Upload) -> str | Unapplied:
    async with _open(call, kind, asked.body) as found:
        packages = [each for each in found.values() if each.files]
        if len(packages) > 1:
            remedy = "use /upload/batch" if kind is SKILL else "upload each on its own"
            raise Refused(Reason.INVALID, f"the archive has {len(packages)} folders with {kind.main}: {remedy}")
        return await _store(kind, asked, packages[0])


@endpoint(POST(*both("/skills/upload")), access="permission", response=str, statuses=(409,), has_forecast=True)
async def upload_skill(call: Call, asked: SkillUpload) -> str | Unapplied:
    """Store the skill in an archive as its draft, and return its name."""
    return await _upload_one(call, SKILL, asked)


@endpoint(POST(*both("/agentspecs/upload")), access="permission", response=str, statuses=(409,), has_forecast=True)
async def upload_agent_spec(call: Call, asked: Upload) -> str | Unapplied:
    """Store the agent spec in an archive as its draft, and return its name."""
    return await _upload_one(call, AGENT_SPEC, asked)


@endpoint(POST(*both("/skills/upload/batch")), access="permission")
async def upload_skills(call: Call, asked: SkillUpload) -> object:
    """Store each skill in an archive as its draft, and report which ones were refused."""
    succeeded, failed, results = [], [], []
    async with _open(call, SKILL, asked.body) as found:
        for folder, package in found.items():
            name, code, reason = folder.rstrip("/").rpartition("/")[2], "SUCCESS", None
            try:
                name = SKILL.read_name(package.files)
                if isinstance(stored_name := await _store(SKILL, asked, package), Submitted):
                    code, reason = "UPLOAD_FAILED", stored_name.text  # clients do not get it yet
                else:
                    succeeded.append(stored_name)
            except EXPECTED_ERRORS as error:
                code, reason = "UPLOAD_FAILED", str(error)
                await trio.lowlevel.checkpoint()
            owner = stored.owner if name and (stored := asked.target.find(name)) else None
            results.append(
                {"name": name, "success": not reason, "errorCode": code, "errorMessage": reason, "owner": owner}
            )
            failed += [{"name": name, "reason": reason, "owner": owner}] if reason else []
    return {"succeeded": succeeded, "failed": failed, "results": results}


@endpoint(POST(*both("/skills/upload/precheck")), access="permission")
async def precheck_skills(call: Call, asked: SkillUpload) -> object:
    """Report the effect that an upload would have on each skill in an archive. Nothing is changed."""
    results: list[object] = []
    async with _open(call, SKILL, asked.body) as found:
        await call.context.background.for_each(found.items(), lambda each: results.append(_precheck(asked, *each)))
    return results


def _precheck(asked: SkillUpload, folder: str, package: _Package) -> dict[str, object]:
    target, files = asked.target, package.files
    shown: dict[str, object] = {"namespaceId": target.namespace, "entryPath": folder, "exists": False}
    try:
        shown["skillName"] = name = SKILL.read_name(files)
        stored = SKILL.find(target.context.state, target.namespace, name)
        before = stored or SKILL.new(target.context.state, target.namespace, name, target.actor)
        SKILL.prepare(before, "", files)
        _check_secrets(files)
    except InvalidParameter as error:
        return shown | {"precheckCode": "INVALID_SKILL" if files else "NOT_A_SKILL", "reason": str(error)}
    shown |= {"exists": stored is not None, "owner": stored.owner if stored and target.find(name) else None}
    if not target.is_writable(before):
        return shown | {"precheckCode": "NO_PERMISSION", "reason": "the skill belongs to another user"}
    wishes, draft = (*SKILL.read_heading(files).versions, asked.version), before.draft
    version = choose_version(before, wishes) or (draft.name if draft else lifecycle.next_version(before))
    published = [each.name for each in before.versions if each is not draft]
    return shown | {
        "precheckCode": "DRAFT_EXISTS" if draft else "READY" if wishes[0] in ("", version) else "VERSION_ADJUSTED",
        "parsedVersion": wishes[0] or None,
        "targetVersion": version,
        "maxPublishedVersion": max(published, key=rank, default=None),
        "editingVersion": draft and draft.name,
        "reviewingVersion": None,
    }
