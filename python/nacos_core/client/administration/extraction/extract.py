"""Moves the secrets of configurations into values, while clients get the same bytes."""

from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

import anyio
import msgspec

from nacos_core.client import values
from nacos_core.client.administration.extraction.places import RESPELLED, Place, Source, Texts
from nacos_core.client.administration.extraction.proposals import Choice, Proposal, Reference, select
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
from nacos_core.common.names import Key
from nacos_core.common.wording import Parameter, Reader
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX
from nacos_core.errors import ConfigRefused, OutcomeUnknown
from nacos_core.formats.content_types import format_of
from nacos_core.formats.masking.known_texts import find_known
from nacos_core.formats.masking.secret_values import find_secrets
from nacos_core.results.applies import ApplySummary
from nacos_core.results.values import ExtractedSecret, Extraction, NamedValue, SecretPlace

_GRAY_PATH: Final = "/nacos/v3/console/cs/config/gray"
_HAS_RELEASE: Final = "it has a gray release, which would keep its own secrets: promote or stop that first"
_IS_OF_REGISTRY: Final = "the AI registry writes this configuration, so it cannot be a template"


@dataclass(slots=True)
class _Plan:
    """The plan for a namespace."""

    listed: list[NamedValue]
    current: dict[Key, Current]
    proposals: list[Proposal] = field(default_factory=list)
    templates: dict[Key, str] = field(default_factory=dict)
    left: list[Place] = field(default_factory=list)
    skipped_count: int = 0


async def extract(
    remote: Remote, choice: Choice, confirm: Confirm[Extraction] | None, *, is_dry_run: bool
) -> Change[Extraction]:
    """Make the plan, and apply it once it is confirmed."""
    await values.require_values(remote.admin)
    plan = await _make_plan(remote.admin, remote.namespace, choice)
    if not plan.current and (missing := await explain_missing(remote, remote.namespace)):
        raise NotFound(missing)
    if plan.left:
        remedy = t"remove their causes and run this again, or accept them with {Parameter('skip')}"
        warn(t"{count_of(len(plan.left), 'secret')} cannot be moved: {remedy}")
    shown = _describe(plan, remote.reader)
    if (confirm and not await ask(confirm, shown)) or is_dry_run:
        return Change("", "checked", shown)
    if not plan.templates:
        return Change("", "unchanged", shown)
    applied = await _apply(remote, plan)
    shown.apply_id = applied.id
    return remote.conclude(shown, applied.change_id or f"apply-{applied.id}")


def _describe(plan: _Plan, reader: Reader) -> Extraction:
    moved = [
        ExtractedSecret(
            each.name, each.is_new, [SecretPlace(*it.key, it.line, it.setting, it.note) for it in each.places]
        )
        for each in plan.proposals
    ]
    left = [SecretPlace(*each.key, each.line, each.setting, reason=reader.render(each.obstacle)) for each in plan.left]
    return Extraction(moved, left, plan.skipped_count)


async def _make_plan(admin: AdminApi, namespace: str, choice: Choice) -> _Plan:
    server = await open_server(admin)
    listed = await values.list_values(admin, namespace, reveals=True)
    current = await config_plan.read_configs(server, await config_plan.list_keys(server, namespace))
    secrets = await _reveal_secrets(admin, namespace, listed)
    stored = _collect_texts(namespace, listed, secrets)
    sources = [Source(key, each.config, stored) for key, each in sorted(current.items())]
    places = await _find_places(admin, namespace, sources, set(secrets.values()))

    # A template names a value of its own namespace without that namespace.
    existing = {
        text: Reference("" if it.namespace == namespace else it.namespace, it.name) for it, text in secrets.items()
    }
    taken = {each.name for each in listed if each.namespace == namespace}
    selection = select(places, choice, existing, taken)
    plan = _Plan(listed, current, selection.proposals, left=selection.left, skipped_count=selection.skipped_count)
    _build_templates(plan, sources)
    if (count := len(plan.templates) + sum(each.is_new for each in plan.proposals)) > CHANGES_COUNT_MAX:
        remedy = "extract in parts, with patterns such as 'GROUP/a*'"
        raise ConfigRefused(f"this needs {count} changes, and an apply can have {CHANGES_COUNT_MAX}: {remedy}")
    return plan


