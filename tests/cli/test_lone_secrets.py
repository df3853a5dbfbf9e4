"""Configurations whose data id is the key of a secret, as Seata stores its settings."""

import pytest

from nacos_core.formats.masking.hiding import hide
from support import stopped
from support.terminals import type_in


@pytest.mark.parametrize(
    ("data_id", "type", "content", "shown"),
    [
        ("store.db.password", "text", "seata", "******"),
        ("store.redis.password", "", "two words=x\n", "******\n"),
        ("seata.security.secretKey", "properties", "c2VhdGE=", "******"),
        ("DB_PASSWORD.txt", "text", "123456", "******"),
        ("store.db.user", "text", "seata", None),
        ("store.publicKey", "text", "seata", None),
        ("security.tokenValidityInMilliseconds", "text", "1800000", None),
        ("store.db.password", "text", "${{ db.password }}", None),
        ("token-service", "text", "a: 1\nb: 2\n", None),
        ("secrets.properties", "text", "a=1", None),
        ("app-secrets", "yaml", "a: 1\npassword: b", "a: 1\npassword: ******"),
    ],
)
def test_data_id_is_judged_as_a_key(data_id, type, content, shown):
    assert hide(content, type, data_id) == (shown or content)


@pytest.mark.parametrize("type", ["text", "properties"])
def test_commands_neither_print_nor_overwrite_it(tmp_path, monkeypatch, type):
    monkeypatch.chdir(tmp_path)
    with stopped.server() as server:
        monkeypatch.setenv("NACOS_CORE_SERVER", server.url)
        server.config.publish("store.db.password", "hunter1", type=type)
        assert "store.db.password" in type_in("config export --folder folder").err
        assert type_in("config export --folder folder --reveal").code == 0
        server.config.publish("store.db.password", "hunter2", type=type)
        planned, listed = type_in("config plan folder"), type_in("config key list store.db.password")
        assert ("****** (changed)" in planned.out, listed.code) == (True, 1)
        assert "hunter" not in str((planned, listed))
        assert type_in("config set store.db.password '******'").code == 1
        assert server.config.get("store.db.password").text == "hunter2"
