"""Endpoints for prompts, over HTTP and gRPC."""

from typing import Final
from urllib.parse import quote

import msgspec

from nacos_core.common.names import namespace_of
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.features.ai import lifecycle
from nacos_core.features.ai.api.access import Target
from nacos_core.features.ai.api.lifecycle import declare_lifecycle
from nacos_core.features.ai.api.parameters import (
    IS_EXACT,
    LABEL,
    MESSAGE,
    REQUIRED_VERSION,
    VERSION,
    Paged,
    Searched,
    any_of,
    both,
    named,
    read_tags,
    words,
)
from nacos_core.features.ai.kind import Actor
from nacos_core.features.ai.prompts import PROMPT, TEMPLATE, VARIABLES, show_prompt, write_files
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.server import responses
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, GET, POST, PUT, endpoint
from nacos_core.server.grpc_endpoint import GrpcCall, GrpcError, GrpcParameters, grpc_endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, document, json_text, optional_text, text
from nacos_core.server.responses import Page, Reply

_NOT_MODIFIED: Final = 304
_TEMPLATE: Final = document("template", "The text, with `{{name}}` for each variable.")
_VARIABLES: Final = json_text("variables", "A JSON array of objects with `name`, `defaultValue` and `description`.")
_Shown = dict[str, object]


class OnePrompt(Parameters):
    target: Target = named(PROMPT, "promptKey")


class OneVersion(OnePrompt):
    version: str = VERSION
    label: str = LABEL


# --- for applications


class QueriedPrompt(OneVersion):
    md5: str = text("md5", "Digest of the version that the client has.")


class PromptQuery(GrpcParameters):
    namespace_id: str | None = None
    prompt_key: str | None = None
    version: str | None = None
    label: str | None = None
    md5: str | None = None


def _query(target: Target, version: str, label: str, md5: str) -> _Shown | None:
    """Return an online version, or None if the client has it."""
    prompt = target.get()
    found = lifecycle.resolve(PROMPT, prompt, version, label)
    return None if found.md5 == md5 else show_prompt(prompt, found, target.files(prompt, found))


@endpoint(GET("/nacos/v3/client/ai/prompt"), access="permission", response=_Shown, statuses=(304, 404))
def query_prompt(call: Call, asked: QueriedPrompt) -> _Shown | Reply:
    """Return an online version of a prompt, by default the latest."""
    return _query(asked.target, asked.version, asked.label, asked.md5) or Reply(_NOT_MODIFIED, responses.BASE, b"")


@grpc_endpoint("QueryPromptRequest", "QueryPromptResponse", access="permission")
def query_prompt_over_grpc(call: GrpcCall, asked: PromptQuery) -> None:
    """Return an online version of a prompt, by default the latest."""
    name = (asked.prompt_key or "").strip()
    target = Target(
        call.context, call.request, action="r", kind=PROMPT, namespace=namespace_of(asked.namespace_id), name=name
    )
    if not name:
        raise Refused(Reason.MISSING, "parameters `promptKey` can't be empty or null")
    found = _query(target, (asked.version or "").strip(), (asked.label or "").strip(), asked.md5 or "")
    if found is None:
        raise GrpcError(_NOT_MODIFIED, "prompt data is up to date")
    call.answer(promptInfo=found)


class SearchedPrompts(Searched):
    target: Target = any_of(PROMPT)


@endpoint(GET("/nacos/v3/client/ai/prompt/search"), access="permission", response=Page)
async def search_prompts(call: Call, asked: SearchedPrompts) -> Page:
    """Return a page of the prompts that are online and match, by name."""
    return asked.cut(await asked.target.search(accept=asked.accepts), _show_summary)


# --- for administrators


def _show_summary(prompt: Resource) -> _Shown:
    return {
        "schemaVersion": 1,
        "promptKey": prompt.name,
        "description": prompt.description or None,
        "bizTags": prompt.tags,
        "bizTagsStr": ",".join(prompt.tags) or None,
        "latestVersion": prompt.labels.get(lifecycle.LATEST),
        "gmtModified": prompt.updated_ms,
        "editingVersion": prompt.draft and prompt.draft.name,
        "reviewingVersion": None,
        "onlineCnt": len(prompt.online),
        "labels": prompt.labels,
        "downloadCount": 0,
    }


