"""Keeps the attributes that ``config set`` omits at Nacos, which would reset type and description."""

import argparse
from typing import TYPE_CHECKING, Any, NamedTuple

from nacos_core.client.errors import NotFound
from nacos_core.common.content_types import type_of_name
from nacos_core.common.names import DEFAULT_NAMESPACE, namespace_of
from nacos_core.errors import NacosCoreError
from nacos_core.tools.shared import remote

if TYPE_CHECKING:
    from nacos_core.client import Client
    from nacos_core.client.admin import Admin


class Kept(NamedTuple):
    """The attributes that a publication must repeat. None: there is none, or the server keeps it by itself."""

    type: str | None = None
    description: str | None = None
    schema: str | None = None
    warning: str = ""
    """Names the attributes that the publication loses."""


async def read_kept(client: "Client", args: argparse.Namespace) -> Kept:
    """Return the attributes that the server would reset."""
    if not await client._session.is_nacos():
        return Kept()
    try:
        async with remote.administer(args, args.namespace) as admin:
            found = await read_details(admin, args)
    except NacosCoreError as error:
        return await _read_type(client, args, error)
    return Kept(found.get("type") or type_of_name(args.data_id), found.get("desc"), found.get("schema"))


async def read_details(admin: "Admin", args: argparse.Namespace) -> dict[str, Any]:
    """Return the stored configuration, which may be a template, with its attributes; nothing if it does not exist."""
    namespace = namespace_of(args.namespace)
    try:
        query = {"namespaceId": namespace, "groupName": args.group, "dataId": args.data_id}
        return dict(await admin.request("GET", "/nacos/v3/admin/cs/config", query) or {})
    except NotFound as error:
        if error.code != 404:
            return {}
    query = {"tenant": "" if namespace == DEFAULT_NAMESPACE else namespace, "group": args.group, "dataId": args.data_id}
    return dict(await admin.request("GET", "/nacos/v1/cs/configs", query | {"show": "all"}) or {})


async def _read_type(client: "Client", args: argparse.Namespace, why: NacosCoreError) -> Kept:
    """Return the type, which clients get without the admin API."""
    type = type_of_name(args.data_id)
    try:
        config = await client.config.get(args.data_id, group=args.group)
    except NacosCoreError:  # the user may only write
        unknown = ["type", "description"]
    else:
        type, unknown = (type, []) if config is None else (config.type, ["description"])
    lost = " and the ".join(name for name in unknown if getattr(args, name) is None)
    return Kept(type, warning=lost and f"Nacos resets the {lost} of {args.data_id}, which could not be read: {why}")
