"""``config set``, ``remove`` and ``rollback`` with ``--steps``: each is a set of changes with one configuration."""

import argparse
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.errors import AlreadyExists, CasMismatch, SettingsError
from nacos_core.features.config.rules import known_type
from nacos_core.features.rollouts.survey import RELEASE
from nacos_core.tools.changes import steps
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
        rollout = await steps.start(admin, args, {"publish": [_name_base(args, current) | version]})
        await config_content.warn_if_unfilled(admin, args, content, "config set", RELEASE)
        await warn_of_releases(admin, args, "config set", RELEASE)
        return await steps.report(admin, args, rollout)


async def remove(args: argparse.Namespace) -> int:
    """Remove a configuration at the end of a rollout."""
    async with administer(args, args.namespace) as admin:
        return await steps.roll_out(admin, args, {"remove": [_name_base(args, await _read_current(admin, args))]})


async def roll_back(args: argparse.Namespace) -> int:
    """Roll out the version that an event shows."""
    async with administer(args, args.namespace) as admin:
        current, events = await _read_current(admin, args), await list_changes(admin, args)
        if events is None:
            raise ServerRefused(steps.NOT_SUPPORTED)
        event = next((each for each in events if each["id"] == int(args.event) and not each["grayName"]), None)
        if event is None:
            raise NotFound(f"there is no event {args.event} of the formal version of {args.data_id}")
        name = f"{'after' if event['operation'] == 'I' else 'before'}:{args.event}"
        old = (await admin.request("GET", config_content.PAIR_PATH, key_of(args) | {"new": name}))["new"]
        # A rollback keeps a later schema. It does not silently replace a template, whose secrets may be newer.
        attributes = {name: it for name, it in old["attributes"].items() if it or name not in ("schema", "values")}
        version = {name: old[name] for name in ("content", "type", "encryptedDataKey")} | {"attributes": attributes}
        rollout = await steps.start(admin, args, {"publish": [_name_base(args, current) | version]})
        await warn_of_releases(admin, args, "config rollback", RELEASE)
        return await steps.report(admin, args, rollout)


async def _read_current(admin: "Admin", args: argparse.Namespace) -> Any:
    """Return the current version; None if there is none, or if the server lacks the route and so also ``--steps``."""
    try:
        return await admin.request("GET", _VERSION_PATH, key_of(args))
    except NotFound:
        return None


def _name_base(args: argparse.Namespace, current: Any) -> dict[str, Any]:
    return key_of(args) | {"revision": current["revision"] if current else ""}
