"""Skills and agent specs over the routes of Nacos."""

import base64
import io
import json
import zipfile
from pathlib import Path
from typing import Any

import pytest

from features.ai.test_archives import named
from nacos_core.domain.ai import archives
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_thread import NodeThread
from support.wire.client import HttpAnswer, call_http

BINARY = bytes(range(256))


def skill(name: str, version: str = "", text: str = "Read it.") -> dict[str, bytes]:
    more = f"version: {version}\n" if version else ""
    main = f"---\nname: {name}\ndescription: Use when: PDF\n{more}---\n{text}\n"
    return {"SKILL.md": main.encode(), "scripts/run.py": b"1\r\n", "logo.png": BINARY}


class Api:
    """The routes of one kind, as one user."""

    def __init__(self, node: NodeThread, path: str = "skills", token: str = "") -> None:
        self.port, self.path, self.headers = node.port, path, {"accessToken": token} if token else {}

    def send(self, method: str, path: str = "", api: str = "admin", **fields: Any) -> HttpAnswer:
        texts = {name: json.dumps(each) if isinstance(each, dict) else each for name, each in fields.items()}
        query, form = (None, texts) if method in ("POST", "PUT") else (texts, None)
        return call_http(self.port, method, f"/nacos/v3/{api}/ai/{self.path}{path}", query, form, self.headers)

    def do(self, method: str, path: str = "", **fields: Any) -> Any:
        return data_of(self.send(method, path, **fields))

    def upload(self, files: dict[str, bytes] | bytes, path: str = "", **query: str) -> HttpAnswer:
        packed = files if isinstance(files, bytes) else archives.pack(files)
        body = b'--B\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\n' + packed + b"\r\n--B--\r\n"
        headers = self.headers | {"Content-Type": "multipart/form-data; boundary=B"}
        return call_http(self.port, "POST", f"/nacos/v3/admin/ai/{self.path}/upload{path}", query, body, headers)

    def statuses(self, name: str) -> dict[str, str]:
        return {each["version"]: each["status"] for each in self.do("GET", skillName=name)["versions"]}


def data_of(answer: HttpAnswer) -> Any:
    assert (answer.status, answer.json["code"]) == (200, 0), answer
    return answer.json["data"]


def below(folder: str, files: dict[str, bytes]) -> dict[str, bytes]:
    return {f"{folder}/{path}": content for path, content in files.items()}


@pytest.fixture
def skills(node: NodeThread) -> Api:
    return Api(node)


@pytest.mark.parametrize("size", [0, 1_000_000])
def test_application_gets_the_uploaded_files_once_they_are_online(skills: Api, size: int) -> None:
    name = f"pdf-{size}"
    files = skill(name) | {"large": b"x" * size}
    assert data_of(skills.upload(below("any/folder", files) | {"README": b"outside"})) == name
    assert skills.send("GET", api="client", name=name).status == 404
    assert skills.do("POST", "/submit", skillName=name) == "0.0.1"
    answer = skills.send("GET", api="client", name=name)
    assert archives.unpack(answer.content) == below(name, files)
    assert answer.headers["x-nacos-skill-resolved-version"] == "0.0.1"
    same = skills.send("GET", api="client", name=name, md5=answer.headers["x-nacos-skill-md5"])
    assert (same.status, same.content, same.headers["etag"]) == (304, b"", answer.headers["etag"])
    assert skills.send("GET", "/version/download", "console", skillName=name).content == answer.content
    found = skills.do("GET", "/version", skillName=name)["resource"]
    assert (found["scripts_run__py"]["content"], base64.b64decode(found["logo__png"]["content"])) == ("1\r\n", BINARY)
    [listed] = skills.do("GET", "/search", api="client", query=f"{name} when")["pageItems"]
    assert (listed["name"], listed["description"]) == (name, "Use when: PDF")
    assert skills.do("DELETE", skillName=name) == skills.do("DELETE", skillName=name) == "ok"
    assert skills.send("GET", api="client", name=name).status == 404


def test_upload_chooses_the_version_and_replaces_a_draft_only_if_asked(skills: Api) -> None:
    def upload(version: str, **query: str) -> dict[str, str]:
        data_of(skills.upload(skill("v", version), **query))
        return skills.statuses("v")

    assert upload("1.10", targetVersion="9.0.0", autoPublishIfNew="true") == {"1.10.0": "online"}
    assert upload("1.10", autoPublishIfNew="true") == {"1.10.1": "draft", "1.10.0": "online"}
    assert skills.upload(skill("v", "2.0.0")).status == 409
    assert next(iter(upload("2.0.0", overwrite="true"))) == "2.0.0"
    assert next(iter(upload("", overwrite="true"))) == "2.0.0"
    assert next(iter(upload("3.0.0", uploadAction="OVERWRITE_DRAFT"))) == "2.0.0"
    assert list(upload("bad", uploadAction="DELETE_DRAFT_AND_CREATE", targetVersion="v7")) == ["v7", "1.10.0"]
    assert skills.upload(skill("v"), uploadAction="OTHER", overwrite="true").status == 400


