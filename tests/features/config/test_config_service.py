"""Validation of configurations. The texts are those of recorded answers, or of the source of Nacos."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from nacos_core import _core, limits
from nacos_core.common.names import namespace_of
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.errors import ConfigRefused, ParameterRefused
from nacos_core.features.config.commands import PublishWithValues
from nacos_core.features.config.service import ConfigCommands

SERVICE = ConfigCommands()


def publish(**changes: object) -> object:
    fields: dict[str, object] = {
        "tenant": "",
        "group": "DEFAULT_GROUP",
        "data_id": "a.yaml",
        "content": "a: 1",
        "type": "yaml",
    }
    attributes = {name: changes.pop(name) for name in ATTRIBUTES if name in changes}
    return SERVICE.build_publish(**(fields | changes), attributes=attributes)  # type: ignore[arg-type]


def test_publication_becomes_a_command() -> None:
    command = SERVICE.build_publish(" ", "G", "a.yaml", "ü", "YAML", {"tags": "a,b"}, cas_md5="x")
    assert (command.namespace, command.group, command.data_id) == ("public", "G", "a.yaml")
    assert (command.content, command.type) == ("ü".encode(), "yaml")
    assert (command.cas_md5, command.tags) == ("x", "a,b")


@pytest.mark.parametrize("tenant", [None, "", "  ", "public"])
def test_missing_blank_and_public_tenant_are_the_same_namespace(tenant: str | None) -> None:
    assert namespace_of(tenant) == "public"


@pytest.mark.parametrize(
    ("given_type", "stored"),
    [(None, "text"), ("", "text"), ("json", "json"), ("TOML", "toml"), ("exe", "text")],
)
def test_unknown_type_is_stored_as_text(given_type: str | None, stored: str) -> None:
    assert SERVICE.build_publish("", "G", "a", "x", given_type, {}).type == stored


ILLEGAL = "illegal characters should not appear in the param."


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        ({"data_id": "a b?"}, f"Param 'dataId' is illegal, {ILLEGAL}"),
        ({"data_id": "../../etc/passwd"}, f"Param 'dataId' is illegal, {ILLEGAL}"),
        ({"data_id": "a\0"}, f"Param 'dataId' is illegal, {ILLEGAL}"),
        ({"data_id": "a\n"}, f"Param 'dataId' is illegal, {ILLEGAL}"),
        ({"data_id": "a" * 257}, "Param 'dataId' is illegal, the param length should not exceed 256."),
        ({"group": "<script>"}, f"Param 'group' is illegal, {ILLEGAL}"),
        ({"group": "g" * 129}, "Param 'group' is illegal, the param length should not exceed 128."),
        ({"tenant": "a/b"}, f"Param 'namespaceId/tenant' is illegal, {ILLEGAL}"),
        ({"tenant": "n\u00e9"}, f"Param 'namespaceId/tenant' is illegal, {ILLEGAL}"),
        ({"tenant": "t" * 65}, "Param 'namespaceId/tenant' is illegal, the param length should not exceed 64."),
    ],
)
def test_invalid_names_are_refused_by_the_parameter_filter(changes: dict[str, object], text: str) -> None:
    with pytest.raises(ParameterRefused) as refused:
        publish(**changes)
    assert str(refused.value) == text


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        ({"data_id": ""}, "invalid dataId : "),
        ({"group": ""}, "invalid group : "),
        ({"content": ""}, "content is blank : "),
        ({"content": " \n\t"}, "content is blank : "),
        ({"type": "t" * 33}, "too long type, over 32"),
        ({"description": "d" * 129}, "too long desc, over 128"),
        ({"use": "u" * 33}, "too long use, over 32"),
        ({"effect": "e" * 33}, "too long effect, over 32"),
        ({"schema": "s" * 32769}, "too long schema, over 32768"),
        ({"application": "a" * 129}, "too long appName, over 128"),
        ({"encrypted_data_key": "k" * 1025}, "too long encryptedDataKey, over 1024"),
        ({"tags": "a,b,c,d,e,f"}, "too much config_tags, over 5"),
        ({"tags": "t" * 65}, "too long tag, over 64"),
    ],
)
def test_invalid_values_are_refused_by_the_handler(changes: dict[str, object], text: str) -> None:
    with pytest.raises(ConfigRefused) as refused:
        publish(**changes)
    assert str(refused.value) == text


def test_longest_allowed_values_are_accepted() -> None:
    publish(
        data_id="d" * 256,
        group="g" * 128,
        tenant="t" * 64,
        tags=",".join(["t" * 64] * 5),
        description="d" * 128,
        schema="s" * 32768,
        application="a" * 128,
        encrypted_data_key="k" * 1024,
    )


def test_content_length_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "CONTENT_CHARACTERS_MAX", 3)
    publish(content="abc")
    with pytest.raises(ConfigRefused, match="invalid content, over 3"):
        publish(content="abcd")


def test_store_and_log_have_all_attributes() -> None:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    given = {name: f"the {name}" for name in ATTRIBUTES if name != "values"}
    hub.configs.put("n", "G", "a", b"1", type="text", now_ms=1, **given)
    view = hub.configs.get("n", "G", "a")
    assert view is not None
    assert view.attributes() == given | {"values": None}
    assert set(PublishWithValues.__struct_fields__) >= set(ATTRIBUTES)


def test_removal_validates_names() -> None:
    assert SERVICE.build_remove(None, "G", "a").namespace == "public"
    with pytest.raises(ParameterRefused):
        SERVICE.build_remove("", "G", "..//")
    with pytest.raises(ConfigRefused):
        SERVICE.build_remove("", "G", "")


@given(st.text(st.characters(categories=("L", "Nd", "P", "Z", "Cc", "Sm", "Sc", "Sk")), max_size=300))
def test_only_names_of_allowed_characters_are_accepted(name: str) -> None:
    may = 0 < len(name) <= 256 and all((each.isalnum() and ord(each) < 2**16) or each in "-_:." for each in name)
    try:
        SERVICE.build_remove("", "G", name)
    except ParameterRefused, ConfigRefused:
        assert not may
    else:
        assert may
