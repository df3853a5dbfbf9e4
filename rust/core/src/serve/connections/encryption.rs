//! TLS of client connections. The first byte of a connection tells TLS from plain text, so both use the same ports.

use std::sync::Arc;

use rustls::Error;

use super::connection::Connection;
use crate::limits;
use crate::serve::{Hub, State};
pub(crate) use crate::tls::Session;
use crate::tls::{self, Certificates, Side};

const TLS_REQUIRED: &[u8] = b"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain;charset=UTF-8\r\n\
    Connection: close\r\nContent-Length: 57\r\n\r\nThis server accepts only encrypted connections (https).\r\n";

/// TLS settings of the node.
#[derive(Debug, Default)]
pub(crate) struct ServerTls {
    certificates: Option<Certificates>,
    is_required: bool,
}

/// Recent failures of a hub.
#[derive(Debug, Default)]
pub(crate) struct Encryption {
    failures: Vec<TlsFailure>,
    /// Reused buffer for decrypted input.
    plain: Vec<u8>,
}

/// A connection whose TLS handshake failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsFailure {
    pub remote_ip: Box<str>,
    pub reason: String,
}

impl Connection {
    /// Start TLS if the first byte of the connection belongs to it. Return false if the connection must not go on.
    pub(crate) fn begin(&mut self, first: u8, state: &mut State) -> bool {
        let settings = &state.stores.tls;
        let Some(certificates) = &settings.certificates else { return true };
        if first == tls::FIRST_BYTE {
            // A new session fails only if the settings contradict each other, which loading them has excluded.
            self.tls = Session::new(Side::Accepting(Arc::clone(&certificates.config))).ok().map(Box::new);
        } else if settings.is_required {
            self.output().extend_from_slice(TLS_REQUIRED);
            self.is_closing = true;
        }
        !self.is_closing
    }

    /// Decrypt received bytes and process them.
    pub(crate) fn feed_encrypted(&mut self, bytes: &[u8], state: &mut State) {
        let Some(session) = &mut self.tls else { return };
        let mut plain = std::mem::take(&mut state.encryption.plain);
        let received = session.receive(bytes, &mut plain);
        let has_ended = session.has_ended();
        if !plain.is_empty() {
            self.feed_plain(&plain, state);
        }
        plain.clear();
        plain.shrink_to(limits::SPARE_BUFFER_BYTES_MAX);
        state.encryption.plain = plain;
        if let Err(error) = received {
            self.is_closing = true;
            state.encryption.note(self.remote_ip(), &error);
        } else if has_ended {
            self.end_of_input(state);
        }
    }
}

impl Encryption {
    fn note(&mut self, remote_ip: &str, error: &Error) {
        if self.failures.len() < limits::TLS_FAILURES_COUNT_MAX {
            self.failures.push(TlsFailure { remote_ip: remote_ip.into(), reason: tls::explain_client_error(error) });
        }
    }
}

impl Hub {
    /// Accept TLS with these certificates from now on. Open connections keep theirs.
    pub fn set_tls(&mut self, certificates: Certificates, is_required: bool) {
        self.state.stores.write().tls = ServerTls { certificates: Some(certificates), is_required };
    }

    /// Return the connections whose handshake failed since the last call.
    pub fn take_tls_failures(&mut self) -> Vec<TlsFailure> {
        std::mem::take(&mut self.state.encryption.failures)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::serve::tests::{exchange, hub, open, text};
    use crate::tls::{create_authority, issue};
    use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject as _};
    use rustls::{ClientConfig, ClientConnection, RootCertStore};
    use std::io::{Read as _, Write as _};

    const NOW: i64 = 1_900_000_000;
    const GET: &str = "GET /nacos/v1/ns/instance/list?serviceName=a HTTP/1.1\r\nHost: h\r\n\r\n";

    struct Setting {
        hub: Hub,
        authority: tls::Issued,
    }

    impl Setting {
        fn new(is_required: bool, asks_clients: bool) -> Self {
            let now = std::time::UNIX_EPOCH.elapsed().map_or(NOW, |since| since.as_secs() as i64);
            let authority = create_authority(30, now).expect("an authority");
            let own = issue(&authority.key, &["localhost".into()], 30, now).expect("a certificate");
            let clients = asks_clients.then_some(authority.certificate.as_bytes());
            let loaded = Certificates::load(own.certificate.as_bytes(), own.key.as_bytes(), clients).expect("a pair");
            let mut hub = hub(false);
            hub.set_tls(loaded, is_required);
            Self { hub, authority }
        }

        fn client(&self, with_certificate: bool, protocol: &[u8]) -> ClientConnection {
            let now = std::time::UNIX_EPOCH.elapsed().map_or(NOW, |since| since.as_secs() as i64);
            let mut roots = RootCertStore::empty();
            roots
                .add(CertificateDer::from_pem_slice(self.authority.certificate.as_bytes()).expect("PEM"))
                .expect("root");
            let builder = ClientConfig::builder_with_provider(tls::provider())
                .with_safe_default_protocol_versions()
                .expect("versions")
                .with_root_certificates(roots);
            let mut config = if with_certificate {
                let own = issue(&self.authority.key, &["client".into()], 30, now).expect("a certificate");
                let chain = vec![CertificateDer::from_pem_slice(own.certificate.as_bytes()).expect("PEM")];
                let key = PrivateKeyDer::from_pem_slice(own.key.as_bytes()).expect("PEM");
                builder.with_client_auth_cert(chain, key).expect("a pair")
            } else {
                builder.with_no_client_auth()
            };
            config.alpn_protocols = vec![protocol.to_vec()];
            let name = ServerName::try_from("localhost").expect("a name");
            ClientConnection::new(config.into(), name).expect("a client")
        }

