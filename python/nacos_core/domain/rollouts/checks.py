"""The outside checks that a rollout names: a health path, a Prometheus query and a URL (docs/reference/rollouts.md)."""

import re
from typing import Final
from urllib.parse import urlencode, urlsplit

import msgspec

from nacos_core.common.addresses import join_address
from nacos_core.domain.urls import check_url, show_url
from nacos_core.errors import InvalidParameter
from nacos_core.results.rollouts import Kind

PATH_CHARACTERS_MAX: Final = 512
QUERY_CHARACTERS_MAX: Final = 2000
_HEALTH_PATH: Final = re.compile(r"(?::(?P<port>[0-9]{1,5}))?(?P<path>/[!-\"$-\[\]-~]*)")

NAMES: Final[dict[Kind, str]] = {"health": "the health path", "prometheus": "the Prometheus query", "url": "the URL"}


class Checks(msgspec.Struct, frozen=True, array_like=True):
    """The checks of a rollout. An empty text means none."""

    health_path: str = ""
    """It may begin with a port, as in ``:8081/health``, which replaces that of each instance."""
    health_service: str = ""
    """Only the instances of the services with this name have the path. Empty: all instances."""
    prometheus_url: str = ""
    prometheus_query: str = ""
    url: str = ""

    @property
    def kinds(self) -> list[Kind]:
        """The kinds that it names."""
        given: dict[Kind, str] = {"health": self.health_path, "prometheus": self.prometheus_url, "url": self.url}
        return [kind for kind, text in given.items() if text]

    def without_secrets(self) -> Checks:
        """Return the checks as people may see them. Credentials and tokens can be anywhere in a URL but its host."""
        prometheus_url, url = (each and show_url(each) for each in (self.prometheus_url, self.url))
        path, mark, _ = self.health_path.partition("?")
        return Checks(f"{path}?…" if mark else path, self.health_service, prometheus_url, self.prometheus_query, url)

    def show(self, kind: Kind) -> str:
        """Return the target of a check without secrets."""
        shown = self.without_secrets()
        if kind == "health":
            return f"{shown.health_path} ({shown.health_service})" if shown.health_service else shown.health_path
        return shown.url if kind == "url" else f"{shown.prometheus_query} ({shown.prometheus_url})"

    def locate_instance(self, ip: str, port: int) -> str:
        """Return the host and port at which an instance has the health path."""
        own_port = self.health_path.partition("/")[0].removeprefix(":")
        return join_address(ip, own_port or port)

    def build_health_url(self, location: str) -> str:
        """Return the URL of the health path at a result of ``locate_instance``."""
        return f"http://{location}/{self.health_path.partition('/')[2]}"

    def build_query_url(self) -> str:
        """Return the URL of the instant query. Parameters of the given URL stay, such as that for a tenant."""
        parts = urlsplit(self.prometheus_url)
        path = parts.path.rstrip("/").removesuffix("/api/v1/query") + "/api/v1/query"
        query = "&".join(filter(None, (parts.query, urlencode({"query": self.prometheus_query}))))
        return parts._replace(path=path, query=query, fragment="").geturl()


def validate(checks: Checks) -> None:
    """Raise ``InvalidParameter`` for checks that cannot work. The messages never repeat a URL."""
    if checks.health_path:
        found = _HEALTH_PATH.fullmatch(checks.health_path) if len(checks.health_path) <= PATH_CHARACTERS_MAX else None
        if found is None or not 0 < int(found["port"] or 1) < 2**16:
            limit = f"up to {PATH_CHARACTERS_MAX} ASCII characters without spaces"
            raise InvalidParameter(f"the health path must be /PATH or :PORT/PATH, in {limit}, as in /actuator/health")
    elif checks.health_service:
        raise InvalidParameter("the service of the health path is given without a health path")
    if len(checks.health_service) > PATH_CHARACTERS_MAX or not checks.health_service.isprintable():
        raise InvalidParameter(f"the service of the health path has at most {PATH_CHARACTERS_MAX} printable characters")
    if bool(checks.prometheus_url) != bool(checks.prometheus_query.strip()):
        raise InvalidParameter("a Prometheus check needs both the URL of the server and a query")
    if (count := len(checks.prometheus_query)) > QUERY_CHARACTERS_MAX:
        raise InvalidParameter(f"the Prometheus query has {count} characters; the limit is {QUERY_CHARACTERS_MAX}")
    for url in filter(None, (checks.prometheus_url, checks.url)):
        check_url(url)
