"""``value extract``: move the secrets of configurations into values, while clients get the same bytes."""

import argparse
import sys
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import Any, Final

import anyio
import msgspec

from nacos_core.client import values
from nacos_core.client.admin import Admin
from nacos_core.client.any_server.server import open_server, run_all
from nacos_core.client.errors import AccessDenied, ServerRefused
from nacos_core.common.content_types import format_of
from nacos_core.common.names import Key
from nacos_core.errors import ConfigRefused, OutcomeUnknown, SettingsError
from nacos_core.features.config.change_sets import CHANGES_COUNT_MAX
from nacos_core.features.config.known_texts import find_known
from nacos_core.features.config.secret_values import find_secrets
from nacos_core.tools.changes.following import describe_applied
from nacos_core.tools.config import plan as config_plan
from nacos_core.tools.config.plan import APPLY_PATH, Current, query_of
from nacos_core.tools.config.values import find_secret_texts
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.exit_codes import NOT_AS_PLANNED
from nacos_core.tools.shared.remote import DONE, REFUSED, print_json, print_line
from nacos_core.tools.value.names import propose_name
from nacos_core.tools.value.places import RESPELLED, Place, Source

INCOMPLETE: Final = NOT_AS_PLANNED
"""Exit code if secrets remain that no option has skipped."""

_NAME: Final = "value extract"
_GRAY_PATH: Final = "/nacos/v3/console/cs/config/gray"
_HAS_RELEASE: Final = "it has a gray release, which would keep its own secrets: promote or stop that first"
_IS_OF_REGISTRY: Final = "the AI registry writes this configuration, so it cannot be a template"


@dataclass(slots=True)
class Proposal:
    """A secret with the places that will refer to it."""

    reference: tuple[str, str]
    """The namespace, which is empty for the own one, and the name."""
    is_new: bool
    places: list[Place] = field(default_factory=list)

    @property
    def name(self) -> str:
        """As a template has it."""
        return "/".join(filter(None, self.reference))


@dataclass(slots=True)
class Extraction:
    """The plan for a namespace."""

    listed: list[values.Value]
    current: dict[Key, Current]
    proposals: list[Proposal] = field(default_factory=list)
    templates: dict[Key, str] = field(default_factory=dict)
    left: list[Place] = field(default_factory=list)
    skipped_count: int = 0


async def extract(admin: Admin, args: argparse.Namespace) -> int:
    """Print the plan, and apply it once it is confirmed."""
    await values.require_values(admin)
    plan = await _make_plan(admin, args)
    if not plan.current and (missing := await remote.find_missing_namespace(args)):
        raise ServerRefused(missing)
    if not args.json:
        _print_plan(plan)
    result: dict[str, object] = {"applyId": None, "request": None}
    code = INCOMPLETE if plan.left else DONE
    if plan.templates and not args.dry_run:
        if await _confirm(args):
            result |= await _apply(admin, args, plan)
        else:
            remote.print_message(_NAME, "nothing was changed: --yes applies this plan")
            code = REFUSED
    if args.json:
        print_json(_describe(plan) | result)
    if plan.left:
        remedy = "remove their causes and run this again, or accept them with --skip"
        remote.print_message(_NAME, f"{_count(len(plan.left), 'secret')} cannot be moved: {remedy}")
    return code


async def _make_plan(admin: Admin, args: argparse.Namespace) -> Extraction:
    server = await open_server(admin)
    listed = await values.list_values(admin, args.namespace)
    current = await config_plan.read_configs(server, await config_plan.list_keys(server, args.namespace))
    plan = Extraction(listed, current)
    secrets = await _reveal_secrets(admin, args.namespace, listed)
    stored = {(it.namespace_id, it.name): (it.value, False) for it in listed if it.value is not None}
    stored |= {name: (text, True) for name, text in secrets.items()}
    stored |= {("", name): each for (namespace, name), each in stored.items() if namespace == args.namespace}
    sources = [Source(key, each.config, stored) for key, each in sorted(current.items())]
    for source in sources:
        source.find_secrets()
        await anyio.lowlevel.checkpoint()  # for Ctrl-C
    # A text with spaces is more likely a phrase that other contents have by chance.
    texts = {it.text for each in sources for it in each.places if len(it.text.split()) == 1} | set(secrets.values())
    released = await _find_releases(admin, args.namespace)
    for source in sources:
        source.find_copies(texts)
        if source.key in released:
            source.obstacle = _HAS_RELEASE
        elif source.key[1] in config_plan.REGISTRY_GROUPS:
            source.obstacle = _IS_OF_REGISTRY
        source.try_places()
        await anyio.lowlevel.checkpoint()
    places = [place for each in sources for place in each.places]
    keys = {each.key for each in places}
    places += [Place(it, 0, 0, 1, "", obstacle=_HAS_RELEASE) for it, has in released.items() if has and it not in keys]
    for place in places:  # names are public
        place.setting = "" if find_known(place.setting, texts) else place.setting
    existing = {text: ("" if it[0] == args.namespace else it[0], it[1]) for it, text in secrets.items()}
    taken = {each.name for each in listed if each.namespace_id == args.namespace}
    _choose(plan, args, _propose(places, existing, taken), existing, taken)
    _build_templates(plan, sources)
    if (count := len(plan.templates) + sum(each.is_new for each in plan.proposals)) > CHANGES_COUNT_MAX:
        remedy = "extract in parts, with patterns such as 'GROUP/a*'"
        raise ConfigRefused(f"this needs {count} changes, and an apply can have {CHANGES_COUNT_MAX}: {remedy}")
    return plan


