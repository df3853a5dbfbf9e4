"""TLS contexts for connections to servers whose certificate authority the operator names."""

import os
import ssl
from pathlib import Path

from nacos_core.common.text_files import decode_pem


def trusting(ca_file: str | os.PathLike[str] | None) -> ssl.SSLContext:
    """Return a client context that trusts the authorities in a PEM file; for None, those of the system.

    Since Python 3.13, the default context insists on every detail of RFC 5280. Private authorities often lack one:
    those of ``openssl req -x509`` have no key usage, and those of older Kubernetes clusters have no key identifier.
    So this strictness is off for a given file, and if ``SSL_CERT_FILE`` or ``SSL_CERT_DIR`` names the authorities.
    Signatures, dates and host names are checked as always.

    Raises:
        ssl.SSLError, NotText: the file contains no certificates.
        OSError: the file cannot be read.
    """
    context = ssl.create_default_context() if ca_file is None else _load(Path(ca_file))
    if ca_file is not None or os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR"):
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def _load(ca_file: Path) -> ssl.SSLContext:
    try:
        return ssl.create_default_context(cafile=ca_file)
    except ssl.SSLError:
        repaired = decode_pem(ca_file.read_bytes())
        if not repaired:  # an empty text would select the authorities of the system
            raise
        return ssl.create_default_context(cadata=repaired)
