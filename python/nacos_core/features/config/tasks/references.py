"""The step of the stage ``secrets``: only users with the right ``u`` put a secret into a configuration."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from nacos_core.errors import Denied
from nacos_core.features.config.change_sets import find_filler
from nacos_core.features.config.commands import ConfigEdit, PromoteGray, PublishConfig, Refill
from nacos_core.features.values.filling import Filler, parse
from nacos_core.features.values.state import reference_of
from nacos_core.replication.commands import walk
from nacos_core.server.authorization import ANY, REFUSED, may

if TYPE_CHECKING:
    from nacos_core.server.context import Context
    from nacos_core.server.writes import Request, Write


class ReferenceGuard:
    """Checks the references of new templates. It runs before the review, which stores them with its author's rights."""

    def __init__(self, context: "Context") -> None:
        self._context = context

    def check(self, write: "Write") -> bool:
        """Raise ``Denied`` if a write refers to a secret that its user may not use."""
        if type(write.command) is not PublishConfig:  # the frequent case is no template
            for _ in self._check_edits(write):
                pass
        return True

    async def check_all(self, request: "Request | None", writes: "Sequence[Write]") -> None:
        """Refuse a bulk write if ``check`` refuses one of its parts."""
        checks = (step for each in writes for step in self._check_edits(each))
        await self._context.background.for_each(checks, lambda _: None)

    def _check_edits(self, write: "Write") -> Iterator[None]:
        """Check the edits of a write, and yield after each. Those of an approval were checked with their request."""
        if write.request is None:
            return
        state = self._context.state
        filler = find_filler(write.command, state)
        for each in walk(write.command, state, stop=lambda it: it.has_authorized_parts):
            if isinstance(each, ConfigEdit) and not isinstance(each, Refill | PromoteGray):  # they add no reference
                self._check_edit(write.request, each, filler)
            yield

    def _check_edit(self, request: "Request", edit: ConfigEdit, filler: Filler) -> None:
        context = self._context
        new = edit.new_version(context.hub.configs)
        if new is None or not new.is_template:
            return
        readable = None
        for namespace, name in parse(edit.key, new.content, new.type).references:
            value = filler.find(reference_of(namespace or edit.namespace, name), edit.namespace)
            if value is None:
                filler.fill(edit.key, new.content, new.type)  # refuses it now: it may be a secret when it is applied
            elif value.is_secret and not may(context, request, "u", "value", (value.namespace, ANY, name)):
                readable = self._find_readable(request, edit) if readable is None else readable
                if value.reference not in readable:
                    needs = f"needs the right 'u' on {value.namespace}:*:value/{name} to refer to this secret"
                    raise Denied(f"{REFUSED} User '{request.user}' {needs}.")

    def _find_readable(self, request: "Request", edit: ConfigEdit) -> set[str]:
        """Return the values that the user gets already, from the stored versions that an edit replaces."""
        if not may(self._context, request, "r", "config", edit.key):
            return set()
        templates = [each for each in edit.replaced_versions(self._context.hub.configs) if each.values]
        return {
            reference_of(namespace or edit.namespace, name)
            for each in templates
            for namespace, name in parse(edit.key, each.content, each.type).references
        }
