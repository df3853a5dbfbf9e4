"""The server under test: a node or a cluster with a stopped clock, two namespaces, and the clients of two users."""

import json
from contextlib import ExitStack, contextmanager, nullcontext
from datetime import UTC, datetime
from itertools import product
from math import inf
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

import msgspec

import nacos_core
from nacos_core.client.administration.remote import Remote
from nacos_core.client.administration.terms import Change
from nacos_core.client.errors import refine
from nacos_core.client.http import members
from nacos_core.client.http.fallback import Fallback
from nacos_core.client.session import Session
from nacos_core.common.meetings import Meeting
from nacos_core.common.names import ERROR_HEADER, RECEIPT_HEADER
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.accounts import tokens
from nacos_core.features.config.tasks.verdicts import Verdicts
from nacos_core.features.values.state import Values
from nacos_core.formats.validation.schema import ValidationResult
from nacos_core.node.runtime import Runtime
from nacos_core.results.receipts import Receipt
from nacos_core.testing.clock import wait_until_idle
from nacos_core.testing.memory import MemoryStorage
from stateful.members import NUMBERS, Members, run_at_once
from stateful.model import ADMIN, NAMES, NAMESPACES, RESTRICTED, Item, is_template, parse
from stateful.transport import Transport
from support.accounts import ADMINISTRATOR_PASSWORD, log_in
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.reviews import User
from support.wire.client import call_http

GROUP = "DEFAULT_GROUP"
CONFIGS = [Item("config", namespace, name) for namespace, name in product(NAMESPACES, NAMES)]
_PERMISSIONS = {"dev:*:*": "rw", "prod:*:*": "r", "prod:*:config/a.yaml": "w"}
_CONFIG_PATH = "/nacos/v3/admin/cs/config"
_SESSION_SECONDS = 10 * 365 * 86_400
_keep_receipt = Remote.keep_receipt


def _issue_lasting(*arguments, issue=tokens.Tokens.issue, **options):
    return issue(*arguments, **options | {"seconds": _SESSION_SECONDS})


async def _connect_by_need(session, run=Session.run):
    """Keep a session from logging in beside the steps. Its wait for a member would skip time."""
    await session._has_requests.wait()
    await run(session)


async def _accept_syntax(verdicts, subject, deadline=None):
    """Save the start of a process, whose verdict would only be a warning."""
    return ValidationResult.FITS, ""


