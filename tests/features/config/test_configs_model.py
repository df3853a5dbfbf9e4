"""The configuration store compared with a dictionary, and the validation rules of the configuration service."""

import hashlib
import re
from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule

from nacos_core.domain.config import rules
from nacos_core.errors import InvalidParameter
from nacos_core.features.config.service import ConfigCommands
from nacos_core.formats.content_types import ALL_TYPES
from support.sessions import NOW_MS, new_hub
from support.sweeps import extent

namespaces = st.sampled_from(["public", "other"])
words = st.sampled_from(["a", "b", "a.b"])
contents = st.text(min_size=1, max_size=50)
unusual_names = st.text(max_size=300) | st.sampled_from(["..", "a/b", "\0", " ", "", "a" * 256, "a" * 257])


class ConfigStore(RuleBasedStateMachine):
    """Random writes leave the same contents as in a dictionary, also after a snapshot."""

    def __init__(self) -> None:
        super().__init__()
        self.hub = new_hub()
        self.model: dict[tuple[str, str, str], str] = {}

    @rule(namespace=namespaces, group=words, data_id=words, content=contents)
    def put(self, namespace: str, group: str, data_id: str, content: str) -> None:
        md5 = self.hub.configs.put(namespace, group, data_id, content.encode(), type="text", now_ms=NOW_MS)
        assert md5 == hashlib.md5(content.encode()).hexdigest()
        self.model[namespace, group, data_id] = content

    @rule(namespace=namespaces, group=words, data_id=words)
    def remove(self, namespace: str, group: str, data_id: str) -> None:
        key = (namespace, group, data_id)
        assert self.hub.configs.remove(*key, now_ms=NOW_MS) == (self.model.pop(key, None) is not None)

    @rule()
    def restore_own_snapshot(self) -> None:
        data = self.hub.freeze().encode()
        self.hub = new_hub()
        self.hub.restore_snapshot(data, NOW_MS)
        assert self.hub.freeze().encode() == data

    @rule(place=st.integers(0, 2**20), value=st.integers(0, 255))
    def restore_damaged_snapshot(self, place: int, value: int) -> None:
        data = bytearray(self.hub.freeze().encode())
        data[place % len(data)] = value
        other = new_hub()
        try:
            other.restore_snapshot(bytes(data), NOW_MS)
        except ValueError:
            assert other.configs.count() == 0, "a refused snapshot leaves nothing behind"

    @invariant()
    def matches_model(self) -> None:
        assert self.hub.configs.count() == len(self.model)
        for key, content in self.model.items():
            view = self.hub.configs.get(*key)
            assert view is not None
            assert view.content == content.encode()
            assert view.md5 == self.hub.configs.md5(*key)
        assert self.hub.configs.md5("public", "a", "no-such") == ""


TestConfigStore = ConfigStore.TestCase
TestConfigStore.settings = settings(max_examples=extent(8, 30), stateful_step_count=30)


def service() -> ConfigCommands:
    return ConfigCommands()


@given(unusual_names, unusual_names, unusual_names, st.text(max_size=5))
@example("", "0", ".", "0")
def test_publish_keeps_valid_names_and_refuses_others(tenant: str, group: str, data_id: str, content: str) -> None:
    def publish() -> Any:
        return service().build_publish(tenant, group, data_id, content, None, {})

    is_key_valid = all(re.fullmatch(r"[a-zA-Z0-9\-_:.]+", name) for name in (group, data_id))
    is_key_valid = is_key_valid and len(data_id) <= 256 and len(group) <= 128 and not rules.is_path(group, data_id)
    namespace = tenant.strip() or "public"
    is_namespace_valid = re.fullmatch(r"[\w\-]+", namespace) is not None and len(namespace) <= 64
    if is_key_valid and is_namespace_valid and content.strip():
        command = publish()
        assert (command.group, command.data_id, command.content) == (group, data_id, content.encode())
        assert command.namespace == namespace
    else:
        with pytest.raises(InvalidParameter):
            publish()


@given(st.none() | st.text(max_size=40))
def test_unknown_type_becomes_text(given_type: str | None) -> None:
    if given_type is not None and len(given_type) > 32:
        with pytest.raises(InvalidParameter):
            rules.known_type(given_type)
    else:
        known = rules.known_type(given_type)
        assert known in ALL_TYPES
        assert known == (given_type or "").lower() or known == "text"
