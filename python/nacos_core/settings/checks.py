"""The rules that involve several settings."""

from nacos_core._core import HISTORY_EVENTS_PER_KEY_MAX
from nacos_core.errors import SettingsError
from nacos_core.settings.table import Settings


def check(settings: Settings, addresses: list[str]) -> None:
    """Check rules that involve several settings. ``addresses`` are the resolved addresses of ``host``.

    Raises:
        SettingsError: the node would be open to the network, a setting of TLS is missing, or heartbeats are too slow
            for the election timeout.
    """
    exposed = [each for each in addresses if not is_loopback(each)]
    if exposed and settings.auth is not True and not settings.insecure:
        risk = (
            f"applications need no login with --auth {settings.auth}: anyone who can reach it could read and change "
            "all configurations and services"
            if settings.auth
            else "authentication is off: anyone who can reach it could read and change everything"
        )
        raise SettingsError(
            f"{exposed[0]} is not a loopback address and {risk}. Enable authentication with --auth on, or accept the "
            "risk with --insecure."
        )
    if (settings.tls_cert is None) != (settings.tls_key is None):
        raise SettingsError("--tls-cert and --tls-key belong together: give both or none")
    if settings.tls_cert is None and settings.tls_client_ca is not None:
        raise SettingsError("--tls-client-ca has no effect without --tls-cert and --tls-key")
    _check_external(settings)
    _check_key_file(settings)
    if settings.admin_password and len(settings.admin_password) < settings.password_min_length:
        raise SettingsError(
            f"NACOS_CORE_ADMIN_PASSWORD is shorter than --password-min-length {settings.password_min_length}"
        )
    if settings.config_history_count > HISTORY_EVENTS_PER_KEY_MAX:
        raise SettingsError(
            f"--config-history-count {settings.config_history_count} is above the limit of "
            f"{HISTORY_EVENTS_PER_KEY_MAX} events per configuration"
        )
    if settings.heartbeat_ms * 2 > settings.election_timeout_ms:
        raise SettingsError(
            f"--heartbeat-ms {settings.heartbeat_ms} must be at most half of --election-timeout-ms "
            f"{settings.election_timeout_ms}, so that one lost heartbeat does not start an election"
        )


def _check_key_file(settings: Settings) -> None:
    """Raise ``SettingsError`` if the key of the encryption lies beside the data that it protects."""
    file = settings.data_key_file
    for folder in filter(None, (settings.data, settings.backup_folder)):
        if file is not None and file.resolve().is_relative_to(folder.resolve()):
            raise SettingsError(
                f"the key file {file} is inside {folder}, so anybody with a copy of that folder could read the data: "
                "move the file, and name its new place with --data-key-file"
            )


def _check_external(settings: Settings) -> None:
    """Raise ``SettingsError`` for a way to sign in that lacks another setting."""
    needed = {
        "console_port": ("auth",),
        "oidc_issuer": ("auth", "console_url", "oidc_client_id", "group_roles"),
        "ldap_url": ("auth", "ldap_user_base", "ldap_group_base", "group_roles"),
    }
    for chosen, others in needed.items():
        missing = [f"--{each.replace('_', '-')}" for each in others if not getattr(settings, each)]
        if getattr(settings, chosen) and missing:
            raise SettingsError(f"--{chosen.replace('_', '-')} also needs {', '.join(missing)}")


def is_loopback(ip: str) -> bool:
    """Return whether a numeric address is reachable from this machine only."""
    return ip.startswith("127.") or ip in ("::1", "::ffff:127.0.0.1")
