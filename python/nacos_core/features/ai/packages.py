"""Skills and agent specs: kinds whose versions are folders of files, with one main file that names them."""

import re
from typing import Final

from nacos_core.domain.ai import archives
from nacos_core.domain.ai.files import Files
from nacos_core.domain.ai.packages import (
    AgentSpecReader,
    PackageReader,
    SkillReader,
    normalize_version,
)
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.features.ai.kind import Content, Kind
from nacos_core.features.ai.state import Resource

_is_skill_name = re.compile(r"(?=.{1,64}\Z)[a-z0-9]+(-[a-z0-9]+)*").fullmatch


class PackageKind(PackageReader, Kind):
    """A kind whose files come as an archive."""

    has_modes = True

    def prepare(self, resource: Resource, version: str, files: Files) -> Content:
        files = files | {self.main: self.read_main(files).encode()}  # clients expect UTF-8 without a mark
        archives.check_files(files)
        return Content(files, self.read_heading(files).description)


class SkillKind(SkillReader, PackageKind):
    """Instructions for an assistant in ``SKILL.md``, with the scripts and documents that they use."""

    name, title = "skill", "Skill"

    def check_name(self, name: str) -> None:
        if not _is_skill_name(name):
            rule = "1 to 64 lower-case letters, digits and single hyphens between them"
            raise Refused(Reason.INVALID, f"the name of a skill has {rule}, got {name[:80]!r}")

    def prepare(self, resource: Resource, version: str, files: Files) -> Content:
        content = super().prepare(resource, version, files)
        if (name := self.read_name(files)) != resource.name:
            raise Refused(Reason.INVALID, f"{self.main} has the name {name[:80]!r}, but the skill is {resource.name}")
        if not content.description:
            raise Refused(Reason.MISSING, f"the field `description` of the front matter is required in {self.main}")
        return content


class AgentSpecKind(AgentSpecReader, PackageKind):
    """How to build an assistant: ``manifest.json`` and further files. A new draft may have an empty manifest."""

    name, title = "agentspec", "AgentSpec"

    def check_name(self, name: str) -> None:
        super().check_name(name)
        archives.check_paths([name.replace("/", "\\")])  # clients store it in one folder of this name


SKILL: Final = SkillKind()
AGENT_SPEC: Final = AgentSpecKind()


def choose_version(resource: Resource, wishes: tuple[str, ...]) -> str:
    """Return the first wish that is a valid version and is not published; an empty text if there is none."""
    taken = {each.name for each in resource.versions if each.status != "draft"}
    return next((name for each in wishes if (name := normalize_version(each)) and name not in taken), "")
