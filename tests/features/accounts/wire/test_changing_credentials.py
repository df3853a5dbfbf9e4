"""Planned changes of passwords and of the signing key, and the reports on old and ended logins."""

import json
from contextlib import ExitStack

import bcrypt
import pytest

from support.accounts import ADMINISTRATOR_PASSWORD, AUTH, Accounts, log_in
from support.commands import Commands
from support.logged_in import Application, accepts, try_login
from support.node_thread import NodeThread
from support.patience import wait_until
from support.wire import phrases
from support.wire.client import call_http

OLD, NEW, SESSION_S = "password of shop", "the new password", 600


@pytest.fixture
def node(tmp_path, monkeypatch):
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", NEW)
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path, "--auth", "on", "--session-seconds", str(SESSION_S), environment=environment) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture(autouse=True)
def commands(node):
    first = Commands(node.url, "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
    token = first.ok("token", "add", "operator", "--role", "ROLE_ADMIN", "--days", 90).strip()
    Accounts(node.port).add("shop", all="rw")
    return Commands(node.url, "--username", "operator", "--password", token)


@pytest.fixture
def start(node):
    with ExitStack() as stack:
        yield lambda name, password=OLD, user="shop": stack.enter_context(Application(node, name, user, password))


def list_notified(commands, *applications):
    for each in applications:
        each.node.deliver_pushes(each)
        each.pushes.clear()
    commands.ok("config", "set", "a", phrases.unique("content"))
    for each in applications:
        each.node.deliver_pushes(each)
    return [bool(each.pushes) for each in applications]


def list_ended(commands):
    rows = json.loads(commands.run("status", "--json").out)["endedLogins"]
    return [(each["application"], each["user"], each["cause"]) for each in rows]


def read_step(commands):
    return next(line for line in commands.run("doctor", "--security").out.splitlines() if " overlaps " in line)


def list_audited(node, name):
    found = Accounts(node.port).do("GET", "audit/list", object=name)["entries"]
    return [(each["action"], each["user"]) for each in found if each["action"].endswith(("rotate", "retire"))]


def restart(node, password=ADMINISTRATOR_PASSWORD):
    node.stop()
    node.environment = {"NACOS_CORE_ADMIN_PASSWORD": password}
    node.start()


def test_planned_password_cuts_off_only_the_named_stragglers(node, commands, start):
    old = start("cart")
    commands.ok("user", "rotate", "shop")
    new = start("pay", NEW)
    assert list_notified(commands, old, new) == [True, True]
    for printed in (commands.refused("user", "status"), commands.ok("access", "report")):
        assert ("cart at 127.0.0.1 (user shop) still uses it" in printed, "pay" in printed) == (True, False)
    assert "the old password of shop holds until" in read_step(commands)
    assert "cart at 127.0.0.1" in commands.refused("user", "retire", "shop")
    assert old.is_served()
    commands.ok("user", "retire", "shop", "--yes")
    assert list_notified(commands, old, new) == [False, True]
    assert list_ended(commands) == [("cart", "shop", "password")]
    assert (old.is_served(), try_login(node, "shop", OLD).status, read_step(commands)[:2]) == (False, 403, "ok")
    report = commands.refused("access", "report")
    assert ("has a new password" in report, "Proposed" in report, "no valid login" in report) == (True, False, False)
    assert list_audited(node, "user shop") == [("user.retire", "token operator"), ("user.rotate", "token operator")]
    assert old.is_served(accessToken=new.token)
    node.deliver_pushes(old)
    assert (bool(old.pushes), list_ended(commands)) == (True, [])


def test_status_follows_http_clients_and_passwords_in_requests(node, commands, start):
    token, plain = log_in(node.port, "shop", OLD), start("plain")
    commands.ok("user", "password", "shop", "--overlap", "1h")
    assert plain.is_served(username="shop", password=OLD)
    for _ in range(4):
        assert accepts(node, token, app="poller")
        node.advance(seconds=40)
    assert commands.refused("user", "status", "shop").count("still uses it") == 2
    assert plain.is_served(username="shop", password=NEW)
    node.advance(seconds=60)
    assert "poller at 127.0.0.1 (user shop) used it at" in commands.ok("user", "status", "shop")
    commands.ok("user", "retire", "shop")
    assert (list_notified(commands, plain), accepts(node, username="shop", password=OLD)) == ([True], False)


def test_late_login_with_the_old_password_ends_with_the_overlap(node, commands, start):
    commands.ok("user", "rotate", "shop", "--overlap", "10s")
    commands.ok("user", "rotate", "shop", "--overlap", "200s")
    restart(node)
    node.advance(seconds=100)
    late = start("late")
    assert 90 < try_login(node, "shop", OLD).json["tokenTtl"] <= 100
    assert try_login(node, "shop", NEW).json["tokenTtl"] == SESSION_S
    node.advance(seconds=102)
    assert (list_notified(commands, late), late.is_served(), try_login(node, "shop", OLD).status) == (
        [False],
        False,
        403,
    )
    wait_until(lambda: list_audited(node, "user shop")[0] == ("user.retire", ""))


@pytest.mark.parametrize("steps", [["disable", "enable"], ["password"], ["remove", "add"]])
def test_overlap_ends_with_other_changes_of_its_user(node, commands, steps):
    token = log_in(node.port, "shop", OLD)
    commands.ok("user", "rotate", "shop")
    assert accepts(node, token)
    for each in steps:
        commands.ok("user", each, "shop")
    assert [try_login(node, "shop", each).status for each in (OLD, NEW)] == [403, 200]
    assert (accepts(node, token), commands.ok("user", "status")) == (False, "No old password holds.\n")


def test_terminal_asks_before_a_password_cuts_off_applications(commands, start):
    cart = start("cart")
    declined = commands.run("user", "password", "shop", stdin=b"n\n", is_terminal=True)
    assert (declined.code, "cart at 127.0.0.1" in declined.err, cart.is_served()) == (1, True, True)
    script = commands.run("user", "password", "shop")
    assert (script.out, "cart at" in script.err, cart.is_served()) == ("changed the password of shop\n", True, False)


def test_bad_rotations_are_refused_and_change_nothing(node, commands, monkeypatch):
    for words in ("rotate", "status", "retire"):
        assert "not exist" in commands.refused("user", words, "shpo")
    for seconds in (0, -1, "x", 31 * 86_400):
        form = {"username": "shop", "newPassword": NEW, "overlapSeconds": seconds}
        login = {"accessToken": Accounts(node.port).token}
        assert call_http(node.port, "POST", f"{AUTH}/user/rotate", form=form, headers=login).status == 400
    monkeypatch.delenv("NACOS_CORE_NEW_PASSWORD")
    assert "has this password already" in commands.refused("user", "rotate", "shop", stdin=OLD.encode())
    commands.ok("user", "rotate", "shop", stdin=NEW.encode())
    assert "user retire shop" in commands.refused("user", "rotate", "shop", stdin=b"the third")
    assert [try_login(node, "shop", each).status for each in (OLD, NEW, "third")] == [200, 200, 403]
    commands.ok("signing-key", "rotate")
    assert "signing-key retire" in commands.refused("signing-key", "rotate")


def test_planned_key_keeps_the_pushes_of_a_silent_listener(node, commands, start):
    silent = start("silent")
    commands.ok("signing-key", "rotate")
    assert "silent at 127.0.0.1" in commands.refused("signing-key", "status")
    assert "the old signing key holds" in read_step(commands)
    node.advance(seconds=SESSION_S - 20)
    assert silent.is_served()
    node.advance(seconds=40)
    wait_until(lambda: list_audited(node, "signing key")[0] == ("signing-key.retire", ""))
    assert commands.ok("signing-key", "retire") == "no old signing key holds\n"
    assert (list_notified(commands, silent), list_ended(commands)) == ([True], [])
    assert "silent at 127.0.0.1" in commands.refused("signing-key", "rotate", "--now")
    commands.ok("signing-key", "rotate", "--now", "--yes")
    assert (list_notified(commands, silent), list_ended(commands)) == ([False], [("silent", "shop", "key")])


def test_retired_key_cuts_off_only_its_own_logins(commands, start):
    old = start("old")
    commands.ok("signing-key", "rotate")
    new = start("new")
    assert "old at 127.0.0.1" in commands.refused("signing-key", "retire")
    commands.ok("signing-key", "retire", "--yes")
    assert list_notified(commands, old, new) == [old.is_served(), new.is_served()] == [False, True]


def test_old_key_outlasts_the_longer_sessions_of_an_earlier_start(node, commands):
    token = log_in(node.port, "shop", OLD)
    node.arguments = ["--auth", "on", "--session-seconds", "120"]
    restart(node)
    assert accepts(node, token)
    commands.ok("signing-key", "rotate")
    restart(node)
    node.advance(seconds=300)
    assert accepts(node, token)


def test_copied_hash_keeps_its_logins_through_both_overlaps(node, commands):
    copied = bcrypt.hashpw(OLD.encode(), bcrypt.gensalt(4, b"2a")).decode()
    Accounts(node.port).do("POST", "user", username="moved", passwordHash=copied)
    commands.ok("role", "add", "role-shop", "moved")
    tokens = [log_in(node.port, "moved", OLD)]
    for words in ("signing-key rotate", "user rotate moved"):
        commands.ok(*words.split())
        tokens.append(log_in(node.port, "moved", OLD))
        assert all(accepts(node, each) for each in tokens)


def test_setting_of_the_administrator_ends_only_its_logins_and_can_go_back(node):
    other, ended = log_in(node.port, "shop", OLD), [Accounts(node.port).token]
    for password in (NEW, ADMINISTRATOR_PASSWORD):
        restart(node, password)
        token = log_in(node.port, "nacos", password)
        assert [each for each in (*ended, other, token) if accepts(node, each)] == [other, token]
        ended.append(token)


def test_rotated_password_of_the_administrator_outlasts_the_old_setting(node, commands):
    token = Accounts(node.port).token
    commands.ok("user", "rotate", "nacos")
    restart(node)
    assert all(accepts(node, each) for each in (token, Accounts(node.port).token, Accounts(node.port, NEW).token))
    assert "NACOS_CORE_ADMIN_PASSWORD is not the new" in commands.refused("user", "status", "nacos")
    commands.ok("user", "retire", "nacos", "--yes")
    restart(node)
    assert (accepts(node, token), try_login(node, "nacos", ADMINISTRATOR_PASSWORD).status) == (False, 403)
    assert "NACOS_CORE_ADMIN_PASSWORD is not the password" in read_step(commands)
    restart(node, NEW)
    assert read_step(commands).startswith("ok")


def test_login_that_is_not_renewed_is_named_until_it_is(node, commands, start):
    spring = start("spring")
    node.advance(seconds=SESSION_S + 1)
    assert list_ended(commands) == []
    assert (spring.is_served(), accepts(node, spring.token, app="poller")) == (False, False)
    assert list_ended(commands) == [("poller", "shop", "expired"), ("spring", "shop", "expired")]
    for printed in (commands.refused("status"), commands.refused("access", "report")):
        for part in ("spring at 127.0.0.1 (user shop)", "expired at 20", "not renewed", "clientWorkerThreadCount=4"):
            assert part in printed
    node.advance(seconds=100)
    assert list_ended(commands) == [("spring", "shop", "expired")]
    assert "spring" not in Commands(node.url, "--username", "shop", "--password", OLD).run("status").out
    assert spring.is_served(accessToken=log_in(node.port, "shop", OLD))
    assert accepts(node, log_in(node.port, "shop", OLD), app="poller")
    assert (list_ended(commands), commands.run("access", "report").code) == ([], 0)


def test_expired_access_token_is_named(node, commands, start):
    job = start("job", commands.ok("token", "add", "job", "--role", "role-shop", "--days", "300s").strip())
    node.advance(seconds=3600)
    assert list_ended(commands) == [("job", "token job", "access-token")]
    assert not job.is_served()
    assert "its access token has expired" in commands.refused("access", "report")


def test_status_of_an_observing_node_names_ended_logins_once_they_matter(node, commands, start):
    node.arguments = ["--auth", "observe"]
    restart(node)
    cart = start("cart")
    commands.ok("user", "password", "shop")
    assert (cart.is_served(), list_ended(commands)) == (True, [])
    assert "has a new password" in commands.ok("access", "enforce", "public", "--yes")
    assert list_ended(commands) == [("cart", "shop", "password")]


def test_removed_user_is_not_said_to_have_a_new_password(node, commands):
    assert accepts(node, log_in(node.port, "shop", OLD), app="poller")
    commands.ok("user", "remove", "shop")
    assert list_ended(commands) == []