async def _reveal_secrets(admin: Admin, namespace: str, listed: list[values.Value]) -> dict[tuple[str, str], str]:
    """Return the texts of the named secrets, own ones last. The audit log records this, so only if it can matter."""
    secrets = sorted((it for it in listed if it.is_secret), key=lambda it: it.namespace_id == namespace)
    if not secrets or not await find_secret_texts(admin, namespace):
        return {}

    async def reveal(value: values.Value) -> str | None:
        with suppress(AccessDenied):
            return await values.reveal_value(admin, value.namespace_id, value.name) if value.may_use else None
        return None

    texts = await run_all(reveal, secrets)
    if count := texts.count(None):
        remote.print_message(_NAME, f"{_count(count, 'named secret')} cannot be reused without the rights 'r' and 'u'")
    return {(it.namespace_id, it.name): text for it, text in zip(secrets, texts, strict=True) if text is not None}


async def _find_releases(admin: Admin, namespace: str) -> dict[Key, bool]:
    """Return the configurations with gray releases, and whether one of those has a secret."""

    async def has_secret(key: Key) -> bool:
        versions = [each["version"] for each in await admin.request("GET", f"{_GRAY_PATH}/versions", query_of(key))]
        return any(find_secrets(each["content"], format_of(key[2], each["type"])) for each in versions)

    releases = await admin.request("GET", f"{_GRAY_PATH}/all", {"namespaceId": namespace})
    keys = sorted({(namespace, each["groupName"], each["dataId"]) for each in releases})
    return dict(zip(keys, await run_all(has_secret, keys), strict=True))


def _propose(places: list[Place], existing: dict[str, tuple[str, str]], taken: set[str]) -> list[Proposal]:
    """Merge the places of equal texts. The names do not depend on options, so those can refer to an earlier plan."""
    by_text = defaultdict[str, list[Place]](list)
    for place in places:
        by_text[place.text].append(place)
    proposals, names = [], set(taken)
    # Frequent secrets get the names without numbers.
    for text, group in sorted(by_text.items(), key=lambda item: -sum(not each.obstacle for each in item[1])):
        votes = dict.fromkeys((each.key, each.setting) for each in group if not each.is_doubtful)
        settings = [setting for _, setting in votes]  # one long configuration must not decide the name
        reference = existing.get(text) or ("", propose_name(settings, names))
        names.add(reference[1])
        proposals.append(Proposal(reference, text not in existing, group))
    return proposals


def _choose(
    plan: Extraction,
    args: argparse.Namespace,
    proposed: list[Proposal],
    existing: dict[str, tuple[str, str]],
    taken: set[str],
) -> None:
    """Add the proposals as the options change them, and the places that are left."""
    chosen: dict[tuple[str, str], Proposal] = {}
    unused = {*args.only, *args.skip, *(old for old, _ in args.rename)}

    def matches(pattern: str, proposal: Proposal, place: Place) -> bool:
        names = (proposal.name, place.label, place.label.rpartition(":")[0])
        if is_match := any(fnmatchcase(each, pattern) for each in names):
            unused.discard(pattern)
        return is_match

    for proposal in proposed:
        for place in proposal.places:
            is_wanted = [it for it in args.only if matches(it, proposal, place)] or not args.only
            is_skipped = [it for it in args.skip if matches(it, proposal, place)]
            renames = [(old, new) for old, new in args.rename if matches(old, proposal, place)]
            if is_skipped or not is_wanted:
                plan.skipped_count += 1
                continue
            if place.is_doubtful and not any(old == place.label for old, _ in renames):
                remedy = place.obstacle or f"`--rename GROUP/DATA_ID:LINE={proposal.name}` moves it"
                place.obstacle = f"it has the text of {proposal.name}, but a harmless key; {remedy}"
            if place.obstacle:
                plan.left.append(place)
                continue
            reference = renames[-1][1] if renames else proposal.reference
            is_new = existing.get(place.text) != reference
            target = chosen.setdefault(reference, Proposal(reference, is_new))
            if is_new and (reference[0] or reference[1] in taken):
                raise SettingsError(f"--rename cannot give {place.label} the name {target.name}, which is taken")
            if target.places and target.places[0].text != place.text:
                raise SettingsError(f"{target.places[0].label} and {place.label} differ: both cannot be {target.name}")
            target.places.append(place)
    # After a run, its options match nothing. Before it, a mistake in them must not move a secret that should stay.
    if (unused and chosen) or (unused.intersection(args.only) and proposed):
        raise SettingsError(f"{min(unused)} matches no secret: use a name or a place as --dry-run prints it")
    plan.proposals = list(chosen.values())


