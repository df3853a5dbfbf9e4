"""Conditions of a publication that `casMd5` alone does not cover."""

import pytest

import nacos_core
from nacos_core.features.config.api import changes
from support import stopped
from support.wire.client import call_http

KEY = {"dataId": "a", "groupName": "DEFAULT_GROUP"}
CONSOLE = "/nacos/v3/console/cs/config"


def test_only_one_of_two_edits_of_a_description_succeeds():
    with stopped.server() as server:
        server.config.publish("a", "1")
        seen = call_http(server.port, "GET", f"{CONSOLE}/version", KEY).json["data"]
        form = KEY | {"content": "1", "casMd5": seen["md5"], "revision": seen["revision"]}
        first, second = (call_http(server.port, "POST", CONSOLE, form=form | {"desc": it}) for it in ("ann", "bob"))
        assert (first.status, "md5 may have changed" in second.text) == (200, True)
        assert server.client().config.stored("a").description == "ann"
        assert call_http(server.port, "POST", CONSOLE, form=form | {"casMd5": ""}).status == 400


def test_revision_is_checked_again_in_the_log(monkeypatch):
    """The handler passes both edits, as it does when the first is not applied yet."""
    with stopped.server() as server:
        server.config.publish("a", "1")
        seen = call_http(server.port, "GET", f"{CONSOLE}/version", KEY).json["data"]
        monkeypatch.setattr(changes, "revision_of", lambda _: seen["revision"])
        form = KEY | {"content": "1", "casMd5": seen["md5"], "revision": seen["revision"]}
        answers = [call_http(server.port, "POST", CONSOLE, form=form | {"desc": it}) for it in ("ann", "bob")]
        assert ["md5 may have changed" in each.text for each in answers] == [False, True]
        assert server.client().config.stored("a").description == "ann"


def test_own_publications_do_not_bring_a_removed_configuration_back():
    with stopped.server() as server:
        md5 = server.config.publish("a", "1")
        server.config.remove("a")
        for config in (server.config, server.client().config):
            with pytest.raises(nacos_core.CasMismatch):
                config.publish("a", "2", cas_md5=md5)
        assert server.config.get("a") is None
        form = {"dataId": "a", "group": "DEFAULT_GROUP", "content": "as in Nacos", "casMd5": md5}
        assert call_http(server.port, "POST", "/nacos/v1/cs/configs", form=form).status == 200
