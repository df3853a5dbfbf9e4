"""The console's comparison by key, which runs in a process of its own."""

import pytest

from nacos_core.features.config.tasks import comparer
from support.wire import phrases
from support.wire.client import call_http


def compare(node, data_id, source, target, **more):
    for tenant, content in (("dev", source), ("prod", target)):
        form = {"tenant": tenant, "group": "G", "dataId": data_id, "content": content}
        assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
    form = {"source": "dev", "namespaceId": "prod", "groupName": "G", "dataId": data_id}
    return call_http(node.port, "POST", "/nacos/v3/console/cs/config/keys", form=form | more).json["data"]


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("data_id", "layout"),
    [
        ("a.yaml", "pool: %s\npassword: %s\n"),
        ("a.properties", "pool=%s\npassword=%s\n"),
        ("a.json", '{"pool": %s, "password": "%s"}'),
    ],
)
def test_only_the_chosen_key_is_copied(node, data_id, layout):
    found = compare(node, data_id, layout % (9, "dev-secret"), layout % (5, "prod-secret"), keys='["pool"]')
    assert found["obstacle"] == ""
    assert found["promoted"]["content"] == layout % (9, "prod-secret")
    assert "prod-secret" not in found["promoted"]["hiddenAfter"]


def test_costly_comparison_is_ended_with_a_reason(node, monkeypatch):
    monkeypatch.setattr(comparer, "CPU_SECONDS", 0.001)
    found = compare(node, "long.yaml", "".join(f"key{number}: 1\n" for number in range(5000)), "a: 1")
    assert (found["keys"], found["obstacle"]) == ([], "it takes more than 0.001 s of processor time")
