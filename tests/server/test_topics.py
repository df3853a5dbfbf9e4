"""The bytes of all questions between members and of their answers, as 0.5.0 sends and reads them.

A JSON value may only gain fields at its end, with defaults. ``Report.trying`` and ``Answer.files`` are such fields.
"""

import re
from pathlib import Path

import msgspec
import pytest

import nacos_core
from nacos_core.consensus.membership import client_topics as clients
from nacos_core.consensus.membership.answers import Answers
from nacos_core.consensus.membership.observations import ClientQuery, ClientQueryResult
from nacos_core.consensus.membership.topics import JsonAnswer
from nacos_core.features.access import api as access
from nacos_core.features.access.sightings import MemberPart
from nacos_core.features.accounts import login_report
from nacos_core.features.accounts.api import details, lost_instances, revocations, rotation
from nacos_core.features.accounts.tasks import protection
from nacos_core.features.ai.api import endpoints as mcp
from nacos_core.features.audit import api as audit
from nacos_core.features.audit.entries import AuditEntry, AuditQuery
from nacos_core.features.changes.rollouts.hung import HUNG, HungClient
from nacos_core.features.changes.rollouts.survey import Report
from nacos_core.features.changes.rollouts.tasks import driver as rollouts
from nacos_core.features.changes.rollouts.tasks import forecast
from nacos_core.features.cluster.members import secret_status
from nacos_core.features.cluster.unmerged import tasks as unmerged
from nacos_core.features.config import receivers
from nacos_core.features.config.reports import ClientReport
from nacos_core.features.config.tasks import listening_origins
from nacos_core.features.encryption import api as encryption
from nacos_core.features.naming import history
from nacos_core.features.naming import topics as naming
from nacos_core.features.naming.tasks import drain_member as drain
from nacos_core.results.cluster import EncryptionStatus, MemberSecret
from nacos_core.results.config import ListeningClient
from nacos_core.results.naming import UncheckedInstance
from nacos_core.server import retries
from nacos_core.server.clients.own import HEAVIEST_CLIENTS
from nacos_core.server.clients.stale import STALE_CLIENTS, StaleClients
from nacos_core.server.samples import AddressLoad

KEY = ("n", "g", "x")
JSON_KEY = '["n","g","x"]'
JSON_KEYS = f"[{JSON_KEY}]"
PART = history.Part([], 1, 2)
JSON_PART = '{"events":[],"totalCount":1,"completeSince":2}'
REPORT = Report(1, 2, [], readers={"b", "c", "a"})
JSON_REPORT = '[1,2,[],[],false,false,["a","b","c"],{},[],{},[],[],[],[]]'
"""0.7.0 ignores its last element, and that of a `ClientReport`."""
ENTRY = AuditEntry(1, "t", "u", "a", "b", "o")
JSON_ENTRY = '{"id":1,"time":"t","user":"u","address":"a","action":"b","object":"o"}'


def plain(topic, question, words):
    """Return the case of a topic whose rows travel as they are."""
    return topic, question, words, [("a", "b"), ("c",)], [("a", "b"), ("c",)]


def in_json(topic, name, question, answer):
    """Return the case of a topic in JSON. Question and answer are pairs of a value and its text."""
    return topic, question[0], ("clients", name, question[1]), answer[0], [(answer[1],)]


