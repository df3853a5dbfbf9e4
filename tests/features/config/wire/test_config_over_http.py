"""Configuration endpoints of 1.x clients: content with its headers, and long polls."""

import http.client
from typing import TYPE_CHECKING
from urllib.parse import unquote, urlencode

import pytest

from support.cluster_process import wait_until
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http, http_headers

if TYPE_CHECKING:
    from support.node_thread import NodeThread

HANG_MS = 120_000
FORM = {"Content-Type": "application/x-www-form-urlencoded"}


def publish(node: NodeThread, data_id: str, content: str, **fields: str) -> None:
    form = {"dataId": data_id, "group": phrases.GROUP, "content": content} | fields
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"


def remove(node: NodeThread, data_id: str) -> None:
    query = {"dataId": data_id, "group": phrases.GROUP}
    assert call_http(node.port, "DELETE", phrases.V1_CONFIG, query).text == "true"


def read(node: NodeThread, data_id: str, **query: str) -> HttpAnswer:
    return call_http(node.port, "GET", phrases.V1_CONFIG, {"dataId": data_id, "group": phrases.GROUP} | query)


def has_listeners(port: int, data_id: str) -> bool:
    key = {"dataId": data_id, "groupName": phrases.GROUP}
    return bool(call_http(port, "GET", "/nacos/v3/admin/cs/config/listener", key).json["data"]["listenersStatus"])


class LongPoll:
    """A long poll on a separate connection. The node has received it when the constructor returns.

    It also listens to a configuration of its own that never changes, whose listeners show whether it waits.
    """

    def __init__(
        self,
        node: NodeThread,
        *keys: tuple[str, ...],
        hang_ms: int = HANG_MS,
        headers: dict[str, str] | None = None,
    ) -> None:
        self._port, self._own_id = node.port, phrases.unique("unchanged")
        self._connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
        sent = FORM | {"Long-Pulling-Timeout": str(hang_ms)}
        body = urlencode(phrases.listening(*keys, (self._own_id, phrases.GROUP, "")))
        self._connection.request("POST", phrases.V1_LISTEN, body, sent | (headers or {}))
        wait_until(self.is_waiting, PATIENCE_S, lambda: "the long poll does not wait")

    def answer(self) -> HttpAnswer:
        response = self._connection.getresponse()
        answer = HttpAnswer(response.status, http_headers(response), response.read())
        self._connection.close()
        return answer

    def is_waiting(self) -> bool:
        return has_listeners(self._port, self._own_id)

    def close(self) -> None:
        self._connection.close()


CONTENTS = ["a", "ä ö 中文 \U0001f680", " \n leading and trailing \n ", "%41+&=;", "\t", "x" * 100_000, "\x00\x01"]


@pytest.mark.parametrize("content", CONTENTS, ids=lambda content: ascii(content[:12]))
def test_content_is_read_as_published(node: NodeThread, content: str) -> None:
    data_id = phrases.unique("content")
    if not content.strip():
        form = {"dataId": data_id, "group": phrases.GROUP, "content": content}
        assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).status == 400, "blank content"
        return
    publish(node, data_id, content)
    assert read(node, data_id).content == content.encode()


@pytest.mark.parametrize("tenant", ["", "public"])
def test_empty_tenant_is_the_public_namespace(node: NodeThread, tenant: str) -> None:
    data_id = phrases.unique("tenant")
    publish(node, data_id, "a", tenant=tenant)
    assert [read(node, data_id).text, read(node, data_id, tenant="").text] == ["a", "a"]
    assert read(node, data_id, tenant="public").text == "a"
    assert read(node, data_id, tenant="other").status == 404


@pytest.mark.parametrize(("given", "kept"), [("json", "json"), ("", "text"), ("no-such", "text")])
def test_unknown_config_type_becomes_text(node: NodeThread, given: str, kept: str) -> None:
    data_id = phrases.unique("type")
    publish(node, data_id, "{}", type=given)
    assert read(node, data_id).headers["config-type"] == kept


def test_long_poll_returns_changed_keys_at_once(new_node: NodeThread) -> None:
    data_id = phrases.unique("poll")
    forms = [(data_id, phrases.GROUP, ""), (data_id, phrases.GROUP, "", "public")]
    polls = [LongPoll(new_node, (phrases.unique("other"), phrases.GROUP, ""), form) for form in forms]
    publish(new_node, data_id, "a")
    new_node.advance(seconds=1)
    assert not any(poll.is_waiting() for poll in polls)
    changed_keys = [unquote(poll.answer().text) for poll in polls]
    assert changed_keys == [f"{data_id}\x02{phrases.GROUP}\x01\n", f"{data_id}\x02{phrases.GROUP}\x02public\x01\n"]


def test_long_poll_returns_on_removal(new_node: NodeThread) -> None:
    data_id = phrases.unique("poll")
    publish(new_node, data_id, "a")
    poll = LongPoll(new_node, (data_id, phrases.GROUP, read(new_node, data_id).headers["content-md5"]))
    remove(new_node, data_id)
    new_node.advance(seconds=1)
    assert not poll.is_waiting()
    assert data_id in poll.answer().text


