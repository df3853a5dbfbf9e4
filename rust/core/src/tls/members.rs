//! TLS between members. Each member proves that it has the cluster secret: a key pair is derived from the secret, and
//! both sides present its public key (RFC 7250) and sign with its private key. So members need no certificates.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{
    AlertDescription, CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, Error, ServerConfig,
    SignatureScheme,
};

use super::{Session, Side, provider};

const SECRET_DIFFERS: &str = "the cluster secret differs";

/// A PKCS#8 document with an Ed25519 key, up to the 32 bytes of the key (RFC 8410 section 7).
const KEY_PREFIX: [u8; 16] = *b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

#[derive(Debug, Clone)]
pub struct MemberTls {
    accepting: Arc<ServerConfig>,
    dialling: Arc<ClientConfig>,
}

impl MemberTls {
    /// Create the settings of a member from 32 bytes that are derived from the cluster secret.
    pub fn new(seed: &[u8; 32]) -> Self {
        Self::with_old(seed, None)
    }

    /// Like `new`, but also accept members that have only the old secret. Dialling uses `seed` alone.
    pub fn with_old(seed: &[u8; 32], old_seed: Option<&[u8; 32]>) -> Self {
        let provider = provider();
        let (identity, old) = (derive_identity(seed), derive_identity(old_seed.unwrap_or(seed)));
        let algorithms = provider.signature_verification_algorithms;
        let verifier = Arc::new(SameKey { identities: vec![Arc::clone(&identity)], algorithms });
        let accepted = Arc::new(SameKey { identities: vec![Arc::clone(&identity), Arc::clone(&old)], algorithms });
        let hint = hint_at(&identity).to_vec();
        let versions = &[&rustls::version::TLS13];
        let accepting = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(versions)
            .expect("the provider supports TLS 1.3")
            .with_client_cert_verifier(accepted)
            .with_cert_resolver(Arc::new(HintedKey { current: Arc::clone(&identity), old }));
        let mut dialling = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(versions)
            .expect("the provider supports TLS 1.3")
            .dangerous() // the verifier is our own
            .with_custom_certificate_verifier(verifier)
            .with_client_cert_resolver(Arc::new(rustls::client::AlwaysResolvesClientRawPublicKeys::new(identity)));
        dialling.alpn_protocols = vec![hint];
        Self { accepting: Arc::new(accepting), dialling: Arc::new(dialling) }
    }

    pub fn session(&self, is_dialling: bool) -> Session {
        let side = if is_dialling {
            Side::Dialling(Arc::clone(&self.dialling))
        } else {
            Side::Accepting(Arc::clone(&self.accepting))
        };
        Session::new(side).expect("the settings fit")
    }
}

fn derive_identity(seed: &[u8; 32]) -> Arc<CertifiedKey> {
    let document = PrivatePkcs8KeyDer::from([&KEY_PREFIX[..], seed].concat());
    let key = provider().key_provider.load_private_key(document.into()).expect("any 32 bytes are a key");
    let public = key.public_key().expect("Ed25519 keys have a public key").to_vec();
    Arc::new(CertifiedKey::new(vec![CertificateDer::from(public)], key))
}

/// Return the end of a public key. The dialling side names the key that it expects in this way, as a protocol of ALPN.
/// The accepting side selects no protocol, so members before 0.7.0 ignore the hint.
fn hint_at(identity: &CertifiedKey) -> &[u8] {
    const HINT_BYTES: usize = 4;
    let public: &[u8] = identity.cert[0].as_ref();
    &public[public.len() - HINT_BYTES..]
}

/// Presents the current key to members that ask for it, and the old one to all others.
#[derive(Debug)]
struct HintedKey {
    current: Arc<CertifiedKey>,
    old: Arc<CertifiedKey>,
}

impl ResolvesServerCert for HintedKey {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let wants_current = hello.alpn().is_some_and(|mut hints| hints.any(|hint| hint == hint_at(&self.current)));
        Some(Arc::clone(if wants_current { &self.current } else { &self.old }))
    }

    fn only_raw_public_keys(&self) -> bool {
        true
    }
}

/// Return why a connection between members failed.
pub fn explain_member_error(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure)
        | Error::AlertReceived(AlertDescription::AccessDenied) => SECRET_DIFFERS.to_owned(),
        other => other.to_string(),
    }
}

/// Accepts only the keys of this member itself.
#[derive(Debug)]
struct SameKey {
    identities: Vec<Arc<CertifiedKey>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl SameKey {
    fn check(&self, presented: &CertificateDer<'_>) -> Result<(), Error> {
        let is_same = self.identities.iter().any(|identity| presented.as_ref() == identity.cert[0].as_ref());
        is_same.then_some(()).ok_or(Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure))
    }

    fn verify(
        &self,
        message: &[u8],
        key: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = SubjectPublicKeyInfoDer::from(key.as_ref());
        verify_tls13_signature_with_raw_key(message, &key, signature, &self.algorithms)
    }
}

fn no_tls12() -> Result<HandshakeSignatureValid, Error> {
    Err(Error::General("members use TLS 1.3".to_owned()))
}

impl ServerCertVerifier for SameKey {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.check(end_entity).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        no_tls12()
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        key: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verify(message, key, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}

impl ClientCertVerifier for SameKey {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.check(end_entity).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        no_tls12()
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        key: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verify(message, key, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Exchange bytes until both sides are silent. Return the results and what each side has received.
    fn exchange(dialling: &mut Session, accepting: &mut Session) -> [(Result<(), Error>, Vec<u8>); 2] {
        let mut results = [(Ok(()), Vec::new()), (Ok(()), Vec::new())];
        loop {
            let for_accepting = std::mem::take(dialling.output());
            let for_dialling = std::mem::take(accepting.output());
            if for_accepting.is_empty() && for_dialling.is_empty() {
                return results;
            }
            let [(dialled, plain), (accepted, received)] = &mut results;
            if dialled.is_ok() {
                *dialled = dialling.receive(&for_dialling, plain);
            }
            if accepted.is_ok() {
                *accepted = accepting.receive(&for_accepting, received);
            }
        }
    }

    #[test]
    fn members_with_the_same_secret_understand_each_other() {
        let tls = MemberTls::new(&[7; 32]);
        let (mut dialling, mut accepting) = (tls.session(true), MemberTls::new(&[7; 32]).session(false));
        dialling.send(b"question");
        accepting.send(b"answer");
        let [answer, question] = exchange(&mut dialling, &mut accepting);
        assert_eq!((answer, question), ((Ok(()), b"answer".into()), (Ok(()), b"question".into())));
        assert!(!dialling.is_handshaking() && !accepting.is_handshaking());
    }

    #[test]
    fn other_secret_is_refused_by_both_sides() {
        let (mut dialling, mut accepting) =
            (MemberTls::new(&[7; 32]).session(true), MemberTls::new(&[8; 32]).session(false));
        dialling.send(b"question");
        let [(dialled, _), (accepted, received)] = exchange(&mut dialling, &mut accepting);
        for result in [dialled, accepted] {
            assert_eq!(explain_member_error(&result.expect_err("another secret")), SECRET_DIFFERS);
        }
        assert!(received.is_empty());
    }
}
