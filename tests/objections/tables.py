"""The writes, each as a command, as a call in Python and as a request to our own routes."""

import json
import zipfile
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, NamedTuple

from support.wire.client import call_http

TOMORROW = datetime.now(UTC) + timedelta(days=1)
AT = TOMORROW.isoformat()
LATER = {"review": "scheduled", "changeMessage": "later", "reviewAt": round(TOMORROW.timestamp() * 1000)}
CS = "/nacos/v3/admin/cs"
RECEIPT = {"Nacos-Receipt": "true"}
TYPED = {"Nacos-Typed": "text"}
KEYS = "debug: true\npool: 5\nversion: 1.9\n"
BROKEN = "a: [1\nb: 2\n"
LONG_BROKEN = "".join(f"key{number}: {number}\n" for number in range(2000)) + BROKEN
MAVEN = KEYS + "name: @project.name@\n"
REFERRING = "user: shop\npassword: ${{ db.password }}\n"
SCHEMA = '{"required": ["pool"]}'


class Request(NamedTuple):
    """A POST request."""

    path: str
    query: dict[str, Any]
    body: bytes | None = None
    headers: dict[str, str] | None = None


class Write(NamedTuple):
    """One write in its forms. A form that an interface lacks is None."""

    code: str
    line: str | None
    call: Callable[..., object] | None
    """Gets a client and terms."""
    request: Request | Callable[[Any], Request] | None
    prepare: Callable[[Any], object] = lambda client: None
    namespace: str = "public"
    has_effect: bool = True


def fill(client):
    """Create what every row finds. The working folder is empty."""
    client.namespaces.create("prod")
    client.config.publish("k.yaml", KEYS)
    client.config.publish("p.properties", "a=1\nb=2\nc=3\n")
    client.values.set("db.password", "hunter-two", secret=True)
    Path("good.yaml").write_text("a: 2\nb: 2\n")
    Path("schema.json").write_text(SCHEMA)


def name(data_id, namespace="public"):
    return {"dataId": data_id, "groupName": "DEFAULT_GROUP", "namespaceId": namespace}


def whole(code, data_id, content, namespace="public", prepare=lambda client: None, options="", query=None, **named):
    """Return the publication of a whole content. Its file has the content, unless that can be typed."""

    def prepare_all(client):
        Path("new").write_text(content)
        prepare(client)

    given = "--file new" if "\n" in content else f"'{content}'"
    typed = {"typed": "text"} if code == "replaces-content" else {}
    fields = name(data_id, namespace) | {"content": content} | (query or {})
    return Write(
        code,
        f"config set {data_id} {given} -n {namespace} {options}",
        lambda client, **terms: client.config.set(data_id, content, **named, **typed | terms),
        Request(f"{CS}/config", fields, headers={} if "review" in fields else RECEIPT | (TYPED if typed else {})),
        prepare_all,
        namespace,
    )


def key(code, key, value, prepare=lambda client: None, *, is_later=False, has_effect=True):
    body = json.dumps({"edits": [{"key": key, "value": value}]}).encode()
    at = {"at": TOMORROW} if is_later else {}
    return Write(
        code,
        f"config key set k.yaml {key} {value}" + (f" --at {AT}" if is_later else ""),
        lambda client, **terms: client.keys.set("k.yaml", key, value, spelling="auto", **at, **terms),
        Request(f"{CS}/config/key", name("k.yaml") | (LATER if is_later else {}), body),
        prepare,
        has_effect=has_effect,
    )


def value(code, value_name, text, namespace="public"):
    return Write(
        code,
        f"value set {value_name} '{text}' -n {namespace}",
        lambda client, **terms: client.values.set(value_name, text, **terms),
        Request(f"{CS}/value", {"namespaceId": namespace, "name": value_name, "value": text}),
        namespace=namespace,
    )


def pack(contents, others=()):
    with zipfile.ZipFile("all.zip", "w") as files:
        for data_id, content in contents.items():
            files.writestr(f"G/{data_id}", content)
        for each in others:
            files.writestr(each, "a: 1\n")