CASES = [
    plain(clients.CLIENT_IDS, None, ("clients",)),
    plain(clients.CONNECTED_CLIENTS, None, ("clients", "details")),
    plain(clients.CLIENT_DETAILS, "id", ("clients", "details", "id")),
    plain(clients.CLIENT_SUMMARY, "id", ("client", "id")),
    plain(clients.CLIENT_PUBLICATIONS, "id", ("published", "id")),
    plain(clients.CLIENT_SUBSCRIPTIONS, "id", ("subscribed", "id")),
    plain(clients.PUBLISHERS, KEY, ("publishers", *KEY)),
    plain(clients.REGISTRATIONS, clients.InstancePlace(*KEY, "ip", "80", "c"), ("publishers", *KEY, "ip", "80", "c")),
    plain(clients.SUBSCRIBERS, KEY, ("subscribers", *KEY)),
    plain(clients.LISTENERS, KEY, ("config-listeners", *KEY)),
    plain(clients.LISTENED_CONFIGS, "ip", ("config-listened", "ip")),
    plain(clients.HELD_CONFIGS, ("ip",), ("config-held", "ip")),
    plain(clients.HELD_CONFIGS, ("ip", "x+g"), ("config-held", "ip", "x+g")),
    (
        clients.DELIVERIES,
        clients.PlannedDelivery(*KEY, rule_kind="beta", rule="ip"),
        ("config-listeners", *KEY, "beta", "ip"),
        [ListeningClient("ip", "a", "b", True)],
        [
            (
                '[{"clientIp":"ip","md5":"a","currentMd5":"b","isSelected":true,"clientId":null,"clientPort":null,'
                '"appName":null,"version":null,"grayName":null,"isBehind":false,"behindSince":null,"state":"received",'
                '"reason":"","warning":"","isReporting":false,"isInteractive":false}]',  # 0.8.0 lacks the last
            )
        ],
    ),
    (
        clients.LISTENER_COUNTS,
        "",
        ("config-listeners", ""),
        [clients.ListenerCount(*KEY, listeners_count="2", behind_count="1")],
        [(*KEY, "2", "1")],
    ),
    (
        HEAVIEST_CLIENTS,
        None,
        ("clients", "load"),
        [AddressLoad("ip", "a", 1, 2.0, 3.0, 4)],
        [('[{"ip":"ip","appName":"a","connections":1,"requests":2.0,"sentBytes":3.0,"unsentBytes":4}]',)],
    ),
    (
        receivers.REPORT_COUNTS,
        "n",
        ("clients", "config-report-counts", "n"),
        [receivers.ReportCount(*KEY, applied_count="2", uncounted="[]")],
        [(*KEY, "2", "[]")],
    ),
    (
        receivers.WARNING_COUNTS,
        "n",
        ("clients", "config-warning-counts", "n"),
        [receivers.WarningCount(*KEY, clients_count="2", first_warning="w")],
        [(*KEY, "2", "w")],
    ),
    (
        receivers.UNREPORTED,
        [KEY],
        ("clients", "config-unreported", JSON_KEYS),
        [receivers.UnreportedListener(*KEY, ip="ip", md5="m")],
        [(*KEY, "ip", "m")],
    ),
    (
        receivers.REJECTED_VERSIONS,
        None,
        ("clients", "config-rejected-versions", ""),
        [receivers.RejectedVersion(*KEY, md5="m", rejections_count="2", first_report="[]")],
        [(*KEY, "m", "2", "[]")],
    ),
    (
        audit.TOPIC,
        AuditQuery(9, 2),
        ("clients", "audit", '{"before_id":9,"count":2,"user":"","action":"","object":""}'),
        [ENTRY, ENTRY],
        [(JSON_ENTRY,), (JSON_ENTRY,)],
    ),
    (
        mcp.TOPIC,
        mcp._Order("beat", ("u", "id")),
        (
            "clients",
            "mcp-endpoints",
            '{"action":"beat","client":["u","id"],"services":[],"address":{"ip":"","port":0,"version":""}}',
        ),
        [mcp._Outcome("")],
        [("",)],
    ),
    in_json(
        receivers.REPORTS,
        "config-reports",
        (KEY, JSON_KEY),
        ([ClientReport("id", "ip", "m", "applied", 1)], '[["id","ip","m","applied",1,"","",false,"",false,false]]'),
    ),
    in_json(
        HUNG,
        "hung-clients",
        ([KEY], JSON_KEYS),
        ([HungClient(KEY, "ip", "a", "m", 1)], f'[[{JSON_KEY},"ip","a","m",1]]'),
    ),
    in_json(audit.REACH_TOPIC, "audit-reach", (None, "null"), (0, "0")),
    in_json(rotation.EXPIRY_TOPIC, "latest-expiry", (None, "null"), (1, "1")),
    in_json(login_report.SETTING_TOPIC, "administrator-setting", ("f", '"f"'), (False, "false")),
    in_json(login_report.FORMER_TOPIC, "administrator-former", ("f", '"f"'), (True, "true")),
    in_json(revocations.APPLIED_TOPIC, "has-applied", (7, "7"), (False, "false")),
    in_json(
        lost_instances.ENDANGERED_TOPIC,
        "endangered-services",
        (lost_instances.Revoked({"u"}, {"r"}, True), '[["u"],["r"],true,false]'),
        (lost_instances.Endangered([KEY], [], []), f"[{JSON_KEYS},[],[]]"),
    ),
    in_json(protection.AUTHENTICATION_TOPIC, "has-authentication", (None, "null"), (False, "false")),
    in_json(
        login_report.LOGINS_TOPIC,
        "logins",
        (login_report.LoginQuestion("old", "u", "n", 1), '["old","u","n",1]'),
        (login_report.MemberLogins(), '{"clients":[],"is_complete":true,"is_refusing":false}'),
    ),
    in_json(
        STALE_CLIENTS, "stale-clients", ("n", '"n"'), (StaleClients([], True), '{"clients":[],"is_complete":true}')
    ),
    in_json(listening_origins.TOPIC, "listening-origins", ({"o": 0}, '{"o":0}'), ({"o": 1}, '{"o":1}')),
    in_json(details.TOPIC, "last-use", (None, "null"), ({"u": 1}, '{"u":1}')),
    in_json(
        access.OPTIONS_TOPIC,
        "access-options",
        (None, "null"),
        (access._Options(True, ["a"]), '{"checks_applications":true,"taken_steps":["a"]}'),
    ),
    in_json(
        access.REPORT_TOPIC,
        "access-report",
        (access.ReportQuestion(namespace="n", since_ms=1), '["n",1]'),
        (
            MemberPart(None, [], []),
            '{"complete_since_ms":null,"sightings":[],"first_uses":[],"omitted_count":0,"met_needs":[]}',
        ),
    ),
    in_json(
        encryption.TOPIC,
        "encryption",
        (None, ""),
        (EncryptionStatus("off"), '{"state":"off","keys":[],"plainFiles":0,"foreignFiles":0,"problem":""}'),
    ),
    in_json(
        unmerged.TOPIC,
        "unmerged",
        (unmerged.Question(KEY), '{"key":["n","g","x"],"dismisses":false,"settles":[],"era":0}'),
        (
            unmerged.Part(),
            '{"changes":[],"version":null,"is_complete":true,"backup":"","value":null,"gaps":null,"damaged":"",'
            '"settled":[]}',
        ),
    ),
    in_json(
        naming.UNCHECKED,
        "unchecked-instances",
        (("n", "x"), '["n","x"]'),
        (
            [UncheckedInstance(*KEY, "ip", 80, "c", "why")],
            '[{"namespaceId":"n","groupName":"g","serviceName":"x","ip":"ip","port":80,"clusterName":"c",'
            '"reason":"why"}]',
        ),
    ),
    in_json(rollouts.TOPIC, "rollout", (KEY, JSON_KEY), (REPORT, JSON_REPORT)),
    in_json(forecast.TOPIC, "rollout-forecast", ([KEY], JSON_KEYS), (REPORT, JSON_REPORT)),
    in_json(
        drain.DRAIN,
        "drain",
        (
            drain.Question("drain", KEY, ("ip", 80), "u"),
            '{"action":"drain","service":["n","g","x"],"address":["ip",80],"user":"u","drain":"","round":0}',
        ),
        (
            drain.Answer(True, False, True, False),
            '{"is_registered":true,"is_listed":false,"is_drained":true,"has_changed":false,"obstacle":"",'
            '"is_pushed":false,"acknowledged_count":0,"waiting_count":0,"waiting":[],"left":[],"arrived":[],'
            '"has_empty_list":false,"is_protected":false,"has_java":false,"has_polls":false,"acknowledged_by_udp":[],'
            '"lead_ms":0,"files":[],"may_lack_files":false}',
        ),
    ),
    in_json(
        naming.EVENTS,
        "instance-events",
        (history.EventsQuestion(KEY), f"[{JSON_KEY},null,null,0,5000]"),
        (PART, JSON_PART),
    ),
    in_json(
        naming.DEPARTURES, "instance-departures", (history.DeparturesQuestion(1, True), "[1,true]"), (PART, JSON_PART)
    ),
    in_json(naming.ACTIVITIES, "service-activities", (1, "1"), ([(KEY, 2, {"r": 3})], '[[["n","g","x"],2,{"r":3}]]')),
    in_json(naming.EVENTS_OF_SERVICES, "service-events", ([KEY], JSON_KEYS), ([PART], f"[{JSON_PART}]")),
    in_json(
        naming.REFUSED_BEATS,
        "refused-beats",
        ([naming.RefusedBeat(KEY, naming.Address("ip", 80), "key")], f'[[{JSON_KEY},["ip",80],"key"]]'),
        (True, "true"),
    ),
    in_json(naming.SERVICES_AT, "services-at", (naming.Address(ip="ip", port=80), '["ip",80]'), ([KEY], JSON_KEYS)),
    in_json(
        naming.NEIGHBOURS,
        "neighbours",
        (KEY, JSON_KEY),
        (
            naming.NeighboursAnswer(naming.Neighbours([(("service", *KEY), 1, 2)], [], 3, 4, [80]), udp_ips=["ip"]),
            '[{"callers":[[["service","n","g","x"],1,2]],"callees":[],"lastReadTime":3,"completeSince":4,'
            '"udpPorts":[80]},["ip"]]',
        ),
    ),
    in_json(
        naming.SERVICE_CONFIGS,
        "service-configs",
        (naming.ConfigsQuestion(service=KEY, ips=["ip"]), f'[{JSON_KEY},["ip"]]'),
        ([KEY], JSON_KEYS),
    ),
    in_json(naming.SUBSCRIBED_SERVICES, "subscribed-services", ([KEY], JSON_KEYS), ([KEY], JSON_KEYS)),
    in_json(
        naming.SUBSCRIBER_SERVICES, "subscriber-services", (KEY, JSON_KEY), ([("id", KEY)], f'[["id",{JSON_KEY}]]')
    ),
    in_json(
        secret_status.STATUS_TOPIC,
        "cluster-secret",
        (None, "null"),
        (MemberSecret("", "a", "b", 1), '{"address":"","secret":"a","oldSecret":"b","oldUntil":1}'),
    ),
    in_json(retries.FIRST_REPLY, "first-reply", ("a", '"a"'), ((200, [("n", "v")], b"x"), '[200,[["n","v"]],"eA=="]')),
    in_json(secret_status.RETIRE_TOPIC, "cluster-secret-retire", (["b"], '["b"]'), (True, "true")),
]
TOPICS = {case[0] for case in CASES}
each_case = pytest.mark.parametrize("case", CASES, ids=["/".join(case[2][:2]) for case in CASES])


