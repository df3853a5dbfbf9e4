"""The requests of webhooks, their checks, and their replicated queue."""

import base64
import hashlib
import hmac
import json
import time
from urllib.parse import parse_qs, urlsplit

import msgspec
import pytest
from standardwebhooks import Webhook, WebhookVerificationError

from nacos_core.errors import InvalidParameter
from nacos_core.features.webhooks import answers, formats, rules
from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.state import QUEUE_COUNT_MAX, Progress, SavedWebhooks, Target, Webhooks

SECRET = rules.Secrets(lambda count: b"k" * count).make()
MARKUP = '<!channel> <@U1> <at user_id="all">x</at> <a href="http://a.test">b</a> @all\nnacos-core: forged'
EVENT = Event("config.changed", 1_700_000_000_123, "dev", MARKUP, {"difference": f"--- a\n+++ b\n+{MARKUP}"})


def target(format="standard", **fields) -> Target:
    return Target(**{"name": "a", "url": "https://a.test/x?t=1", "format": format, "secret": SECRET, **fields})


def text_of(format: str, events: list[Event]) -> str:
    body = json.loads(formats.build(target(format), "msg_1", events, 0).body)
    if format == "feishu":
        return "\n".join(line[0]["text"] for line in body["content"]["post"]["en_us"]["content"])
    return body["text"] if format == "slack" else body["text"]["content"]


@pytest.mark.parametrize("format", rules.FORMATS)
def test_signature_is_accepted_by_the_reference_library(format) -> None:
    request = formats.build(target(format), "msg_1", [EVENT], int(time.time() * 1000))
    assert Webhook(SECRET).verify(request.body, request.headers) == json.loads(request.body)
    with pytest.raises(WebhookVerificationError):
        Webhook(SECRET).verify(request.body + b" ", request.headers)


@pytest.mark.parametrize("format", rules.FORMATS[1:])
def test_text_of_users_stays_text_in_chats(format) -> None:
    text = text_of(format, [EVENT])
    assert "channel" in text
    assert "<" not in text
    assert format == "slack" or "@" not in text
    assert all(line.startswith("| ") for line in text.split("\n")[1:]), "no line looks like another event"


@pytest.mark.parametrize("format", ["dingtalk", "feishu", "wecom"])
def test_chat_message_is_short_and_counts_the_rest(format) -> None:
    text = text_of(format, [Event("config.changed", 0, "dev", "配<" * 2000)] * 200)
    assert len(text.encode()) <= 2048
    assert text.endswith("Further changes of configurations: 195")


@pytest.mark.parametrize("format", rules.FORMATS)
def test_link_is_never_cut_but_omitted_after_a_refusal(format) -> None:
    link, long = "https://a.test/nacos/ui/change?id=event-7", Event("config.changed", 0, "dev", "配" * 2000)
    events = [long] * (1 if format == "standard" else 9)
    body = formats.build(target(format), "1", events, 0, "c", link).body.decode()
    marked = {"standard": f'"url":"{link}"', "slack": f"\\n<{link}>\\n", "feishu": f'"href":"{link}"'}
    assert marked.get(format, f"\\n{link}\\n") in body
    (shortened, *_) = formats.shorten(target(format), [EVENT])
    assert link not in formats.build(target(format), "1", shortened, 0, "c", link).body.decode()


def test_robots_get_their_own_signatures() -> None:
    def sign(key: bytes, message: bytes) -> str:
        return base64.b64encode(hmac.new(key, message, hashlib.sha256).digest()).decode()

    url = formats.build(target("dingtalk", robot_secret="SEC"), "1", [EVENT], 5_001).url
    assert parse_qs(urlsplit(url).query) == {"t": ["1"], "timestamp": ["5001"], "sign": [sign(b"SEC", b"5001\nSEC")]}
    body = json.loads(formats.build(target("feishu", robot_secret="SEC"), "1", [EVENT], 5_001).body)
    assert (body["timestamp"], body["sign"]) == ("5", sign(b"5\nSEC", b""))


@pytest.mark.parametrize(
    ("format", "status", "body", "refusal"),
    [
        ("standard", 204, b"", ""),
        ("standard", 200, b'{"code":1}', ""),
        ("slack", 302, b"", "it answers with status 302, and redirects are not followed"),
        ("wecom", 200, b'{"errcode":0}', ""),
        ("wecom", 200, b"\xff", "its answer is not the confirmation of wecom"),
        ("dingtalk", 200, b'{"errcode":"0","errmsg":"ok"}', ""),
        ("feishu", 200, b'{"code":0,"msg":"success"}', ""),
        ("feishu", 200, b'{"StatusCode":0}', ""),
        ("slack", 200, b"ok", ""),
        ("slack", 200, b'{"ok":true}', ""),
        ("slack", 200, b'{"ok":false}', "its answer is not the confirmation of slack"),
        ("dingtalk", 200, b'{"code":0}', "its answer is not the confirmation of dingtalk"),
        ("dingtalk", 500, b'{"errcode":0}', "it answers with status 500"),
        ("standard", 200, b'{"errcode":200,"errmsg":"ok","code":20000,"msg":"ok"}', ""),
        (
            "standard",
            200,
            b'{"errcode":40035,"errmsg":"x"}',
            "it refuses the message with code 40035, like a robot: set the format dingtalk or wecom",
        ),
        (
            "standard",
            200,
            b'{"code":19002,"msg":"x"}',
            "it refuses the message with code 19002, like a robot: set the format feishu",
        ),
        ("dingtalk", 200, b'{"errcode":310000}', "it refuses the message with code 310000"),
        ("feishu", 200, b'{"code":19021}', "it refuses the message with code 19021"),
    ],
)
def test_response_is_judged_by_its_format(format, status, body, refusal) -> None:
    assert str(judge(format, status, body) or "") == refusal


