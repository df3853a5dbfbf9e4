"""The certificate of this node: loaded at the start, and again whenever its files change."""

import logging
from pathlib import Path
from typing import Final

import trio

from nacos_core import limits
from nacos_core._core import Hub
from nacos_core.common.text_files import NotText, decode_pem
from nacos_core.errors import StartError
from nacos_core.settings import Settings
from nacos_core.system.clock import WallClock

TLS_CHECK_SECONDS: Final = 1.0
"""Interval between two looks for changed certificates."""
TLS_FILE_BYTES_MAX: Final = 1024 * 1024
TLS_WARNING_DAYS: Final = 14
"""Warn daily when the certificate expires sooner."""


_logger = logging.getLogger(__name__)

_Stamp = tuple[tuple[int, int, int], ...]
"""Changes whenever one of the files changes."""
_DAY_SECONDS: Final = 86_400


def load_certificates(settings: Settings, hub: Hub, wall_clock: WallClock) -> Certificates | None:
    """Load the certificate of the settings, or return None if there is none.

    Raises:
        StartError: a file cannot be used.
    """
    if settings.tls_cert is None:
        return None
    return Certificates(settings, hub, wall_clock)


class Certificates:
    """Certificate and key of this node, and the authorities of client certificates."""

    def __init__(self, settings: Settings, hub: Hub, wall_clock: WallClock) -> None:
        assert settings.tls_cert is not None, "there is a certificate"
        assert settings.tls_key is not None, "settings.check requires both"
        self._hub = hub
        self._wall_clock = wall_clock
        self._is_required = settings.tls == "required"
        self._files: tuple[Path, Path, Path | None] = settings.tls_cert, settings.tls_key, settings.tls_client_ca
        self._logged_until: dict[tuple[str, str], float] = {}
        self._warn_at = 0.0
        try:
            self._loaded = self._last_seen = self._stamp()
            self.expires_seconds = self._load()
            """End of the certificate's validity, in seconds since 1970."""
        except (OSError, ValueError) as error:
            raise StartError(f"cannot use the certificate: {_explain(error)}") from None

    async def run(self) -> None:
        """Look for changed files and failed handshakes until cancelled."""
        while True:
            self._log_failures()
            self._warn_of_expiry()
            await trio.sleep(TLS_CHECK_SECONDS)
            self._reload()

    def _reload(self) -> None:
        try:
            seen = self._stamp()
            # Several files change one after the other. Wait until they are at rest.
            is_at_rest, self._last_seen = seen == self._last_seen, seen
            if seen == self._loaded or not is_at_rest:
                return
            self.expires_seconds = self._load()
            self._loaded = seen  # only now: a file that could not be read may become readable without a change
        except (OSError, ValueError) as error:
            self._log_once("", f"cannot use the changed certificate, so the old one stays: {_explain(error)}")
        else:
            self._warn_at = 0.0
            _logger.info("loaded the changed certificate: days left=%d", self.days_left)

    @property
    def days_left(self) -> float:
        """Return the days until the certificate expires; negative if it has expired."""
        return (self.expires_seconds - self._wall_clock() / 1000) / _DAY_SECONDS

    def _load(self) -> int:
        chain, key, authorities = self._files
        given = None if authorities is None else _read(authorities)
        return self._hub.connections.set_tls(_read(chain), _read(key), given, required=self._is_required)

    def _stamp(self) -> _Stamp:
        found = [file.stat() for file in self._files if file is not None]
        return tuple((each.st_ino, each.st_mtime_ns, each.st_size) for each in found)

    def _log_failures(self) -> None:
        for address, reason in self._hub.connections.take_tls_failures():
            self._log_once(address, f"refused an encrypted connection: {reason}")

    def _warn_of_expiry(self) -> None:
        days = self.days_left
        if days < TLS_WARNING_DAYS and trio.current_time() >= self._warn_at:
            self._warn_at = trio.current_time() + _DAY_SECONDS
            _logger.warning("the certificate %s: file=%s", _when(days), self._files[0])

    def _log_once(self, address: str, text: str) -> None:
        # Any host can connect as often as it likes. Limit the log lines per host.
        now = trio.current_time()
        if self._logged_until.get((address, text), now) > now:
            return
        if len(self._logged_until) >= limits.PEER_COMPLAINTS_COUNT_MAX:
            self._logged_until.clear()
        self._logged_until[address, text] = now + limits.PEER_COMPLAINT_SECONDS
        _logger.warning("%s%s", text, f": address={address}" if address else "")


def _when(days: float) -> str:
    return "has expired" if days < 0 else f"expires in {days:.0f} days"


def _read(file: Path) -> bytes:
    with file.open("rb") as opened:
        data = opened.read(TLS_FILE_BYTES_MAX + 1)
    if len(data) > TLS_FILE_BYTES_MAX:
        raise ValueError(f"{file} is longer than {TLS_FILE_BYTES_MAX} bytes")
    try:
        text = decode_pem(data)
    except NotText:
        raise ValueError(f"{file} is not a PEM file: openssl x509 and openssl pkcs12 convert other formats") from None
    return text.encode()


def _explain(error: OSError | ValueError) -> str:
    return f"{error.filename}: {error.strerror}" if isinstance(error, OSError) else str(error)