class Site(ExitStack):
    troubles_count = 0
    """Of the requests that a fault may have disturbed."""
    may_fail = False

    def start(self, history_count):
        self.folder = Path(self.enter_context(TemporaryDirectory()))
        # Clients renew their sessions by real time, so a session must outlast the skipped weeks.
        self.enter_context(patch.object(tokens, "_LIFE_MS_MAX", _SESSION_SECONDS * 1000))
        self.enter_context(patch.object(tokens.Tokens, "issue", _issue_lasting))
        self.enter_context(patch.object(Verdicts, "find", _accept_syntax))
        self.server = self.enter_context(self._build_server(history_count))
        self.transport, self._clients = Transport(self.server), {}
        self.enter_context(self.transport.install())
        self._peeked_index, self._receipts = 0, []
        self.callback(self._close_clients)

        admin = self.client()
        admin.users.create(RESTRICTED, ADMINISTRATOR_PASSWORD)
        admin.roles.grant("team", RESTRICTED)
        for resource, action in _PERMISSIONS.items():
            admin.permissions.grant("team", resource, action)
        for namespace in NAMESPACES:
            admin.namespaces.create(namespace)

    def _build_server(self, history_count):
        options = "--config-history-count", str(history_count)
        self._storage = MemoryStorage()
        runtime = Runtime(storage=self._storage, run_in_thread=run_at_once)
        return NodeThread(self.folder, *options, admin_password=ADMINISTRATOR_PASSWORD, runtime=runtime)

    @property
    def now(self):
        return datetime.fromtimestamp(self.server.clock.wall_ms() / 1000, UTC)

    def client(self, user=ADMIN, namespace="dev"):
        """Return a client of the leader."""
        return self._connect(self.server.address, user, namespace)

    def operator(self, user, namespace):
        """Return the client for a write."""
        return self.client(user, namespace)

    @property
    def called_port(self):
        """That of the member which gets the writes."""
        return self.server.port

    def calling_leader(self):
        return nullcontext()

    def writing(self):
        return nullcontext()

    def settle(self, *, is_in_doubt=False):
        """Wait until the outcome of all writes is certain."""

    @contextmanager
    def keeping_receipts(self):
        """Collect the receipts of a write, without those of a colleague who interrupts it."""

        def keep_also(remote, data):
            _keep_receipt(remote, data)
            self._receipts.append(remote.receipts[-1])

        with patch.object(self, "_receipts", []) as receipts, patch.object(Remote, "keep_receipt", keep_also):
            yield receipts

    def _connect(self, address, user, namespace):
        if (address, user, namespace) not in self._clients:
            self._clients[address, user, namespace] = nacos_core.connect(
                address,
                namespace=namespace,
                username=user,
                password=ADMINISTRATOR_PASSWORD,
                request_timeout_seconds=PATIENCE_S,
            )
        return self._clients[address, user, namespace]

    def _close_clients(self):
        while self._clients:
            self._clients.popitem()[1].close()
        self.transport.disconnect()

    def advance_to(self, time):
        self.server.advance(seconds=max((time - self.now).total_seconds(), 0), steps_count_max=1)

    def restart(self, *, from_snapshot):
        self._close_clients()
        if from_snapshot:
            self._take_snapshot(self.server.port)
        self.server.run(self._save_log())
        self.server.stop()
        self.server.start()

    def _take_snapshot(self, port):
        admin = User(port, log_in(port, ADMIN, ADMINISTRATOR_PASSWORD))
        admin.do("POST", "/nacos/v3/admin/core/ops/raft", command="doSnapshot")

    async def _save_log(self):
        await wait_until_idle()
        self._storage.save_log()

    @property
    def applied_index(self):
        """It grows with each change of the stored data."""
        return self.server.node.raft.last_applied

    def clone(self, user, sources, namespace, *, message, force, review=False, at=None, override=None):
        """Clone over HTTP, and answer as the client would. It has no method for this."""
        port = self.server.port
        headers = self._build_headers(user)
        places = [{"namespaceId": each.namespace, "groupName": GROUP, "dataId": each.name} for each in sources]
        ids = [call_http(port, "GET", _CONFIG_PATH, each, headers=headers).json["data"]["id"] for each in places]
        query = (
            _build_terms(message, review, at, override)
            | {"force": ",".join(force)}
            | {"namespaceId": namespace, "policy": "OVERWRITE"}
        )
        body = json.dumps([{"configId": id} for id in ids]).encode()
        since = self.now
        self._post("clone", query, body, headers)
        self.settle()
        own = [each for each in self.client().changes.list(since=since) if each.message.endswith(message)]
        return Change(own[0].change_id, own[0].state) if own else Change("", "unchanged")

    def set_key(self, user, item, key, value, *, message, force, review=False, at=None, override=None, steps=None):
        """Change a key over HTTP, so that the server alone computes the content."""
        query = (
            _build_terms(message, review, at, override)
            | {"force": ",".join(force)}
            | {"groupName": GROUP, "dataId": item.name}
        )
        plan = {"plan": {"steps": "100", "pauseSeconds": 1}} if steps else {}
        body = json.dumps({"edits": [{"key": key, "value": value}]} | plan).encode()
        answer = self._post("key", query | {"namespaceId": item.namespace}, body, self._build_headers(user))
        meetings = msgspec.convert(answer.get("meetings", ()), tuple[Meeting, ...])
        return Change(answer["changeId"], answer["state"], meetings=meetings)

    def _build_headers(self, user):
        token = log_in(self.server.port, user, ADMINISTRATOR_PASSWORD)
        return {"accessToken": token, "Content-Type": "application/json", RECEIPT_HEADER: "true"}

    def _post(self, action, query, body, headers):
        """Return the data of the answer, or raise the error that the client would."""
        try:
            answer = call_http(self.called_port, "POST", f"{_CONFIG_PATH}/{action}", query, body, headers)
        except TimeoutError:
            raise nacos_core.OutcomeUnknown("timed out") from None
        if answer.status == 504:
            raise nacos_core.OutcomeUnknown(answer.text)
        if answer.status >= 400:
            raise refine(nacos_core.ServerRefused(answer.text, answer.status), answer.headers.get(ERROR_HEADER))
        if "change" in answer.json:
            self._receipts.append(msgspec.convert(answer.json["change"], Receipt))
        return answer.json["data"]

    def read_items(self):
        """Return all items as the client shows them."""
        items = {}
        for item in CONFIGS:
            client = self.client(ADMIN, item.namespace)
            if stored := client.config.stored(item.name):
                items[item] = parse(stored.content) | {"description": stored.description or ""}
            for each in client.gray.list(item.name):
                if each.release.name != RELEASE:
                    items[item.twin("gray")] = parse(each.version.content) | {"percent": float(each.release.rule)}
        for namespace in NAMESPACES:
            values = self.client(ADMIN, namespace).values
            for each in values.list():
                if each.namespace == namespace:
                    text = values.reveal(each.name) if each.secret or each.is_hidden else each.text
                    keys = {"text": text, "is_secret": each.secret, "shared_with": tuple(each.shared_with)}
                    items[Item("value", namespace, each.name)] = keys
        return items

    def peek_items(self):
        """Return the same from the stores of the node, which is fast enough for every step."""
        if self._peeked_index != self.applied_index:
            self._peeked_index, self._peeked = self.applied_index, self.server.run(self._peek_items())
        return self._peeked

    async def _peek_items(self):
        items, node = {}, self.server.node
        for item in CONFIGS:
            key = item.namespace, GROUP, item.name
            if config := node.hub.configs.get(*key):
                items[item] = _parse_stored(config) | {"description": config.description or ""}
            for each in node.hub.configs.grays(*key):
                if each.name != RELEASE:
                    items[item.twin("gray")] = _parse_stored(each.config) | {"percent": float(each.rule)}
        for each in node.state_machine[Values]:
            keys = {"text": each.current.text, "is_secret": each.is_secret, "shared_with": each.current.shared_with}
            items[Item("value", each.namespace, each.name)] = keys
        return items


