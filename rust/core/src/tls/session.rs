//! One TLS connection: received bytes in, decrypted bytes out, and the other way round.

use std::io::{Read as _, Write as _};
use std::sync::Arc;

use rustls::{ClientConfig, ClientConnection, Connection, Error, ServerConfig, ServerConnection};

/// The part of this node in a connection.
#[derive(Debug, Clone)]
pub enum Side {
    Accepting(Arc<ServerConfig>),
    Dialling(Arc<ClientConfig>),
}

#[derive(Debug)]
pub struct Session {
    inner: Connection,
    output: Vec<u8>,
    is_closing: bool,
    has_ended: bool,
}

impl Session {
    /// # Errors
    /// The settings contradict each other.
    pub fn new(side: Side) -> Result<Self, Error> {
        let mut inner = match side {
            Side::Accepting(config) => Connection::Server(ServerConnection::new(config)?),
            Side::Dialling(config) => {
                // Members check each other's key, not a name.
                let name = rustls::pki_types::ServerName::try_from("member").expect("a valid name");
                Connection::Client(ClientConnection::new(config, name)?)
            }
        };
        // The caller limits the output of a connection.
        inner.set_buffer_limit(None);
        let mut session = Self { inner, output: Vec::new(), is_closing: false, has_ended: false };
        session.encrypt();
        Ok(session)
    }

    /// Decrypt received bytes and append the result to `plain`. There may be output afterwards, even after an error:
    /// the alert that tells the peer about it.
    ///
    /// # Errors
    /// The peer broke the protocol, or one side does not accept the certificate of the other.
    pub fn receive(&mut self, mut bytes: &[u8], plain: &mut Vec<u8>) -> Result<(), Error> {
        while !bytes.is_empty() {
            match self.inner.read_tls(&mut bytes) {
                Ok(0) => break,
                Ok(_) => {}
                Err(error) => return Err(Error::General(error.to_string())),
            }
            let processed = self.inner.process_new_packets();
            self.encrypt();
            let processed = processed?;
            self.has_ended |= processed.peer_has_closed();
            let decrypted = processed.plaintext_bytes_to_read();
            if decrypted > 0 {
                let start = plain.len();
                plain.resize(start + decrypted, 0);
                self.inner.reader().read_exact(&mut plain[start..]).expect("these bytes are decrypted");
            }
        }
        Ok(())
    }

    /// Encrypt bytes. Before the end of the handshake they wait.
    pub fn send(&mut self, plain: &[u8]) {
        if !plain.is_empty() && !self.is_closing {
            self.inner.writer().write_all(plain).expect("the buffer has no limit");
            self.encrypt();
        }
    }

    /// Tell the peer that no more data follows. Has an effect only once.
    pub fn close(&mut self) {
        if !self.is_closing {
            self.is_closing = true;
            self.inner.send_close_notify();
            self.encrypt();
        }
    }

    pub fn is_handshaking(&self) -> bool {
        self.inner.is_handshaking()
    }

    /// Return whether the peer has said that it sends no more data.
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Encrypted bytes for the peer. The caller removes them.
    pub fn output(&mut self) -> &mut Vec<u8> {
        &mut self.output
    }

    fn encrypt(&mut self) {
        while self.inner.wants_write() {
            self.inner.write_tls(&mut self.output).expect("memory can be written");
        }
    }
}
