"""Further arguments of ``open_node`` and ``open_cluster``. `make api` writes them from ``table.py``."""

from collections.abc import Sequence
from datetime import timedelta
from os import PathLike
from typing import Literal, TypedDict

from nacos_core.common.strictness import Strictness


class _Shared(TypedDict, total=False):
    """Those of both functions. None selects the default."""

    context_path: str | None
    """Path in front of all routes; /nacos always works, too."""
    threads: int | None
    """Threads that serve clients."""
    console: bool | None
    """Serve the web console."""
    ai: bool | None
    """Serve the AI registry."""
    allowed_origins: str | Sequence[str] | None
    """Origins of other web pages that may use this node."""
    dns_port: int | None
    """Port for DNS queries; 0 picks a free port."""
    api_compatibility_client: bool | None
    """Enable the v1 API for clients; off: HTTP 410."""
    api_compatibility_admin: bool | None
    """Enable the v1 and v2 API for administrators."""
    api_compatibility_console: bool | None
    """Enable the v1 and v2 API for consoles."""
    session_seconds: int | None
    """Life of a login."""
    password_min_length: int | None
    """Minimum length of new passwords."""
    console_port: int | None
    """Further port for people, without the routes of applications."""
    trusted_proxies: str | Sequence[str] | None
    """Networks of proxies whose X-Forwarded-For counts for roles."""
    tls_cert: str | PathLike[str] | None
    """PEM file with the certificate for clients and its chain."""
    tls_key: str | PathLike[str] | None
    """PEM file with the private key of the certificate."""
    tls_client_ca: str | PathLike[str] | None
    """PEM file with authorities; clients need a certificate of one of them."""
    tls: Literal["optional", "required"] | None
    """With a certificate, accept only TLS, or also plain text."""
    webhook_networks: str | Sequence[str] | None
    """Networks that webhooks may be sent to, or any; list loopback, too."""
    site: str | None
    """Name of the data centre of this member."""
    standby: bool | None
    """Join as a member of a new site, which follows without a vote."""
    standby_lag_seconds: int | None
    """Lag of the standby site from which it is a trouble."""
    cluster_secret_file: str | PathLike[str] | None
    """File with the secret shared by all members; also NACOS_CORE_CLUSTER_SECRET."""
    old_cluster_secret_file: str | PathLike[str] | None
    """File with the former secret, during a change; also NACOS_CORE_OLD_CLUSTER_SECRET."""
    cluster_secret_overlap: timedelta | str | None
    """Accept the former secret for this time after the first start with both."""
    cluster_tls: Literal["optional", "required"] | None
    """Encryption between members on one machine."""
    self_heal: bool | None
    """Replace the damaged data of a member by that of the others."""
    distro_connection_grace_ms: int | None
    """Remove instances registered over gRPC this long after their node has failed or redirected their client."""
    distro_address_grace_ms: int | None
    """Time allowed without beats after another node has taken over an instance registered over HTTP."""
    distro_site_grace_ms: int | None
    """Remove the instances of the other site after it has been unreachable for this long."""
    distro_load_timeout_ms: int | None
    """Start serving after this time even if the other members are silent and cannot supply the instances."""
    request_limit_address: int | None
    """Requests per second from one address; 0: no limit."""
    request_limit_user: int | None
    """Requests per second of one user; 0: no limit."""
    request_limit_mode: Literal["enforce", "report"] | None
    """Refuse requests beyond these limits, or only log and count them."""
    log_level: Literal["debug", "info", "warning", "error"] | None
    """Minimum level of log lines: debug, info, warning or error."""
    log_format: Literal["text", "json"] | None
    """Text or json: one JSON object for each log record."""
    slow_request_ms: int | None
    """Log requests that take longer; 0 logs none."""
    otlp_endpoint: str | None
    """Collector that gets traces over OTLP, such as http://127.0.0.1:4318."""
    backup_every: timedelta | str | None
    """Save backups at this interval, such as 1h."""
    backup_folder: str | PathLike[str] | None
    """Folder for these backups; only the leader writes them."""
    backup_keep: int | None
    """Number of these backups to keep."""
    config_validation: Strictness | Literal["off", "warn", "error"] | None
    """Check the syntax of all contents, also of those that Nacos clients publish: off, warn or error."""
    config_history_days: int | None
    """Retention of configuration history, changes and the audit log."""
    config_history_count: int | None
    """Events per configuration that do not expire with age, at most 100."""
    config_quota: bool | None
    """Enforce configuration quotas."""
    config_quota_cluster: int | None
    """Maximum number of configurations in all namespaces together."""
    config_quota_namespace: int | None
    """Maximum number of configurations in a namespace without its own quota."""
    config_quota_bytes: int | None
    """Maximum size of a configuration, unless its namespace or group has its own limit."""
    empty_service_ms: int | None
    """Remove a service that has had no instances for this time."""
    metadata_max_length: int | None
    """Characters in the metadata of a registration."""
    list_max_bytes: int | None
    """Largest instance list that gRPC clients get."""
    health_check_networks: str | Sequence[str] | None
    """Networks in which persistent instances are checked, or any, or none."""
    console_url: str | None
    """Address of this node in browsers, for --oidc-issuer and the links of webhooks."""
    group_roles: str | Sequence[str] | None
    """Local roles of groups from OpenID Connect or LDAP: GROUP=ROLE, separated by commas."""
    oidc_issuer: str | None
    """Let people sign in with this OpenID Connect provider."""
    oidc_client_id: str | None
    """Id of this server at the provider."""
    oidc_scope: str | None
    """Requested scopes."""
    oidc_user_claim: str | None
    """Claim with the user name."""
    oidc_groups_claim: str | None
    """Claim with the groups of the user."""
    oidc_ca_file: str | PathLike[str] | None
    """Authorities of the provider's certificate."""
    ldap_url: str | None
    """Let people log in with this LDAP directory."""
    ldap_bind_dn: str | None
    """User that searches the directory."""
    ldap_user_base: str | None
    """Entry above all users."""
    ldap_user_attribute: str | None
    """Attribute with the user name."""
    ldap_group_base: str | None
    """Entry above all groups that give roles."""
    ldap_ca_file: str | PathLike[str] | None
    """Authorities of the directory's certificate."""
    cluster_secret: str | bytes | None
    old_cluster_secret: str | bytes | None
    oidc_client_secret: str | None
    ldap_password: str | None
    snapshot_log_bytes: int | None
    trailing_entries_count: int | None


class NodeArguments(_Shared, total=False):
    """Those of ``open_node``."""

    cluster: str | Sequence[str] | None
    """Members of the cluster: host:port of each, separated by commas."""
    join: str | None
    """Join an existing cluster through this member."""
    advertise: str | None
    """Address that other members use to reach this node."""
    peer_port: int | None
    """Port for connections of other members."""
    election_timeout_ms: int | None
    """Minimum time without a leader before an election."""
    heartbeat_ms: int | None
    """Interval between heartbeats of the leader."""


class ClusterArguments(_Shared, total=False):
    """Those of ``open_cluster``."""

    insecure: bool | None
    """Allow non-loopback addresses without authentication."""
    push_merge_ms: int | None
    """Merge changes of a service within this time into one push."""
