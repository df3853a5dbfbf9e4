"""The client of nodes that run in this process. It takes nothing from the environment."""

from annotationlib import Format, get_annotations
from contextlib import AbstractAsyncContextManager
from functools import partial

from nacos_core import limits
from nacos_core.client.administration.config import Configurations
from nacos_core.client.administration.naming import Services
from nacos_core.client.blocking import BlockingClient
from nacos_core.client.labels import connection_labels
from nacos_core.client.locks import LockClient
from nacos_core.client.login import Login
from nacos_core.client.opening import Client, import_all, run_client
from nacos_core.client.servers import parse_servers
from nacos_core.client.session import Session
from nacos_core.client.tls import tls_for
from nacos_core.common.own_servers import ClientOptions, OwnServers
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.errors import SettingsError


def open_own(own: OwnServers, options: ClientOptions) -> AbstractAsyncContextManager[Client]:
    """Open a client, by default as the administrator."""
    if unknown := options.keys() - ClientOptions.__optional_keys__:
        raise TypeError(f"unknown argument {min(unknown)}")
    if not own.urls:
        raise SettingsError("a node with port=None has no client: give it a port, or 0 for a free one")
    import_all()
    servers, ca_file = parse_servers(own.urls), options.get("ca_file")
    files = ca_file or own.certificate, options.get("cert_file"), options.get("key_file")
    tls = tls_for(servers, *files, option_names=("ca_file", "cert_file"), is_pinned=ca_file is None)
    username = options.get("username", ADMINISTRATOR)
    password = options.get("password", own.password if username == ADMINISTRATOR else None)
    if password is None and "username" in options:
        raise SettingsError("user name and password must be given together")
    seconds = options.get("request_timeout_seconds", limits.CLIENT_REQUEST_SECONDS)
    login_seconds = max(limits.CLIENT_CONNECT_SECONDS, seconds / 2)
    return run_client(
        Session,
        servers,
        namespace=options.get("namespace", ""),
        login=None if password is None else Login(username, password, tls, timeout_seconds=login_seconds),
        tls=tls,
        cache=None,
        request_timeout_seconds=seconds,
        labels=connection_labels(options.get("application"), options.get("labels")),
    )


def has_name(part: str, name: str) -> bool:
    """Return whether a part of the client has a public name; without a part, the client itself."""
    owner = {"config": Configurations, "naming": Services, "locks": LockClient}.get(part, Client)
    return any(name in vars(each) or name in get_annotations(each, format=Format.STRING) for each in owner.__mro__)


def connect_own(own: OwnServers, options: ClientOptions) -> BlockingClient:
    """Open the same client for any thread."""
    return BlockingClient(partial(open_own, own, options))
