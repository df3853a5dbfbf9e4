//! A TCP connection of this process to itself. On Windows, an event loop can wait only for sockets.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};

use super::{Descriptor, descriptor_of};

/// Two connected ends that never block.
#[derive(Debug)]
pub(crate) struct Pipe {
    reader: TcpStream,
    writer: TcpStream,
}

impl Pipe {
    pub fn new() -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let writer = TcpStream::connect(listener.local_addr()?)?;
        let reader = loop {
            // Another program may have connected first.
            let (stream, remote) = listener.accept()?;
            if remote == writer.local_addr()? {
                break stream;
            }
        };
        reader.set_nonblocking(true)?;
        writer.set_nonblocking(true)?;
        writer.set_nodelay(true)?;
        Ok(Self { reader, writer })
    }

    /// Return the end that `write_byte` makes readable.
    pub fn descriptor(&self) -> Descriptor {
        descriptor_of(&self.reader)
    }

    pub fn write_byte(&self) {
        let _ = (&self.writer).write(&[1]);
    }

    pub fn discard_bytes(&self) {
        let _ = (&self.reader).read(&mut [0; 8]);
    }
}
