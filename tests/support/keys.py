"""A user's requests for single keys, of ``prod/G/a.yaml`` unless a field names another configuration."""

import json
from typing import TYPE_CHECKING, Any

from support.reviews import KEY, User

if TYPE_CHECKING:
    from support.wire.client import HttpAnswer

KEYS = "/nacos/v3/admin/cs/config/key"


def change(user: User, values: dict[str, str | None], more: dict[str, Any] | None = None, **fields: Any) -> HttpAnswer:
    """Set keys, or remove those with None. ``more`` is added to the body."""
    body = {"edits": [{"key": key, "value": value} for key, value in values.items()]} | (more or {})
    return user.ask("POST", KEYS, json.dumps(body).encode(), **KEY | fields)


def list_keys(user: User, **fields: Any) -> HttpAnswer:
    return user.ask("GET", f"{KEYS}/list", **KEY | fields)


def read_history(user: User, key: str, **fields: Any) -> HttpAnswer:
    return user.ask("GET", f"{KEYS}/history", **KEY | {"key": key} | fields)
