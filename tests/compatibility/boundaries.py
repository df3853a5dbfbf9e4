"""Values on both sides of each check on the routes of applications, and which of them a server accepts.

`python -m compatibility.boundaries VERSION PORT` records the answers of a throw-away Nacos on this machine.
"""

import json
import sys
from pathlib import Path

from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

RECORDED = Path(__file__).with_suffix(".json")
METHODS = ",".join(f"listOrdersByUserIdAndState{number}" for number in range(500))
_LETTERS = {"Chinese": "订单", "accent": "café", "emoji": "a😀", "space": "a b"} | {
    each: f"a{each}b" for each in "._:/@+*"
}


def _names(*lengths):
    return _LETTERS | _lengths(*lengths)


def _lengths(*lengths):
    return {f"{count} long": "a" * count for each in lengths for count in (each, each + 1)}


def _numbers(*numbers):
    return {str(each): each for each in numbers}


VALUES = {
    "config": {
        "dataId": _names(255, 256),
        "group": _names(128),
        "tenant": _names(64, 128),
        "content": {"blank": " ", "1 MB": "a" * 1_000_000},
        "type": {"unknown": "ini"} | _lengths(32),
        "appName": {"Chinese": "订单"} | _lengths(128),
        "desc": _lengths(128),
        "config_tags": {"5 tags": "a,b,c,d,e", "6 tags": "a,b,c,d,e,f"} | _lengths(64),
        "tag": {"Chinese": "灰度", "space": "a b"} | _lengths(16),
    },
    "instance": {
        "serviceName": _names(512),
        "groupName": _names(128),
        "namespaceId": _names(64),
        "clusterName": _names(64),
        "ip": {"name": "a.example", "IPv6": "[fd00::1]", "Chinese": "主机", "URL": "http://a"} | _lengths(128),
        "port": _numbers(-1, 0, 65535, 65536),
        "weight": _numbers(-1, 0, 10000, 10001),
        "metadata": {name: {"k": text[1:]} for name, text in _lengths(1024, 65536).items()}
        | {"500 methods": {"methods": METHODS}, "short timeout": {"preserved.heart.beat.timeout": "1000"}},
    },
    "service": {"protectThreshold": _numbers(-1, 1, 2)},
}


def _build(kind, name, changed):
    """Return path and form for HTTP, and type and body for gRPC."""
    if kind == "service":
        return "/nacos/v1/ns/service", {"serviceName": f"G@@{name}"} | changed, None
    if kind == "config":
        usual = {"dataId": name, "group": "G", "tenant": "", "content": "a"}
        body = usual | (changed if changed.keys() <= usual.keys() else {"additionMap": changed})
        return phrases.V1_CONFIG, usual | changed, ("ConfigPublishRequest", body)
    place = {"serviceName": name, "groupName": "G", "namespaceId": "public"}
    form = place | {"ip": "127.0.0.1", "port": 1, "clusterName": "DEFAULT", "metadata": {}} | changed
    body = {each: form[each] for each in ("serviceName", "groupName")} | {"namespace": form["namespaceId"]}
    body |= {"type": "registerInstance", "instance": {each: form[each] for each in form.keys() - place.keys()}}
    body["instance"]["serviceName"] = form["serviceName"]
    form |= {"serviceName": "{groupName}@@{serviceName}".format_map(form), "metadata": json.dumps(form["metadata"])}
    return "/nacos/v1/ns/instance", form, ("InstanceRequest", body)


def ask_all(port, grpc_port=None):
    """Return for each case the protocols over which it is accepted."""
    answers = {}
    for kind, fields in VALUES.items():
        for field, label, value in ((field, *each) for field, values in fields.items() for each in values.items()):
            path, form, request = _build(kind, f"case-{len(answers)}", {field: value})
            place = "form" if grpc_port or kind == "config" else "query"  # Nacos 1 reads instances only from there
            accepted = ["http"] if call_http(port, "POST", path, **{place: form}).status == 200 else []
            if grpc_port and request:
                with GrpcConnection(grpc_port) as client:
                    client.set_up(labels={"source": "sdk", "module": "config" if kind == "config" else "naming"})
                    accepted += ["grpc"] if client.call(*request).body["resultCode"] == 200 else []
            answers[f"{kind} {field} {label}"] = " ".join(accepted)
    return answers


def record(version, port):
    known = json.loads(RECORDED.read_text()) if RECORDED.exists() else {}
    answers = ask_all(port, None if version.startswith("1.") else port + 1000)
    rows = {case: known.get(case, {}) | {version: accepted} for case, accepted in answers.items()}
    lines = (f" {json.dumps(case)}: {json.dumps(row, sort_keys=True)}" for case, row in rows.items())
    RECORDED.write_text("{\n" + ",\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    record(sys.argv[1], int(sys.argv[2]))
