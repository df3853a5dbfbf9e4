"""All settings of a node, as one table."""

from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from typing import Final

from nacos_core import limits
from nacos_core._core import HISTORY_EVENTS_PER_KEY_MAX, HISTORY_KEEP_COUNT, THREADS_COUNT_MAX
from nacos_core.common.strictness import Strictness
from nacos_core.common.wording import Parameter
from nacos_core.settings import parsers
from nacos_core.settings.declaration import Group, collect
from nacos_core.settings.parsers import Auth, Number, OneOf, address

_SERVER: Final = Group("server")
_SECURITY: Final = Group("security")
_CLUSTER: Final = Group("cluster", "clusters.md")
_REQUESTS: Final = Group("request limits", "operations.md#request-limits")
_LOGS: Final = Group("logs and traces", "operations.md#logs")
_BACKUPS: Final = Group("backups", "backup.md#back-up-on-schedule")
_CONFIGS: Final = Group("configurations")
_SERVICES: Final = Group("services")
_SIGN_IN: Final = Group("sign-in with OpenID Connect or LDAP", "sign-in.md")

ADMIN_PASSWORD: Final = Parameter("admin_password", option="NACOS_CORE_ADMIN_PASSWORD")
"""It has no option, because other users can read a command line."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """Settings of a node. The option, the variable, the help and the row in settings.md follow from a field."""

    host: str = _SERVER.option(
        "127.0.0.1",
        parsers.parse_hosts,
        "ADDRESS",
        "listen addresses, separated by commas",
        is_list=True,
        is_common=True,
        shown="127.0.0.1,::1",
        more="Clients and other members get the first one. Any other than loopback needs `--auth on` or `--insecure`",
    )
    port: int | None = _SERVER.option(
        8848,
        Number(0, parsers.PORT_MAX),
        "PORT",
        "HTTP port; gRPC uses this port + 1000; 0 picks a free pair",
        is_common=True,
    )
    """None (only when embedded): no ports for clients, and a peer port only if ``advertise`` is set."""
    data: Path | None = _SERVER.option(
        Path("nacos-data"),
        parsers.parse_path,
        "DIR",
        "data folder",
        is_common=True,
        shown="./nacos-data",
        more="Nothing is written elsewhere, except scheduled backups",
    )
    """None (only when embedded): a temporary folder that is deleted when the node stops."""
    context_path: str = _SERVER.option(
        "/nacos",
        parsers.parse_context_path,
        "PATH",
        "path in front of all routes; /nacos always works, too",
        is_common=True,
        more="`/` for none ([deployment.md](deployment.md#paths))",
    )
    threads: int = _SERVER.option(
        1,
        Number(1, THREADS_COUNT_MAX),
        "N",
        "threads that serve clients",
        shown="CPUs, at most 8",
        more="With 1, the main thread serves them",
    )
    console: bool = _SERVER.option(True, parsers.parse_switch, "on|off", "serve the web console")
    ai: bool = _SERVER.option(
        True, parsers.parse_switch, "on|off", "serve the AI registry", more="Stored resources stay when it is off"
    )
    allowed_origins: str = _SERVER.option(
        "",
        parsers.parse_origins,
        "LIST",
        "origins of other web pages that may use this node",
        is_list=True,
        more="See [users.md](users.md#web-pages)",
    )
    dns_port: int | None = _SERVER.option(
        None,
        Number(0, 65_535),
        "PORT",
        "port for DNS queries; 0 picks a free port",
        more="It needs `nacos-core[dns]`. Without it, DNS is off",
    )
    api_compatibility_client: bool = _SERVER.option(
        True,
        parsers.parse_switch,
        "on|off",
        "enable the v1 API for clients; off: HTTP 410",
        more="Health checks always work ([differences.md](differences.md#compatibility))",
    )
    api_compatibility_admin: bool = _SERVER.option(
        True, parsers.parse_switch, "on|off", "enable the v1 and v2 API for administrators"
    )
    api_compatibility_console: bool = _SERVER.option(
        True, parsers.parse_switch, "on|off", "enable the v1 and v2 API for consoles"
    )

    auth: Auth | None = _SECURITY.option(
        None,
        parsers.parse_auth,
        "on|off|console|observe",
        "who must log in: everyone, nobody or only people",
        shown="off",
        is_common=True,
        more="Data that [has run with it](users.md#data-that-has-run-with-authentication) needs an explicit `off`. "
        "`observe` also [reports](access.md) who would be refused",
    )
    insecure: bool = _SECURITY.option(
        False,
        parsers.parse_switch,
        "",
        "allow non-loopback addresses without authentication",
        is_common=True,
        more="`--auth console` and `--auth observe` need it, too",
    )
    session_seconds: int = _SECURITY.option(
        limits.SESSION_SECONDS,
        Number(60, 86_400),
        "SECONDS",
        "life of a login",
        more="Clients renew theirs by themselves",
    )
    password_min_length: int = _SECURITY.option(1, Number(1, 24), "COUNT", "minimum length of new passwords")
    console_port: int | None = _SECURITY.option(
        None,
        Number(1, 65_535),
        "PORT",
        "further port for people, without the routes of applications",
        more="See [access.md](access.md#the-port-of-the-console)",
    )
    trusted_proxies: str = _SECURITY.option(
        "",
        parsers.parse_proxies,
        "LIST",
        "networks of proxies whose X-Forwarded-For counts for roles",
        is_list=True,
        more="See [access.md](access.md#networks)",
    )
    tls_cert: Path | None = _SECURITY.option(
        None,
        parsers.parse_path,
        "FILE",
        "PEM file with the certificate for clients and its chain",
        is_common=True,
        more="See [tls.md](tls.md)",
    )
    tls_key: Path | None = _SECURITY.option(
        None, parsers.parse_path, "FILE", "PEM file with the private key of the certificate", is_common=True
    )
    tls_client_ca: Path | None = _SECURITY.option(
        None, parsers.parse_path, "FILE", "PEM file with authorities; clients need a certificate of one of them"
    )
    tls: str = _SECURITY.option(
        "required", parsers.parse_need, "optional|required", "with a certificate, accept only TLS, or also plain text"
    )
    data_key_file: Path | None = _SECURITY.option(
        None,
        parsers.parse_path,
        "FILE",
        "encrypt the log, snapshots and backups with the key in this file",
        more="See [tls.md](tls.md#encryption-of-stored-data)",
    )
    webhook_networks: str = _SECURITY.option(
        "",
        parsers.parse_network_list,
        "LIST",
        "networks that webhooks may be sent to, or any; list loopback, too",
        is_list=True,
        more="Give every member the same list ([webhooks.md](webhooks.md)). The URLs and queries that "
        "[rollouts](rollouts.md#outside-checks) check must be in them too",
    )

    cluster: str | None = _CLUSTER.option(
        None,
        parsers.parse_listed,
        "LIST",
        "members of the cluster: host:port of each, separated by commas",
        is_list=True,
        is_common=True,
        more="Give every member the same list",
    )
    join: str | None = _CLUSTER.option(
        None, parsers.parse_text, "HOST:PORT", "join an existing cluster through this member", is_common=True
    )
    site: str | None = _CLUSTER.option(
        None,
        parsers.parse_site,
        "NAME",
        "name of the data centre of this member",
        more="See [sites.md](sites.md)",
    )
    standby: bool = _CLUSTER.option(
        False, parsers.parse_switch, "", "join as a member of a new site, which follows without a vote"
    )
    standby_lag_seconds: int = _CLUSTER.option(
        10, Number(1, 86_400), "SECONDS", "lag of the standby site from which it is a trouble"
    )
    advertise: str | None = _CLUSTER.option(
        None,
        parsers.parse_text,
        "HOST:PORT",
        "address that other members use to reach this node",
        is_common=True,
        shown="host and port",
    )
    cluster_secret_file: Path | None = _CLUSTER.option(
        None,
        parsers.parse_path,
        "FILE",
        "file with the secret shared by all members; also NACOS_CORE_CLUSTER_SECRET",
        is_common=True,
    )
    old_cluster_secret_file: Path | None = _CLUSTER.option(
        None,
        parsers.parse_path,
        "FILE",
        "file with the former secret, during a change; also NACOS_CORE_OLD_CLUSTER_SECRET",
        more="See [tls.md](tls.md#change-the-cluster-secret)",
    )
    cluster_secret_overlap: timedelta = _CLUSTER.option(
        timedelta(days=1),
        parsers.parse_interval,
        "INTERVAL",
        "accept the former secret for this time after the first start with both",
        shown="1d",
    )
    peer_port: int | None = _CLUSTER.option(
        None, Number(1, 65_535), "PORT", "port for connections of other members", shown="HTTP port + 1001"
    )
    cluster_tls: str = _CLUSTER.option(
        "optional",
        parsers.parse_need,
        "optional|required",
        "encryption between members on one machine",
        more="Members on different machines always encrypt ([tls.md](tls.md#members))",
    )
    election_timeout_ms: int = _CLUSTER.option(
        500,
        Number(10, 60_000),
        "MS",
        "minimum time without a leader before an election",
        more="The maximum is twice that. Members wait longer on machines that stall, and not at all when the "
        "leader's process ends",
    )
    heartbeat_ms: int = _CLUSTER.option(
        50,
        Number(1, 30_000),
        "MS",
        "interval between heartbeats of the leader",
        more="At most half of the election timeout",
    )
    self_heal: bool = _CLUSTER.option(
        True,
        parsers.parse_switch,
        "on|off",
        "replace the damaged data of a member by that of the others",
        more="With `off` the member exits ([failures.md](failures.md#damaged-disks))",
    )
    distro_connection_grace_ms: int = _CLUSTER.option(
        round(limits.DISTRO_CONNECTION_GRACE_SECONDS * 1000),
        Number(0, 3_600_000),
        "MS",
        "remove instances registered over gRPC this long after their node has failed or redirected their client",
        more="They stay twice as long if the node falls silent, because its clients must first notice that",
    )
    distro_address_grace_ms: int = _CLUSTER.option(
        round(limits.DISTRO_ADDRESS_GRACE_SECONDS * 1000),
        Number(0, 3_600_000),
        "MS",
        "time allowed without beats after another node has taken over an instance registered over HTTP",
    )
    distro_site_grace_ms: int = _CLUSTER.option(
        round(limits.DISTRO_SITE_GRACE_SECONDS * 1000),
        Number(0, 86_400_000),
        "MS",
        "remove the instances of the other site after it has been unreachable for this long",
        more="Until then, clients get them only for services in which no other instance serves",
    )
    distro_load_timeout_ms: int = _CLUSTER.option(
        round(limits.DISTRO_LOAD_SECONDS * 1000),
        Number(0, 3_600_000),
        "MS",
        "start serving after this time even if the other members are silent and cannot supply the instances",
    )

    request_limit_address: int = _REQUESTS.option(
        0, Number(0, 10**9), "N", "requests per second from one address; 0: no limit"
    )
    request_limit_user: int = _REQUESTS.option(0, Number(0, 10**9), "N", "requests per second of one user; 0: no limit")
    request_limit_mode: str = _REQUESTS.option(
        "enforce",
        OneOf(("enforce", "report")),
        "enforce|report",
        "refuse requests beyond these limits, or only log and count them",
    )

    log_level: str = _LOGS.option(
        "info",
        OneOf(parsers.LOG_LEVELS),
        "LEVEL",
        "minimum level of log lines: debug, info, warning or error",
        is_common=True,
    )
    log_format: str = _LOGS.option(
        "text",
        OneOf(parsers.LOG_FORMATS),
        "FORMAT",
        "text or json: one JSON object for each log record",
        is_common=True,
    )
    slow_request_ms: int = _LOGS.option(1000, Number(0, 3_600_000), "MS", "log requests that take longer; 0 logs none")
    otlp_endpoint: str = _LOGS.option(
        "",
        parsers.parse_url,
        "URL",
        "collector that gets traces over OTLP, such as http://127.0.0.1:4318",
        more="See [operations.md](operations.md#traces)",
    )

    backup_every: timedelta | None = _BACKUPS.option(
        None,
        parsers.parse_interval,
        "INTERVAL",
        "save backups at this interval, such as 1h",
        is_common=True,
        more="It needs `--backup-folder`",
    )
    backup_folder: Path | None = _BACKUPS.option(
        None, parsers.parse_path, "DIR", "folder for these backups; only the leader writes them", is_common=True
    )
    backup_keep: int = _BACKUPS.option(24, Number(1, 100_000), "COUNT", "number of these backups to keep")

    config_validation: Strictness = _CONFIGS.option(
        Strictness.OFF,
        parsers.parse_strictness,
        "off|warn|error",
        "check the syntax of all contents, also of those that Nacos clients publish: off, warn or error",
        more="The types are JSON, XML, YAML, TOML and properties. An attached schema is always enforced",
    )
    config_history_days: int = _CONFIGS.option(
        limits.HISTORY_DAYS,
        Number(1, 36_500),
        "DAYS",
        "retention of configuration history, changes and the audit log",
        more="The leader's value applies",
    )
    config_history_count: int = _CONFIGS.option(
        HISTORY_KEEP_COUNT,
        Number(1, HISTORY_EVENTS_PER_KEY_MAX),
        "COUNT",
        "events per configuration that do not expire with age, at most 100",
        more="They are evicted when the memory is short",
    )
    config_quota: bool = _CONFIGS.option(
        False,
        parsers.parse_switch,
        "on|off",
        "enforce configuration quotas",
        more="For this and the next three options, the leader's values apply ([schemas.md](schemas.md#quotas))",
    )
    config_quota_cluster: int = _CONFIGS.option(
        limits.QUOTA_CLUSTER_COUNT,
        Number(1, limits.QUOTA_COUNT_MAX),
        "COUNT",
        "maximum number of configurations in all namespaces together",
    )
    config_quota_namespace: int = _CONFIGS.option(
        limits.QUOTA_NAMESPACE_COUNT,
        Number(1, limits.QUOTA_COUNT_MAX),
        "COUNT",
        "maximum number of configurations in a namespace without its own quota",
    )
    config_quota_bytes: int = _CONFIGS.option(
        limits.QUOTA_CONTENT_BYTES,
        Number(1, limits.QUOTA_COUNT_MAX),
        "BYTES",
        "maximum size of a configuration, unless its namespace or group has its own limit",
    )

    push_merge_ms: int = _SERVICES.option(
        100,
        Number(0, 60_000),
        "MS",
        "merge changes of a service within this time into one push",
        more="It is longer under load ([operations.md](operations.md#pushes))",
    )
    empty_service_ms: int = _SERVICES.option(
        limits.EMPTY_SERVICE_UNCHANGED_MS,
        Number(1000, 86_400_000),
        "MS",
        "remove a service that has had no instances for this time",
        more="Services that were created explicitly stay",
    )
    metadata_max_length: int = _SERVICES.option(
        65_536,
        Number(1024, limits.METADATA_CHARACTERS_MAX),
        "COUNT",
        "characters in the metadata of a registration",
        more="Dubbo lists all methods of an interface there. Give all members the same value",
    )
    list_max_bytes: int = _SERVICES.option(
        10 * 1024 * 1024,
        Number(64 * 1024, 32 * 1024 * 1024),
        "BYTES",
        "largest instance list that gRPC clients get",
        more="Raise it only if all clients accept more ([limits.md](limits.md#large-instance-lists))",
    )
    health_check_networks: str = _SERVICES.option(
        "",
        parsers.parse_network_list,
        "LIST",
        "networks in which persistent instances are checked, or any, or none",
        shown="private ones, or loopback",
        is_list=True,
        more="CIDR, separated by commas; see [discovery.md](discovery.md#health-checks). MySQL checks need "
        "`nacos-core[mysql]`. MCP servers in listed networks may be asked for their tools, and "
        "[rollouts](rollouts.md#outside-checks) read health paths in them",
    )

    console_url: str = _SIGN_IN.option(
        "",
        address("https", "http"),
        "URL",
        "address of this node in browsers, for --oidc-issuer and the links of webhooks",
        more="It includes the path under which a proxy shows `/nacos`",
    )
    group_roles: tuple[tuple[str, str], ...] = _SIGN_IN.option(
        (),
        parsers.parse_group_roles,
        "LIST",
        "local roles of groups from OpenID Connect or LDAP: GROUP=ROLE, separated by commas",
        is_list=True,
        more="A group with commas needs an option or list item of its own, or `\\,`",
    )
    oidc_issuer: str = _SIGN_IN.option(
        "",
        address("https", "http"),
        "URL",
        "let people sign in with this OpenID Connect provider",
        more="It needs `nacos-core[oidc]`. The secret of the client is in `NACOS_CORE_OIDC_CLIENT_SECRET`",
    )
    oidc_client_id: str = _SIGN_IN.option("", parsers.parse_text, "ID", "id of this server at the provider")
    oidc_scope: str = _SIGN_IN.option("openid profile email", parsers.parse_words, "TEXT", "requested scopes")
    oidc_user_claim: str = _SIGN_IN.option("preferred_username", parsers.parse_text, "NAME", "claim with the user name")
    oidc_groups_claim: str = _SIGN_IN.option("groups", parsers.parse_text, "NAME", "claim with the groups of the user")
    oidc_ca_file: Path | None = _SIGN_IN.option(
        None, parsers.parse_path, "FILE", "authorities of the provider's certificate", shown="the system's"
    )
    ldap_url: str = _SIGN_IN.option(
        "",
        address("ldaps", "ldap"),
        "URL",
        "let people log in with this LDAP directory",
        more="It needs `nacos-core[ldap]`",
    )
    ldap_bind_dn: str = _SIGN_IN.option(
        "",
        parsers.parse_text,
        "DN",
        "user that searches the directory",
        more="Its password is in `NACOS_CORE_LDAP_PASSWORD`",
    )
    ldap_user_base: str = _SIGN_IN.option("", parsers.parse_text, "DN", "entry above all users")
    ldap_user_attribute: str = _SIGN_IN.option("uid", parsers.parse_text, "NAME", "attribute with the user name")
    ldap_group_base: str = _SIGN_IN.option("", parsers.parse_text, "DN", "entry above all groups that give roles")
    ldap_ca_file: Path | None = _SIGN_IN.option(
        None, parsers.parse_path, "FILE", "authorities of the directory's certificate", shown="the system's"
    )

    # From the environment only, because all users can read command lines.
    admin_password: str | None = field(default=None, repr=False)
    cluster_secret: bytes | None = field(default=None, repr=False)
    old_cluster_secret: bytes | None = field(default=None, repr=False)
    oidc_client_secret: str | None = field(default=None, repr=False)
    ldap_password: str | None = field(default=None, repr=False)

    # Only when embedded. None: the usual value.
    snapshot_log_bytes: int | None = None
    trailing_entries_count: int | None = None

    @property
    def hosts(self) -> tuple[str, ...]:
        """Return the addresses and names of ``host``."""
        return tuple(self.host.split(","))


OPTIONS: Final = collect(Settings)
