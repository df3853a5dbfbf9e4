"""``config plan``, ``apply``, ``applies`` and ``undo``: keep configurations in a folder (docs/reference/git.md)."""

import argparse
import sys
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

import msgspec

from nacos_core.client.any_server import configs
from nacos_core.client.any_server.model import Namespace
from nacos_core.client.any_server.server import Server, open_server
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.common.names import DEFAULT_NAMESPACE, Key, namespace_of
from nacos_core.common.printable import to_line
from nacos_core.common.rollout_defaults import NOTHING_TO_ROLL_OUT
from nacos_core.errors import ConfigRefused, NacosCoreError, OutcomeUnknown, SettingsError
from nacos_core.features.config.attributes import ATTRIBUTES
from nacos_core.features.config.rules import read_message
from nacos_core.seeds.folder import BLANK_REMEDY, SeedFolder
from nacos_core.tools.changes import following, steps
from nacos_core.tools.config import checkout, gray, open_changes
from nacos_core.tools.config import drift as config_drift
from nacos_core.tools.config import plan as config_plan
from nacos_core.tools.config.drift import Drift
from nacos_core.tools.config.gray import format_time
from nacos_core.tools.config.line_ends import to_lf
from nacos_core.tools.config.open_changes import OpenChange
from nacos_core.tools.config.plan import APPLY_PATH, Plan, Step, query_of
from nacos_core.tools.config.values import ValueStep
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.exit_codes import NOT_AS_PLANNED
from nacos_core.tools.shared.remote import DONE, REFUSED, administer, print_json, print_line, print_table

DIFFERENT: Final = NOT_AS_PLANNED
"""Exit code of ``plan --exit-code`` if there are differences."""

_SIGNS: Final = {"create": "+", "change": "~", "remove": "-"}
_SHOWN_CHARACTERS: Final = 200
_NOT_ATOMIC: Final = (
    "changes are made one by one, not all or nothing, and cannot be taken back as a whole: "
    "this server has no atomic apply"
)


class _Prepared(NamedTuple):
    """A plan with all that was found about it."""

    plan: Plan
    drift: Drift
    opened: list[OpenChange]
    is_valid: bool

    def with_effect(self, *effects: open_changes.Effect) -> list[OpenChange]:
        """Return some of the open changes."""
        return [each for each in self.opened if each.effect in effects]


async def plan(args: argparse.Namespace) -> int:
    """Print the differences between a folder and the server."""
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        prepared = await _prepare(args, await open_server(admin))
    if args.json:
        print_json(_describe(prepared, args))
    differs = prepared.plan.has_changes or prepared.with_effect("replaced", "blocking")
    return REFUSED if not prepared.is_valid else DIFFERENT if differs and args.exit_code else DONE


async def apply(args: argparse.Namespace) -> int:
    """Print the differences between a folder and the server, and make them."""
    args.message = read_message(args.message or args.review or "")
    if args.one_by_one and review_options.read_terms(args):
        raise SettingsError("a review or a time concerns the whole apply: omit --one-by-one")
    # Ending a change needs no review, so these requests must not carry its terms.
    direct = argparse.Namespace(**{name: each for name, each in vars(args).items() if name != "override"})
    async with administer(args, DEFAULT_NAMESPACE) as admin, administer(direct, DEFAULT_NAMESPACE) as ender:
        server = await open_server(admin)
        prepared = await _prepare(args, server)
        if not prepared.is_valid or not await _confirm(args, prepared.plan):
            remote.print_message("config apply", "nothing was applied")
            return REFUSED
        # Requests end afterwards where possible, so that a refused apply leaves them.
        first = [each for each in prepared.with_effect("replaced") if each.is_rolling or args.at]
        later = [each for each in prepared.with_effect("replaced") if each not in first]
        await open_changes.end(ender, first)
        try:
            made = await _make(args, server, prepared)
        except ServerRefused as error:
            await open_changes.end(ender, later if error.code == remote.SUBMITTED else [])
            raise
        await open_changes.end(ender, later)
        if args.json:
            print_json(_describe(prepared, args) | {"id": made.id, "changeId": made.change_id}, is_line=args.wait)
        elif made.text:
            print_line(made.text)
        if made.change_id and made.id is None and (args.wait or not args.json):
            return await following.follow(admin, args, made.change_id)
    return DONE


class _Made(NamedTuple):
    id: int | None = None
    """The number of an apply that has taken effect."""
    change_id: str | None = None
    text: str = ""


