"""A certificate authority for trials and private clusters, with the library ``cryptography``."""

from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

_AUTHORITY: Final = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "nacos-core authority")])
"""The same in every authority, so that its private key is enough to issue certificates."""
_CLOCK_DIFFERENCE: Final = timedelta(hours=1)
"""The clocks of clients may be late by this."""


def create_authority(days: int, now: int) -> tuple[str, str]:
    """Return certificate and key of a new authority, which is valid from ``now`` (seconds since 1970), as PEM."""
    key = ec.generate_private_key(ec.SECP256R1())
    builder = _builder(key, _AUTHORITY, days, now)
    builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
    builder = builder.add_extension(_usage(for_authority=True), critical=True)
    return _to_pem(builder, key, key)


def issue_certificate(authority_key: str, names: list[str], days: int, now: int) -> tuple[str, str]:
    """Return a certificate for servers and clients, and its key, as PEM. The first name is its title.

    Raises:
        ValueError: the key is damaged, or a name cannot be part of a certificate.
    """
    authority = serialization.load_pem_private_key(authority_key.encode(), password=None)
    if not isinstance(authority, ec.EllipticCurvePrivateKey):
        raise ValueError("the key of the authority is of another kind")
    key = ec.generate_private_key(ec.SECP256R1())
    title = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, names[0][:64])])
    builder = _builder(key, title, days, now)
    builder = builder.add_extension(x509.SubjectAlternativeName([_name(name) for name in names]), critical=False)
    identifier = x509.AuthorityKeyIdentifier.from_issuer_public_key(authority.public_key())
    builder = builder.add_extension(identifier, critical=False)
    builder = builder.add_extension(_usage(for_authority=False), critical=True)
    purposes = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH])
    return _to_pem(builder.add_extension(purposes, critical=False), key, authority)


def _builder(key: ec.EllipticCurvePrivateKey, subject: x509.Name, days: int, now: int) -> x509.CertificateBuilder:
    start = datetime.fromtimestamp(now, UTC)
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(_AUTHORITY)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(start - _CLOCK_DIFFERENCE)
        .not_valid_after(start + timedelta(days=days))
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    )


def _usage(*, for_authority: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not for_authority,
        key_cert_sign=for_authority,
        crl_sign=for_authority,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )


def _name(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(name))
    except ValueError:
        return x509.DNSName(name)


def _to_pem(
    builder: x509.CertificateBuilder, key: ec.EllipticCurvePrivateKey, authority: ec.EllipticCurvePrivateKey
) -> tuple[str, str]:
    certificate = builder.sign(authority, hashes.SHA256())
    form = serialization.PrivateFormat.PKCS8
    private = key.private_bytes(serialization.Encoding.PEM, form, serialization.NoEncryption())
    return certificate.public_bytes(serialization.Encoding.PEM).decode(), private.decode()