def archive(code, contents, others=(), policy="abort"):
    def request(client):
        headers = RECEIPT | {"Content-Type": "application/zip"}
        query = {"namespaceId": "public", "policy": policy.upper()}
        return Request(f"{CS}/config/import", query, Path("all.zip").read_bytes(), headers)

    return Write(
        code,
        f"config import all.zip --policy {policy}",
        lambda it, **terms: it.config.import_archive("all.zip", policy=policy, **terms),
        request,
        lambda it: pack(contents, others),
    )


def folder(code, prepare, request=None, namespace="public"):
    """Return the apply of the folder `git`, with the options of a pipeline."""
    line = "config apply git --prune --yes" if namespace == "public" else None
    return Write(
        code, line, lambda it, **terms: it.config.apply("git", prune=True, **terms), request, prepare, namespace
    )


def put(path, content):
    Path("git", path).parent.mkdir(parents=True, exist_ok=True)
    Path("git", path).write_text(content)


def export(client):
    client.config.export_folder("git")


def exported_with(path, content):
    return lambda client: (export(client), put(path, content))


def export_and_delete(client):
    export(client)
    for each in ("p.properties", ".metadata.yml"):
        Path("git/configs", each).unlink()


def fix_on_server(client):
    export(client)
    client.config.apply("git")
    client.keys.set("k.yaml", "pool", 50, message="incident")


def set_back_on_server(client):
    """The server has the exported content again, which a comparison of revisions would not notice."""
    exported_with("configs/k.yaml", KEYS.replace("5", "6"))(client)
    client.changes.undo(client.config.apply("git"))


def fix_and_export_elsewhere(client):
    fix_on_server(client)
    client.config.export_folder("copy")


def catch_up_and_edit(client):
    fix_on_server(client)
    exported_with("configs/k.yaml", KEYS.replace("5", "60"))(client)


def catch_up_and_check_out(client):
    fix_on_server(client)
    put("configs/k.yaml", mine := KEYS + "mine: 1\n")
    exported_with("configs/k.yaml", mine)(client)


def reverting_apply(client):
    port = int(client.server.rpartition(":")[2])
    revision = call_http(port, "GET", "/nacos/v3/console/cs/config/version", name("k.yaml")).json["data"]["revision"]
    item = name("k.yaml") | {"revision": revision, "content": KEYS}
    return Request(f"{CS}/apply", {"folder": "true"}, json.dumps({"publish": [item]}).encode())


def roll_out(client):
    client.keys.set("k.yaml", "pool", 9, steps=[5, 100])


def schedule(client):
    client.config.set("k.yaml", KEYS.replace("5", "9"), at=TOMORROW)


def outdate_schedule(client):
    schedule(client)
    client.config.publish("k.yaml", KEYS.replace("5", "7"))


def release(client):
    client.gray.start("k.yaml", KEYS.replace("5", "6"), percent=5)


def fix_during_release(client):
    release(client)
    client.config.publish("k.yaml", KEYS.replace("5", "50"))


def promotion(code, prepare):
    request = Request(f"{CS}/config/gray/promote", name("k.yaml") | {"grayName": "percent"})
    return Write(
        code, "config gray promote k.yaml", lambda it, **terms: it.gray.promote("k.yaml", **terms), request, prepare
    )


def store_broken(client):
    client.config.publish("k.yaml", MAVEN, type="yaml")


def template_in_url(client):
    client.values.set("db.name", "shop")
    client.config.set("t.ini", "[db]\nname = ${{ db.name }}\n", values=True)


