"""The logins of Django and SQLAlchemy follow the settings."""

import asyncio
import copy
import pickle
import sqlite3
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import dataclass
from itertools import count

import django
import pytest
import sqlalchemy
from django.conf import settings as django_settings
from django.db.utils import ConnectionHandler
from sqlalchemy.ext.asyncio import create_async_engine

from nacos_core import SettingsError
from nacos_core.integrations import django as with_django
from nacos_core.integrations import sqlalchemy as with_sqlalchemy
from support.patience import PATIENCE_S, wait_until
from support.postgres import needs_postgres, open_postgres

QUERY = "SELECT current_user, count(*) FROM coupons"
POSTGRES = "django.db.backends.postgresql"
NUMBERS = count()


@dataclass
class Login:
    user: str
    password: str = ""


@pytest.fixture(scope="module")
def postgres():
    with open_postgres() as opened:
        opened.run("CREATE TABLE coupons (id int)", "GRANT SELECT ON coupons TO shop")
        yield opened


@pytest.fixture
def live(nacos_client):
    if not django_settings.configured:
        django_settings.configure()
        django.setup()
    nacos_client.config.publish("db.yaml", "user: first")
    return nacos_client.config.live("db.yaml", Login)


def change(client, live, user, password="x"):
    client.config.publish("db.yaml", f"user: {user}\npassword: '{password}'")
    wait_until(lambda: live.value.user == user)


def describe_entry(login, port=5432, **more):
    return {
        "ENGINE": POSTGRES,
        "NAME": "postgres",
        "HOST": "127.0.0.1",
        "PORT": port,
        "USER": login.user,
        "PASSWORD": login.password,
    } | more


def test_django_connects_with_the_present_login_and_keeps_the_name_of_a_test_database(nacos_client, live):
    entry = with_django.follow(live, describe_entry)
    connection = ConnectionHandler({"default": pickle.loads(pickle.dumps(copy.deepcopy(entry)))})["default"]
    connection.settings_dict["NAME"] = "test_shop"
    change(nacos_client, live, "second")
    parameters = connection.get_connection_params()
    assert (connection.vendor, parameters["user"], parameters["dbname"]) == ("postgresql", "second", "test_shop")


def test_django_keeps_the_engine_and_follows_a_move(nacos_client, live):
    entry = with_django.follow(live, lambda it: describe_entry(it, HOST=f"{it.user}.db", NAME=f"of_{it.user}"))
    change(nacos_client, live, "second")
    assert [entry.get(key) for key in ("ENGINE", "HOST", "NAME")] == [POSTGRES, "second.db", "of_second"]


def test_django_never_mixes_two_logins(nacos_client, live):
    entry = with_django.follow(live, describe_entry)
    user = entry["USER"]
    live.value = Login("second", "new")
    assert (user, entry["PASSWORD"]) == ("first", "")
    assert (entry["USER"], entry["PASSWORD"]) == ("second", "new")


@pytest.mark.parametrize("is_copy", [False, True])
def test_django_replaces_a_persistent_connection(nacos_client, live, tmp_path, monkeypatch, is_copy):
    def describe(login):
        return {"ENGINE": "django.db.backends.sqlite3", "NAME": tmp_path / login.user, "CONN_MAX_AGE": None}

    def request():
        connections["default"].close_if_unusable_or_obsolete()
        with connections["default"].cursor() as cursor:
            return cursor.execute("PRAGMA database_list").fetchone()[2], connections["default"].connection

    entry = with_django.follow(live, describe)
    connections = ConnectionHandler({"default": {**entry, "ATOMIC_REQUESTS": True} if is_copy else entry})
    monkeypatch.setattr(with_django, "connections", connections)
    first = request()
    assert (first[0], request()) == (f"{tmp_path}/first", first)
    change(nacos_client, live, "second")
    second = request()
    assert (second[0], request()) == (f"{tmp_path}/second", second)
    connections.close_all()


def test_django_refuses_the_pool_for_oracle(live):
    with pytest.raises(SettingsError, match="Oracle"):
        with_django.follow(live, lambda _: {"ENGINE": "django.db.backends.oracle", "OPTIONS": {"pool": True}})


@pytest.mark.parametrize("is_earlier", [False, True])
def test_sqlalchemy_gives_other_listeners_the_options_of_both_urls(live, is_earlier):
    def note(_dialect, _entry, _arguments, named):
        raise LookupError(named)

    engine = sqlalchemy.create_engine("mysql+pymysql://?ssl_ca=/ca.pem&charset=latin1&connect_timeout=3&port=1")
    if is_earlier:
        sqlalchemy.event.listen(engine, "do_connect", note)
    with_sqlalchemy.follow(engine, live, lambda it: f"mysql://{it.user}@127.0.0.1:2/shop?charset=utf8mb4")
    if not is_earlier:
        sqlalchemy.event.listen(engine, "do_connect", note)
    assert (engine.url.drivername, engine.url.username, engine.url.port) == ("mysql+pymysql", "first", 2)
    with pytest.raises(LookupError) as caught:
        engine.connect()
    expected = {"user": "first", "port": 2, "ssl": {"ca": "/ca.pem"}, "charset": "utf8mb4", "connect_timeout": 3}
    assert {name: caught.value.args[0][name] for name in expected} == expected