class ClusterSite(Site):
    """The operators' clients know all members, and try `called_number` first. The model asks only the leader."""

    def __init__(self, seed):
        super().__init__()
        self.called_number, self._seed = 0, seed

    def _build_server(self, history_count):
        # Clients count these in real time. Now they never avoid a member, and check one only after its silence.
        self.enter_context(patch.multiple(members, CLIENT_AVOID_SECONDS=0, _FRESH_SECONDS=inf))
        self.enter_context(patch.object(Fallback, "_uses_http", new=True))  # gRPC would choose a member by itself
        self.enter_context(patch.object(Session, "run", _connect_by_need))
        return Members(self._seed, history_count)

    @property
    def troubles_count(self):
        return self.server.troubles_count

    @property
    def may_fail(self):
        return bool(self.server.fault or self.server.strike)

    @property
    def called_port(self):
        return self.server.find_port(self.called_number)

    def operator(self, user, namespace):
        numbers = NUMBERS[self.called_number :] + NUMBERS[: self.called_number]
        return self._connect(",".join(self.server.addresses[it] for it in numbers), user, namespace)

    @contextmanager
    def calling_leader(self):
        called, self.called_number = self.called_number, self.server.leader_number
        try:
            yield
        finally:
            self.called_number = called

    def writing(self):
        return patch.object(self.server, "is_writing", new=True)

    def settle(self, *, is_in_doubt=False):
        self.server.run(self.server.decide_writes() if is_in_doubt else self.server.settle())

    def restart(self, *, from_snapshot):
        """End any fault, and kill and start the called member."""
        self._close_clients()
        self.server.run(self.server.heal())
        if from_snapshot:
            self._take_snapshot(self.called_port)
        self.server.run(self.server.restart_member(self.called_number))


def _build_terms(message, review, at, override):
    query = {"changeMessage": message}
    if at:
        query |= {"review": "scheduled", "reviewAt": round(at.timestamp() * 1000)}
    if review:
        query["review"] = "open"
    if override:
        query["review"] = "override"
    return query


def _parse_stored(config):
    keys = parse(config.content.decode())
    assert config.values or not is_template(keys), "clients would get the references as they are written"
    return keys