MISTAKES = {
    "one-property": whole("replaces-content", "p.properties", "a=5"),
    "one-yaml-key": whole("replaces-content", "k.yaml", "pool: 5"),
    "one-key-in-steps": whole(
        "replaces-content", "k.yaml", "pool: 5", options="--steps 5,100", steps=[5, 100]
    )._replace(request=None),
    "relative-path": whole("replaces-content", "f.yaml", "./good.yaml"),
    "bare-file-name": whole("replaces-content", "f.yaml", "good.yaml"),
    "mistyped-namespace": whole("unknown-namespace", "n.yaml", KEYS, "prdo"),
    "value-in-mistyped-namespace": value("unknown-namespace", "pool", "5", "prdo"),
    "broken-yaml": whole("invalid-syntax", "k.yaml", BROKEN),
    "long-broken-yaml": whole("invalid-syntax", "k.yaml", LONG_BROKEN),
    "broken-for-later": whole("invalid-syntax", "k.yaml", BROKEN, options=f"--at {AT}", query=LATER, at=TOMORROW),
    "broken-template": whole(
        "invalid-syntax", "t.yaml", REFERRING + BROKEN, options="--values", query={"values": "true"}, values=True
    ),
    "broken-but-stored-as-text": whole(
        "invalid-syntax", "s.yaml", BROKEN, prepare=lambda it: it.config.publish("s.yaml", KEYS, type="text")
    ),
    "repeated-json-key": whole("invalid-syntax", "a.json", '{"pool": 5, "pool": 50}'),
    "missing-spaces": whole(
        "invalid-syntax", "n.yaml", "spring:\n  datasource:\n    url:jdbc:h2:mem\n    username:root\n"
    ),
    "properties-in-yaml": whole("invalid-syntax", "k.yaml", "db.url=x\ndb.user=y\n"),
    "error-text": whole("invalid-syntax", "p.properties", "Not Found\n"),
    "error-status": whole("invalid-syntax", "k.yaml", "404: Not Found\n"),
    "error-object": whole(
        "invalid-syntax", "r.json", '{"message": "Not Found"}\n', prepare=lambda it: it.config.set("r.json", "[1]")
    ),
    "no-break-space-in-value": value("text-unfit", "pool", "7\xa0"),
    "merge-conflict": whole("conflict-marks", "p.properties", "<<<<<<< HEAD\na=1\n=======\na=2\n>>>>>>> x\n"),
    "emptied-key": key("empties", "name", "", lambda it: it.keys.set("k.yaml", "name", "shop"))._replace(
        line="config key set k.yaml name ''"
    ),
    "emptied-value": value("empties", "host", "")._replace(prepare=lambda it: it.values.set("host", "db1")),
    "unfilled-reference": whole("unfilled-reference", "db.yaml", REFERRING),
    "uncommented-reference": whole(
        "unfilled-reference", "db.yaml", "a: ${{ a }}\n", prepare=lambda it: it.config.set("db.yaml", "# a: ${{ a }}\n")
    ),
    "plain-cipher": whole("unencrypted", "cipher-aes-db.yaml", KEYS),
    "schema-for-text": whole(
        "schema-unenforced", "notes", "x", options="--schema schema.json", query={"schema": SCHEMA}, schema=SCHEMA
    ),
    "mistyped-switch": key("type-changes", "debug", "flase"),
    "mistyped-number": key("type-changes", "pool", "1O"),
    "mistyped-switch-for-later": key("type-changes", "debug", "flase", is_later=True),
    "removal-of-used-key": key(
        "still-used", "pool", None, lambda it: it.keys.set("k.yaml", "name", "${pool}")
    )._replace(
        line="config key remove k.yaml pool", call=lambda it, **terms: it.keys.remove("k.yaml", ["pool"], **terms)
    ),
    "other-spelling": key("replaces-content", "minIdle", "7", lambda it: it.keys.set("k.yaml", "min-idle", 1)),
    "lost-digit": key("type-changes", "version", "1.10"),
    "set-back-during-rollout": key("ends-change", "pool", "5", roll_out, has_effect=False),
    "content-during-rollout": whole("ends-change", "k.yaml", KEYS + "a: 1\n", prepare=roll_out),
    "content-before-schedule": whole("ends-change", "k.yaml", KEYS + "a: 1\n", prepare=schedule),
    "base-of-outdated-schedule": whole("ends-change", "k.yaml", KEYS, prepare=outdate_schedule),
    "plain-password": value("plain-secret", "redis.password", "hunter-two"),
    "password-of-a-stage": value("plain-secret", "password.prod", "hunter-two"),
    "password-added-to-value": value("plain-secret", "url", "redis://:hunter-two@cache")._replace(
        prepare=lambda it: it.values.set("url", "redis://cache")
    ),
    "new-fault-in-broken-file": whole("invalid-syntax", "k.yaml", MAVEN + "word: *x9\n", prepare=store_broken),
    "unfit-value": value("text-unfit", "db.name", "a;b")._replace(prepare=template_in_url),
    "promotion-after-fix": promotion("undoes-change", fix_during_release),
    "import-of-broken-file": archive("invalid-syntax", {"a.yaml": KEYS, "z.yaml": BROKEN}),
    "import-of-decrypted-file": archive("unencrypted", {"a.yaml": KEYS, "cipher-aes-z.yaml": KEYS}),
    "import-without-a-file": archive("omits-files", {"a.yaml": KEYS}, ["loose.yaml"]),
    "apply-after-fix": folder("undoes-change", fix_on_server, reverting_apply),
    "apply-of-file-from-before-export": folder("undoes-change", catch_up_and_check_out),
    "apply-after-set-back": folder("undoes-change", set_back_on_server),
    "apply-after-export-elsewhere": folder("undoes-change", fix_and_export_elsewhere),
    "apply-of-new-folder": folder("undoes-change", lambda it: put("configs/k.yaml", "pool: 1\n")),
    "apply-during-rollout": folder(
        "ends-change", lambda it: (exported_with("configs/k.yaml", "a: 1\n")(it), roll_out(it))
    ),
    "apply-of-plain-cipher": folder("unencrypted", exported_with("configs/cipher-aes-db.yaml", KEYS)),
    "apply-of-unmarked-template": folder("unfilled-reference", exported_with("configs/db.yaml", REFERRING)),
    "apply-of-joined-line": folder("invalid-syntax", exported_with("configs/k.yaml", "db:\n  url:h2\n")),
    "apply-outside-of-namespace": folder("unknown-namespace", exported_with("configs/n.yaml", KEYS), namespace="prod"),
}