def judge(format, *answer) -> answers.NotDelivered | None:
    try:
        return answers.check(format, answers.Answer(*answer), 1_700_000_000_000)
    except answers.NotDelivered as error:
        return error


@pytest.mark.parametrize("format", rules.FORMATS[1:])
@pytest.mark.parametrize(
    "body",
    [b"", b"{}", b"[0]", b"<html>ok</html>", b'{"status":1111,"punish":"deny"}', b'{"errcode":false,"code":null}'],
)
def test_unknown_answer_of_a_chat_is_a_failure_that_drops_nothing(format, body) -> None:
    error = judge(format, 200, body)
    assert (str(error), error.is_about_event) == (f"its answer is not the confirmation of {format}", False)


def test_rate_limit_of_a_chat_is_no_objection() -> None:
    assert judge("dingtalk", 200, b'{"errcode":430101}').is_about_event
    assert judge("feishu", 400, b'{"code":9499,"msg":"Bad Request"}').is_about_event
    for format, status, body in [
        ("wecom", 200, '{"errcode":45009}'),
        ("dingtalk", 200, '{"errcode":660026}'),
        ("dingtalk", 200, '{"errcode":1,"errmsg":"发送速度太快而限流"}'),
        ("feishu", 400, '{"code":9499,"msg":"too many request"}'),
        ("feishu", 200, '{"code":9499,"msg":"Too Many Requests"}'),
        ("feishu", 400, '{"code":11232}'),
        ("slack", 403, "rate_limited"),
        ("standard", 429, ""),
    ]:
        error = judge(format, status, body.encode())
        assert (error.is_about_event, error.is_busy) == (False, True), body


@pytest.mark.parametrize(
    ("header", "seconds"),
    [
        ("120", 120),
        ("Tue, 14 Nov 2023 22:15:20 GMT", 120),
        ("9" * 400, 3600),
        *((each, 0) for each in ("", "soon", "-5", "nan", "Tue, 14 Nov 2000 22:15:20 GMT", "1 Jan 99999 0:0 GMT")),
    ],
    ids=lambda value: str(value)[:20],
)
def test_retry_after_is_read_as_seconds_or_as_a_date(header, seconds) -> None:
    assert judge("standard", 429, b"", header).pause_seconds == seconds


@pytest.mark.parametrize(
    "fields",
    [
        *({"url": url} for url in ("", "a.test", "ftp://a.test", "http://", "http://a.test:x/", "http://[::1/")),
        *({"url": url} for url in ("http://a.test/\r\nx: y", "http://a.test\\@b.test/", "http://a.test/" + "x" * 2048)),
        {"name": "a b"},
        {"robot_secret": "s"},
    ],
)
def test_invalid_target_is_refused(fields) -> None:
    with pytest.raises(InvalidParameter):
        rules.check(target(**fields))


def test_unknown_or_empty_event_never_means_all() -> None:
    of_reviews = ("review.requested", "review.decided", "review.unprotected")
    assert rules.read_types("review,config.changed") == ("config.changed", *of_reviews)
    with pytest.raises(InvalidParameter, match=r"did you mean service\.down"):
        rules.read_types("service.dwn")
    with pytest.raises(InvalidParameter, match="empty item"):
        rules.read_types(",")


def test_queue_is_bounded_and_survives_a_snapshot() -> None:
    webhooks = Webhooks()
    webhooks.announce(EVENT)
    assert webhooks.save() == SavedWebhooks(), "without targets, nothing is kept"
    webhooks.add(target(), 7, 0)
    for number in range(1, QUEUE_COUNT_MAX + 6):
        webhooks.announce(Event("rollout.ended", number, "dev", ""))
    restored = Webhooks()
    restored.restore(msgspec.msgpack.decode(msgspec.msgpack.encode(webhooks.save()), type=SavedWebhooks))
    assert (restored.first_number, restored.event(6).time_ms) == (6, 6)
    restored.advance("a", Progress(7, 100, 0))
    restored.advance("a", Progress(7, 50, 0))  # of a former leader
    restored.advance("a", Progress(6, 200, 0))  # of a former target
    assert restored.first_number == 101
