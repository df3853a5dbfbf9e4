"""A user's requests for named values and templates, in the namespace ``prod`` unless a field names another."""

import json
from typing import TYPE_CHECKING, Any

from support.reviews import KEY, User

if TYPE_CHECKING:
    from support.wire.client import HttpAnswer

VALUE = "/nacos/v3/admin/cs/value"
APPLY = "/nacos/v3/admin/cs/apply"


def set_value(user: User, name: str, value: str | None = None, **fields: Any) -> HttpAnswer:
    given = {} if value is None else {"value": value}
    return user.ask("POST", VALUE, **{"namespaceId": "prod", "name": name} | given | fields)


def show_value(user: User, name: str, **fields: Any) -> Any:
    return user.do("GET", VALUE, **{"namespaceId": "prod", "name": name} | fields)


def publish_template(user: User, content: str, **fields: Any) -> HttpAnswer:
    return user.publish(content, values="true", **fields)


def read_as_client(user: User, **fields: str) -> HttpAnswer:
    key = KEY | fields
    names = {"tenant": key.pop("namespaceId"), "group": key.pop("groupName")}
    return user.ask("GET", "/nacos/v1/cs/configs", **names, **key)


def served(user: User, **fields: str) -> str:
    answer = read_as_client(user, **fields)
    assert answer.status == 200, answer
    return answer.text


def apply(user: User, body: dict[str, Any], **fields: Any) -> HttpAnswer:
    return user.ask("POST", APPLY, json.dumps(body).encode(), **fields)


def roll_out(user: User, body: dict[str, Any], **fields: Any) -> HttpAnswer:
    return user.ask("POST", "/nacos/v3/admin/change/rollout", json.dumps(body | {"plan": {}}).encode(), **fields)


def done(answer: HttpAnswer) -> Any:
    assert (answer.status, answer.json.get("code")) == (200, 0), answer
    return answer.json["data"]


def refusal(answer: HttpAnswer) -> str:
    assert 400 <= answer.status < 500, answer
    return answer.text
