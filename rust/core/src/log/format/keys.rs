//! Encryption at rest: AES-256-GCM of `ring`, with keys that HKDF-SHA256 derives from the data keys.
//!
//! A data key never encrypts anything itself. Each writer draws a random seed, and stores it with the id of the data key
//! as a *stamp*. The working key follows from the data key, the seed and a context that names the place of the data.
//! Nonces are counters within one working key. No seed is used again for writing after a restart, so neither a crash
//! nor a copy of a folder repeats a nonce.

use std::fmt;
use std::io;

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, Tag};
use ring::hkdf::{HKDF_SHA256, Prk, Salt};
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};

use crate::log::error::LogError;

/// Length of a data key.
pub const KEY_BYTES: usize = 32;
pub(crate) const TAG_BYTES: usize = 16;
const ID_BYTES: usize = 8;
pub(crate) const STAMP_BYTES: usize = ID_BYTES + 32;

/// The id of a data key, followed by a random seed. It is no secret.
pub(crate) type Stamp = [u8; STAMP_BYTES];

/// The public name of a data key. It reveals nothing about the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyId([u8; ID_BYTES]);

impl KeyId {
    /// Return the id at the start of a stamp or of the result of `Keys::seal`.
    pub fn of(sealed: &[u8]) -> Option<Self> {
        sealed.first_chunk().copied().map(Self)
    }

    pub(crate) fn of_stamp(stamp: &Stamp) -> Self {
        Self(std::array::from_fn(|at| stamp[at]))
    }
}

impl fmt::Display for KeyId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:016x}", u64::from_be_bytes(self.0))
    }
}

/// The data keys of a node. The first one encrypts, and all of them decrypt.
pub struct Keys(Vec<(KeyId, Prk)>);

impl fmt::Debug for Keys {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_list().entries(self.ids()).finish()
    }
}

impl Keys {
    /// Return None if there is no key.
    pub fn new(secrets: &[[u8; KEY_BYTES]]) -> Option<Self> {
        let derive = |secret: &[u8; KEY_BYTES]| {
            let name = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), b"nacos-core key id");
            let id = KeyId(std::array::from_fn(|at| name.as_ref()[at]));
            (id, Salt::new(HKDF_SHA256, b"nacos-core data key").extract(secret))
        };
        (!secrets.is_empty()).then(|| Self(secrets.iter().map(derive).collect()))
    }

    /// Return the ids. The first one is that of the key that encrypts.
    pub fn ids(&self) -> impl Iterator<Item = KeyId> {
        self.0.iter().map(|(id, _)| *id)
    }

    /// Encrypt one message for the place that `context` names. The result is a stamp, the cipher text and a tag.
    pub fn seal(&self, context: &[u8], message: &[u8]) -> Result<Vec<u8>, LogError> {
        let stamp = self.new_stamp()?;
        let mut sealed = [&stamp, message, &[0; TAG_BYTES]].concat();
        self.cipher(&stamp, Purpose::Message, context, "")?.seal(0, &[], &mut sealed[STAMP_BYTES..]);
        Ok(sealed)
    }

    /// Decrypt the result of `seal`. Return None if its key is missing, or if a byte or the context differs.
    pub fn open(&self, context: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        let (stamp, rest) = sealed.split_first_chunk()?;
        let mut message = Vec::new();
        self.cipher(stamp, Purpose::Message, context, "").ok()?.open_into(0, &[], rest, &mut message).then_some(message)
    }

    /// Return a stamp of the first key with a new seed.
    pub(crate) fn new_stamp(&self) -> Result<Stamp, LogError> {
        let mut stamp = [0; STAMP_BYTES];
        stamp[..ID_BYTES].copy_from_slice(&self.0[0].0.0);
        let failed = |_| LogError::io("read", "random numbers".into(), io::Error::other("the system has none"));
        SystemRandom::new().fill(&mut stamp[ID_BYTES..]).map_err(failed)?;
        Ok(stamp)
    }

    /// Derive a working key. `path` is for the error if the data key is missing.
    pub(crate) fn cipher(
        &self,
        stamp: &Stamp,
        purpose: Purpose,
        context: &[u8],
        path: &str,
    ) -> Result<Cipher, LogError> {
        let id = KeyId::of_stamp(stamp);
        let (_, key) = self.0.iter().find(|(known, _)| *known == id).ok_or_else(|| missing(stamp, path))?;
        let info = [&[purpose as u8], &stamp[..], context];
        let derived = key.expand(&info, &AES_256_GCM).expect("HKDF can derive 32 bytes");
        Ok(Cipher(LessSafeKey::new(derived.into())))
    }
}

/// Return the error for a file whose key is not there.
pub(crate) fn missing(stamp: &Stamp, path: &str) -> LogError {
    LogError::KeyMissing { path: path.to_owned(), id: KeyId::of_stamp(stamp).to_string() }
}

/// Keeps the working keys of different kinds of data apart.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Purpose {
    Segment = 1,
    Snapshot = 2,
    Message = 3,
}

/// A working key. A `number` must never be used for two different contents.
pub(crate) struct Cipher(LessSafeKey);

impl fmt::Debug for Cipher {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Cipher")
    }
}

impl Cipher {
    /// Encrypt `bytes` in place. Its last `TAG_BYTES` are room for the tag, which also covers `bound`.
    pub fn seal(&self, number: u64, bound: &[u8], bytes: &mut [u8]) {
        let (text, room) = bytes.split_at_mut(bytes.len() - TAG_BYTES);
        let tag = self.0.seal_in_place_separate_tag(nonce(number), Aad::from(bound), text);
        room.copy_from_slice(tag.expect("messages are far below the 64 GiB that GCM allows").as_ref());
    }

    /// Decrypt `text` in place. Return whether it is authentic.
    #[must_use]
    pub fn open(&self, number: u64, bound: &[u8], text: &mut [u8], tag: [u8; TAG_BYTES]) -> bool {
        self.0.open_in_place_separate_tag(nonce(number), Aad::from(bound), Tag::from(tag), text, 0..).is_ok()
    }

    /// Decrypt the result of `seal` into `text`. Return whether it is authentic.
    #[must_use]
    pub fn open_into(&self, number: u64, bound: &[u8], sealed: &[u8], text: &mut Vec<u8>) -> bool {
        let Some((encrypted, tag)) = sealed.split_last_chunk() else { return false };
        text.clear();
        text.extend_from_slice(encrypted);
        self.open(number, bound, text, *tag)
    }
}

fn nonce(number: u64) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    Nonce::assume_unique_for_key(bytes)
}
