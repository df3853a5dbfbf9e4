"""The step of the stage ``secrets``: only users with the right ``u`` put a secret into a configuration."""

from collections.abc import Iterator, Sequence
from functools import partial

from nacos_core.errors import Denied
from nacos_core.features.config.change_sets import find_filler
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.templates.value_uses import explain_forbidden, find_forbidden, list_new_references
from nacos_core.features.values.state import Values
from nacos_core.replication.commands import walk
from nacos_core.server.authorization import ANY, REFUSED, check, may, passes
from nacos_core.server.context import Context
from nacos_core.server.steps import Batch, Request, Write


def may_be_template(pending: Write | Batch) -> bool:
    """Return False for publications of plain contents, which are the frequent case."""
    return isinstance(pending, Write) and type(pending.command) is not PublishConfig


class ReferenceGuard:
    """Checks the references of new templates. It runs before the review, which stores them with its author's rights."""

    def __init__(self, context: Context) -> None:
        self._context = context

    def check(self, writes: Sequence[Write]) -> Iterator[None]:
        """Raise ``Denied`` if a write refers to a secret that its user may not use."""
        for write in writes:
            yield from self._check_edits(write)

    def _check_edits(self, write: Write) -> Iterator[None]:
        """Check the edits of a write, and yield after each."""
        if (request := write.request) is None:
            return
        if write.plan is not None:
            yield from self._check_new_secrets(request, write)
        if request.asker.is_open:
            self._check_enforced(request, write)
        rights = partial(passes if request.asker.is_open else may, self._context, request)
        for secret in find_forbidden(self._context.state, write.command, rights):
            if secret is not None:
                raise Denied(f"{REFUSED} User {explain_forbidden(request.user, secret)}.")
            yield

    def _check_enforced(self, request: Request, write: Write) -> None:
        """Demand the right to write a template that would take in a value of an enforced namespace."""
        access, state = self._context.hub.access, self._context.state
        for edit in (each for each in walk(write.command, state) if isinstance(each, ConfigEdit)):
            if access.may_from(request.user or "", request.asker.address, "w", "config", edit.key):
                continue
            for reference in list_new_references(state.hub.configs, edit):
                if access.is_enforced(reference.partition("/")[0]):
                    remedy = "only a user with the right 'w' on this configuration may refer to it"
                    raise Denied(f"{REFUSED} {reference} is in an enforced namespace: {remedy}.")

    def _check_new_secrets(self, request: Request, write: Write) -> Iterator[None]:
        """Demand the right ``u`` for a secret that stays a plain value during a rollout: anybody can refer to that."""
        context = self._context
        for new in find_filler(write.command, context.state).changed.values():
            if new.is_secret and (old := context.state[Values].get(new.reference)) is not None and not old.is_secret:
                check(context, request, "u", "value", (new.namespace, ANY, new.name))
            yield
