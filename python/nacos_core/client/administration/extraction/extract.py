"""Moves the secrets of configurations into values, while clients get the same bytes."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import Final, NamedTuple, Self

import anyio
import msgspec

from nacos_core.client import values
from nacos_core.client.administration.extraction.names import propose_name
from nacos_core.client.administration.extraction.places import RESPELLED, Place, Source
from nacos_core.client.administration.folders import plan as config_plan
from nacos_core.client.administration.folders.plan import APPLY_PATH, Current, query_of
from nacos_core.client.administration.folders.values import find_secret_texts
from nacos_core.client.administration.namespaces import explain_missing
from nacos_core.client.administration.notes import count_of, warn
from nacos_core.client.administration.remote import Remote, ask
from nacos_core.client.administration.terms import Change, Confirm
from nacos_core.client.answers import decode
from nacos_core.client.any_server.server import open_server, run_all
from nacos_core.client.errors import AccessDenied, NotFound
from nacos_core.client.http.api import AdminApi
from nacos_core.client.spelling import option
from nacos_core.common.names import Key
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX
from nacos_core.errors import ConfigRefused, OutcomeUnknown, SettingsError
from nacos_core.formats.content_types import format_of
from nacos_core.formats.masking.known_texts import find_known
from nacos_core.formats.masking.secret_values import find_secrets
from nacos_core.results.applies import ApplySummary
from nacos_core.results.values import ExtractedSecret, Extraction, NamedValue, SecretPlace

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
class _Plan:
    """The plan for a namespace."""

    listed: list[NamedValue]
    current: dict[Key, Current]
    proposals: list[Proposal] = field(default_factory=list)
    templates: dict[Key, str] = field(default_factory=dict)
    left: list[Place] = field(default_factory=list)
    skipped_count: int = 0


class Choice(NamedTuple):
    """The patterns that select and rename secrets."""

    only: Sequence[str]
    skip: Sequence[str]
    rename: list[tuple[str, tuple[str, str]]]
    """Each pattern with the namespace and the name of its reference."""

    @classmethod
    def of(cls, only: Sequence[str], skip: Sequence[str], rename: Mapping[str, str]) -> Self:
        """Read the arguments of ``values.extract``."""
        if isinstance(only, str) or isinstance(skip, str):  # the letter * would match everything
            raise SettingsError("only and skip must be lists of patterns")
        return cls(only, skip, [(old, new.rpartition("/")[::2]) for old, new in rename.items()])


async def extract(
    remote: Remote, choice: Choice, confirm: Confirm[Extraction] | None, *, is_dry_run: bool
) -> Change[Extraction]:
    """Make the plan, and apply it once it is confirmed."""
    await values.require_values(remote.admin)
    plan = await _make_plan(remote.admin, remote.namespace, choice)
    if not plan.current and (missing := await explain_missing(remote, remote.namespace)):
        raise NotFound(missing)
    if plan.left:
        remedy = f"remove their causes and run this again, or accept them with {option('--skip', 'skip')}"
        warn(f"{count_of(len(plan.left), 'secret')} cannot be moved: {remedy}")
    shown = _describe(plan)
    if (confirm and not await ask(confirm, shown)) or is_dry_run:
        return Change("", "checked", shown)
    if not plan.templates:
        return Change("", "unchanged", shown)
    applied = await _apply(remote, plan)
    shown.apply_id = applied.id
    return remote.conclude(shown, applied.change_id or f"apply-{applied.id}")


def _describe(plan: _Plan) -> Extraction:
    moved = [
        ExtractedSecret(
            each.name, each.is_new, [SecretPlace(*it.key, it.line, it.setting, it.note) for it in each.places]
        )
        for each in plan.proposals
    ]
    left = [SecretPlace(*each.key, each.line, each.setting, reason=each.obstacle) for each in plan.left]
    return Extraction(moved, left, plan.skipped_count)


async def _make_plan(admin: AdminApi, namespace: str, choice: Choice) -> _Plan:
    server = await open_server(admin)
    listed = await values.list_values(admin, namespace)
    current = await config_plan.read_configs(server, await config_plan.list_keys(server, namespace))
    plan = _Plan(listed, current)
    secrets = await _reveal_secrets(admin, namespace, listed)
    stored = {(it.namespace_id, it.name): (it.value, False) for it in listed if it.value is not None}
    stored |= {name: (text, True) for name, text in secrets.items()}
    stored |= {("", name): each for (owner, name), each in stored.items() if owner == namespace}
    sources = [Source(key, each.config, stored) for key, each in sorted(current.items())]
    for source in sources:
        source.find_secrets()
        await anyio.lowlevel.checkpoint()  # for Ctrl-C
    # A text with spaces is more likely a phrase that other contents have by chance.
    texts = {it.text for each in sources for it in each.places if len(it.text.split()) == 1} | set(secrets.values())
    released = await _find_releases(admin, namespace)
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
    existing = {text: ("" if it[0] == namespace else it[0], it[1]) for it, text in secrets.items()}
    taken = {each.name for each in listed if each.namespace_id == namespace}
    _choose(plan, choice, _propose(places, existing, taken), existing, taken)
    _build_templates(plan, sources)
    if (count := len(plan.templates) + sum(each.is_new for each in plan.proposals)) > CHANGES_COUNT_MAX:
        remedy = "extract in parts, with patterns such as 'GROUP/a*'"
        raise ConfigRefused(f"this needs {count} changes, and an apply can have {CHANGES_COUNT_MAX}: {remedy}")
    return plan


async def _reveal_secrets(admin: AdminApi, namespace: str, listed: list[NamedValue]) -> dict[tuple[str, str], str]:
    """Return the texts of the named secrets, own ones last. The audit log records this, so only if it can matter."""
    secrets = sorted((it for it in listed if it.is_secret), key=lambda it: it.namespace_id == namespace)
    if not secrets or not await find_secret_texts(admin, namespace):
        return {}

    async def reveal(value: NamedValue) -> str | None:
        with suppress(AccessDenied):
            return await values.reveal_value(admin, value.namespace_id, value.name) if value.may_use else None
        return None

    texts = await run_all(reveal, secrets)
    if count := texts.count(None):
        warn(f"{count_of(count, 'named secret')} cannot be reused without the rights 'r' and 'u'")
    return {(it.namespace_id, it.name): text for it, text in zip(secrets, texts, strict=True) if text is not None}


async def _find_releases(admin: AdminApi, namespace: str) -> dict[Key, bool]:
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
    plan: _Plan,
    choice: Choice,
    proposed: list[Proposal],
    existing: dict[str, tuple[str, str]],
    taken: set[str],
) -> None:
    """Add the proposals as the options change them, and the places that are left."""
    chosen: dict[tuple[str, str], Proposal] = {}
    unused = {*choice.only, *choice.skip, *(old for old, _ in choice.rename)}

    def matches(pattern: str, proposal: Proposal, place: Place) -> bool:
        names = (proposal.name, place.label, place.label.rpartition(":")[0])
        if is_match := any(fnmatchcase(each, pattern) for each in names):
            unused.discard(pattern)
        return is_match

    for proposal in proposed:
        for place in proposal.places:
            is_wanted = [it for it in choice.only if matches(it, proposal, place)] or not choice.only
            is_skipped = [it for it in choice.skip if matches(it, proposal, place)]
            renames = [(old, new) for old, new in choice.rename if matches(old, proposal, place)]
            if is_skipped or not is_wanted:
                plan.skipped_count += 1
                continue
            if place.is_doubtful and not any(old == place.label for old, _ in renames):
                rename = option("--rename GROUP/DATA_ID:LINE=%s", "rename={'GROUP/DATA_ID:LINE': '%s'}") % proposal.name
                remedy = place.obstacle or f"`{rename}` moves it"
                place.obstacle = f"it has the text of {proposal.name}, but a harmless key; {remedy}"
            if place.obstacle:
                plan.left.append(place)
                continue
            reference = renames[-1][1] if renames else proposal.reference
            is_new = existing.get(place.text) != reference
            target = chosen.setdefault(reference, Proposal(reference, is_new))
            if is_new and (reference[0] or reference[1] in taken):
                rename = option("--rename", "rename")
                raise SettingsError(f"{rename} cannot give {place.label} the name {target.name}, which is taken")
            if target.places and target.places[0].text != place.text:
                raise SettingsError(f"{target.places[0].label} and {place.label} differ: both cannot be {target.name}")
            target.places.append(place)
    # After a run, its options match nothing. Before it, a mistake in them must not move a secret that should stay.
    if (unused and chosen) or (unused.intersection(choice.only) and proposed):
        shown = option("--dry-run prints", "dry_run returns")
        raise SettingsError(f"{min(unused)} matches no secret: use a name or a place as {shown} it")
    plan.proposals = list(chosen.values())


def _build_templates(plan: _Plan, sources: list[Source]) -> None:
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


async def _apply(remote: Remote, plan: _Plan) -> ApplySummary:
    """Send one apply. The server refuses it if a configuration has changed since it was read."""
    admin, namespace = remote.admin, remote.namespace
    revisions = {(it.namespace_id, it.name, it.revision) for it in await values.list_values(admin, namespace)}
    for each in plan.listed:
        if (each.namespace_id, each.name, each.revision) not in revisions:
            raise ConfigRefused(f"nothing was applied, because the value {each.name} has changed since it was read")
    publish = [
        query_of(key) | {"revision": plan.current[key].revision, "content": content, "attributes": {"values": "true"}}
        for key, content in plan.templates.items()
    ]
    created = [
        {"namespaceId": namespace, "name": each.name, "revision": 0, "value": each.places[0].text, "secret": True}
        for each in plan.proposals
        if each.is_new
    ]
    query = {"changeMessage": remote.reason or "move secrets into values", "keepBase": "true"}
    try:
        applied = await admin.send_json(APPLY_PATH, query, msgspec.json.encode({"publish": publish, "values": created}))
    except OutcomeUnknown as error:
        raise OutcomeUnknown(f"{str(error).rstrip('.')}. All or nothing was applied: run this again") from None
    return decode(applied, ApplySummary)