async def _make(args: argparse.Namespace, server: Server, prepared: _Prepared) -> _Made:
    """Apply a plan, or start its steps. A review or a time raises ``ServerRefused`` with the code ``SUBMITTED``."""
    found, drift = prepared.plan, prepared.drift
    is_recorded = not drift.obstacle and args.override is None  # an override is a change in an emergency
    if is_recorded:
        await _record(server, drift.unconfirmed)
    query = {"folder": "true"} if is_recorded else {}
    if repeated := prepared.with_effect("repeated"):
        return _Made(change_id=repeated[0].resume())
    if not found.has_changes:
        return _Made()
    if args.steps:
        try:
            return _Made(change_id=await steps.start(server.admin, args, _build_set(found), **query))
        except ServerRefused as error:
            if NOTHING_TO_ROLL_OUT not in str(error):
                raise
            remote.print_message("config apply", "no client gets a new content, so this apply takes no steps")
    if args.one_by_one or not found.is_atomic:
        await _apply_one_by_one(args, server, found)
        if is_recorded:
            _, after = await _make_plan(args, server)
            await _record(server, config_drift.list_removed(found) | config_drift.list_agreed(after))
        return _Made(text="Applied one by one.")
    query |= {"changeMessage": args.message} if args.message else {}
    try:
        applied = await server.admin.send_json(APPLY_PATH, query, msgspec.json.encode(_build_set(found)))
    except OutcomeUnknown as error:
        remedy = "All or nothing was applied: `nacos-core changes` shows which, and it is safe to apply again"
        raise OutcomeUnknown(f"{str(error).rstrip('.')}. {remedy}") from None
    id, change_id = applied["id"], applied.get("changeId")
    return _Made(id, change_id, following.describe_applied(id, change_id))


async def _record(server: Server, revisions: dict[Key, str]) -> None:
    """Record versions that the folder has. A failure only causes later warnings, so it stops no apply."""
    try:
        await config_drift.confirm(server, revisions)
    except (ServerRefused, OutcomeUnknown) as error:
        effect = "a later plan may take them for changes on the server"
        remote.print_message("config apply", f"cannot record the versions of this folder, so {effect}: {error}")


async def _make_plan(args: argparse.Namespace, server: Server) -> tuple[SeedFolder, Plan]:
    checkout.check_root(args.folder)
    folder = config_plan.read_folder(args.folder)
    namespaces = config_plan.list_namespaces(folder)
    if args.namespace is not None:
        if namespace_of(args.namespace) not in namespaces:
            raise SettingsError(f"{args.folder} has no namespace {args.namespace}, only: {', '.join(namespaces)}")
        namespaces = [namespace_of(args.namespace)]
    elif not namespaces:
        raise SettingsError(f"{args.folder} has no configurations: create configs/ or namespaces/ID/configs/ in it")
    return folder, await config_plan.make_plan(
        server, folder, namespaces, args.group, prunes=args.prune, line_ends=args.line_ends
    )


async def _prepare(args: argparse.Namespace, server: Server) -> _Prepared:
    """Make the plan and print it with its mistakes."""
    name = f"config {args.command}"
    opened = await open_changes.load(server, name)
    folder, found = await _make_plan(args, server)
    opened = open_changes.compare(opened, found, folder, args)
    if args.group and not (found.steps or found.unchanged or found.unmanaged or found.kept or found.blank):
        raise SettingsError(f"neither {args.folder} nor its namespaces on the server have the group {args.group}")
    if args.reveal and found.is_atomic:  # for the audit log
        shown = [query_of(each.key) | {"secrets": "reveal"} for each in found.steps if each.old]
        await server.admin.read_many(config_plan.VERSION_PATH, shown)
    if not args.json:
        _print_plan(found, args)
        for each in opened:
            print_line(f"! {each.explain()}")
    errors, warnings = ([], []) if args.no_check else await config_plan.find_mistakes(found)
    if errors:
        errors.append(f"{len(errors)} of the new contents failed the checks; --no-check skips them")
    errors += (*config_plan.find_losses(found, folder), *found.values.errors)
    for each in opened:
        if each.effect == "blocking" and args.command == "apply":
            remedy = f"nacos-core changes {'undo' if each.is_rolling else 'withdraw'} {each.id}"
            errors.append(f"{each.id} would move the server away from this folder: end it with `{remedy}`")
    usual = remote.default_namespace()
    if args.namespace is None and usual != DEFAULT_NAMESPACE and any(it.key[0] != usual for it in found.steps):
        warnings.append(f"NACOS_CORE_NAMESPACE does not limit a folder to {usual}: --namespace does")
    for key, is_stored in found.blank.items():
        if is_stored:
            errors.append(f"{folder.paths[key]} is blank, but the server has a content for it. {BLANK_REMEDY}")
        else:
            warnings.append(f"{folder.paths[key]} is blank and is skipped. {BLANK_REMEDY}")
    removed = [each.key for each in found.steps if each.new is None]
    errors += (f"--prune is refused: {why}" for why in checkout.find_doubts(folder, removed))
    warnings += (*_find_accidents(found), *config_plan.find_unmarked(found, folder), *found.values.warnings)
    warnings += [f"--prune keeps {'/'.join(key)}: {why}" for key, why in found.kept.items() if args.prune]
    unused = sorted(folder.items.keys() - folder.paths.keys() - (found.kept.keys() if args.prune else set()))
    warnings += [f"the metadata lists {'/'.join(key)}, but there is no such file" for key in unused]
    if found.steps and server.is_own:
        warnings += await _find_releases(server, found, {key for it in opened if it.is_rolling for key in it.versions})
    if not found.is_atomic:
        warnings.append(f"{_NOT_ATOMIC} ({server.kind}{' 0.1.0' if server.is_own else ''})")
    drift = await config_drift.find_drift(server, found, is_author=args.command == "apply")
    warnings += drift.list_warnings()
    accepted = args.accept_drift.strip()
    if drift.is_doubtful and (args.stop_on_drift or accepted) and accepted != drift.code:
        errors.append(_explain_stop(drift, args))
    for text in (*warnings, *errors):
        remote.print_message(name, text)
    return _Prepared(found, drift, opened, not errors)


