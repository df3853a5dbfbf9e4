//! The core of nacos-core: the replicated log, the stores, the protocol engines and the reactor.
//!
//! This crate does not depend on Python. Only `reactor` owns sockets. Only it and the writer of the log own lasting
//! threads. Callers always pass the current time as an argument.

pub mod configs;
pub mod grpc;
mod gzip;
pub mod http1;
pub mod limits;
pub mod log;
mod parallel;
pub mod platform;
pub mod reactor;
pub mod registry;
pub mod replication;
pub mod retention;
pub mod serve;
mod signal;
pub mod templates;
pub mod tls;
