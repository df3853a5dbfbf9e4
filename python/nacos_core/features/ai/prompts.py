"""Prompts as a kind of resources: a template with ``{{name}}``, which clients fill in, and its variables."""

import re
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.domain.ai.files import Files
from nacos_core.domain.ai.rules import LATEST_GROUP, Reason, Refused
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.kind import Actor, Content, Kind
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.transactions import Transaction
from nacos_core.formats.spaces import add_hint

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

PROMPT_BYTES_MAX: Final = 1024 * 1024
"""Template and variables together."""

TEMPLATE: Final = "template.txt"
VARIABLES: Final = "variables.json"

_is_version = re.compile(r"[0-9]{1,9}\.[0-9]{1,9}\.[0-9]{1,9}").fullmatch
_is_data_id = re.compile(r"[A-Za-z0-9_.:-]+").fullmatch


class _Variable(msgspec.Struct, rename="camel"):
    name: str
    default_value: str | None = None
    description: str | None = None


class PromptKind(Kind):
    """Prompts."""

    name, title = "prompt", "Prompt"

    def check_version(self, version: str) -> None:
        if not _is_version(version):
            raise Refused(Reason.INVALID, f"Version must be in format major.minor.patch, got: {version[:40]}")

    def prepare(self, resource: Resource, version: str, files: Files) -> Content:
        if not files.get(TEMPLATE, b"").strip() or files.keys() - {TEMPLATE, VARIABLES}:
            raise Refused(Reason.INVALID, f"a prompt needs a template ({TEMPLATE}), and may have {VARIABLES}")
        if (size := sum(map(len, files.values()))) > PROMPT_BYTES_MAX:
            raise Refused(Reason.INVALID, f"the prompt has {size} bytes, at most {PROMPT_BYTES_MAX} are allowed")
        try:
            for each in files.values():
                each.decode()
            variables = msgspec.json.decode(files.get(VARIABLES, b"null"), type=list[_Variable] | None)
        except DECODING_ERRORS as error:
            problem = add_hint(error, files.get(VARIABLES, b""))
            text = f"a prompt must be UTF-8, and its variables a JSON array of objects with a name: {problem}"
            raise Refused(Reason.INVALID, text) from None
        return Content(files if variables else {TEMPLATE: files[TEMPLATE]})

    def build(
        self, state: StateMachine, before: Resource, after: Resource | None, action: str, actor: Actor
    ) -> ChangeResource:
        key, user = (before.namespace, LATEST_GROUP, f"{before.name}.json"), actor.user or None
        copy, transaction = self._copy(state, after), None
        if copy != self._copy(state, before):
            publications = [PublishConfig(*key, copy, "json", source_user=user, source_ip=actor.ip)] if copy else []
            removal = RemoveConfig(*key, user, actor.ip)
            transaction = Transaction(
                *key, md5=state.hub.configs.md5(*key), publications=publications, others=[] if copy else [removal]
            )
        return ChangeResource(
            *before.key, revision=before.revision, resource=after, action=action, transaction=transaction
        )

    def _copy(self, state: StateMachine, prompt: Resource | None) -> bytes:
        """Return the content for ``LATEST_GROUP``; empty if the prompt has none."""
        if prompt is None or prompt.latest is None or prompt.is_private or not prompt.is_enabled:
            return b""
        shown = show_prompt(prompt, prompt.latest, self.read_files(state, prompt, prompt.latest))
        return (
            msgspec.json.encode(shown | {"gmtModified": prompt.latest.updated_ms}) if _is_data_id(prompt.name) else b""
        )


PROMPT: Final = PromptKind()


def write_files(template: str, variables: str) -> Files:
    """Return the files of a version. ``variables`` is JSON, or empty."""
    return {TEMPLATE: template.encode(), VARIABLES: variables.strip().encode() or b"null"}


def show_prompt(prompt: Resource, version: ResourceVersion, files: Files) -> dict[str, object]:
    """Return a version for applications."""
    shown = {
        "promptKey": prompt.name,
        "version": version.name,
        "template": files[TEMPLATE].decode(),
        "md5": version.md5,
    }
    return shown | {"variables": msgspec.Raw(files.get(VARIABLES, b"[]"))}