        /// Pass bytes between client and hub until both are silent. Return what the client decrypted.
        fn talk(&mut self, id: crate::serve::ConnectionId, client: &mut ClientConnection) -> String {
            let mut answer = Vec::new();
            loop {
                let mut bytes = Vec::new();
                while client.wants_write() {
                    client.write_tls(&mut bytes).expect("memory");
                }
                if !bytes.is_empty() {
                    self.hub.feed(id, &bytes, 2_000);
                }
                let output = self.hub.output(id).map(std::mem::take).unwrap_or_default();
                self.hub.output_taken(id);
                if bytes.is_empty() && output.is_empty() {
                    return String::from_utf8(answer).expect("text");
                }
                let mut left = output.as_slice();
                while !left.is_empty() {
                    client.read_tls(&mut left).expect("memory");
                    if client.process_new_packets().is_err() {
                        break;
                    }
                    let _ = client.reader().read_to_end(&mut answer);
                }
            }
        }
    }

    #[test]
    fn encrypted_and_plain_requests_use_the_same_port() {
        let mut setting = Setting::new(false, false);
        let id = open(&mut setting.hub);
        let plain = exchange(&mut setting.hub, id, GET);
        assert!(plain.starts_with("HTTP/1.1 200"), "{plain}");
        let mut client = setting.client(false, b"http/1.1");
        let id = open(&mut setting.hub);
        client.writer().write_all(GET.as_bytes()).expect("memory");
        assert_eq!(setting.talk(id, &mut client).len(), plain.len());
        assert_eq!(setting.hub.tls_connection_count(), 1);
        client.send_close_notify();
        setting.talk(id, &mut client);
        assert!(setting.hub.wants_close(id));
    }

    #[test]
    fn plain_requests_are_refused_if_tls_is_required() {
        let mut setting = Setting::new(true, false);
        let id = open(&mut setting.hub);
        let refused = exchange(&mut setting.hub, id, GET);
        assert!(refused.starts_with("HTTP/1.1 400") && refused.contains("https"), "{refused}");
        assert!(setting.hub.wants_close(id) && setting.hub.was_refused(id));
    }

    #[test]
    fn clients_need_a_certificate_of_the_authority() {
        let mut setting = Setting::new(true, true);
        let stranger = Setting::new(true, true);
        for (mut client, failure) in [
            (setting.client(true, b"h2"), None),
            (setting.client(false, b"h2"), Some("the client has no certificate")),
            (stranger.client(false, b"h2"), Some("the client does not accept this server's certificate")),
        ] {
            let id = open(&mut setting.hub);
            setting.talk(id, &mut client);
            let failures = setting.hub.take_tls_failures();
            match failure {
                None => assert_eq!((failures, client.alpn_protocol()), (vec![], Some(&b"h2"[..]))),
                Some(reason) => assert!(failures[0].reason.starts_with(reason), "{failures:?}"),
            }
            assert_eq!(setting.hub.wants_close(id), failure.is_some());
        }
    }

    #[test]
    fn large_push_follows_output_that_filled_the_session() {
        use crate::grpc::{SharedMessage, payload, tests::caller::Caller};
        let mut setting = Setting::new(false, false);
        let (mut tls, id) = (setting.client(false, b"h2"), open(&mut setting.hub));
        let mut client = Caller::new(&payload::encode("ConnectionSetupRequest", b"{}"));
        setting.talk(id, &mut tls);
        tls.writer().write_all(&client.take_output()).expect("memory");
        let mut bytes = Vec::new();
        tls.write_tls(&mut bytes).expect("memory");
        let hub = &mut setting.hub;
        hub.feed(id, &bytes, 2_000);
        let message = SharedMessage::new(&vec![0; limits::OUTPUT_AHEAD_BYTES - 10], false, &Arc::default());
        for _ in 0..2 {
            hub.with(id, |connection, state| connection.push_shared(state, &message));
            let output = hub.output(id).map(std::mem::take).expect("open");
            hub.output_taken(id);
            assert!(output.len() > limits::OUTPUT_AHEAD_BYTES);
            assert_eq!(hub.output_bytes(), 0);
        }
    }

    #[test]
    fn broken_record_closes_the_connection_with_an_alert() {
        let mut setting = Setting::new(false, false);
        let id = open(&mut setting.hub);
        setting.hub.feed(id, &[tls::FIRST_BYTE, 3, 1, 0, 5, 0, 0, 0, 0, 9], 2_000);
        assert!(setting.hub.wants_close(id) && !text(&mut setting.hub, id).is_empty());
        assert_eq!(setting.hub.take_tls_failures().len(), 1);
    }
}
