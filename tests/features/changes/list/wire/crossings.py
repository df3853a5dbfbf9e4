"""The kinds of open changes and of writes, for the table of `test_forecasts.py`. Each case has items of its own."""

import json
from contextlib import ExitStack
from datetime import datetime, timedelta
from functools import cached_property
from typing import NamedTuple

import msgspec

from nacos_core import Change, PlanRefused, ServerRefused, Steps, connect
from nacos_core.common.names import FORCE_HEADER, RECEIPT_HEADER
from nacos_core.errors import CommandRefused
from nacos_core.results.receipts import Receipt
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.reviews import MULTIPART, upload_of
from support.wire.client import call_http

GROUP = "G"
REFUSED = "refused"
STEPS = Steps([100], pause_seconds=1)
_TAGV2 = {"grayName": "zone", "grayVersion": "1.0.0", "grayRuleExp": "zone=a"}
_CS = "/nacos/v3/admin/cs"


class Site(ExitStack):
    """The clients of an administrator, who makes all changes, and of a second person."""

    def __init__(self, port, folder):
        super().__init__()
        self.port, self.folder, self.accounts = port, folder, Accounts(port)
        self.due = datetime.now() + timedelta(hours=1)
        later = self.due + timedelta(hours=2)
        self.terms = {"now": {}, "later": {"at": later}, "steps": {"steps": STEPS}, "review": {"review": "why"}}
        self.client, self.source = (self._connect("nacos", ADMINISTRATOR_PASSWORD, each) for each in ("public", "dev"))

    def _connect(self, username, password, namespace="public"):
        return self.enter_context(
            connect(f"127.0.0.1:{self.port}", namespace=namespace, username=username, password=password)
        )

    def prepare(self):
        self.accounts.add("ann", all="rw")
        self.client.namespaces.create("dev")

    @cached_property
    def ann(self):
        return self._connect("ann", "password of ann")


class Case:
    """A template with the keys `pool` and `level`, its value, and a configuration to promote or clone from."""

    def __init__(self, site, number):
        self.site, self.client = site, site.client
        self.name, self.value, self.folder = f"a{number}.yaml", f"host{number}", site.folder / str(number)
        self.key = {"namespaceId": "public", "groupName": GROUP, "dataId": self.name}
        self.client.values.set(self.value, "db1")
        self.set(pool=4)
        self.second = self.last = self.set_key("pool", 5)

    def text(self, pool=5, level="info"):
        return f"pool: {pool}\nlevel: {level}\nhost: ${{{{ {self.value} }}}}\n"

    def set(self, pool=5, level="info", **terms):
        return self.client.config.set(self.name, self.text(pool, level), group=GROUP, values=True, **terms)

    def set_key(self, key, value, **terms):
        return self.client.keys.set(self.name, key, value, group=GROUP, **terms)

    def stored(self):
        return self.client.config.stored(self.name, group=GROUP)

    def read(self):
        """Return all that a write may change."""
        releases = [(each.release.name, each.version.content) for each in self.client.gray.list(self.name, group=GROUP)]
        value = self.client.values.get(self.value).value
        return self.stored(), value.text, value.shared_with, releases

    def start_gray(self, name="percent", **terms):
        return self.client.gray.start(self.name, self.text(30), group=GROUP, percent=5, name=name, values=True, **terms)

    def start_single(self):
        form = {"content": self.text(30, "single"), "values": "true", "steps": 100, "pauseSeconds": 1}
        return self.send("POST", f"{_CS}/rollout", **self.key, **form)

    def outdate(self):
        scheduled = self.set(30, at=self.site.due)
        self.last = self.set(7)
        return scheduled

    def outdate_key(self):
        scheduled = self.set_key("pool", 30, at=self.site.due)
        self.last = self.set_key("pool", 7)
        return scheduled

    def promote(self, level, **terms):
        self.site.source.config.set(self.name, f"level: {level}\n", group=GROUP)
        return self.client.config.promote(self.name, ["level"], source="dev", group=GROUP, **terms)

    def apply(self, dry_run=False, **terms):
        (self.folder / "configs" / GROUP).mkdir(parents=True, exist_ok=True)
        (self.folder / "configs" / GROUP / self.name).write_text(self.text(level="git"))
        plans = []

        def confirm(plan):
            plans.append(plan)
            return not dry_run

        try:
            return self.client.config.apply(self.folder, confirm=confirm, **terms)
        except PlanRefused:
            if any("will refuse" in each for each in plans[0].warnings):
                raise
            return Change("", "checked", meetings=tuple(plans[0].meetings))

    def approve(self):
        request = self.site.ann.config.set(self.name, self.text(level="ann"), group=GROUP, values=True, review="why")
        return self.send("POST", "/nacos/v3/admin/review/request/approve", id=request.request_id, revision=1)

    def find_id(self, client):
        return self.send("GET", f"{_CS}/config", **self.key | {"namespaceId": client.namespace})

    def clone(self):
        self.site.source.config.set(
            self.name, self.text(level="clone").replace("${{", "").replace("}}", ""), group=GROUP
        )
        body = json.dumps([{"configId": self.find_id(self.site.source)}]).encode()
        return self.send("POST", f"{_CS}/config/clone", body, namespaceId="public", policy="OVERWRITE")

    def load(self):
        body = upload_of({self.name: self.text(level="import")})
        return self.send("POST", f"{_CS}/config/import", body, namespaceId="public", policy="OVERWRITE")

    def send(self, method, path, body=None, **fields):
        """Make a write for which the client has no method, and return its receipt."""
        headers = {"accessToken": self.site.accounts.token, RECEIPT_HEADER: "5000", FORCE_HEADER: "true"}
        headers |= MULTIPART if body and body.startswith(b"--") else {}
        answer = call_http(self.site.port, method, path, fields, body, headers)
        if method == "GET":
            return answer.json["data"]["id"]
        if "change" not in answer.json:
            raise ServerRefused(str(answer.json))
        receipt = msgspec.convert(answer.json["change"], Receipt)
        return Change(receipt.id, receipt.state, meetings=tuple(receipt.meetings))


