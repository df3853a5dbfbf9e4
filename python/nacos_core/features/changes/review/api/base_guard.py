"""Finds the bases of a write, and refuses a direct one that would revert a rollout (``bases``)."""

from functools import partial
from typing import TYPE_CHECKING, Final

from nacos_core._core import HttpRequest
from nacos_core.common.objections import is_confirmed
from nacos_core.domain.config.contents import NO_CONTENT_MD5
from nacos_core.errors import ConfigRefused
from nacos_core.features.changes.review.bases import Base, check_rollouts, list_bases
from nacos_core.features.changes.review.commands.guarded import Guarded
from nacos_core.features.changes.review.merging import check_conditions
from nacos_core.features.changes.store.commands import PartOf
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.gray_commands import PromoteGray
from nacos_core.server.review_terms import wants_review

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine
    from nacos_core.server.steps import Write

_CONSOLE_APPLIES: Final = ("/console/cs/apply", "/console/change/rollout")
"""The ends of their paths, which their forecasts have too."""


def find_bases(write: Write) -> list[Base]:
    """Return the bases of a write. Raise ``ConfigRefused`` if the parameter ``keepBase`` is invalid."""
    command, request = write.command.unwrap(), write.request
    part = write.label(command) if write.label else None
    if isinstance(part, PartOf) and part.undoes and isinstance(command, ConfigEdit):  # the undo of a gray release
        return [Base(command.key)]
    if not isinstance(request, HttpRequest):
        return list(list_bases(command, is_computed=None))

    if write.is_computed:  # whatever the sender says
        return list(list_bases(command, is_computed=True))
    if isinstance(command, PromoteGray) and is_confirmed("undoes-change", write.confirmed):  # a whole content
        return list(list_bases(command, is_computed=False))
    if said := request.parameters.get("keepBase", "").lower():
        if said not in ("true", "false"):
            raise ConfigRefused(f"parameter 'keepBase' is {said[:40]!r}, it must be true or false")
        return list(list_bases(command, is_computed=said == "true"))
    if request.path.endswith(_CONSOLE_APPLIES):  # the console edits contents, but people type values whole
        return [each for each in list_bases(command, is_computed=True) if each.key[1]]
    return list(list_bases(command, is_computed=None))


class BaseGuard:
    """A step of the stage ``validation``. The gate checks the writes that are stored for later."""

    def __init__(self, state: StateMachine) -> None:
        self._state = state

    def check(self, write: Write) -> None:
        """Raise ``CommandRefused`` if a computed write would abort a rollout, and let the members check that again."""
        if write.request is not None and wants_review(write.request):
            return
        if keys := tuple(each.key for each in find_bases(write)):
            command = write.command.unwrap()
            if check_conditions(self._state, command) is None:  # otherwise it gets the refusal that clients know
                check_rollouts(self._state, [command], keys)
            if write.origin == "embedded" and isinstance(command, PublishConfig):  # its sender has no headers
                has_existed = self._state.hub.configs.history(*command.key, 0, 1)[0] > 0
                if has_existed and command.cas_md5 not in ("", NO_CONTENT_MD5):
                    write.seen_md5 = command.cas_md5
            seen = () if write.seen_md5 is None else (Base(keys[0], write.seen_md5),)
            write.guards += (partial(Guarded, computed_keys=keys, seen=seen, revision=self._find_revision(write)),)

    def _find_revision(self, write: Write) -> str:
        """Return the parameter of a publication. Its handler cannot see the writes on their way to the log."""
        if not (isinstance(write.request, HttpRequest) and isinstance(write.command.unwrap(), PublishConfig)):
            return ""
        return write.request.parameters.get("revision", "")
