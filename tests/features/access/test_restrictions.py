"""Restrictions of access in snapshots, after a lost site, and in the core."""

import pytest

from nacos_core import _core
from nacos_core.features.access.state import Enforcement
from nacos_core.features.accounts.sessions import ENDED_PER_USER_MAX, EndedSessions
from nacos_core.features.accounts.state import Accounts, Permission
from nacos_core.features.cluster.unmerged.comparison import infer_revocations, list_grants
from nacos_core.features.cluster.unmerged.lists import Grants
from nacos_core.node.features import make_state_machine

LIST = "/nacos/v1/ns/instance/list"


def make_state(*, is_restricted=False):
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True, application_routes=[("GET", LIST)])
    state = make_state_machine(hub, lambda: 1)
    for user in ("ann", "bob"):
        state[Accounts].create_user(user, "hash")
        state[Accounts].bind("apps", user)
    state[Accounts].permit(Permission("apps", "shop:*:*", "r"))
    if is_restricted:
        state[Accounts].set_disabled("bob", True)
        state[Accounts].limit("apps", "10.0.0.0/8")
        state[Enforcement].replace(["shop"])
        state[EndedSessions].add("ann", 9, b"digest", 1)
    return state


def test_snapshot_brings_all_restrictions_to_the_core():
    source, state = make_state(is_restricted=True), make_state()
    for part in (Accounts, Enforcement, EndedSessions):
        state[part].restore(source[part].save())
    senders = [("ann", "10.0.0.1"), ("ann", "192.0.2.1"), ("bob", "10.0.0.1")]
    assert [state.hub.access.may_from(*each, "r", "config", ("shop", "G", "a")) for each in senders] == [
        True,
        False,
        False,
    ]
    assert state.hub.access.is_enforced("shop")
    assert state[EndedSessions].has("ann", 9, b"digest")


def test_restrictions_of_a_lost_site_count_as_revocations():
    def infer(state, former):
        grants = Grants(time_ms=1, allowed=list(list_grants(former)))
        return [each.action for each in infer_revocations(state, grants, []) if each.is_revocation]

    assert infer(make_state(), make_state(is_restricted=True)) == ["access.enforce", "role.limit", "user.disable"]
    assert infer(make_state(is_restricted=True), make_state()) == []


def test_many_logouts_revive_no_session():
    ended, times = make_state()[EndedSessions], range(2 * ENDED_PER_USER_MAX)
    for expires_ms in times:
        ended.add("ann", expires_ms, b"digest", 1)
    assert all(ended.has("ann", expires_ms, b"digest") for expires_ms in times)
    assert not ended.has("ann", times[-1], b"other")
    assert len(ended.save().ended_sessions["ann"]) == ENDED_PER_USER_MAX + 1


@pytest.mark.parametrize("token", ["", "AUTH_DISABLED", "of-ann"])
def test_observed_read_stays_in_the_core(token):
    hub = make_state().hub
    hub.access.configure(observes=True, proxies=[], hidden_from_console=[])
    hub.access.allow_token("of-ann", "ann", 9)
    hub.set_ready(True)
    connection = hub.connections.open("10.0.0.1", 1, grpc=False, now_ms=1)
    request = f"GET {LIST}?serviceName=a&accessToken={token} HTTP/1.1\r\nHost: h\r\n\r\n"
    assert hub.connections.feed(connection, request.encode(), 1) == []
    assert hub.connections.take_output(connection).startswith(b"HTTP/1.1 200")
    assert len(hub.access.refusals()[0]) == 1
