"""The people and the short-lived programs of a soak. Each step checks its own result."""

import itertools
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING

import dns.message
import dns.query

import nacos_core
from chaos.applications import APPLICATIONS, CHANGING, STEADY
from harness import Client, instance
from support.accounts import ADMINISTRATOR_PASSWORD
from support.patience import PATIENCE_S
from support.values import done

if TYPE_CHECKING:
    from chaos.security import Security
    from support.ordinary_site import Site
    from support.reviews import User

_COUNTER = itertools.count(1_000_000)


def visit(site: Site, security: Security, commands: dict[str, list[str]], number: int) -> None:
    """Run an official client under new names, as after a deployment. Some end in order, and the others are killed."""
    application, name = site.chance.choice(APPLICATIONS), f"visitor-{number}"
    servers, folder = security.servers(application.kind), site.cluster.folder / "visitor"
    client = Client(application.kind, commands[application.name], servers, folder, security.client_environment())
    try:
        subscription, since = client.wait_ready().subscribe(name), time.monotonic()
        assert client.register(name, instance(10_000 + number))
        subscription.wait_for([10_000 + number], since, PATIENCE_S)
        client.subscribe(CHANGING)
        client.listen(name)
        client.listen(application.listens_to)
        assert client.get(application.listens_to)
    finally:
        site.chance.choice((client.kill, client.close))()
    shutil.rmtree(folder)


def count_up(writer: User, count: int) -> None:
    """Publish versions that are as small as those of the applications."""
    publish = partial(writer.publish, namespaceId="public", groupName="DEFAULT_GROUP", dataId="counter")
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda _: done(publish(str(next(_COUNTER)))), range(count)))


def administer(site: Site, number: int) -> None:
    """Log in, change a key of a template, and roll a value out to a listener."""
    login = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD, "request_timeout_seconds": PATIENCE_S}
    with nacos_core.connect(site.cluster.nodes[0].address, namespace="dev", **login) as client:
        if number == 0:
            client.values.set("pool.size", "none")
            client.config.set("pool.yaml", "size: ${{ pool.size }}\nround: none\n", values=True)
        client.keys.set("pool.yaml", {"round": f"r{number}"})
        before = client.config.get("pool.yaml").text
        assert before.endswith(f"round: r{number}\n")
        expected = f"size: {number}\nround: r{number}\n" if _roll_out(client, str(number)) else before
        assert client.config.get("pool.yaml").text == expected
        client.cluster.overview()


def _roll_out(client, size: str) -> bool:
    """Return False if it was taken back. All clients have one address, so the end of a visitor counts against it."""
    with client.config.watch("pool.yaml"):
        try:
            client.changes.wait(client.values.set("pool.size", size, steps=nacos_core.Steps([100], pause_seconds=1)))
        except nacos_core.ChangeFailed as error:
            if "lost healthy instances" not in str(error):
                raise
            return False
    return True


def look_up(dns_port: int) -> None:
    query = dns.message.make_query(f"{STEADY}.DEFAULT_GROUP.public.nacos", "SRV")
    (records,) = dns.query.tcp(query, "127.0.0.1", PATIENCE_S, dns_port).answer
    assert len(records) == len(APPLICATIONS), records
