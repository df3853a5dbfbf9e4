"""Plans and applies a folder (docs/reference/git.md)."""

from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple, cast

import msgspec

from nacos_core.client.administration import rollouts
from nacos_core.client.administration.folders import checkout, exports, line_ends, meetings, open_changes
from nacos_core.client.administration.folders import drift as config_drift
from nacos_core.client.administration.folders import plan as config_plan
from nacos_core.client.administration.folders.describing import describe_plan
from nacos_core.client.administration.folders.drift import Drift
from nacos_core.client.administration.folders.line_ends import to_lf
from nacos_core.client.administration.folders.open_changes import OpenChange
from nacos_core.client.administration.folders.plan import (
    APPLY_PATH,
    Current,
    Plan,
    Step,
    describe_publication,
    query_of,
)
from nacos_core.client.administration.folders.values import ValueStep
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.remote import Remote, ask, encode, name_override
from nacos_core.client.administration.terms import Change, Confirm, Scope, Terms, submittable
from nacos_core.client.answers import decode
from nacos_core.client.any_server import configs
from nacos_core.client.any_server.model import Namespace
from nacos_core.client.any_server.server import AnyServer, open_server
from nacos_core.client.errors import PlanRefused, ServerRefused
from nacos_core.common.diagnostics import reword
from nacos_core.common.meetings import list_conflicts
from nacos_core.common.names import DEFAULT_NAMESPACE, Key, namespace_of
from nacos_core.common.objections import Objection
from nacos_core.common.wording import Message, Parameter, action
from nacos_core.config_folders.folder import BLANK_REMEDY, STRAY_REMEDY, SeedFolder
from nacos_core.domain.config.rules import read_message
from nacos_core.errors import ConfigRefused, NacosCoreError, OutcomeUnknown, SettingsError
from nacos_core.formats.content_types import DEFAULT_TYPE
from nacos_core.results import applies
from nacos_core.results.applies import ApplySummary
from nacos_core.results.meetings import Forecast

_PRUNE: Final = Parameter("prune", True)
_NOT_ATOMIC: Final = (
    "changes are made one by one, not all or nothing, and cannot be taken back as a whole: "
    "this server has no atomic apply"
)
_OF_CONTENTS: Final = ("invalid-syntax", "conflict-marks")


class _Prepared(NamedTuple):
    """A plan with all that was found about it."""

    server: AnyServer
    plan: Plan
    drift: Drift
    opened: list[OpenChange]
    shown: applies.Plan

    def with_effect(self, effect: applies.Effect) -> list[OpenChange]:
        """Return some of the open changes."""
        return [each for each in self.opened if each.effect == effect]


