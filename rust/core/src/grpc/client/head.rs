//! Encodes request headers without a table (sending side of HPACK, RFC 7541).

use crate::grpc::Method;

/// Sets the size of the dynamic table to 0 (RFC 7541 section 6.3).
const NO_TABLE: u8 = 0x20;
/// `:method POST`, `:scheme http` and `:scheme https` in the static table.
const POST: u8 = 0x83;
const HTTP: u8 = 0x86;
const HTTPS: u8 = 0x87;
/// Literals without indexing. Their names are entries 1, 4, 31 and 58 in the static table; the last two need a second
/// byte.
const AUTHORITY: &[u8] = &[1];
const PATH: &[u8] = &[4];
const CONTENT_TYPE: &[u8] = &[0x0f, 31 - 15];
const USER_AGENT: &[u8] = &[0x0f, 58 - 15];
/// A literal without indexing that includes its name.
const TE: &[u8] = b"\x00\x02te";

/// Return the header block of a call. The first block of a connection also disables the dynamic table.
pub(super) fn block(method: Method, authority: &str, is_encrypted: bool, is_first: bool) -> Vec<u8> {
    let mut out = Vec::with_capacity(160 + authority.len());
    if is_first {
        out.push(NO_TABLE);
    }
    out.extend_from_slice(&[POST, if is_encrypted { HTTPS } else { HTTP }]);
    for (name, value) in [
        (PATH, method.path()),
        (AUTHORITY, authority),
        (CONTENT_TYPE, "application/grpc"),
        (TE, "trailers"),
        (USER_AGENT, concat!("nacos-core/", env!("CARGO_PKG_VERSION"))),
    ] {
        out.extend_from_slice(name);
        string(value, &mut out);
    }
    out
}

/// Write a string without Huffman coding: its length with a 7-bit prefix, then its bytes (RFC 7541 sections 5.1 and
/// 5.2).
fn string(text: &str, out: &mut Vec<u8>) {
    match text.len().checked_sub(0x7f) {
        None => out.push(text.len() as u8),
        Some(mut rest) => {
            out.push(0x7f);
            while rest >= 0x80 {
                out.push(rest as u8 | 0x80);
                rest >>= 7;
            }
            out.push(rest as u8);
        }
    }
    out.extend_from_slice(text.as_bytes());
}
