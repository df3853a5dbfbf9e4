"""Review of the resources of the AI registry: prompts of any name, and all kinds if the protection asks for that."""

import base64
import json
from collections.abc import Iterator
from typing import Any

import pytest

from features.changes.review.wire.test_review import OPEN
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import PROTECTION, REQUEST, Team, User, id_of
from support.wire.client import GrpcConnection, HttpAnswer

AI = "/nacos/v3/admin/ai"
NAMES = ("greeting", "客服问候", "team/greeting", "with space")
OVERRIDE = {"review": "override", "changeMessage": "set-up"}
KINDS = ("prompt", "skill", "agentspec", "agent", "mcp")


def files_of(kind: str, name: str, text: str) -> dict[str, str]:
    return {
        "prompt": {"template.txt": f"{text}\n"},
        "skill": {"SKILL.md": f"---\nname: {name}\ndescription: d\n---\n{text}\n"},
        "agentspec": {"manifest.json": json.dumps({"worker": {"suggested_name": name}}), "AGENTS.md": f"{text}\n"},
        "agent": {"card.json": json.dumps({"name": name, "url": "http://127.0.0.1:1", "description": text})},
        "mcp": {"server.json": json.dumps({"name": name, "protocol": "stdio", "description": text})},
    }[kind]


class Subject:
    """A resource in ``prod``, as one user reads and changes it."""

    def __init__(self, user: User, kind: str, name: str) -> None:
        self.user, self.kind, self.name = user, kind, name
        self.key = {"namespaceId": "prod", "resourceType": kind, "name": name}

    def add(self, version: str, text: str, status: str = "online", **more: Any) -> HttpAnswer:
        files = [{"path": path, "content": each} for path, each in files_of(self.kind, self.name, text).items()]
        fields = {"version": version, "status": status, "files": json.dumps(files)} | more
        return self.user.ask("POST", f"{AI}/resources/version", **self.key, **fields)

    def put(self, end: str = "", **fields: Any) -> HttpAnswer:
        return self.user.ask("PUT", f"{AI}/resources{end}", **self.key, **fields)

    def read(self) -> Any:
        """Return all that is stored of it; None if it is absent."""
        return self.user.ask("GET", f"{AI}/resources", **self.key).json.get("data")


@pytest.fixture
def team() -> Iterator[Team]:
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield Team(running.port)


def make_public_prompt(team: Team, name: str) -> Subject:
    """Return a prompt of ann with the online versions 1.0.0 and 1.0.1, the offline 0.9.0 and the draft 2.0.0."""
    prompt = Subject(team.ann, "prompt", name)
    for version, status in (("0.9.0", "offline"), ("1.0.0", "online"), ("1.0.1", "online"), ("2.0.0", "draft")):
        assert prompt.add(version, f"text {version}", status).status == 200, "a private prompt needs no review"
    assert prompt.put(labels='{"stable":"1.0.0"}').status == 200
    assert Subject(team.admin, "prompt", name).put(scope="PUBLIC", **OVERRIDE).status == 200
    return prompt


def is_refused(answer: HttpAnswer) -> bool:
    return (answer.status, answer.json["code"]) == (403, 20403)


def fields_of(change: Any) -> dict[str, tuple[str, str]]:
    return {each["name"]: (each["before"], each["after"]) for each in change["fields"]}