def test_long_poll_without_change_is_empty_at_its_timeout(new_node: NodeThread) -> None:
    absent = LongPoll(new_node, (phrases.unique("poll"), phrases.GROUP, ""), hang_ms=10_500)
    new_node.advance(seconds=9.99)
    assert absent.is_waiting()
    new_node.advance(seconds=0.01)
    assert not absent.is_waiting()
    answer = absent.answer()
    assert (answer.status, answer.text) == (200, "")


@pytest.mark.parametrize("character", list("-_.:"))
def test_names_accept_allowed_punctuation(node: NodeThread, character: str) -> None:
    form = {"dataId": f"a{character}{phrases.unique('n')}", "group": f"g{character}1", "content": "named"}
    for path in (phrases.V1_CONFIG, "/nacos/v2/cs/config"):
        assert call_http(node.port, "POST", path, form=form).status == 200
    assert call_http(node.port, "GET", phrases.V1_CONFIG, form).text == "named"
    assert call_http(node.port, "DELETE", phrases.V1_CONFIG, form).text == "true"


@pytest.mark.parametrize("character", list(" /\\+*@#%,;\u3002"))
@pytest.mark.parametrize("name", ["dataId", "group"])
def test_names_refuse_other_characters(node: NodeThread, name: str, character: str) -> None:
    key = {"dataId": "a", "group": "g"} | {name: f"a{character}b"}
    refused = call_http(node.port, "POST", phrases.V1_CONFIG, form=key | {"content": "named"})
    text = f"Param '{name}' is illegal, illegal characters should not appear in the param.\r\n"
    assert (refused.status, refused.text) == (400, text)


@pytest.mark.parametrize("name", ["groupName", "group"])
@pytest.mark.parametrize("group", [phrases.GROUP, "absent"])
def test_v3_client_api_accepts_group_and_group_name(node: NodeThread, name: str, group: str) -> None:
    data_id = phrases.unique("either")
    publish(node, data_id, "a")
    answer = call_http(node.port, "GET", phrases.V3_CONFIG, {"dataId": data_id, name: group})
    assert (answer.status, answer.json["code"]) == (200, 0 if group == phrases.GROUP else 20004)


def test_long_poll_accepts_at_most_ten_thousand_keys(node: NodeThread) -> None:
    def ask(count: int) -> HttpAnswer:
        form = phrases.listening(*((f"d{number}", "g", "x") for number in range(count)))
        return call_http(node.port, "POST", phrases.V1_LISTEN, form=form)

    most = ask(10_000)
    assert (most.status, most.text.count("%01")) == (200, 10_000)
    refused = ask(10_001)
    assert (refused.status, refused.text) == (400, "caused: invalid probeModify;")


def test_long_poll_without_timeout_returns_at_once(node: NodeThread) -> None:
    answer = call_http(node.port, "POST", phrases.V1_LISTEN, form=phrases.listening((phrases.unique("poll"), "g", "")))
    assert (answer.status, answer.text) == (200, "")


def test_disconnected_long_polls_do_not_affect_others(node: NodeThread) -> None:
    data_id = phrases.unique("poll")
    polls = [LongPoll(node, (data_id, phrases.GROUP, "")) for _ in range(5)]
    for poll in polls[:4]:
        poll.close()
    publish(node, data_id, "a")
    assert data_id in polls[4].answer().text


def test_http_and_grpc_listeners_see_changes_of_both_apis(node: NodeThread, connection: GrpcConnection) -> None:
    data_id = phrases.unique("both")
    connection.call("ConfigBatchListenRequest", phrases.listen((data_id, "")))
    poll = LongPoll(node, (data_id, phrases.GROUP, ""))
    publish(node, data_id, "a")
    connection.wait_push("ConfigChangeNotifyRequest", where=lambda body: body["dataId"] == data_id)
    assert data_id in poll.answer().text
    poll = LongPoll(node, (data_id, phrases.GROUP, read(node, data_id).headers["content-md5"]))
    connection.call("ConfigRemoveRequest", phrases.config(data_id))
    assert data_id in poll.answer().text
    connection.wait_push("ConfigChangeNotifyRequest", where=lambda body: body["dataId"] == data_id)


@pytest.mark.parametrize("tenant", ["", "public"])
def test_change_push_has_the_tenant_of_the_listener(connection: GrpcConnection, tenant: str) -> None:
    data_id = phrases.unique("tenant")
    connection.call("ConfigBatchListenRequest", phrases.listen((data_id, ""), tenant=tenant))
    connection.call("ConfigPublishRequest", phrases.config(data_id, content="a"))
    push = connection.wait_push("ConfigChangeNotifyRequest", where=lambda body: body["dataId"] == data_id)
    assert push.body.get("tenant", "") == tenant


def test_removed_listener_receives_no_more_pushes(new_node: NodeThread, new_connection: GrpcConnection) -> None:
    connection = new_connection
    quiet, loud = phrases.unique("quiet"), phrases.unique("loud")
    connection.call("ConfigBatchListenRequest", phrases.listen((quiet, ""), (loud, "")))
    connection.call("ConfigBatchListenRequest", phrases.listen((quiet, ""), listen=False))
    for data_id in (quiet, loud):
        connection.call("ConfigPublishRequest", phrases.config(data_id, content="a"))
    connection.wait_push("ConfigChangeNotifyRequest", where=lambda body: body["dataId"] == loud)
    new_node.deliver_pushes(connection)
    assert connection.pushes == []