def test_bad_upload_is_refused_with_its_cause(skills: Api) -> None:
    for files, code, cause in [
        (b"", 100005, "File is required"),
        (b"no zip", 100004, "not a readable zip"),
        (named("SKILL.md", "../a"), 100004, "could leave"),
        ({"skill.txt": b""}, 20002, "SKILL.md file not found"),
        ({"SKILL.md": b"# no front matter"}, 10000, "`name`"),
        ({"SKILL.md": b"---\nname: bad\n---\n"}, 10000, "`description`"),
        ({"SKILL.md": "---\nname: 文件".encode("gbk")}, 20002, "not UTF-8"),
        (skill("Bad_Name"), 20002, "lower-case"),
        (below("a", skill("bad")) | below("b", skill("bad-b")), 20002, "/upload/batch"),
    ]:
        answer = skills.upload(files)
        assert (answer.status, answer.json["code"], cause in answer.json["data"]) == (400, code, True), answer
    assert skills.do("GET", "/list", skillName="bad")["totalCount"] == 0


def test_batch_and_precheck_report_each_folder(skills: Api) -> None:
    for name in ("b-draft", "b-taken"):
        data_of(skills.upload(skill(name, "1.0.0"), autoPublishIfNew=str(name == "b-taken")))
    files = {"docs/a": b"", "invalid/SKILL.md": b"text"}
    for name in ("b-draft", "b-new", "b-taken"):
        files |= below(name, skill(name, "1.0.0"))
    found = data_of(skills.upload(files, "/precheck"))
    assert {each["entryPath"]: (each["precheckCode"], each.get("targetVersion")) for each in found} == {
        "b-draft/": ("DRAFT_EXISTS", "1.0.0"),
        "b-new/": ("READY", "1.0.0"),
        "b-taken/": ("VERSION_ADJUSTED", "1.0.1"),
        "invalid/": ("INVALID_SKILL", None),
        "docs/": ("NOT_A_SKILL", None),
    }
    assert skills.send("GET", skillName="b-new").status == 404
    report = data_of(skills.upload(files, "/batch"))
    assert report["succeeded"] == ["b-new", "b-taken"]
    assert [each["name"] for each in report["failed"]] == ["b-draft", "invalid", "docs"]
    assert skills.statuses("b-taken") == {"1.0.1": "draft", "1.0.0": "online"}


def test_card_makes_and_changes_a_draft(skills: Api) -> None:
    def card(*files: dict[str, Any]) -> dict[str, Any]:
        return {"name": "card", "description": "a: b", "skillMd": "Body", "resource": dict(enumerate(files))}

    twins = {"name": "c", "type": "a.b", "content": "1"}, {"name": "c", "type": "a/b", "content": "2"}
    assert skills.do("POST", "/draft", skillCard=card(*twins), targetVersion="1.0.0") == "1.0.0"
    first = skills.do("GET", "/version", skillName="card")
    assert (first["description"], [each["content"] for each in first["resource"].values()]) == ("a: b", ["1", "2"])
    for bad in ({"name": "../a"}, {"name": "a", "type": "/etc"}, {"name": "SKILL.md"}, {"name": "skill.md"}):
        assert skills.send("PUT", "/draft", skillCard=card(bad)).status == 400
    assert skills.send("POST", "/draft", skillName="other", skillCard=card()).status == 400
    skills.do("PUT", "/draft", skillCard=first | {"skillMd": first["skillMd"] + "!"})
    skills.do("POST", "/force-publish", skillName="card", version="1.0.0")
    assert skills.send("PUT", "/draft", skillCard=card()).status == 404
    assert skills.do("POST", "/draft", skillName="card", basedOnVersion="1.0.0") == "1.0.1"
    assert skills.do("GET", "/version", skillName="card", version="1.0.1") == first | {
        "skillMd": first["skillMd"] + "!"
    }
    skills.do("PUT", "/biz-tags", skillName="card", bizTags="x")
    [listed] = skills.do("GET", "/list", bizTag="x", scope="private")["pageItems"]
    assert (listed["editingVersion"], listed["frontMatter"]) == ("1.0.1", {"name": "card", "description": "a: b"})


