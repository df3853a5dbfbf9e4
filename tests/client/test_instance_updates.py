"""An operator changes the instance of another client."""

import pytest

import nacos_core
from support import stopped
from support.patience import PATIENCE_S


def test_update_changes_only_the_given_fields():
    with stopped.server() as server, server.client(request_timeout_seconds=PATIENCE_S) as client:
        server.naming.register("orders", "127.0.0.1", 1, cluster="east", metadata={"zone": "a"})
        client.naming.update("orders", "127.0.0.1", 1, weight=0, metadata={"earlier": "yes"})
        change = client.naming.update("orders", "127.0.0.1", 1, metadata={"canary": "yes"})
        assert client.changes.get(change.id).change.kind == "instance"
        (found,) = client.naming.stored("orders")
        assert (found.weight, found.enabled, found.metadata) == (0, True, {"zone": "a", "canary": "yes"})
        with pytest.raises(nacos_core.NotFound):
            client.naming.update("orders", "127.0.0.1", 2, weight=2)
        with pytest.raises(nacos_core.SettingsError):
            client.naming.update("orders", "127.0.0.1", 1)
