"""The planned changes of docs/guides/change-credentials.md, each with a killed leader in its middle."""

import secrets
from collections.abc import Iterator
from typing import TYPE_CHECKING

from chaos.security import USER

if TYPE_CHECKING:
    from chaos.delivery.site import Site


def _kill_leader(site: Site) -> Iterator[None]:
    site.cluster.leader().kill()
    site.change_all()
    yield


def _restart_in_turn(site: Site, **environment: str) -> Iterator[None]:
    for node in site.cluster.nodes:
        node.environment |= environment
        site.restart(node)
        if node is site.cluster.nodes[0]:
            yield from _kill_leader(site)


def administrator_password(site: Site) -> Iterator[None]:
    changed = {"NACOS_CORE_ADMIN_PASSWORD": secrets.token_hex(12)}
    yield from _restart_in_turn(site, **changed)
    site.operator |= changed
    site.command("user", "list")
    site.change_all()
    yield


def signing_key(site: Site) -> Iterator[None]:
    """The old key ends by itself after one session. After `expiring-logins`, the later events outlast that."""
    site.command("signing-key", "rotate")
    yield from _kill_leader(site)
    site.change_all()
    yield


def application_password(site: Site) -> Iterator[None]:
    password = secrets.token_hex(12)
    site.command("user", "rotate", USER, NACOS_CORE_NEW_PASSWORD=password)
    yield from _kill_leader(site)
    assert site.try_command("user", "status", USER).returncode == 1, "the applications still use the old password"
    site.login["CLIENT_PASSWORD"] = password
    site.start_applications(site.applications)
    site.watch_providers()
    site.command("user", "retire", USER, "--yes")
    site.change_all()
    yield


def cluster_secret(site: Site) -> Iterator[None]:
    old, new = site.cluster.nodes[0].environment["NACOS_CORE_CLUSTER_SECRET"], secrets.token_hex(16)
    yield from _restart_in_turn(site, NACOS_CORE_CLUSTER_SECRET=new, NACOS_CORE_OLD_CLUSTER_SECRET=old)
    site.command("cluster", "secret", "retire")
    site.change_all()
    yield


CHANGES = (signing_key, administrator_password, cluster_secret, application_password)