def test_sqlalchemy_refuses_an_engine_with_its_own_creator(live):
    followed = with_sqlalchemy.follow(sqlalchemy.create_engine("sqlite://"), live, lambda _: "sqlite://")
    with closing(sqlite3.connect(":memory:")) as own:
        for engine in (
            sqlalchemy.create_engine("sqlite://", creator=lambda: own),
            sqlalchemy.create_engine("sqlite://", creator=lambda: sqlite3.connect("/no/such/file")),
            sqlalchemy.create_engine("sqlite://", pool=followed.pool),
            create_async_engine(
                "postgresql+psycopg://", async_creator=lambda: asyncio.get_running_loop().create_future()
            ),
        ):
            with pytest.raises(SettingsError, match="creator"):
                with_sqlalchemy.follow(engine, live, lambda _: "sqlite://")


def test_sqlalchemy_refuses_the_pool_of_a_database_in_memory_for_a_file(live, tmp_path):
    with pytest.raises(SettingsError, match="SingletonThreadPool"):
        with_sqlalchemy.follow(sqlalchemy.create_engine("sqlite://"), live, lambda _: f"sqlite:///{tmp_path}/a.db")


def test_derived_engines_show_the_present_url(nacos_client, live, tmp_path):
    engine = sqlalchemy.create_engine(f"sqlite:///{tmp_path}/unused")
    earlier = engine.execution_options(isolation_level="AUTOCOMMIT")
    with_sqlalchemy.follow(engine, live, lambda it: f"sqlite:///{tmp_path}/{it.user}")
    later = engine.execution_options(a=1).execution_options(b=2)
    assert list(tmp_path.glob("first")) == [], "follow does not connect"
    change(nacos_client, live, "second")
    earlier.connect().close()
    assert {each.url.database for each in (engine, earlier, later)} == {f"{tmp_path}/second"}
    engine.dispose()


def test_sqlalchemy_replaces_a_pooled_connection_and_keeps_its_own_arguments(nacos_client, live, tmp_path):
    def read_file():
        with engine.connect() as connection:
            return connection.exec_driver_sql("PRAGMA database_list").one()[2], connection.exec_driver_sql(
                "PRAGMA busy_timeout"
            ).scalar()

    plain = sqlalchemy.create_engine(f"sqlite:///{tmp_path}/unused", connect_args={"timeout": 7})
    engine = with_sqlalchemy.follow(plain, live, lambda it: f"sqlite:///{tmp_path}/{it.user}")
    assert read_file() == (f"{tmp_path}/first", 7000)
    change(nacos_client, live, "second")
    assert read_file() == (f"{tmp_path}/second", 7000)
    engine.dispose()


def open_django(**more):
    def open_requests(live, port, stack):
        connections = ConnectionHandler(
            {"default": with_django.follow(live, lambda it: describe_entry(it, port, **more))}
        )
        stack.enter_context(pytest.MonkeyPatch.context()).setattr(with_django, "connections", connections)
        stack.callback(connections["default"].close_pool)

        def request():
            connection = connections["default"]
            connection.close_if_unusable_or_obsolete()  # as at the signals of a request
            with connection.cursor() as cursor:
                cursor.execute(QUERY)
                user = cursor.fetchone()[0]
            connection.close_if_unusable_or_obsolete()
            return user

        return request, connections.close_all

    return open_requests


def describe_url(login, port):
    return sqlalchemy.URL.create("postgresql", login.user, login.password, "127.0.0.1", port, "postgres")


def open_sqlalchemy(live, port, stack):
    engine = sqlalchemy.create_engine("postgresql+psycopg://")
    with_sqlalchemy.follow(engine, live, lambda it: describe_url(it, port))
    stack.callback(engine.dispose)

    def request():
        with engine.connect() as connection:
            return connection.exec_driver_sql(QUERY).scalar()

    return request, lambda: None


@pytest.mark.external
@needs_postgres
@pytest.mark.parametrize(
    "open_requests",
    [open_django(), open_django(CONN_MAX_AGE=None), open_django(OPTIONS={"pool": True}), open_sqlalchemy],
    ids=["django", "django-persistent", "django-pool", "sqlalchemy"],
)
def test_new_login_fails_no_request(nacos_client, live, postgres, open_requests):
    def work():
        try:
            while not is_over.is_set():
                users[threading.get_ident()] = request()
        finally:
            close()

    def wait_for(user):
        wait_until(lambda: list(users.values()) == [user] * 2 or any(each.done() for each in workers))

    old, new, users, is_over = f"u{next(NUMBERS)}", f"u{next(NUMBERS)}", {}, threading.Event()
    postgres.add_login(old, "a b")
    change(nacos_client, live, old, "a b")
    with ExitStack() as stack:
        request, close = open_requests(live, postgres.port, stack)
        workers = [(threads := stack.enter_context(ThreadPoolExecutor(2))).submit(work), threads.submit(work)]
        stack.callback(is_over.set)
        wait_for(old)
        postgres.add_login(new, "p@ss/word")
        change(nacos_client, live, new, "p@ss/word")
        wait_for(new)
        postgres.end_login(old)
        for _ in range(20):
            users.clear()
            wait_for(new)
    assert [each.result(PATIENCE_S) for each in workers] == [None, None]


@pytest.mark.external
@needs_postgres
def test_asynchronous_engine_follows(nacos_client, live, postgres):
    async def request():
        async with engine.connect() as connection:
            return (await connection.exec_driver_sql(QUERY)).scalar()

    engine = with_sqlalchemy.follow(
        create_async_engine("postgresql+psycopg://"), live, lambda it: describe_url(it, postgres.port)
    )
    with closing(asyncio.new_event_loop()) as loop:
        for user in ("early", "late"):
            postgres.add_login(user, "x")
            change(nacos_client, live, user)
            assert loop.run_until_complete(request()) == user
        loop.run_until_complete(engine.dispose())