@each_case
def test_question_has_released_bytes_and_only_one_topic(case):
    topic, question, (kind, *subject), _, _ = case
    released = msgspec.msgpack.encode(["observe", kind, subject])
    assert msgspec.msgpack.encode(topic.question.write(question)) == released
    query = msgspec.msgpack.decode(released, type=ClientQuery)
    assert [each for each in TOPICS if each.question.matches(query)] == [topic]
    assert topic.question.read(query) == question


@each_case
def test_answer_has_released_bytes(case):
    topic, _, _, answer, rows = case
    released = msgspec.msgpack.encode(["observed", rows])
    assert msgspec.msgpack.encode(ClientQueryResult(topic.answer.write(answer))) == released
    assert topic.answer.read(msgspec.msgpack.decode(released, type=ClientQueryResult).rows) == answer


def test_every_topic_has_a_case():
    declaration = re.compile(r"^\w+: Final = (?:Topic|json_topic\w*)\(", re.MULTILINE)
    sources = Path(nacos_core.__file__).parent.rglob("*.py")
    assert sum(len(declaration.findall(path.read_text(encoding="utf-8"))) for path in sources) == len(TOPICS)


def test_answers_name_silent_and_older_members():
    addresses = {"own": "a:1", "silent": "b:1", "older": "c:1"}
    answers = Answers(JsonAnswer(int), {"own": [("0",)], "older": []}, addresses)
    assert (answers.by_id, answers.by_address) == ({"own": 0}, {"a:1": 0})
    assert (answers.silent, answers.missing) == (["b:1"], ["b:1", "c:1"])