class Run:
    """One plan or apply. Those of its options that are not of ``Scope`` are terms."""

    def __init__(self, remote: Remote, root: Path, options: Scope) -> None:
        terms = cast("Terms", {name: each for name, each in options.items() if name not in Scope.__optional_keys__})
        self._remote = remote.on(name_override(terms), has_steps=True)
        self._direct = remote
        """Ending a change needs no review, so those requests must not carry the terms."""
        self._root, self._scope = root, options
        self._group, self._prunes = options.get("group", ""), options.get("prune", False)
        self._stops_on_drift = options.get("stop_on_drift", False) or bool(options.get("accept_drift", "").strip())
        self._message = read_message(self._remote.reason)
        if not options.get("check", True):
            self._remote.accept("invalid-syntax", "unchecked")  # the second one is of 0.8.0

    async def plan(self) -> applies.Plan:
        """Compare the folder with the server."""
        return (await self._prepare(None)).shown

    async def apply(self, confirm: Confirm[applies.Plan] | None, *, one_by_one: bool) -> Change[ApplySummary]:
        """Compare the folder with the server, and remove the differences."""
        if one_by_one and (self._remote.review or self._remote.steps):
            remedy = t"omit {Parameter('one_by_one', True)}"
            raise SettingsError(t"a review, a time or a rollout concerns the whole apply: {remedy}")
        prepared = await self._prepare(self._remote.terms)
        shown = prepared.shown
        shown.is_atomic &= not one_by_one
        if confirm is None:
            warn(*shown.warnings)
        elif not await ask(confirm, shown):
            raise PlanRefused("nothing was applied", shown)
        if shown.errors:
            reasons = *map(str, shown.objections), *shown.errors
            raise PlanRefused(f"nothing was applied: {'; '.join(reasons)}", shown)
        await self._remote.settle(shown.objections)

        # Requests end afterwards where possible, so that a refused apply leaves them.
        replaced = prepared.with_effect("replaced")
        self._remote.told, self._remote.replaced_ids = shown.warnings, [each.id for each in replaced]
        first = [each for each in replaced if each.is_rolling or self._remote.terms.get("at")]
        await open_changes.end(self._direct, first)
        change = await self._make(prepared)
        await open_changes.end(self._direct, [each for each in replaced if each not in first])
        return change

    @submittable
    async def _make(self, prepared: _Prepared) -> Change[ApplySummary]:
        server, found, drift = prepared.server, prepared.plan, prepared.drift
        is_emergency = self._remote.terms.get("override") is not None
        is_recorded = not drift.obstacle and not is_emergency
        if is_recorded:
            await _record(server, drift.unconfirmed)
        query = {"folder": "true"} if is_recorded else {}
        is_sparing = not (self._remote.review or self._remote.has_confirmed("ends-change"))
        if is_sparing and not any(each.is_rollout for each in prepared.shown.meetings):
            query["keepBase"] = "true"  # the members then refuse to abort a rollout that overtakes the objections
        if repeated := prepared.with_effect("repeated"):
            return repeated[0].resume()
        if not found.has_changes:
            return Change("", "unchanged", meetings=tuple(prepared.shown.meetings))
        if self._remote.steps:
            if _gives_new_content(found) or not found.is_atomic:  # a server without applies refuses steps, too
                return await rollouts.start(self._remote, _build_set(found), **query)
            warn("no client gets a new content, so this apply takes no steps")
        if not prepared.shown.is_atomic:
            await _apply_one_by_one(self._message, server, found)
            if is_recorded:
                _, after = await self._compare(server)
                await _record(server, config_drift.list_removed(found) | config_drift.list_agreed(after))
            return Change("", "done")

        query |= encode(changeMessage=self._message or None)
        try:
            answer = await server.admin.send_json(APPLY_PATH, query, msgspec.json.encode(_build_set(found)))
        except OutcomeUnknown as error:
            remedy = t"All or nothing was applied: {action('changes')} shows which, and it is safe to apply again"
            raise OutcomeUnknown(t"{str(error).rstrip('.')}. {remedy}") from None
        applied = decode(answer, ApplySummary)
        return self._remote.conclude(applied, applied.change_id)

    async def _compare(self, server: AnyServer) -> tuple[SeedFolder, Plan]:
        if (mode := self._scope.get("line_ends", line_ends.DEFAULT)) not in line_ends.MODES:
            raise SettingsError(f"line_ends must be auto or exact, got {mode!r}")
        checkout.check_root(self._root)
        folder = config_plan.read_folder(self._root)
        namespaces = config_plan.list_namespaces(folder)
        if (only := self._scope.get("namespace")) is not None:
            if namespace_of(only) not in namespaces:
                place = "configs/" if only == DEFAULT_NAMESPACE else f"namespaces/{only}/configs/"
                names = ", ".join(namespaces)
                raise SettingsError(f"{self._root} has no namespace {only}, only: {names}. Put its files into {place}")
            namespaces = [namespace_of(only)]
        elif not namespaces:
            raise SettingsError(f"{self._root} has no configurations: create configs/ or namespaces/ID/configs/ in it")
        progress = self._scope.get("progress")
        return folder, await config_plan.make_plan(
            server, folder, namespaces, self._group, prunes=self._prunes, line_ends=mode, progress=progress
        )

    async def _prepare(self, terms: Terms | None) -> _Prepared:
        """Make the plan and find its mistakes. Only an apply has ``terms``."""
        server = await open_server(self._remote.admin)
        loaded = await open_changes.load(server)
        folder, found = await self._compare(server)
        opened = open_changes.compare(loaded, found, folder, self._scope, terms)
        self._check_group(found)
        reveals = self._scope.get("reveal", False)
        if reveals and found.is_atomic:  # the plan has the contents already, but the audit log must record this
            revealed = [query_of(each.key) | {"secrets": "reveal"} for each in found.steps if each.old]
            await server.admin.read_many(config_plan.VERSION_PATH, revealed)
        forecast = await meetings.foresee(server, found, _build_set(found), loaded, terms or Terms())
        drift = await config_drift.find_drift(server, found, exports.Reach(folder))
        of_changes = [
            each for each in forecast.objections if each.code == "ends-change" and "kind" not in each.arguments
        ]
        drift = drift._replace(ended=[each.arguments["id"] for each in of_changes])
        if drift.is_doubtful and self._scope.get("accept_drift", "").strip() == drift.code:
            self._remote.accept(*(each.code for each in (*drift.objections, *of_changes)))
        reader = self._remote.reader
        shown = describe_plan(found, drift, [each.describe(reader) for each in opened], is_revealed=reveals)
        shown.meetings = [reword(each, reader) for each in forecast.meetings]

        errors = await _check_contents(found) if self._scope.get("check", True) else []
        has_failed = bool(errors)
        # The effects of open changes depend on the user, and a pipeline plans as another user than it applies.
        errors += self._list_errors(folder, found, drift, [] if terms is None else opened)
        warnings: list[Message] = [*self._list_warnings(folder, found)]
        warnings += _warn_of_server(server, found, forecast, opened)
        if drift.obstacle and drift.is_doubtful:
            warnings.append(f"cannot tell whether this plan undoes changes made on the server: {drift.obstacle}")
        shown.errors, shown.warnings = list(map(reader.render, errors)), list(map(reader.render, warnings))
        of_node = self._drop_known(forecast.objections, found, has_failed=has_failed)
        objections = (*drift.objections, *of_node, *self._list_objections(found))
        shown.objections = self._remote.select_unconfirmed(objections)
        return _Prepared(server, found, drift, opened, shown)

    def _drop_known(self, objections: list[Objection], found: Plan, *, has_failed: bool) -> list[Objection]:
        """Return the objections of the node, without the faults of exported files and those that are errors here."""
        copied = set(map("/".join, found.copied))
        inherited = [each for each in objections if each.code in _OF_CONTENTS and each.item in copied]
        rest = [each for each in objections if each not in inherited]
        self._remote.accept(*{each.code for each in inherited} - {each.code for each in rest})
        checked = {each.name for each in found.steps if has_failed and each.new and each.new.type != DEFAULT_TYPE}
        return [
            it for it in rest if not (it.code in _OF_CONTENTS and it.item in checked and "kind" not in it.arguments)
        ]

    def _check_group(self, found: Plan) -> None:
        if self._group and not (found.steps or found.unchanged or found.unmanaged or found.kept or found.blank):
            raise SettingsError(f"neither {self._root} nor its namespaces on the server have the group {self._group}")

    def _list_errors(
        self, folder: SeedFolder, found: Plan, drift: Drift, opened: list[OpenChange]
    ) -> Iterator[Message]:
        yield from (*config_plan.find_losses(found, folder), *found.values.errors)
        for each in opened:
            if each.effect == "blocking":
                remedy = action("changes undo" if each.is_rolling else "changes withdraw", each.id)
                yield t"{each.id} would move the server away from this folder: end it with {remedy}"
        for key, is_stored in found.blank.items():
            if is_stored:
                yield f"{folder.paths[key]} is blank, but the server has a content for it. {BLANK_REMEDY}"
        removed = [step.key for step in found.steps if step.new is None]
        yield from (t"{_PRUNE} is refused: {why}" for why in checkout.find_doubts(folder, removed))
        accepted = self._scope.get("accept_drift", "").strip()
        if drift.is_doubtful and self._stops_on_drift and accepted != drift.code:
            yield self._explain_stop(drift, accepted)

    def _explain_stop(self, drift: Drift, accepted: str) -> Message:
        why = t"{Parameter('stop_on_drift', True)}"
        if accepted:
            why = t"the code of {Parameter('accept_drift')} is for other changes"
        only = self._scope.get("namespace")
        namespace = None if only is None else namespace_of(only)
        export = action("config export", folder=str(self._root), prune=True, namespace=namespace)
        keep: Message = t"run {export} and commit the files concerned"
        if group := self._scope.get("group"):  # an export would also replace and delete the files of other groups
            keep = f"export into another folder, and commit its files of the group {group}"
        undo = t"apply with {Parameter('accept_drift', drift.code)}"
        if drift.ended and not drift.undone:
            keep = f"wait for its end and export it, or put it into the folder and end {' and '.join(drift.ended)}"
            return t"stopped ({why}). To keep the change by hand, {keep}. To give it up, {undo}"
        if drift.obstacle:
            return t"stopped ({why}): check the differences, then {undo}"
        return t"stopped ({why}). To keep the changes of the server, {keep}. To undo them, {undo}"

    def _list_objections(self, found: Plan) -> Iterator[Objection]:
        """Yield those that need the folder or the settings of the client, which the server does not know."""
        own = self._remote.namespace
        changed = {each.key[0] for each in found.steps} | {each.key[0] for each in found.values.steps}
        if self._scope.get("namespace") is None and own != DEFAULT_NAMESPACE and changed - {own}:
            text = f"this changes {', '.join(sorted(changed - {own}))}"
            text += f", because the default namespace does not limit a folder to {own}"
            yield Objection.of("unknown-namespace", text, t"{Parameter('namespace')} does")

    def _list_warnings(self, folder: SeedFolder, found: Plan) -> Iterator[Message]:
        for key, is_stored in found.blank.items():
            if not is_stored:
                yield f"{folder.paths[key]} is blank and is skipped. {BLANK_REMEDY}"
        yield from (f"{path} looks like a backup and is skipped. {STRAY_REMEDY}" for path in folder.stray)
        yield from (*_find_accidents(found), *config_plan.find_unmarked(found, folder), *found.values.warnings)
        kept = found.kept if self._prunes else {}
        yield from (t"{_PRUNE} keeps {'/'.join(key)}: {why}" for key, why in kept.items())
        for key in sorted(folder.items.keys() - folder.paths.keys() - kept.keys()):
            yield f"the metadata lists {'/'.join(key)}, but there is no such file"


