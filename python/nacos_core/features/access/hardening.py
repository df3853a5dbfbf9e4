"""The steps of docs/guides/harden.md, and whether a site has taken them."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

from nacos_core.common.wording import action
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.features.accounts.overlaps import format_utc
from nacos_core.features.accounts.state import Accounts
from nacos_core.results.access import HardeningStep, Overlap

if TYPE_CHECKING:
    from nacos_core.settings import Settings

_PASSWORD_CHARACTERS_MIN: Final = 12
_SESSION_SECONDS_MAX: Final = 3600
_OPTIONS: Final = {
    "authentication": "--auth on",
    "tls": "--tls-cert and --tls required",
    "passwords": f"--password-min-length {_PASSWORD_CHARACTERS_MIN} or more",
    "sessions": f"--session-seconds {_SESSION_SECONDS_MAX} or less",
    "console-port": "--console-port",
    "encryption": "--data-key-file",
    "backups": "--backup-every",
}


def list_taken(settings: Settings) -> list[str]:
    """Return the names of the steps that the options of one member fulfil."""
    steps = {
        "authentication": settings.auth is True,
        "tls": settings.tls_cert is not None and settings.tls == "required",
        "passwords": settings.password_min_length >= _PASSWORD_CHARACTERS_MIN,
        "sessions": settings.session_seconds <= _SESSION_SECONDS_MAX,
        "console-port": settings.console_port is not None or not settings.console,
        "encryption": settings.data_key_file is not None,
        "backups": settings.backup_every is not None,
    }
    return [name for name, is_taken in steps.items() if is_taken]


def list_steps(taken: Mapping[str, list[str]], missing: Sequence[str], accounts: Accounts) -> list[HardeningStep]:
    """Return all steps. ``taken`` has those of each member by its address, and ``missing`` the silent members."""
    steps = []
    for name, option in _OPTIONS.items():
        if lacking := sorted(address for address, own in taken.items() if name not in own):
            steps.append(HardeningStep(name, False, f"start {', '.join(lacking)} with {option}"))
        elif missing:
            steps.append(HardeningStep(name, False, f"unknown: no answer from {', '.join(missing)}"))
        else:
            steps.append(HardeningStep(name, True, "no member lacks it"))
    is_disabled = ADMINISTRATOR in accounts.disabled
    remedy = t"give each administrator a user, then run {action('user disable', ADMINISTRATOR)}"
    text = f"{ADMINISTRATOR} is disabled" if is_disabled else remedy
    steps.append(HardeningStep.of("administrator", text, is_done=is_disabled))
    writers = {each.role for each in accounts.permissions() if "w" in each.action}
    unlimited = ", ".join(sorted(writers - accounts.role_networks().keys()))
    remedy = t"these roles write from any address, until {action('role limit')}: {unlimited}"
    text = remedy if unlimited else "no role but ROLE_ADMIN writes from any address"
    return [*steps, HardeningStep.of("networks", text, is_done=not unlimited)]


def check_changes(overlaps: Sequence[Overlap], behind: Sequence[str], missing: Sequence[str]) -> HardeningStep:
    """Return whether all changes of passwords and of the key are finished. ``behind``: members with another setting."""
    texts = [
        f"the old password of {it.user} holds until {format_utc(it.until)}: see `nacos-core user status`"
        if it.user
        else f"the old signing key holds until {format_utc(it.until)}: see `nacos-core signing-key status`"
        for it in overlaps
    ]
    if behind:
        texts.append(f"NACOS_CORE_ADMIN_PASSWORD is not the password of {ADMINISTRATOR} on {', '.join(behind)}")
    if missing:
        texts.append(f"unknown: no answer from {', '.join(missing)}")
    return HardeningStep("overlaps", not texts, "; ".join(texts) or "no old password or signing key holds")