def _explain_stop(drift: Drift, args: argparse.Namespace) -> str:
    why = "the code of --accept-drift is for other changes" if args.accept_drift.strip() else "--stop-on-drift"
    keep = f"run `nacos-core config export --folder {args.folder} --prune` and commit the files concerned"
    undo = f"apply with --accept-drift {drift.code}"
    if drift.obstacle:
        return f"stopped ({why}): check the differences, then {undo}"
    return f"stopped ({why}). To keep the changes of the server, {keep}. To undo them, {undo}"


def _find_accidents(found: Plan) -> Iterator[str]:
    for step in found.steps:
        if step.old is None and step.name.endswith((".orig", ".rej", ".bak")):
            yield f"{step.name} looks like a backup of an editor or of Git"
        contents = {each.content for each in (step.old and step.old.config, step.new) if each}
        if len(set(map(to_lf, contents))) < len(contents):
            remedy = "`* -text` in .gitattributes keeps them, and `--line-ends auto` ignores them"
            yield f"{step.name} differs only in its line ends: {remedy}"
    if count := found.other_line_ends_count:
        yield f"the line ends of {count} of the files are converted: `--line-ends exact` keeps them"


async def _find_releases(server: Server, found: Plan, rolled: set[Key]) -> list[str]:
    with suppress(ServerRefused):
        releases = await server.admin.request("GET", "/nacos/v3/console/cs/config/gray/all", {"namespaceId": "*"})
        keys = {(each["namespaceId"], each["groupName"], each["dataId"]) for each in releases} - rolled
        return [
            f"{each.name} has a gray release, "
            + ("which ends with the removal" if each.new is None else "whose clients keep its content")
            for each in found.steps
            if each.key in keys
        ]
    return []


def _print_plan(found: Plan, args: argparse.Namespace) -> None:
    for namespace in found.new_namespaces:
        print_line(f"+ create namespace {namespace}")
    for change in found.values.steps:
        print_line(f"{_SIGNS[change.action]} {change.action} value {change.name}")
        _print_fields(change.compare(is_revealed=args.reveal))
        for user in found.values.users[change.key]:
            print_line(f"  fills in {user.name}")
        print_line("")
    for step in found.steps:
        print_line(f"{_SIGNS[step.action]} {step.action} {step.name}")
        _print_fields(step.compare_attributes())
        lines = step.compare_contents(is_revealed=args.reveal).split("\n")[2:-1]
        remote.write("".join("\t".join(map(to_line, line.split("\t"))) + "\n" for line in (*lines, "")))
    if found.has_changes:
        print_line(f"{_count_steps(found.steps)}, {len(found.unchanged)} unchanged.")
    else:
        print_line(f"No differences, {len(found.unchanged)} unchanged.")
    if found.values.steps:
        print_line(f"Values: {_count_steps(found.values.steps)}.")
    if count := len(found.unmanaged) + len(found.values.unmanaged):
        print_line(f"{count} only on the server: --prune lists and removes them.")