async def _check_contents(found: Plan) -> list[Message]:
    """Return the errors of the checks. The last one says how to skip them."""
    errors = await config_plan.find_mistakes(found)
    skip = Parameter("check", False)
    remedy = t"the type text in .metadata.yml exempts one file from the syntax, and {skip} skips them all"
    last = t"{len(errors)} of the new contents failed the checks; {remedy}"
    return [*errors, last] if errors else []


def _warn_of_server(server: AnyServer, found: Plan, forecast: Forecast, opened: list[OpenChange]) -> Iterator[Message]:
    """Name the meetings that the list of open changes lacks, and say if the server cannot apply a plan as a whole."""
    listed = {each.id for each in opened} | {each.arguments.get("id") for each in forecast.objections}
    yield from list_conflicts(each for each in forecast.meetings if each.id not in listed)
    if forecast.refusal and not found.values.errors:  # those know the folder, and so the right remedy
        yield f"the server will refuse this apply: {forecast.refusal}"
    if not found.is_atomic:
        yield f"{_NOT_ATOMIC} ({server.kind})"


def _gives_new_content(found: Plan) -> bool:
    """Return whether a rollout has anything to release. ``users_count`` includes templates that the user cannot see."""
    refills = (old.users_count and old.text != new.text for _, old, new in found.values.steps if old and new)
    return any(step.new for step in found.steps) or any(refills)


