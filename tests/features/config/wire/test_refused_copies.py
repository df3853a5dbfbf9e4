"""A clone or an import whose refusal can be foreseen writes nothing."""

import json

import pytest

from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import CONFIG, Team, upload_of

OVERRIDE = {"namespaceId": "prod", "policy": "OVERWRITE", "review": "override", "changeMessage": "outage"}


@pytest.fixture(scope="module")
def admin():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as server, server.client() as client:
        team = Team(server.port)
        client.values.set("own", "1"), client.values.set("shared", "1"), client.values.share("shared", ["prod"])
        client.config.set("first", "1", group="G")
        for name in ("own", "shared"):
            client.config.set(name, f"${{{{ public/{name} }}}}", group="G", values=True)
        client.config.set("trailing", "1", group="G")
        team.force("a: ${{ public/shared }}", values="true")
        yield team.admin


@pytest.mark.parametrize(
    "targets",
    [{"trailing": "a.yaml"}, {"own": "own"}, {"shared": "twice", "trailing": "twice"}],
    ids=["onto a template", "missing value", "one target twice"],
)
def test_clone_with_an_override_writes_nothing(admin, targets):
    chosen = [
        {"configId": admin.do("GET", CONFIG, groupName="G", dataId=name)["id"], "targetDataId": target}
        for name, target in ({"first": "first"} | targets).items()
    ]
    answer = admin.ask("POST", f"{CONFIG}/clone", json.dumps(chosen).encode(), **OVERRIDE)
    assert (answer.status, admin.content(dataId="first")) == (400, None)


def test_import_with_an_override_writes_nothing(admin):
    answer = admin.ask("POST", f"{CONFIG}/import", upload_of({"first": "1", "a.yaml": "a: 1"}), **OVERRIDE)
    assert (answer.status, admin.content(dataId="first")) == (400, None)
