//! The routers for HTTP and gRPC, and the requests that the core answers itself. Python gets all others as events.

mod config_grpc;
pub(super) mod config_http;
pub(super) mod context_path;
pub(super) mod forwarded;
mod fuzzy_grpc;
pub(super) mod grpc;
pub(super) mod http;
pub(super) mod input;
pub(crate) mod metadata;
mod naming_grpc;
mod naming_http;
pub(super) mod outdated_polls;
pub(super) mod publications;
pub(super) mod responses;
pub(super) mod route_set;
pub(super) mod scalar;
pub(super) mod snowflake;
pub(super) mod text;
pub(super) mod values;