def _count_steps(planned: Sequence[Step | ValueStep]) -> str:
    counts = Counter(step.action for step in planned)
    return ", ".join(f"{counts[each]} to {each}" for each in _SIGNS)


def _print_fields(fields: Mapping[str, tuple[str | None, str | None]]) -> None:
    for name, pair in fields.items():
        texts = (each for each in pair if each is not None)
        shown = (each if len(each) <= _SHOWN_CHARACTERS else f"{each[:_SHOWN_CHARACTERS]}..." for each in texts)
        print_line(f"  {name}: {' -> '.join(map(repr, shown))}")


def _describe(prepared: _Prepared, args: argparse.Namespace) -> dict[str, Any]:
    found = prepared.plan

    def describe(step: Step) -> dict[str, Any]:
        attributes = {name: {"old": old, "new": new} for name, (old, new) in step.compare_attributes().items()}
        difference = step.compare_contents(is_revealed=args.reveal)
        return {"action": step.action, **query_of(step.key), "attributes": attributes, "diff": difference}

    def describe_value(step: ValueStep) -> dict[str, Any]:
        fields = {name: {"old": old, "new": new} for name, (old, new) in step.compare(is_revealed=args.reveal).items()}
        users = msgspec.to_builtins(found.values.users[step.key])
        return {"action": step.action, **_name_value(step.key), "attributes": fields, "users": users}

    return {
        "changes": [describe(each) for each in found.steps],
        "values": [describe_value(each) for each in found.values.steps],
        "missingSecrets": [_name_value(key) for key in found.values.missing_secrets],
        "newNamespaces": found.new_namespaces,
        "unchangedCount": len(found.unchanged),
        "onlyOnServer": [query_of(key) for key in sorted((*found.unmanaged, *found.kept))],
        "valuesOnlyOnServer": [_name_value(key) for key in found.values.unmanaged],
        "drift": prepared.drift.to_json(),
        "openChanges": [each.change | {"effect": each.effect} for each in prepared.opened],
        "isAtomic": found.is_atomic and not getattr(args, "one_by_one", False),
    }


def _name_value(key: tuple[str, str]) -> dict[str, str]:
    return {"namespaceId": key[0], "name": key[1]}


async def _confirm(args: argparse.Namespace, found: Plan) -> bool:
    count = sum(step.new is None for step in found.steps) + sum(step.new is None for step in found.values.steps)
    if args.yes or not count:
        return True
    if sys.stdin is None or not sys.stdin.isatty():
        remote.print_message("config apply", f"--prune would remove {count}, and no terminal can confirm it: add --yes")
        return False
    return await remote.confirm(f"Remove {count} from the server?")


def _build_set(found: Plan) -> dict[str, Any]:
    publish, remove = [], []
    for key, old, new, _ in found.steps:
        read = query_of(key) | {"revision": old.revision if old else ""}
        if new is None:
            remove.append(read)
            continue
        attributes = {each.name: getattr(new, field) for field, each in ATTRIBUTES.items()}
        if not found.has_values:  # the server refuses unknown names
            del attributes["values"]
        version = {"content": new.content, "type": new.type, "encryptedDataKey": new.encrypted_data_key}
        publish.append({**read, **version, "attributes": attributes})
    return {
        "publish": publish,
        "remove": remove,
        "unchanged": [query_of(key) | {"revision": each.revision} for key, each in found.unchanged.items()],
        "counts": found.counts,
        "newNamespaces": found.new_namespaces,
    } | ({"values": [each.to_json() for each in found.values.steps]} if found.values.steps else {})


async def _apply_one_by_one(args: argparse.Namespace, server: Server, found: Plan) -> None:
    """Compare the server with the plan once more, then write until the first failure. Removals come last."""
    read = found.unchanged | {step.key: step.old for step in found.steps}
    for namespace in sorted({key[0] for key in read}):
        now = await config_plan.read_configs(server, {key: "" for key in read if key[0] == namespace})
        for key, old in read.items():
            if key[0] == namespace and (old and old.config) != (now[key].config if key in now else None):
                raise ConfigRefused(f"nothing was applied, because this has changed since it was read: {'/'.join(key)}")
    for namespace in found.new_namespaces:
        await server.create_namespace(Namespace(namespace, namespace))
    # A value must exist before its users, and can be removed only after them.
    steps: list[Step | ValueStep] = [each for each in found.values.steps if each.new is not None]
    steps += sorted(found.steps, key=lambda step: step.new is None)
    steps += [each for each in found.values.steps if each.new is None]
    for number, step in enumerate(steps):
        try:
            await _write_step(args, server, step)
        except (NacosCoreError, configs.Changed) as error:
            for each in steps[:number]:
                remote.print_message("config apply", f"done: {each.action} {each.name}")
            text = f"stopped at {step.name}, after {number} of {len(steps)} changes: {error}"
            raise (OutcomeUnknown if isinstance(error, OutcomeUnknown) else ConfigRefused)(text) from None