ORDINARY = {
    "new-file": whole("", "n.yaml", KEYS),
    "only-comments": whole("", "p.properties", "# nothing\n# here\n"),
    "tagged-rules": whole("", "s.yaml", "rules:\n  - !SHARDING\n    tables: {}\n"),
    "key-beside-tag": key("", "pool", "6", lambda it: it.config.publish("k.yaml", KEYS + "rules: !OWN [a]\n")),
    "edit-of-broken-file": whole("", "k.yaml", MAVEN.replace("5", "6"), prepare=store_broken),
    "key-in-broken-file": key("", "pool", "6", store_broken),
    "import-over-broken-file": archive("", {"k.yaml": MAVEN.replace("5", "6")}, policy="overwrite")._replace(
        prepare=lambda it: (
            pack({"k.yaml": MAVEN.replace("5", "6")}),
            it.config.publish("k.yaml", MAVEN, group="G", type="yaml"),
        )
    ),
    "apply-over-broken-file": folder(
        "", lambda it: (store_broken(it), exported_with("configs/k.yaml", MAVEN.replace("5", "6"))(it))
    ),
    "number-about-passwords": value("", "pw.min", "8"),
    "commit-as-value": value("", "image.tag", "9fceb02d0ae598e95dc970b74767f19372d61af8"),
    "new-single-line": whole("", "greeting", "hello"),
    "changed-single-line": whole("", "greeting", "world", prepare=lambda it: it.config.publish("greeting", "hello")),
    "changed-single-key": whole("", "o.yaml", "pool: 6", prepare=lambda it: it.config.publish("o.yaml", "pool: 5\n")),
    "one-line-from-a-file": whole("", "p.properties", "a=5\n"),
    "path-from-a-file": whole("", "logo", "./logo.svg\n"),
    "shorter-list-without-keys": whole("", "hosts", "db1", prepare=lambda it: it.config.publish("hosts", "db1\ndb2\n")),
    "host-name": whole("", "host", "db.example.com"),
    "json-in-one-line": whole(
        "", "a.json", '{"a": 1, "b": 3}', prepare=lambda it: it.config.publish("a.json", '{\n"a": 1,\n"b": 2\n}')
    ),
    "changed-file": whole("", "k.yaml", KEYS + "a: 1\n"),
    "long-file": whole("", "k.yaml", LONG_BROKEN.removesuffix(BROKEN)),
    "file-for-later": whole("", "k.yaml", KEYS + "a: 1\n", options=f"--at {AT}", query=LATER, at=TOMORROW),
    "created-namespace": whole("", "n.yaml", KEYS, "prod"),
    "namespace-of-nacos-clients": whole("", "n.yaml", KEYS, "team", lambda it: it.config.publish("first", "1")),
    "template": whole("", "db.yaml", REFERRING, options="--values", query={"values": "true"}, values=True),
    "literal-reference": whole(
        "", "ci.yaml", REFERRING, options="--no-values", query={"values": "false"}, values=False
    ),
    "reference-in-comment": whole("", "k.yaml", KEYS + "# use ${{ name }} for values\n"),
    "edit-beside-literal-reference": whole(
        "", "ci.yaml", REFERRING + "a: 1\n", prepare=lambda it: it.config.publish("ci.yaml", REFERRING)
    ),
    "own-tags-as-text": whole("", "s.yaml", "a: !OWN 1\n", options="--type text", query={"type": "text"}, type="text"),
    "edit-of-own-tags": whole(
        "", "s.yaml", "a: !OWN 2\n", prepare=lambda it: it.config.publish("s.yaml", "a: !OWN 1\n", type="text")
    ),
    "schema": whole("", "k.yaml", KEYS, options="--schema schema.json", query={"schema": SCHEMA}, schema=SCHEMA),
    "content-beside-release": whole("", "k.yaml", KEYS + "a: 1\n", prepare=release),
    "switch": key("", "debug", "false"),
    "number": key("", "pool", "10"),
    "price": key("", "pool", "19.90"),
    "new-price": key("", "price", "19.90"),
    "placeholder": key("", "pool", "${POOL:5}")._replace(line="config key set k.yaml pool '${POOL:5}'"),
    "switch-in-quotes": key("", "debug", "false", lambda it: it.config.publish("k.yaml", "debug: 'true'\n")),
    "new-key": key("", "name", "shop"),
    "key-beside-scheduled-key": key("", "pool", "10", lambda it: it.keys.set("k.yaml", "debug", False, at=TOMORROW)),
    "plain-value": value("", "db.host", "10.0.0.5"),
    "promotion": promotion("", release),
    "import": archive("", {"a.yaml": KEYS, "z.properties": "a=1"}, ["__MACOSX/G/._a.yaml"]),
    "edit-after-export": folder("", exported_with("configs/k.yaml", "pool: 6\n")),
    "removal-after-export": folder("", export_and_delete),
    "edit-after-second-export": folder("", catch_up_and_edit),
    "edit-beside-exported-reference": folder(
        "",
        lambda it: (
            it.config.publish("ci.yaml", REFERRING),
            exported_with("configs/ci.yaml", REFERRING + "a: 1\n")(it),
        ),
    ),
    "emptied-value-in-folder": folder(
        "",
        lambda it: (
            it.values.set("host", "db1"),
            exported_with("values.yaml", "host: ''\ndb.password: {secret: true}\n")(it),
        ),
    ),
    "new-namespace-in-folder": folder("", exported_with("namespaces/prod2/configs/k.yaml", KEYS)),
}