async def _record(server: AnyServer, revisions: dict[Key, str]) -> None:
    """Record versions that the folder has. A failure only causes later warnings, so it stops no apply."""
    try:
        await config_drift.confirm(server, revisions)
    except (ServerRefused, OutcomeUnknown) as error:
        effect = "a later plan may take them for changes on the server"
        warn(f"cannot record the versions of this folder, so {effect}: {error}")


def _find_accidents(found: Plan) -> Iterator[Message]:
    for step in found.steps:
        contents = {each.content for each in (step.old and step.old.config, step.new) if each}
        if len(set(map(to_lf, contents))) < len(contents):
            auto = Parameter("line_ends", "auto")
            remedy = t"`* -text` in .gitattributes keeps them, and {auto} ignores them"
            yield t"{step.name} differs only in its line ends: {remedy}"
    if count := found.other_line_ends_count:
        exact = Parameter("line_ends", "exact")
        yield t"the line ends of {count} of the files are converted: {exact} keeps them"


def _build_set(found: Plan) -> dict[str, Any]:
    return {
        "publish": [describe_publication(each, found) for each in found.steps if each.new],
        "remove": [
            query_of(key) | {"revision": old.revision if old else ""} for key, old, new, _ in found.steps if not new
        ],
        "unchanged": [query_of(key) | {"revision": each.revision} for key, each in found.unchanged.items()],
        "counts": found.counts,
        "newNamespaces": found.new_namespaces,
    } | ({"values": [each.to_json() for each in found.values.steps]} if found.values.steps else {})


