//! A certificate authority for tests.

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};

/// A certificate with its private key, both as PEM.
#[derive(Debug, Clone)]
pub struct Issued {
    pub certificate: String,
    pub key: String,
}

/// The same in every authority, so that its private key is enough to issue certificates.
const AUTHORITY_NAME: &str = "nacos-core authority";

/// Create an authority that is valid for `days` from `now`, in seconds since 1970.
///
/// # Errors
/// The system has no random numbers.
pub fn create_authority(days: u32, now: i64) -> Result<Issued, rcgen::Error> {
    let key = KeyPair::generate()?;
    Ok(Issued { certificate: authority(days, now)?.self_signed(&key)?.pem(), key: key.serialize_pem() })
}

fn authority(days: u32, now: i64) -> Result<CertificateParams, rcgen::Error> {
    let mut wanted = parameters(AUTHORITY_NAME, &[], days, now)?;
    wanted.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    wanted.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(wanted)
}

/// Issue a certificate for servers and clients with the key of an authority. Each name is an address or a host name; the
/// first one is its title.
///
/// # Errors
/// The key is damaged, or a name cannot be part of a certificate.
pub fn issue(authority_key: &str, names: &[String], days: u32, now: i64) -> Result<Issued, rcgen::Error> {
    let issuer = Issuer::new(authority(days, now)?, KeyPair::from_pem(authority_key)?);
    let mut wanted = parameters(names.first().map_or("", String::as_str), names, days, now)?;
    wanted.use_authority_key_identifier_extension = true;
    wanted.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    wanted.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate()?;
    Ok(Issued { certificate: wanted.signed_by(&key, &issuer)?.pem(), key: key.serialize_pem() })
}

fn parameters(title: &str, names: &[String], days: u32, now: i64) -> Result<CertificateParams, rcgen::Error> {
    let mut wanted = CertificateParams::new(names)?;
    wanted.distinguished_name.remove(DnType::CommonName);
    wanted.distinguished_name.push(DnType::CommonName, title);
    let start = rcgen::date_time_ymd(1970, 1, 1) + std::time::Duration::from_secs(u64::try_from(now).unwrap_or(0));
    // Clocks of clients may be a little late.
    wanted.not_before = start - std::time::Duration::from_secs(3600);
    wanted.not_after = start + std::time::Duration::from_secs(u64::from(days) * 86_400);
    Ok(wanted)
}
