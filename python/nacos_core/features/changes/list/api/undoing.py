"""The one undo. Its dry run, and the obstacle that a change shows, come from the same checks as the undo itself."""

from functools import partial

from nacos_core.common.diagnostics import refusal
from nacos_core.common.objections import Objection
from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.common.wording import Message
from nacos_core.errors import CasMismatch, CommandRefused, ConfigRefused, Denied, NacosCoreError, read_refusal
from nacos_core.features.changes.list.api.keys import keep_later_keys
from nacos_core.features.changes.list.api.rows import Rights
from nacos_core.features.changes.list.index import Index
from nacos_core.features.changes.list.model import Change, Item
from nacos_core.features.changes.list.undo import Obstacle, Undo
from nacos_core.features.changes.store.commands import PartOf
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.change_sets import ApplyChanges, describe_items, name_apply
from nacos_core.features.config.edits import ConfigEdit, check_fillings
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.templates.extractions import find_retired
from nacos_core.features.naming.instance_log import RestoreInstances
from nacos_core.features.naming.shares import SetShare
from nacos_core.replication.commands import Command
from nacos_core.replication.proposals import Unapplied
from nacos_core.server.authorization import ANY, REFUSED, config_reader
from nacos_core.server.call import Call
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import CONFLICT
from nacos_core.server.review_terms import wants_review
from nacos_core.server.steps import Findings
from nacos_core.server.writes import WriteOptions


async def read_index(call: Call) -> Index:
    """Return the changes as they are now."""
    index = Index(call.context.state)
    await call.context.background.run_steps(index.build())
    return index


class Undoing:
    """The undo of one change by the user of a request."""

    def __init__(self, call: Call, change: Change, author: str | None, message: str) -> None:
        self._call, self._context, self._change = call, call.context, change
        self._author, self._message = author, message
        self._explain = partial(hide_usage, config_reader(call.context, call.request), ANY)
        self.warnings: list[str] = []
        """About the last command that it has built."""
        self._name = call.context.name_action()

    async def build(self) -> Command:
        """Return the command. Raise ``Obstacle`` if the change cannot be taken back any more, or not by this user."""
        context, change, request, rights = self._context, self._change, self._call.request, Rights(self._call)
        undo = Undo(context.state, change, self._author, request.client_ip, self._message)

        def add(item: Item) -> None:
            if not rights.may_undo(item):
                raise Obstacle("denied", change, f"user '{request.user}' needs the rights r and w on all of it")
            undo.add(item)

        await context.background.for_each(change.find_items(), add)
        command = undo.build()
        if isinstance(command, ApplyChanges):
            await keep_later_keys(self._call, undo, command)
            self.warnings = [f"later changes of other keys in {'/'.join(key)} stay" for key in undo.merged]
            names = command.find_outdated_values(context.state)
            await context.background.for_each(command.compare(context.hub), names.append)
            retired = (find_retired(context.state, command, each) for each in command.edits())
            await context.background.for_each(retired, names.extend)
            undo.check_outdated([each for each in names if each])
        elif isinstance(command, RestoreInstances) and command.edits[0].after is None:
            try:
                context.hub.naming.check_kind(*command.service, False, context.wall_clock())
            except ValueError:
                undo.check_outdated([f"the service {command.service[2]}, which has ephemeral instances now"])
        return command

    async def dry_run(self, command: Command) -> Findings:
        """Return the findings about the last command that it has built."""
        found = await self._context.writes.dry_run([command], self._call.request, **await self._find_options(command))
        found.refusal = found.refusal and self._explain(found.refusal)
        return found

    async def find_objections(self) -> list[Objection]:
        """Return the objections to the undo. Raise ``Obstacle`` if anything but a protection would refuse it now."""
        found = await self.dry_run(await self.build())
        if isinstance(found.obstacle, Denied):
            raise Obstacle("denied", self._change, str(found.obstacle).removeprefix(REFUSED).strip())
        if found.obstacle is not None:
            raise Obstacle("refused", self._change, found.obstacle)
        return found.objections

    async def _find_options(self, command: Command) -> WriteOptions:
        options = WriteOptions()
        if isinstance(command, ConfigEdit):  # a gray release, whose command cannot say what it takes back
            part = partial(PartOf, name=self._name, kind="gray", user=self._author, message=self._message)
            options["label"] = partial(part, undoes=self._change.record.released_id)
        return options

    async def try_out(self) -> Command:
        """Return the command, or raise the error with which a request is answered."""
        try:
            command = await self.build()
            if wants_review(self._call.request):
                await self._refuse_as_members(command)
        except Obstacle as error:
            raise Denied(f"{REFUSED} {error}") if error.code == "denied" else _conflict(error) from None
        except (CommandRefused, ConfigRefused) as error:
            raise self._explain(error) from None
        return command

    async def _refuse_as_members(self, command: Command) -> None:
        """Raise the refusal that a stored undo would get only at its approval or its time."""
        context = self._context
        if isinstance(command, ApplyChanges):
            await context.background.run_steps(command.fill_all(context.state))
            if refused := command.find_quota_refusal(context.hub):
                raise read_refusal(refused.kind, refused.text)
        elif isinstance(command, ConfigEdit):
            check_fillings([command], context.state)

    async def make(self, plan: RolloutPlan | None = None) -> str | Unapplied:
        """Take the change back, and return an id of the change that does that."""
        command, change = await self.try_out(), self._change
        if wants_review(self._call.request) and not isinstance(command, ApplyChanges | ConfigEdit):
            raise ConfigRefused(f"taking back {change.id} needs no review: repeat it without one")
        if plan is not None and not isinstance(command, ApplyChanges):
            raise ConfigRefused(f"{change.id} cannot be taken back in steps: repeat it without them")
        try:
            return await self._write(command, plan)
        except CommandRefused as error:
            await self.try_out()  # it names all that has changed in the meantime
            if isinstance(error, CasMismatch):
                raise _conflict(f"{change.id} was not taken back, because it was changed at the same time") from None
            raise

    async def _write(self, command: Command, plan: RolloutPlan | None) -> str | Unapplied:
        context, request, name = self._context, self._call.request, self._name
        edits = command.edits() if isinstance(command, ApplyChanges) and plan is None else []
        auditor = context.auditor if request.user is not None else None
        notes = [auditor.watch(request, each) for each in edits] if auditor is not None else []
        options = await self._find_options(command)
        options["plan"] = plan
        try:
            result = await context.writes.apply(command, request, **options)
        except NacosCoreError as error:
            raise self._explain(error) from None
        if isinstance(result, Unapplied):
            return result
        await context.background.for_each(filter(None, notes), lambda note: note(None, f"apply-{result}"))
        if isinstance(command, ApplyChanges):
            for each in describe_items(command, result, is_rollout=plan is not None):
                self._call.note(*each)
            return name_apply(result, is_rollout=plan is not None)
        if isinstance(command, ConfigEdit):
            is_recorded = context.state[ChangeStore].find(name) is not None
            return name if is_recorded else f"event-{context.hub.configs.history(*command.key, 0, 1)[1][0].id}"
        return f"instance-{result}" if isinstance(command, RestoreInstances | SetShare) else self._change.id


def _conflict(why: Message) -> RequestError:
    if isinstance(why, Obstacle) and why.code == "changed":
        why = refusal("changed", why, names=", ".join(why.names))
    return RequestError(409, CONFLICT, why)