async def _apply_one_by_one(message: str, server: AnyServer, found: Plan) -> None:
    """Compare the server with the plan once more, then write until the first failure. Removals come last."""
    await _check_unchanged(server, found)
    for namespace in found.new_namespaces:
        await server.create_namespace(Namespace(namespace, namespace))
    steps = _order_steps(found)
    for number, step in enumerate(steps):
        try:
            await _write_step(message, server, step)
        except (NacosCoreError, configs.Changed) as error:
            for each in steps[:number]:
                warn(f"done: {each.action} {each.name}")
            text = t"stopped at {step.name}, after {number} of {len(steps)} changes: {error}"
            raise (OutcomeUnknown if isinstance(error, OutcomeUnknown) else ConfigRefused)(text) from None


async def _check_unchanged(server: AnyServer, found: Plan) -> None:
    """Raise ``ConfigRefused`` if a configuration is no longer as the plan has read it."""
    by_namespace = defaultdict[str, dict[Key, Current | None]](dict)
    for key, old in (found.unchanged | {step.key: step.old for step in found.steps}).items():
        by_namespace[key[0]][key] = old
    for namespace, read in sorted(by_namespace.items()):
        listed = await config_plan.list_keys(server, namespace) if found.recognized & read.keys() else {}
        now = await config_plan.read_configs(server, {key: "" for key in read if key not in found.recognized})
        for key, old in read.items():
            if key in found.recognized:
                has_changed = found.unchanged[key].md5 != listed.get(key)
            else:
                has_changed = (old and old.config) != (now[key].config if key in now else None)
            if has_changed:
                raise ConfigRefused(f"nothing was applied, because this has changed since it was read: {'/'.join(key)}")


def _order_steps(found: Plan) -> list[Step | ValueStep]:
    """Return all steps. A value must exist before its users, and can be removed only after them."""
    steps: list[Step | ValueStep] = [each for each in found.values.steps if each.new is not None]
    steps += sorted(found.steps, key=lambda step: step.new is None)
    return steps + [each for each in found.values.steps if each.new is None]


async def _write_step(message: str, server: AnyServer, step: Step | ValueStep) -> None:
    if isinstance(step, ValueStep):
        body = msgspec.json.encode({"values": [step.to_json()]})
        await server.admin.send_json(APPLY_PATH, {"changeMessage": message}, body)
    elif step.new is None:
        await configs.remove_config(server, step.key[0], step.key[1:])
    else:
        expected = (step.old and step.old.md5) or None
        await configs.publish(server, step.key[0], step.new, is_new=step.old is None, expected=expected)
