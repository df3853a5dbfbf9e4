"""The base of the kinds of resources."""

import re
from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.domain.ai.files import Files
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.state import Resource, Resources, ResourceVersion
from nacos_core.features.config.transactions import Transaction
from nacos_core.results.ai import Scope
from nacos_core.system.clock import timestamp

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

AI_NAME_CHARACTERS_MAX: Final = 128
"""Names of resources, versions, labels and tags."""

_is_version = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.:+-]*").fullmatch


class Actor(msgspec.Struct, frozen=True):
    """User, address and time of a request."""

    user: str = ""
    """Empty without a login."""
    ip: str = ""
    now_ms: int = 0
    is_administrator: bool = True
    """Also true if the request needs no login."""
    reads_all: bool = True


class Content(msgspec.Struct, frozen=True):
    """The checked files of a version."""

    files: Files
    description: str | None = None
    """The description of the resource, if the files contain one."""
    attributes: dict[str, str] = {}


class Kind:
    """What distinguishes one kind of resources. The defaults store everything in ``Resources``."""

    name: str
    """As in ``resourceType``."""
    title: str
    """For messages."""
    default_scope: Scope = "PRIVATE"
    is_shared = False
    """Whether users other than the owner may change a resource that is not private."""
    has_modes = False
    """Whether its files may be programs."""
    absent = Reason.NOT_FOUND
    version_absent = Reason.NOT_FOUND
    version_exists = Reason.EXISTS

    def check_name(self, name: str) -> None:
        """Raise ``Refused`` unless a new resource may have this name."""
        check_word(f"name of the {self.title}", name)
        if "*" in name:  # permissions would read it as a pattern
            raise Refused(Reason.INVALID, f"the name of the {self.title} must not contain '*'")

    def check_version(self, version: str) -> None:
        """Raise ``Refused`` unless a new version may have this name."""
        check_word("version", version)
        if not _is_version(version):
            raise Refused(Reason.INVALID, f"a version has only letters, digits and _ . : + -, got {version!r}")

    def spell_version(self, version: str) -> str:
        """Return the name under which a version that a client asks for is stored."""
        return version

    def list_warnings(self, files: Files) -> list[str]:
        """Return what their publisher should know about files that ``prepare`` accepts."""
        return []

    def prepare(self, resource: Resource, version: str, files: Files) -> Content:
        """Check the files of a new or changed version, and return what to store. Raise ``Refused`` if invalid."""
        return Content(files)

    def refuse_absent(self, namespace: str, name: str) -> Refused:
        """Build the error for a resource that does not exist, or that the user must not see."""
        return Refused(self.absent, f"{self.title} not found: {name}")

    def refuse_version(self, resource: Resource, version: str) -> Refused:
        """Build the error for a version that does not exist."""
        return Refused(self.version_absent, f"{self.title} version not found: {resource.name}@{version}")

    def read_version(self, files: Files) -> str:
        """Return the version that some files declare; empty if they declare none."""
        return ""

    def choose_latest(self, versions: list[ResourceVersion]) -> ResourceVersion:
        """Return the version that follows a latest one that went offline or was deleted."""
        return max(versions, key=lambda each: rank(each.name))

    def new(self, state: StateMachine, namespace: str, name: str, actor: Actor) -> Resource:
        """Return a resource without versions."""
        self.check_name(name)
        return Resource(namespace, self.name, name, self.default_scope, actor.user, created_ms=actor.now_ms)

    def find(self, state: StateMachine, namespace: str, name: str) -> Resource | None:
        """Return a resource, or None."""
        return state[Resources].get((namespace, self.name, name))

    def names(self, state: StateMachine, namespace: str) -> Iterable[str]:
        """Return the names of all resources, in any order."""
        return state[Resources].names(namespace, self.name)

    def read_files(self, state: StateMachine, resource: Resource, version: ResourceVersion) -> Files:
        """Return the files of a version."""
        return state[Resources].files(resource.key, version.name) if version.files is None else version.files

    def list_capabilities(self, state: StateMachine, resource: Resource) -> list[str]:
        """Return the capabilities of the latest version, for searches."""
        return []

    def build(
        self, state: StateMachine, before: Resource, after: Resource | None, action: str, actor: Actor
    ) -> ChangeResource | Transaction:
        """Build the command that replaces a resource, or removes it."""
        return ChangeResource(*before.key, revision=before.revision, resource=after, action=action)


def check_word(meaning: str, text: str) -> None:
    """Raise ``Refused`` for a name that is empty, too long or not printable."""
    if not 0 < len(text) <= AI_NAME_CHARACTERS_MAX or not text.isprintable():
        shown = f"1 to {AI_NAME_CHARACTERS_MAX} printable characters, got {text[:AI_NAME_CHARACTERS_MAX]!r}"
        raise Refused(Reason.INVALID, f"the {meaning} must have {shown}")


def format_date(time_ms: int) -> str:
    """Return a time as lists of versions have it: ``2026-12-18T01:34:51Z``."""
    return f"{timestamp(time_ms).partition('.')[0]}Z"


def rank(version: str) -> tuple[list[int], bool, str]:
    """Return a key that sorts versions by their numbers, and a pre-release such as 1.0.0-rc1 before its release."""
    release, dash, rest = version.partition("-")
    return [int(each) for each in re.findall(r"[0-9]+", release)], not dash, rest