async def _write_step(args: argparse.Namespace, server: Server, step: Step | ValueStep) -> None:
    if isinstance(step, ValueStep):
        body = msgspec.json.encode({"values": [step.to_json()]})
        await server.admin.send_json(APPLY_PATH, {"changeMessage": args.message}, body)
    elif step.new is None:
        await configs.remove_config(server, step.key[0], step.key[1:])
    else:
        expected = (step.old and step.old.md5) or None
        await configs.publish(server, step.key[0], step.new, is_new=step.old is None, expected=expected)


async def list_applies(args: argparse.Namespace) -> int:
    """Print the latest applies, or the changes of one."""
    if args.apply is not None:
        found = await _request(args, "GET", APPLY_PATH, {"id": args.apply})
        found["changes"] = [each for each in found["changes"] if _is_named(args, each)]
        actions = {"I": "created", "U": "changed", "D": "removed"}
        rows: list[tuple[str, ...]] = [
            (actions[each["operation"]], each["namespaceId"], each["groupName"], each["dataId"], str(each["eventId"]))
            for each in found["changes"]
        ]
        found["values"] = [each for each in found.get("values", []) if _is_named(args, each)]
        rows += [(f"{actions[it['operation']]} value", it["namespaceId"], "", it["name"], "") for it in found["values"]]
        print_json(found) if args.json else print_table(("WHAT", "NAMESPACE", "GROUP", "DATA ID", "EVENT"), rows)
        return DONE
    found = await _request(args, "GET", f"{APPLY_PATH}/list", {"namespaceId": args.namespace, "groupName": args.group})
    rows = [
        (
            str(each["id"]),
            format_time(each["time"]),
            each["user"] or "",
            ",".join(each["namespaces"]),
            _count(each) + (f" (taken back by {each['undoneBy']})" if each["undoneBy"] else ""),
            " ".join(each["message"].split()),
        )
        for each in found
    ]
    print_json(found) if args.json else print_table(("APPLY", "WHEN", "WHO", "NAMESPACES", "WHAT", "WHY"), rows)
    return DONE


async def undo(args: argparse.Namespace) -> int:
    """Take an apply back."""
    found = await _request(args, "GET", APPLY_PATH, {"id": args.apply})
    changes = found["changes"]
    for each in (*changes, *found.get("values", [])):
        if not _is_named(args, each):
            name = (
                "the value {namespaceId}/{name}" if "name" in each else "{namespaceId}/{groupName}/{dataId}"
            ).format(**each)
            raise ConfigRefused(f"apply {args.apply} also changed {name}, and is only taken back as a whole")
    done = await _request(args, "POST", f"{APPLY_PATH}/undo", {"id": args.apply, "changeMessage": args.message})
    print_json(done) if args.json else print_line(
        f"Took back apply {args.apply} as apply {done['id']}: {_count(done)}."
    )
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        keys = {(each["namespaceId"], each["groupName"], each["dataId"]) for each in changes}
        await gray.warn_of_changed(admin, keys, "config undo")
        names = [(each["namespaceId"], each["name"]) for each in found.get("values", [])]
        await gray.warn_of_values(admin, names, "config undo")
    return DONE


def _is_named(args: argparse.Namespace, change: dict[str, Any]) -> bool:
    return args.namespace in (None, change["namespaceId"]) and args.group in (None, change.get("groupName"))


def _count(summary: dict[str, Any]) -> str:
    counts = {each: summary[f"{each}Count"] for each in ("created", "changed", "removed")}
    values_count = summary.get("valuesCount", 0)
    texts = [f"{count} {name}" for name, count in counts.items() if any(counts.values()) or not values_count]
    return ", ".join(texts + [f"{values_count} value{'s' if values_count > 1 else ''}"] * bool(values_count))


async def _request(args: argparse.Namespace, method: str, path: str, parameters: dict[str, str]) -> Any:
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        try:
            return await admin.request(method, path, {name: value for name, value in parameters.items() if value})
        except NotFound as error:
            if error.code != 404:
                raise
            raise NotFound("this server records no applies: it is Nacos, or an older version", 404) from None


HANDLERS: Final = {"plan": plan, "apply": apply, "applies": list_applies, "undo": undo}