def _collect_texts(namespace: str, listed: list[NamedValue], secrets: dict[Reference, str]) -> Texts:
    """Return the known texts of the values, under each name by which a template can refer to them."""
    texts = {(it.namespace, it.name): (it.text, False) for it in listed if it.text is not None}
    texts |= {reference: (text, True) for reference, text in secrets.items()}
    return texts | {("", name): each for (owner, name), each in texts.items() if owner == namespace}


async def _find_places(admin: AdminApi, namespace: str, sources: list[Source], named_texts: set[str]) -> list[Place]:
    """Return the places of the secrets and of their copies, each with the obstacle that it may have."""
    texts = set(named_texts)
    for source in sources:
        source.find_secrets()
        # A text with spaces is more likely a phrase that other contents have by chance.
        texts.update(each.text for each in source.places if len(each.text.split()) == 1)
        await anyio.lowlevel.checkpoint()  # for Ctrl-C
    released = await _find_releases(admin, namespace)
    places: list[Place] = []
    for source in sources:
        source.find_copies(texts)
        if source.key in released:
            source.obstacle = _HAS_RELEASE
        elif source.key[1] in config_plan.REGISTRY_GROUPS:
            source.obstacle = _IS_OF_REGISTRY
        source.try_places()
        places += source.places
        await anyio.lowlevel.checkpoint()
    places += _list_secrets_of_releases(released, places)
    for place in places:
        if find_known(place.setting, texts):  # the setting becomes the name of a value, and names are public
            place.setting = ""
    return places


def _list_secrets_of_releases(released: dict[Key, bool], places: list[Place]) -> list[Place]:
    """Return a place for each configuration whose only secrets are in a gray release, so that the plan names it."""
    keys = {each.key for each in places}
    missed = [key for key, has_secret in released.items() if has_secret and key not in keys]
    return [Place(key, start=0, end=0, line=1, text="", obstacle=_HAS_RELEASE) for key in missed]


async def _reveal_secrets(admin: AdminApi, namespace: str, listed: list[NamedValue]) -> dict[Reference, str]:
    """Return the texts of the named secrets, own ones last. The audit log records this, so only if it can matter."""
    secrets = sorted((it for it in listed if it.secret), key=lambda it: it.namespace == namespace)
    if not secrets or not await find_secret_texts(admin, namespace):
        return {}

    async def reveal(value: NamedValue) -> str | None:
        with suppress(AccessDenied):
            return await values.reveal_value(admin, value.namespace, value.name) if value.may_use else None
        return None

    texts = await run_all(reveal, secrets)
    if count := texts.count(None):
        warn(f"{count_of(count, 'named secret')} cannot be reused without the rights 'r' and 'u'")
    revealed = zip(secrets, texts, strict=True)
    return {Reference(it.namespace, it.name): text for it, text in revealed if text is not None}


async def _find_releases(admin: AdminApi, namespace: str) -> dict[Key, bool]:
    """Return the configurations with gray releases, and whether one of those has a secret."""

    async def has_secret(key: Key) -> bool:
        versions = [each["version"] for each in await admin.request("GET", f"{_GRAY_PATH}/versions", query_of(key))]
        return any(find_secrets(each["content"], format_of(key[2], each["type"])) for each in versions)

    releases = await admin.request("GET", f"{_GRAY_PATH}/all", {"namespaceId": namespace})
    keys = sorted({(namespace, each["groupName"], each["dataId"]) for each in releases})
    return dict(zip(keys, await run_all(has_secret, keys), strict=True))


def _build_templates(plan: _Plan, sources: list[Source]) -> None:
    """Add the templates. Each is filled in once more, with all its references and their final names."""
    references = defaultdict[Key, list[tuple[Place, Reference]]](list)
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
    revisions = {(it.namespace, it.name, it.revision) for it in await values.list_values(admin, namespace)}
    for each in plan.listed:
        if (each.namespace, each.name, each.revision) not in revisions:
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