def _build_templates(plan: Extraction, sources: list[Source]) -> None:
    """Add the templates. Each is filled in once more, with all its references and their final names."""
    references = defaultdict[Key, list[tuple[Place, tuple[str, str]]]](list)
    for proposal in plan.proposals:
        for place in proposal.places:
            references[place.key].append((place, proposal.reference))
    for source in (each for each in sources if each.key in references):
        if (template := source.build_template(references[source.key])) is not None:
            plan.templates[source.key] = template
            continue
        for place, _ in references[source.key]:
            place.obstacle = RESPELLED
            plan.left.append(place)
    for proposal in plan.proposals:
        proposal.places = [each for each in proposal.places if not each.obstacle]
    plan.proposals = [each for each in plan.proposals if each.places]
    plan.left.sort(key=lambda each: (each.key, each.start))


def _print_plan(plan: Extraction) -> None:
    for line in _write_plan(plan):
        print_line(line)


def _write_plan(plan: Extraction) -> Iterator[str]:
    for proposal in plan.proposals:
        yield f"+ create secret {proposal.name}" if proposal.is_new else f"= use secret {proposal.name}"
        for it in proposal.places:
            yield f"  {it.label}  {it.setting}".rstrip() + (it.note and f" ({it.note})")
    by_obstacle = defaultdict[str, list[Place]](list)
    for place in plan.left:
        by_obstacle[place.obstacle].append(place)
    for obstacle, places in by_obstacle.items():
        yield f"! {obstacle}"
        yield from (f"  {it.label}  {it.setting}".rstrip() for it in places)
    moved = _count(sum(len(each.places) for each in plan.proposals), "secret")
    into = f" from {_count(len(plan.templates), 'configuration')} into {_count(len(plan.proposals), 'value')}"
    yield f"{moved} to move{into if plan.templates else ''}, {len(plan.left)} left, {plan.skipped_count} skipped."


def _count(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"


def _describe(plan: Extraction) -> dict[str, Any]:
    def describe(place: Place) -> dict[str, Any]:
        return {**query_of(place.key), "line": place.line, "setting": place.setting}

    return {
        "values": [
            {
                "name": each.name,
                "isNew": each.is_new,
                "places": [describe(it) | {"note": it.note} for it in each.places],
            }
            for each in plan.proposals
        ],
        "left": [describe(each) | {"reason": each.obstacle} for each in plan.left],
        "skippedCount": plan.skipped_count,
    }


async def _confirm(args: argparse.Namespace) -> bool:
    if args.yes:
        return True
    if args.json or sys.stdin is None or not sys.stdin.isatty():
        return False
    return await remote.confirm("Apply this plan? --rename and --skip change it.")


async def _apply(admin: Admin, args: argparse.Namespace, plan: Extraction) -> dict[str, object]:
    """Send one apply. The server refuses it if a configuration has changed since it was read."""
    revisions = {(it.namespace_id, it.name, it.revision) for it in await values.list_values(admin, args.namespace)}
    for each in plan.listed:
        if (each.namespace_id, each.name, each.revision) not in revisions:
            raise ConfigRefused(f"nothing was applied, because the value {each.name} has changed since it was read")
    publish = [
        query_of(key) | {"revision": plan.current[key].revision, "content": content, "attributes": {"values": "true"}}
        for key, content in plan.templates.items()
    ]
    created = [
        {"namespaceId": args.namespace, "name": each.name, "revision": 0, "value": each.places[0].text, "secret": True}
        for each in plan.proposals
        if each.is_new
    ]
    query = {"changeMessage": args.message or args.review or args.override or "move secrets into values"}
    try:
        applied = await admin.send_json(APPLY_PATH, query, msgspec.json.encode({"publish": publish, "values": created}))
    except OutcomeUnknown as error:
        raise OutcomeUnknown(f"{str(error).rstrip('.')}. All or nothing was applied: run this again") from None
    except ServerRefused as error:
        if error.code != remote.SUBMITTED:
            raise
        if not args.json:
            print_line(str(error))
        return {"request": error.data}
    if not args.json:
        print_line(describe_applied(applied["id"], applied.get("changeId")))
        print_line("The history and earlier exports still have these secrets: change them with `nacos-core value set`.")
    return {"applyId": applied["id"], "changeId": applied.get("changeId")}