def _show_version(prompt: Resource, version: ResourceVersion) -> _Shown:
    return {
        "promptKey": prompt.name,
        "version": version.name,
        "status": version.status,
        "commitMsg": version.message or None,
        "srcUser": version.author or "-",
        "gmtModified": version.updated_ms,
        "publishPipelineInfo": None,
        "downloadCount": 0,
    }


class ListedPrompts(Paged):
    target: Target = any_of(PROMPT, "promptKey")
    is_exact: bool = IS_EXACT
    tags: list[str] = words("bizTags", "Tags that a result must have.")


@endpoint(GET(*both("/prompt/list")), access="permission", response=Page)
async def list_prompts(call: Call, asked: ListedPrompts) -> Page:
    """Return a page of the prompts of a namespace, by name."""
    found = await asked.target.search(asked.is_exact, lambda each: set(asked.tags) <= set(each.tags))
    return asked.cut(found, _show_summary)


@endpoint(
    GET(*both("/prompt/governance"), *both("/prompt/metadata")), access="permission", response=_Shown, statuses=(404,)
)
def get_prompt(call: Call, asked: OnePrompt) -> _Shown:
    """Return a prompt with its labels and the status of its versions."""
    prompt = asked.target.get()
    details = [_show_version(prompt, each) for each in prompt.versions]
    return _show_summary(prompt) | {"versions": [each.name for each in prompt.versions], "versionDetails": details}


class ListedVersions(Paged):
    target: Target = named(PROMPT, "promptKey")


@endpoint(GET(*both("/prompt/versions")), access="permission", response=Page, statuses=(404,))
def list_versions(call: Call, asked: ListedVersions) -> Page:
    """Return a page of the versions of a prompt, the newest first."""
    prompt = asked.target.get()
    return asked.cut(prompt.versions[::-1], lambda each: _show_version(prompt, each))


@endpoint(GET(*both("/prompt/version"), *both("/prompt/detail")), access="permission", response=_Shown, statuses=(404,))
def get_version(call: Call, asked: OneVersion) -> _Shown:
    """Return a version of a prompt with its template, by default the latest."""
    prompt = asked.target.get()
    version = lifecycle.select(PROMPT, prompt, asked.version, asked.label)
    return _show_version(prompt, version) | show_prompt(prompt, version, asked.target.files(prompt, version))


@endpoint(GET(*both("/prompt/version/download")), access="permission", content="archive", statuses=(404,))
def download_version(call: Call, asked: OneVersion) -> Reply:
    """Return a version of a prompt as a Markdown file."""
    prompt = asked.target.get()
    version = lifecycle.select(PROMPT, prompt, asked.version, asked.label)
    files = asked.target.files(prompt, version)
    variables = (
        b"\n## Variables\n\n```json\n%s\n```\n" % msgspec.json.format(files[VARIABLES]) if VARIABLES in files else b""
    )
    body = f"# {prompt.name} {version.name}\n\n".encode() + files[TEMPLATE] + b"\n" + variables
    name = quote(f"{prompt.name}_{version.name}.md", safe="")
    headers = (("Content-Type", "text/markdown;charset=UTF-8"), ("Content-Disposition", f"attachment;filename={name}"))
    return Reply(200, (*responses.BASE, *headers), body)


class Described(OnePrompt):
    description: str | None = optional_text(Input("description", "Description of the prompt. If omitted, it stays."))
    tags: str | None = optional_text(
        Input("bizTags", "All tags, with commas or as a JSON array. If omitted, they stay.")
    )

    def describe(self, prompt: Resource) -> Resource:
        """Return a prompt with the description and tags of the request."""
        return lifecycle.describe(prompt, self.description, None if self.tags is None else read_tags(self.tags))


class NewVersion(Described):
    template: str = _TEMPLATE
    variables: str = _VARIABLES
    message: str = MESSAGE


