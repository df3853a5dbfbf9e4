"""Single keys at a server that knows only whole contents. In `make test`, a node without their routes stands in."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

import nacos_core
from nacos_core.client.administration import local_keys
from nacos_core.client.http.api import AdminApi

pytestmark = [pytest.mark.live, pytest.mark.releases("2", "3")]

NAME = "orders"
CONTENT = "# why\ndb:\n  pool:  5 # small\n  legacy: x\n  password: Xk29fjq81z\n"


@pytest.fixture
def client(nacos, monkeypatch):
    if not nacos.is_real:
        monkeypatch.setattr("nacos_core.client.administration.keys._PATH", "/nacos/v3/admin/cs/config/absent")
    with nacos.connect() as opened:
        opened.config.publish(NAME, CONTENT, type="yaml", description="orders", application="shop", tags="a")
        yield opened


def read(client):
    found = client.config.stored(NAME)
    return found and found.content


def interfere(monkeypatch, write, times=1):
    """Let another writer act after the edit of a content, and before its publication."""
    edit_keys, numbers = local_keys.edit_keys, iter(range(times))

    def edit_and_write(*arguments, **options):
        if (number := next(numbers, None)) is not None:
            write(number)
        return edit_keys(*arguments, **options)

    monkeypatch.setattr(local_keys, "edit_keys", edit_and_write)


def test_commands_change_keys_and_keep_all_else(nacos, client):
    def run(command, *words):
        return nacos.run("config", "key", command, NAME, *words, "--namespace", nacos.namespace)

    listed = run("list").out
    assert ("db.pool      number  5" in listed, "Xk29" in listed) == (True, False)
    assert (run("get", "db.pool")[:2], run("get", "db.password")[:2]) == ((0, "5"), (1, ""))
    assert run("get", "db.password", "--reveal").out == "Xk29fjq81z"
    missing = run("get", "db.pol")
    assert (missing.code, "did you mean db.pool" in missing.err) == (1, True)
    assert ("+  pool:  30" in run("set", "db.pool", "30", "--dry-run").out, read(client)) == (True, CONTENT)

    done = run("set", "db.pool", "30", "db.pol", "中文: #x", "--remove", "db.legacy")
    assert (done.code, "resembles db.pool" in done.err, "Xk29" in done.out) == (0, True, False)
    found = client.config.stored(NAME)
    assert found.content == '# why\ndb:\n  pool:  30 # small\n  password: Xk29fjq81z\n  pol: "中文: #x"\n'
    assert (found.type, found.description, found.application, found.tags) == ("yaml", "orders", "shop", "a")
    assert json.loads(run("set", "db.pool", "30", "--json").out)["state"] == "unchanged"
    refused = run("history", "db.pool")
    assert (refused.code, "no history of keys" in refused.err) == (1, True)


@pytest.mark.real_only
@pytest.mark.parametrize("terms", [{"steps": [25, 100]}, {"override": "why"}])
def test_terms_that_nacos_lacks_change_nothing(client, terms):
    with pytest.raises(nacos_core.NacosCoreError):
        client.keys.set(NAME, "db.pool", 30, **terms)
    assert read(client) == CONTENT


def test_mask_does_not_replace_a_secret(client):
    with pytest.raises(nacos_core.ConfigRefused, match="in the place of a stored secret"):
        client.keys.set(NAME, "db.password", "******")
    assert read(client) == CONTENT


def test_conflict_is_repeated_on_the_new_content(nacos, client, monkeypatch):
    with nacos.connect() as other:
        interfere(monkeypatch, lambda _: other.config.publish(NAME, f"{CONTENT}theirs: 1\n", type="yaml"))
        assert client.keys.set(NAME, "db.pool", 30).state == "done"
    assert read(client) == f"{CONTENT}theirs: 1\n".replace("5", "30")


def test_write_just_after_the_last_read_is_not_lost(nacos, client, monkeypatch):
    read_existing, counts = local_keys.read_existing, iter(range(100))

    async def read_and_write(*arguments):
        found = await read_existing(*arguments)
        if next(counts) == 1:
            other.config.publish(NAME, f"{CONTENT}theirs: 1\n", type="yaml")
        return found

    monkeypatch.setattr(local_keys, "read_existing", read_and_write)
    with nacos.connect() as other:
        client.keys.set(NAME, "db.pool", 30)
    assert read(client) == f"{CONTENT}theirs: 1\n".replace("5", "30")


def test_confirmed_write_that_was_not_stored_is_repeated(client, monkeypatch):
    publish, answers = local_keys.Configurations.set, [nacos_core.Change("", "done")]

    async def confirm_first(*arguments, **named):
        return answers.pop() if answers else await publish(*arguments, **named)

    async def identify(_):
        return "Nacos 2.4.3"

    monkeypatch.setattr(local_keys.Configurations, "set", confirm_first)
    monkeypatch.setattr(AdminApi, "identify", identify)
    client.keys.set(NAME, "db.pool", 30)
    assert read(client) == CONTENT.replace("5", "30")


def test_endless_conflicts_end_with_an_error(nacos, client, monkeypatch):
    monkeypatch.setattr(local_keys, "_PAUSE_SECONDS_MAX", 0)
    with nacos.connect() as other:
        interfere(monkeypatch, lambda number: other.config.publish(NAME, f"theirs: {number}", type="yaml"), 100)
        with pytest.raises(nacos_core.CasMismatch, match="10 attempts"):
            client.keys.set(NAME, "db.pool", 30)
    assert read(client) == "theirs: 9"


@pytest.mark.parametrize(("spent_s", "longest_s"), [(0, 0.1), (2, 2.1), (60, 5)])
def test_pause_after_a_conflict_follows_the_time_spent(spent_s, longest_s):
    pauses_s = [local_keys._choose_pause(spent_s) for _ in range(100)]
    assert min(pauses_s) < longest_s / 2 < max(pauses_s) <= longest_s


def test_removed_configuration_is_not_created_again(nacos, client, monkeypatch):
    with nacos.connect() as other:
        interfere(monkeypatch, lambda _: other.config.remove(NAME))
        with pytest.raises(nacos_core.NotFound):
            client.keys.set(NAME, "db.pool", 30)
    assert read(client) is None


@pytest.mark.real_only
def test_writers_of_different_keys_lose_nothing(client):
    keys = [f"k{number}" for number in range(24)]
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda key: client.keys.set(NAME, key, 1), keys))
    assert {each.key for each in client.keys.list(NAME)} >= set(keys)


@pytest.mark.parametrize(
    ("kind", "has_grpc", "reason"),
    [
        ("Nacos 1.4.8", True, "has no conditional write"),
        ("Nacos 2.2.3", False, "may ignore a condition over HTTP"),
        ("Nacos", False, "may ignore a condition over HTTP"),
        ("", False, "may ignore a condition over HTTP"),
        ("Nacos 2.2.3", True, ""),
        ("Nacos 2.3.0", False, ""),
    ],
)
def test_write_needs_a_condition_that_holds(client, monkeypatch, kind, has_grpc, reason):
    async def identify(_):
        return kind

    async def lack_grpc(_):
        return False

    monkeypatch.setattr(AdminApi, "identify", identify)
    if not has_grpc:
        monkeypatch.setattr(local_keys.Fallback, "has_grpc", lack_grpc)
    if reason:
        with pytest.raises(nacos_core.NotSupported, match=reason):
            client.keys.set(NAME, "db.pool", 30)
    else:
        client.keys.set(NAME, "db.pool", 30)
    assert client.keys.get(NAME, "db.pool").value == ("5" if reason else "30")
