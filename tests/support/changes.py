"""A user's requests for the list of changes."""

import json
from typing import TYPE_CHECKING, Any

from support.reviews import CONFIG, KEY, User, upload_of
from support.values import done

if TYPE_CHECKING:
    from support.wire.client import HttpAnswer

CHANGE = "/nacos/v3/admin/change"
INSTANCE = "/nacos/v3/admin/ns/instance"
ADDRESS = {"namespaceId": "prod", "serviceName": "orders", "ip": "10.0.0.1", "port": 80}


def list_changes(user: User, /, **filters: Any) -> list[Any]:
    """Return the changes of all pages."""
    found, cursor = [], {}
    while True:
        page = user.do("GET", f"{CHANGE}/list", **filters, **cursor)
        found += page["changes"]
        if page["next"] is None:
            return found
        cursor = {"cursor": page["next"]}


def find_change(user: User, kind: str, **filters: Any) -> Any:
    """Return the only change of a kind."""
    (change,) = list_changes(user, kind=kind, **filters)
    return change


def show_change(user: User, id: str) -> Any:
    return user.do("GET", CHANGE, id=id)


def find_id(user: User, name: str) -> str:
    """Return the id of the change that an event, a request, a rollout or an apply belongs to."""
    return str(show_change(user, name)["change"]["changeId"])


def undo(user: User, id: str, **fields: Any) -> HttpAnswer:
    return user.ask("POST", f"{CHANGE}/undo", id=id, **fields)


def import_configs(user: User, contents: dict[str, str], **fields: Any) -> HttpAnswer:
    query = {"namespaceId": "prod", "policy": "OVERWRITE"} | fields
    return user.ask("POST", f"{CONFIG}/import", upload_of(contents), **query)


def apply_contents(user: User, contents: dict[str, str], **fields: Any) -> HttpAnswer:
    """Create configurations with one apply."""
    new = [KEY | {"dataId": name, "content": content, "revision": ""} for name, content in contents.items()]
    return user.ask("POST", "/nacos/v3/admin/cs/apply", json.dumps({"publish": new}).encode(), **fields)


def read_instances(user: User) -> list[tuple[bool, float, dict[str, str]]]:
    found = done(user.ask("GET", f"{INSTANCE}/list", namespaceId="prod", serviceName="orders"))
    return [(each["enabled"], each["weight"], each["metadata"]) for each in found]