PROMPT_CHANGES = {
    "publish": ("POST", "prompt", {"version": "3.0.0", "template": "new"}),
    "submit": ("POST", "prompt/submit", {}),
    "force-publish": ("POST", "prompt/force-publish", {"version": "2.0.0", "updateLatestLabel": "false"}),
    "latest": ("POST", "prompt/publish", {"version": "1.0.0"}),
    "online": ("POST", "prompt/online", {"version": "0.9.0"}),
    "offline": ("POST", "prompt/offline", {"version": "1.0.0"}),
    "disable": ("POST", "prompt/offline", {"scope": "prompt"}),
    "labels": ("PUT", "prompt/labels", {"labels": '{"stable":"1.0.1"}'}),
    "bind": ("PUT", "prompt/label", {"label": "beta", "version": "1.0.0"}),
    "unbind": ("DELETE", "prompt/label", {"label": "stable"}),
    "scope": ("PUT", "prompt/scope", {"scope": "PRIVATE"}),
    "owner": ("PUT", "resources", {"owner": "bob"}),
    "copy": ("POST", "resources/version", {"basedOnVersion": "0.9.0", "version": "3.0.0", "status": "online"}),
    "remove version": ("DELETE", "resources", {"version": "1.0.0"}),
    "remove": ("DELETE", "prompt", {}),
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", NAMES)
def test_each_change_of_a_public_prompt_needs_a_review(team: Team, name: str) -> None:
    for number, (label, (method, path, fields)) in enumerate(PROMPT_CHANGES.items()):
        prompt = make_public_prompt(team, f"{name}{number}")
        before, sent = prompt.read(), prompt.key | {"promptKey": prompt.name} | fields
        for root in (AI, "/nacos/v3/console/ai"):
            assert is_refused(team.ann.ask(method, f"{root}/{path}", **sent)), label
        id = id_of(team.ann.ask(method, f"{AI}/{path}", **sent, **OPEN))
        (change,) = team.bob.show(id)["changes"]
        assert (change["resourceType"], change["dataId"], prompt.read()) == ("prompt", prompt.name, before), label
        assert change["fields"], label
        assert team.bob.approve(id).status == 200, label
        assert prompt.read() != before, label


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.thorough
def test_request_for_a_prompt_is_shown_rejected_outdated_and_approved(team: Team, name: str) -> None:
    prompt = make_public_prompt(team, name)

    def served() -> str:
        return str(team.bob.do("GET", "/nacos/v3/client/ai/prompt", namespaceId="prod", promptKey=name)["template"])

    id = id_of(prompt.add("3.0.0", "new", **OPEN))
    shown = team.bob.show(id)
    (change,) = shown["changes"]
    assert (shown["request"]["firstDataId"], shown["notes"]) == (name, [])
    assert fields_of(change) == {"label latest": ("1.0.1", "3.0.0"), "version 3.0.0": ("", "online")}
    assert change["difference"] == "--- 1.0.1/template.txt\n+++ 3.0.0/template.txt\n@@ -1 +1 @@\n-text 1.0.1\n+new\n"
    assert team.ann.approve(id).status == 403
    team.bob.do("POST", f"{REQUEST}/reject", id=id)
    assert served() == "text 1.0.1\n"

    id = id_of(prompt.add("3.0.0", "new", **OPEN))
    assert prompt.add("2.0.0", "other draft", "draft", overwrite="true").status == 200, "clients get no draft"
    assert (team.bob.show(id)["request"]["isStale"], team.bob.approve(id).status) == (True, 409)
    assert "--request" in team.ann.ask("PUT", REQUEST, id=id, renew="true").text
    assert id_of(prompt.add("3.0.0", "newer", review="open", reviewId=id)) == id
    assert (team.bob.approve(id, 2).status, served()) == (200, "newer\n")
    assert team.audited("ai.change")[-1] == ("bob", f"prompt prod/{name}", "requested by ann: " + OPEN["changeMessage"])


def test_difference_has_the_texts_that_clients_would_newly_get(team: Team) -> None:
    prompt = make_public_prompt(team, "客服问候")
    (moved,) = team.bob.show(id_of(prompt.put(labels='{"stable":"1.0.1"}', **OPEN)))["changes"]
    assert "-text 1.0.0\n+text 1.0.1\n" in moved["difference"]
    for number, (away, back) in enumerate(
        (({"scope": "PRIVATE"}, {"scope": "PUBLIC"}), ({"enabled": "false"}, {"enabled": "true"}))
    ):
        assert team.bob.approve(id_of(prompt.put(**away, **OPEN))).status == 200
        assert prompt.add(f"0.1.{number}", f"unseen {number}").status == 200
        assert prompt.put(labels='{"latest":"1.0.1"}').status == 200
        assert is_refused(prompt.put(**back))
        id = id_of(prompt.put(**back, **OPEN))
        assert f"+unseen {number}\n" in team.bob.show(id)["changes"][0]["difference"]
        assert team.bob.approve(id).status == 200


def test_request_holds_one_resource_and_no_mere_draft(team: Team) -> None:
    first, second = make_public_prompt(team, "一"), make_public_prompt(team, "二")
    id = id_of(first.add("3.0.0", "new", **OPEN))
    assert "another resource" in second.add("3.0.0", "new", review="open", reviewId=id).text
    assert "open a new request" in team.ann.publish("threads: 2", review="open", reviewId=id).text
    assert "nothing to review" in first.add("2.0.0", "draft", "draft", overwrite="true", **OPEN).text
    assert team.bob.show(id)["request"]["revision"] == 1


def test_grants_and_other_settings_form_one_request(team: Team) -> None:
    prompt = make_public_prompt(team, "客服问候")
    assert team.bob.approve(id_of(prompt.put(grants='{"cat":"r"}', **OPEN))).status == 200
    assert prompt.put(grants='{"cat":"all"}', **OPEN).status == 400
    assert Subject(team.bob, "prompt", prompt.name).put(grants='{"bob":"rw"}', **OPEN).status == 403
    id = id_of(prompt.put(grants='{"shop":"w"}', owner="bob", **OPEN))
    expected = {"grant cat": ("r", ""), "grant shop": ("", "rw"), "owner": ("ann", "bob")}
    assert fields_of(team.bob.show(id)["changes"][0]) == expected


@pytest.mark.parametrize("name", NAMES[:2])
def test_exemptions_hold_for_prompts_of_any_name(team: Team, name: str) -> None:
    prompt = make_public_prompt(team, name)
    team.protect(exemptGroups="nacos-ai-prompt")
    assert prompt.add("3.0.0", "by group").status == 200
    team.protect(exemptGroups="", exemptRoles="role-ann")
    assert prompt.add("4.0.0", "by role").status == 200


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.thorough
def test_option_protects_each_kind_but_not_its_drafts(team: Team, kind: str) -> None:
    subject = Subject(team.ann, kind, "thing")
    assert subject.add("1.0.0", "first", "draft").status == subject.put(scope="PRIVATE").status == 200
    assert subject.put("/version", version="1.0.0", status="online").status == 200
    team.protect(aiRegistry="true")
    assert subject.add("2.0.0", "second", "draft").status == 200
    before = subject.read()
    for fields in ({"labels": '{"a":"1.0.0"}'}, {"enabled": "false"}, {"scope": "PUBLIC"}, {"description": "x"}):
        assert is_refused(subject.put(**fields)), fields
    assert is_refused(team.ann.ask("DELETE", f"{AI}/resources", **subject.key))
    assert is_refused(subject.put("/version", version="2.0.0", status="online"))
    id = id_of(subject.put("/version", version="2.0.0", status="online", **OPEN))
    assert subject.read() == before
    assert team.bob.do("GET", f"{REQUEST}/list")["totalCount"] == 0, "he does not see the private resource"
    assert team.bob.approve(id).status == 404
    (change,) = team.admin.show(id)["changes"]
    lines = change["difference"].splitlines()
    assert [each[0] for each in lines if "first" in each or "second" in each] == ["-", "+"]
    assert team.admin.approve(id).status == 200
    assert subject.read()["latest"] == "2.0.0"


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.thorough
def test_new_resource_is_reviewed_by_a_user_with_a_grant(team: Team, kind: str) -> None:
    team.protect(aiRegistry="true")
    subject = Subject(team.ann, kind, "thing")
    assert is_refused(subject.add("1.0.0", "first"))
    assert subject.add("1.0.0", "first", "draft").status == 200
    team.ann.do("POST", "/nacos/v3/auth/visibility", **subject.key, resourceName="thing", username="bob", action="r")
    id = id_of(subject.put("/version", version="1.0.0", status="online", **OPEN))
    lines = "".join(each["difference"] for each in team.bob.show(id)["changes"]).splitlines()
    assert {"+first", '+  "description": "first",'} & set(lines)
    assert (team.bob.approve(id).status, subject.read()["latest"]) == (200, "1.0.0")


def test_mcp_server_in_configurations_gets_a_draft_freely_but_no_label(team: Team) -> None:
    assert Subject(team.admin, "mcp", "m").add("1", "first", **OVERRIDE).status == 200
    team.protect(aiRegistry="true")
    server = Subject(team.ann, "mcp", "m")
    (change,) = team.bob.show(id_of(server.put(labels='{"a":"1"}', **OPEN)))["changes"]
    assert (fields_of(change), change["existed"]) == ({"label a": ("", "1")}, True)
    assert is_refused(server.put(labels='{"a":"1"}'))
    assert server.add("2", "second", "draft").status == 200
    assert team.bob.approve(id_of(server.put(scope="PRIVATE", **OPEN))).status == 200
    assert server.read()["scope"] == "PRIVATE"


def test_reviewer_needs_the_permission_for_the_resource(team: Team) -> None:
    cat = team.add("cat")
    id = id_of(make_public_prompt(team, "greeting").add("3.0.0", "password: hunter2", **OPEN))
    team.accounts.permit("cat", "prod:nacos-ai-prompt:config/*", "rw")
    assert cat.approve(id).status == 403
    team.accounts.permit("cat", "prod:ai-prompt:config/greeting", "rw")
    assert "+password: ******" in cat.show(id)["changes"][0]["difference"]
    assert "+password: hunter2" in cat.show(id, reveal="true")["changes"][0]["difference"]
    assert cat.approve(id).status == 200


def test_difference_names_binary_empty_and_executable_files(team: Team) -> None:
    files = [
        {"path": "SKILL.md", "content": files_of("skill", "s", "text")["SKILL.md"]},
        {"path": "a.bin", "content": base64.b64encode(b"\xff\0").decode(), "encoding": "base64", "executable": True},
        {"path": "empty", "content": ""},
    ]
    id = id_of(Subject(team.ann, "skill", "s").add("1.0.0", "", files=json.dumps(files), **OPEN))
    (change,) = team.admin.show(id)["changes"]
    assert "+++ 1.0.0/a.bin\n@@ -0,0 +1 @@\n+binary file with SHA-256 ****** (new)\n" in change["difference"]
    assert change["difference"].endswith("--- /dev/null\n+++ 1.0.0/empty\n")
    assert fields_of(change)["version 1.0.0 modes"] == ("", '{"a.bin":true}')


def test_agent_repeats_its_card_and_registers_endpoints_without_a_review(team: Team) -> None:
    team.protect(aiRegistry="true")
    card = {"name": "a", "version": "1.0.0", "url": "http://127.0.0.1:1"}
    agent, login = {"namespaceId": "prod", "agentName": "a"}, {"accessToken": team.ann.token}
    with GrpcConnection(team.ann.port + 1000) as connection:
        connection.set_up()

        def release(version: str, **headers: str) -> str:
            sent = agent | {"agentCard": card | {"version": version}}
            return repr(connection.call("ReleaseAgentCardRequest", sent, login | headers))

        assert "namespace prod is protected" in release("1.0.0")
        assert " waits for a second person" in release("1.0.0", **{"nacos-review": "review=open&changeMessage=why"})
        assert team.bob.approve(1).status == 200
        assert "'resultCode': 200" in release("1.0.0")
        endpoint = {"type": "registerEndpoint", "endpoint": {"address": "127.0.0.1", "port": 2, "version": "1.0.0"}}
        assert "'resultCode': 200" in repr(connection.call("AgentEndpointRequest", agent | endpoint, login))
        team.protect(exemptGroups="ai-agent")
        assert "'resultCode': 200" in release("2.0.0")


def test_option_stays_until_it_is_named_or_the_protection_ends(team: Team) -> None:
    def has_option() -> bool:
        return bool(team.ann.do("GET", f"{PROTECTION}/list")[0].get("aiRegistry"))

    assert not has_option()
    team.protect(aiRegistry="true")
    team.protect(exemptRoles="pipeline")
    assert has_option()
    assert team.admin.ask("PUT", PROTECTION, namespaceId="prod", aiRegistry="maybe").status == 400
    team.protect(aiRegistry="false")
    assert (has_option(), Subject(team.ann, "skill", "s").add("1.0.0", "free").status) == (False, 200)
    details = [detail for _, _, detail in team.audited("namespace.protect")]
    assert details == ["", "AI registry: on", "exempt roles: pipeline", "AI registry: off"]
    team.protect(aiRegistry="true")
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    team.protect()
    assert not has_option()
