"""The rules that involve several settings."""

from nacos_core._core import HISTORY_EVENTS_PER_KEY_MAX
from nacos_core.common.wording import Parameter, join
from nacos_core.errors import SettingsError
from nacos_core.settings.table import ADMIN_PASSWORD, Settings


def check(settings: Settings, addresses: list[str]) -> None:
    """Check rules that involve several settings. ``addresses`` are the resolved addresses of ``host``.

    Raises:
        SettingsError: the node would be open to the network, a setting of TLS is missing, or heartbeats are too slow
            for the election timeout.
    """
    exposed = [each for each in addresses if not is_loopback(each)]
    if exposed and settings.auth is not True and not settings.insecure:
        risk = (
            t"applications need no login with {Parameter('auth', settings.auth)}: anyone who can reach it could read "
            t"and change all configurations and services"
            if settings.auth
            else "authentication is off: anyone who can reach it could read and change everything"
        )
        raise SettingsError(
            t"{exposed[0]} is not a loopback address and {risk}. Enable authentication with "
            t"{Parameter('auth', True, '--auth on')}, or accept the risk with {Parameter('insecure', True)}."
        )
    if (settings.tls_cert is None) != (settings.tls_key is None):
        raise SettingsError(t"{Parameter('tls_cert')} and {Parameter('tls_key')} belong together: give both or none")
    if settings.tls_cert is None and settings.tls_client_ca is not None:
        raise SettingsError(
            t"{Parameter('tls_client_ca')} has no effect without {Parameter('tls_cert')} and {Parameter('tls_key')}"
        )
    _check_external(settings)
    _check_key_file(settings)
    if settings.admin_password and len(settings.admin_password) < settings.password_min_length:
        raise SettingsError(
            t"{ADMIN_PASSWORD} is shorter than {Parameter('password_min_length', settings.password_min_length)}"
        )
    if settings.config_history_count > HISTORY_EVENTS_PER_KEY_MAX:
        raise SettingsError(
            t"{Parameter('config_history_count', settings.config_history_count)} is above the limit of "
            t"{HISTORY_EVENTS_PER_KEY_MAX} events per configuration"
        )
    if settings.heartbeat_ms * 2 > settings.election_timeout_ms:
        raise SettingsError(
            t"{Parameter('heartbeat_ms', settings.heartbeat_ms)} must be at most half of "
            t"{Parameter('election_timeout_ms', settings.election_timeout_ms)}, so that one lost heartbeat does not "
            t"start an election"
        )


def _check_key_file(settings: Settings) -> None:
    """Raise ``SettingsError`` if the key of the encryption lies beside the data that it protects."""
    file = settings.data_key_file
    for folder in filter(None, (settings.data, settings.backup_folder)):
        if file is not None and file.resolve().is_relative_to(folder.resolve()):
            raise SettingsError(
                t"the key file {file} is inside {folder}, so anybody with a copy of that folder could read the data: "
                t"move the file, and name its new place with {Parameter('data_key_file')}"
            )


def _check_external(settings: Settings) -> None:
    """Raise ``SettingsError`` for a way to sign in that lacks another setting."""
    needed = {
        "console_port": ("auth",),
        "oidc_issuer": ("auth", "console_url", "oidc_client_id", "group_roles"),
        "ldap_url": ("auth", "ldap_user_base", "ldap_group_base", "group_roles"),
    }
    for chosen, others in needed.items():
        missing = [Parameter(each) for each in others if not getattr(settings, each)]
        if getattr(settings, chosen) and missing:
            raise SettingsError(t"{Parameter(chosen)} also needs {join(', ', missing)}")


def is_loopback(ip: str) -> bool:
    """Return whether a numeric address is reachable from this machine only."""
    return ip.startswith("127.") or ip in ("::1", "::ffff:127.0.0.1")