class PublishedPrompt(NewVersion):
    version: str = REQUIRED_VERSION


@endpoint(POST(*both("/prompt")), access="permission", response=bool, statuses=(404, 409))
def publish_prompt(call: Call, asked: PublishedPrompt) -> Deferred:
    """Add a version of a prompt, and put it online as the latest."""
    files = write_files(asked.template, asked.variables)

    def edit(before: Resource, actor: Actor) -> Resource:
        before = asked.describe(before)
        return lifecycle.add_version(
            PROMPT, before, actor, files, asked.version, message=asked.message, status="online"
        )

    return asked.target.answer_change(call, "publish", edit, lambda _: True, creates=True)


class NewDraft(NewVersion):
    version: str = text("targetVersion", "Name of the draft (default: the next).", strip=True)
    base: str = text("basedOnVersion", "Version to copy if there is no template (default: the latest).", strip=True)


@endpoint(POST(*both("/prompt/draft")), access="permission", response=str, statuses=(404, 409))
def create_draft(call: Call, asked: NewDraft) -> Deferred:
    """Create the draft of a prompt, and return its version."""

    def edit(before: Resource, actor: Actor) -> Resource:
        files = write_files(asked.template, asked.variables)
        if asked.base or (before.versions and not asked.template):
            given = {TEMPLATE: asked.template, VARIABLES: asked.variables}
            base = asked.target.files(before, lifecycle.select(PROMPT, before, asked.base))
            files = base | {path: each for path, each in files.items() if given[path]}
        return lifecycle.add_version(PROMPT, asked.describe(before), actor, files, asked.version, message=asked.message)

    return asked.target.answer_change(call, "draft", edit, lambda after: after.versions[-1].name, creates=True)


class ChangedDraft(OnePrompt):
    template: str = document("template", "The text, with `{{name}}` for each variable.", required=ALWAYS)
    variables: str = _VARIABLES
    message: str = MESSAGE


@endpoint(PUT(*both("/prompt/draft")), access="permission", response=str, statuses=(404,))
def change_draft(call: Call, asked: ChangedDraft) -> Deferred:
    """Replace the template and the variables of the draft."""
    files = write_files(asked.template, asked.variables)
    return asked.target.answer_change(
        call, "draft", lambda before, actor: lifecycle.change_draft(PROMPT, before, actor, files, message=asked.message)
    )


@endpoint(PUT(*both("/prompt/metadata"), *both("/prompt/description")), access="permission", statuses=(404,))
def describe_prompt(call: Call, asked: Described) -> Deferred:
    """Change the description or the tags of a prompt."""
    answer = call.request.path.endswith("/metadata") or "ok"
    return asked.target.answer_change(call, "describe", lambda before, _: asked.describe(before), lambda _: answer)


class OneLabel(OnePrompt):
    label: str = text("label", "Name of the label.", strip=True, required=ALWAYS)


class BoundLabel(OneLabel):
    version: str = REQUIRED_VERSION


@endpoint(PUT(*both("/prompt/label")), access="permission", response=bool, statuses=(404,))
def bind_label(call: Call, asked: BoundLabel) -> Deferred:
    """Let a label point to a version of a prompt."""

    def edit(before: Resource, actor: Actor) -> Resource:
        return lifecycle.set_labels(PROMPT, before, before.labels | {asked.label: asked.version})

    return asked.target.answer_change(call, "label", edit, lambda _: True)


@endpoint(DELETE(*both("/prompt/label")), access="permission", response=bool, statuses=(404,))
def unbind_label(call: Call, asked: OneLabel) -> Deferred:
    """Remove a label of a prompt. `latest` stays."""

    def edit(before: Resource, actor: Actor) -> Resource:
        rest = {label: version for label, version in before.labels.items() if label != asked.label}
        return lifecycle.set_labels(PROMPT, before, rest)

    return asked.target.answer_change(call, "label", edit, lambda _: True)


ENDPOINTS: Final = declare_lifecycle(PROMPT, "/prompt", "promptKey")
