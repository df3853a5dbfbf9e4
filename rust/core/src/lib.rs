//! The core of nacos-core: the replicated log, the stores, the protocol engines and the reactor.
//!
//! This crate does not depend on Python. Only `reactor` owns sockets, and only the writer of the log owns a thread.
//! Callers always pass the current time as an argument.

pub mod configs;
pub mod grpc;
pub mod http1;
pub mod limits;
pub mod log;
pub mod reactor;
pub mod registry;
pub mod replication;
pub mod serve;
#[cfg(feature = "tls")]
pub mod tls;
