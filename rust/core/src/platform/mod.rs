//! Everything that differs between operating systems. No other module asks which system it runs on.
//!
//! `unix` and `windows` offer the same names, and so do `linux` and `plain`.
//! The feature `windows-reactor` gives other systems the socket handling of Windows, so that their tests cover it.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(all(test, target_os = "linux"))]
mod linux_tests;
#[cfg(any(windows, feature = "windows-reactor"))]
mod loopback;
#[cfg(not(target_os = "linux"))]
mod plain;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(target_os = "linux")]
pub(crate) use linux::*;
#[cfg(any(windows, feature = "windows-reactor"))]
pub(crate) use loopback::Pipe;
#[cfg(not(target_os = "linux"))]
pub(crate) use plain::*;
#[cfg(unix)]
pub use unix::*;
#[cfg(windows)]
pub use windows::*;

/// Whether the poller reports each kind of event only once, until the socket is registered again.
pub(crate) const REPORTS_EVENTS_ONCE: bool = cfg!(any(windows, feature = "windows-reactor"));

/// Return the descriptor of a poller, or `None` if another event loop cannot wait for it.
pub(crate) fn poller_descriptor(registry: &mio::Registry) -> Option<Descriptor> {
    raw_poller(registry).filter(|_| !cfg!(feature = "windows-reactor"))
}