def test_agent_spec_comes_from_an_archive_or_a_card(node: NodeThread) -> None:
    specs = Api(node, "agentspecs")
    manifest = json.dumps({"description": "Sells", "tags": ["shop"], "worker": {"suggested_name": "店员 1"}})
    assert data_of(specs.upload({"w/manifest.json": manifest.encode(), "w/config/A.md": b"a"})) == "店员 1"
    specs.do("POST", "/submit", agentSpecName="店员 1")
    answer = specs.send("GET", api="client", name="店员 1")
    found = data_of(answer)
    assert [found[each] for each in ("content", "description", "bizTags")] == [manifest, "Sells", '["shop"]']
    assert found["resource"]["config_A__md"]["content"] == "a"
    assert specs.send("GET", api="client", name="店员 1", md5=answer.headers["x-nacos-agentspec-md5"]).status == 304
    assert specs.do("GET", "/version/meta", agentSpecName="店员 1")["resource"]["config_A__md"]["content"] is None
    assert specs.do("POST", "/draft", agentSpecName="empty") == "0.0.1"
    for name in ("empty", "created"):
        specs.do("PUT", "/draft", agentSpecCard={"name": name, "description": "Own", "content": "{}"})
        assert specs.do("GET", "/version", agentSpecName=name)["description"] == "Own"
    for text in (b"{}", b"[", b'{"worker": {"suggested_name": "../a"}}', b'{"worker": {"suggested_name": "a/b"}}'):
        assert specs.upload({"manifest.json": text}).status == 400


def test_private_skill_is_hidden_from_other_users(tmp_path: Path) -> None:
    with NodeThread(
        tmp_path, "--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    ) as node:
        accounts = Accounts(node.port)
        ann, bob = (Api(node, token=accounts.add(name, public="rw")) for name in ("ann", "bob"))
        data_of(ann.upload(skill("own"), autoPublishIfNew="true"))
        for path in ("", "/version", "/version/download"):
            assert bob.send("GET", path, skillName="own").status == 404
        assert bob.send("GET", api="client", name="own").status == 404
        assert bob.do("GET", "/list")["totalCount"] == bob.do("GET", "/search", api="client")["totalCount"] == 0
        assert bob.upload(skill("own")).status == bob.send("DELETE", skillName="own").status == 403
        [checked] = data_of(bob.upload(skill("own"), "/precheck"))
        assert (checked["precheckCode"], checked["owner"]) == ("NO_PERMISSION", None)
        assert ann.upload(skill("own"), namespaceId="other").status == 403
        ann.do("PUT", "/scope", skillName="own", scope="PUBLIC")
        assert bob.send("GET", api="client", name="own").status == 200
        assert bob.send("POST", "/draft", skillName="own").status == 403


def test_modes_survive_an_upload_and_a_copy(skills: Api) -> None:
    files = skill("modes") | {"binary": BINARY, "script": b"#!/bin/sh", "library": b"#!/bin/sh"}
    data_of(skills.upload(archives.pack(files, "modes/", {"binary": True, "library": False})))
    skills.do("POST", "/submit", skillName="modes")
    skills.do("POST", "/draft", skillName="modes", basedOnVersion="0.0.1")
    packed = skills.send("GET", "/version/download", skillName="modes", version="0.0.2").content
    with zipfile.ZipFile(io.BytesIO(packed)) as archive:
        programs = [each.filename for each in archive.infolist() if each.external_attr >> 16 & 0o111]
    assert programs == ["modes/binary", "modes/script"]


def test_upload_with_secrets_is_refused_and_one_with_git_loses_it(skills: Api) -> None:
    files = skill("secrets") | {".git/config": b"x"}
    refusal = skills.upload(files | {".env": b"KEY=made-up"})
    assert (refusal.status, ".env" in refusal.json["data"]) == (400, True)
    assert data_of(skills.upload(files | {".env": b""}, "/precheck"))[0]["precheckCode"] == "INVALID_SKILL"
    data_of(skills.upload(files))
    packed = skills.send("GET", "/version/download", skillName="secrets").content
    with zipfile.ZipFile(io.BytesIO(packed)) as archive:
        assert sorted(archive.namelist()) == sorted(below("secrets", skill("secrets")))


def test_application_learns_the_version_without_the_files(skills: Api) -> None:
    def describe(**more: str) -> Any:
        return skills.send("GET", "/info", api="client", skillName="polled", **more)

    for version in ("1.0.0", "2.0.0"):
        data_of(skills.upload(skill("polled", version)))
        assert describe(version=version).status == 404, "a draft"
        skills.do("POST", "/submit", skillName="polled")
    latest, older = data_of(describe()), data_of(describe(version="1.0.0"))
    assert (latest["version"], latest["enable"], latest["labels"]) == ("2.0.0", True, {"latest": "2.0.0"})
    assert (latest["frontMatter"]["name"], latest["description"]) == ("polled", "Use when: PDF")
    assert (older["version"], older["frontMatter"]) == ("1.0.0", None)
    assert skills.send("GET", "/info", api="client").status == 400