OPEN_CHANGES = {
    "request": lambda case: case.set(30, review="why"),
    "request of a key": lambda case: case.set_key("pool", 30, review="why"),
    "schedule": lambda case: case.set(30, at=case.site.due),
    "schedule of a key": lambda case: case.set_key("pool", 30, at=case.site.due),
    "schedule of a value": lambda case: case.client.values.set(case.value, "db2", at=case.site.due),
    "scheduled removal": lambda case: case.client.config.unset(case.name, group=GROUP, at=case.site.due),
    "outdated schedule": Case.outdate,
    "outdated schedule of a key": Case.outdate_key,
    "rollout": lambda case: case.set(30, steps=STEPS),
    "rollout of a key": lambda case: case.set_key("pool", 30, steps=STEPS),
    "rollout of a value": lambda case: case.client.values.set(case.value, "db2", steps=STEPS),
    "rollout of one content": Case.start_single,
    "gray release": Case.start_gray,
}


class Write(NamedTuple):
    """A kind of write. It gets a case and terms."""

    make: object
    manners: str = "now later steps review"
    dry_manners: str = ""
    """The manners in which it has a dry run or a plan."""

    def attempt(self, case, **terms):
        try:
            return self.make(case, **terms)
        except ServerRefused, CommandRefused, PlanRefused:
            return REFUSED


WRITES = {
    "set": Write(lambda case, **terms: case.set(level="warn", **terms)),
    "set the base": Write(lambda case, **terms: case.set(**terms)),
    "set the open content": Write(lambda case, **terms: case.set(30, "single", **terms)),
    "edit": Write(lambda case, **terms: case.set(level="warn", cas_md5=case.stored().md5, **terms)),
    "unset": Write(lambda case, **terms: case.client.config.unset(case.name, group=GROUP, **terms), "now later review"),
    "roll back": Write(
        lambda case, **terms: case.client.config.roll_back(case.name, case.second, group=GROUP, **terms)
    ),
    "set the same key": Write(lambda case, **terms: case.set_key("pool", 9, **terms), dry_manners="now later review"),
    "set the key back": Write(lambda case, **terms: case.set_key("pool", 5, **terms), dry_manners="now later review"),
    "repeat the key": Write(lambda case, **terms: case.set_key("pool", 30, **terms), dry_manners="now later review"),
    "set another key": Write(lambda case, **terms: case.set_key("level", "x", **terms), dry_manners="now later review"),
    "set the value": Write(lambda case, **terms: case.client.values.set(case.value, "db3", **terms), dry_manners="now"),
    "set the value back": Write(
        lambda case, **terms: case.client.values.set(case.value, "db1", **terms), dry_manners="now"
    ),
    "share the value": Write(
        lambda case, **terms: case.client.values.share(case.value, ["dev"], **terms), "now later review", "now"
    ),
    "remove the value": Write(lambda case, **terms: case.client.values.remove(case.value, **terms), "now"),
    "promote": Write(lambda case, **terms: case.promote("dev", **terms), dry_manners="now steps"),
    "promote the same": Write(lambda case, **terms: case.promote("info", **terms), "now", "now"),
    "undo": Write(lambda case, **terms: case.client.changes.undo(case.last, **terms), dry_manners="now"),
    "apply": Write(Case.apply, dry_manners="now later steps"),
    "start a release": Write(lambda case, **terms: case.start_gray("other", **terms), "now later review"),
    "promote the release": Write(
        lambda case, **terms: case.client.gray.promote(case.name, group=GROUP, **terms), "now later review"
    ),
    "stop the release": Write(
        lambda case, **terms: case.client.gray.stop(case.name, group=GROUP, **terms), "now later review"
    ),
    "roll out one content": Write(Case.start_single, "now"),
    "approve": Write(Case.approve, "now"),
    "import": Write(Case.load, "now"),
    "clone": Write(Case.clone, "now"),
    "describe": Write(lambda case: case.send("PUT", f"{_CS}/config/metadata", **case.key, desc="new"), "now"),
    "remove over HTTP": Write(lambda case: case.send("DELETE", f"{_CS}/config", **case.key), "now"),
    "stop a beta": Write(lambda case: case.send("DELETE", f"{_CS}/config/beta", **case.key), "now"),
    "start a release over HTTP": Write(
        lambda case: case.send("POST", f"{_CS}/config/gray", **case.key, content=case.text(8), **_TAGV2, values="true"),
        "now",
    ),
    "remove by id": Write(
        lambda case: case.send("DELETE", f"{_CS}/config/batch", ids=case.find_id(case.client)), "now"
    ),
}
