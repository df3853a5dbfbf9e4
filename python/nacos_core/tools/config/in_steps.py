"""``config set``, ``remove`` and ``rollback`` with ``--steps``: each is a set of changes with one configuration."""

import argparse
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.errors import AlreadyExists, CasMismatch, ConfigRefused, SettingsError
from nacos_core.features.config.references import list_references
from nacos_core.features.config.rules import known_type
from nacos_core.features.rollouts.survey import RELEASE
from nacos_core.tools.changes import following, steps
from nacos_core.tools.config import content as config_content
from nacos_core.tools.config.gray import key_of, list_changes, warn_of_releases
from nacos_core.tools.shared.remote import administer

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_VERSION_PATH: Final = "/nacos/v3/console/cs/config/version"


async def publish(args: argparse.Namespace, content: str, schema: str | None) -> int:
    """Roll a content out. A schema of None stays as it is."""
    if args.create_only and args.cas:
        raise SettingsError("--cas and --create-only cannot be combined: --cas updates, --create-only creates")
    values = None if args.values is None else str(args.values).lower()
    given = {"desc": args.description, "appName": args.application, "configTags": args.tags, "schema": schema}
    version = {
        "content": content,
        "type": known_type(args.type) if args.type else "",
        "encryptedDataKey": args.encrypted_data_key,
        "attributes": {name: text for name, text in (given | {"values": values}).items() if text is not None},
    }
    async with administer(args, args.namespace) as admin:
        current = await _read_current(admin, args)
        if current and args.create_only:
            raise AlreadyExists
        if current and args.cas not in ("", current["md5"]):
            raise CasMismatch
        id = await steps.start(admin, args, {"publish": [_name_base(args, current) | version]})
        await config_content.warn_if_unfilled(admin, args, content, "config set", RELEASE)
        await warn_of_releases(admin, args, "config set", RELEASE)
        return await following.follow(admin, args, id)


async def remove(args: argparse.Namespace) -> int:
    """Ask for a removal in steps. The server explains why a removal alone has none."""
    async with administer(args, args.namespace) as admin:
        id = await steps.start(admin, args, {"remove": [_name_base(args, await _read_current(admin, args))]})
        return await following.follow(admin, args, id)


async def roll_back(args: argparse.Namespace) -> int:
    """Roll out the version that an event shows."""
    async with administer(args, args.namespace) as admin:
        current, events = await _read_current(admin, args), await list_changes(admin, args)
        if events is None:
            raise ServerRefused(steps.NOT_SUPPORTED)
        formal = [each for each in events if not each["grayName"]]
        event = next((each for each in formal if each["id"] == int(args.event)), None)
        if event is None:
            raise NotFound(f"there is no event {args.event} of the formal version of {args.data_id}")
        old = await _read_shown(admin, args, event)
        latest = current or await _read_shown(admin, args, max(formal, key=lambda each: each["id"]))
        if args.values and (lost := sorted(_list_references(latest) - _list_references(old))):
            effect = "Clients would get its old text, such as a retired password. --no-values confirms that"
            raise ConfigRefused(f"event {args.event} lacks the reference {lost[0]} of the template. {effect}")
        attributes = old["attributes"] | {"values": old["attributes"].get("values") or "false"}
        if not attributes["schema"].strip():  # a rollback keeps a later schema
            del attributes["schema"]
        version = {name: old[name] for name in ("content", "type", "encryptedDataKey")} | {"attributes": attributes}
        id = await steps.start(admin, args, {"publish": [_name_base(args, current) | version]})
        await warn_of_releases(admin, args, "config rollback", RELEASE)
        return await following.follow(admin, args, id)


async def _read_shown(admin: "Admin", args: argparse.Namespace, event: dict[str, Any]) -> Any:
    name = f"{'after' if event['operation'] == 'I' else 'before'}:{event['id']}"
    return (await admin.request("GET", config_content.PAIR_PATH, key_of(args) | {"new": name}))["new"]


def _list_references(version: dict[str, Any]) -> set[str]:
    return set(list_references(version["content"] if version["attributes"].get("values") else ""))


async def _read_current(admin: "Admin", args: argparse.Namespace) -> Any:
    """Return the current version; None if there is none, or if the server lacks the route and so also ``--steps``."""
    try:
        return await admin.request("GET", _VERSION_PATH, key_of(args))
    except NotFound:
        return None


def _name_base(args: argparse.Namespace, current: Any) -> dict[str, Any]:
    return key_of(args) | {"revision": current["revision"] if current else ""}
