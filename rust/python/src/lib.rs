//! The Python bindings: frozen classes, batched calls, borrowed bytes, and central error conversion.

mod access;
#[expect(unsafe_code, reason = "the safe wrappers of PyO3 are too slow for batches")]
mod borrow;
mod clients;
mod configs;
mod connections;
mod distro;
mod drain;
mod errors;
mod events;
mod finished;
mod forks;
mod frozen;
mod grays;
mod history;
mod hub;
mod load;
mod log;
mod metrics;
mod naming;
mod passwords;
mod publications;
mod pushes;
mod quotas;
mod reactor;
mod reminders;
mod retention;
mod runs;
mod search;
mod simulated_disk;
mod streams;
mod templates;
mod tls;

use nacos_core::limits;
use pyo3::prelude::*;
use pyo3::types::IntoPyDict as _;

#[pymodule(gil_used = false)]
mod _core {
    use super::*;

    #[pymodule_export]
    use super::configs::{ConfigView, HistoryEvent};
    #[pymodule_export]
    use super::distro::{DistroApplied, DistroDifferences, DistroOwner, DistroPublisher};
    #[pymodule_export]
    use super::errors::{FilteredParameter, InvalidInstance, KindConflict};
    #[pymodule_export]
    use super::events::{
        ConnectionClosed, ConnectionReady, ForwardRequired, FuzzyWatched, GrpcRequest, HttpRequest, InstanceChanged,
        InstanceRemoved, InternalError, LongPoll, OutdatedPoll, PersistentInstance, PushAcknowledged, PushShown,
        RequestShown, UdpSubscribed,
    };
    #[pymodule_export]
    use super::frozen::{Frozen, Pieces};
    #[pymodule_export]
    use super::grays::{GrayView, check_gray_rule};
    #[pymodule_export]
    use super::hub::{
        Access, Configs, Connections, Distro, History, Hub, Naming, find_key_error, has_more_values, parse_metadata,
        read_flag, service_key,
    };
    #[pymodule_export]
    use super::log::{
        Appended, Conflict, DataKeys, Log, LogCorrupt, LogError, LogFailed, LogFull, LogKeyMissing, LogLocked, LogLost,
        SnapshotFile, Synced, unpack,
    };
    #[pymodule_export]
    use super::retention::Past;

    #[pymodule_export]
    use super::access::{Asker, check_grant};
    #[pymodule_export]
    use super::forks::register_at_fork_in_c;
    #[pymodule_export]
    use super::load::generate_load;
    #[pymodule_export]
    use super::metrics::duration_bounds;
    #[pymodule_export]
    use super::passwords::argon2id;
    #[pymodule_export]
    use super::publications::{Publications, find_named_attributes};
    #[pymodule_export]
    use super::reactor::Reactor;
    #[pymodule_export]
    use super::runs::EntryRun;
    #[pymodule_export]
    use super::search::{ConfigSearch, ServiceSearch};
    #[pymodule_export]
    use super::simulated_disk::SimulatedDisk;
    #[pymodule_export]
    use super::streams::find_whole_values;
    #[pymodule_export]
    use super::templates::Template;
    #[pymodule_export]
    use super::tls::{MemberTls, TlsSession};

    /// Set the version of the core, which is also the version of the package.
    #[pymodule_init]
    fn init(module: &Bound<'_, PyModule>) -> PyResult<()> {
        super::errors::make_panics_ordinary(module.py())?;
        module.add("__version__", env!("CARGO_PKG_VERSION"))?;
        module.add("NAMESPACE_CHARACTERS_MAX", limits::NAMESPACE_CHARACTERS_MAX)?;
        module.add("THREADS_COUNT_MAX", nacos_core::serve::HUBS_COUNT_MAX - 1)?;
        module.add("RESPONSE_TYPES", nacos_core::serve::RESPONSE_TYPES.into_py_dict(module.py())?)?;
        module.add("FAILURE_FIELDS", nacos_core::serve::FAILURE_FIELDS.into_py_dict(module.py())?)?;
        module.add("PLACEHOLDER_TOKEN", nacos_core::serve::PLACEHOLDER_TOKEN)?;
        module.add("INPUT_BYTES_MAX", limits::INPUT_BYTES_MAX)?;
        module.add("JSON_VALUES_COUNT_MAX", limits::JSON_VALUES_COUNT_MAX)?;
        module.add("BULK_VALUES_COUNT_MAX", limits::BULK_VALUES_COUNT_MAX)?;
        module.add("DELETE_TIMEOUT_MS_DEFAULT", limits::DELETE_TIMEOUT_MS_DEFAULT)?;
        module.add("DISTRO_NODES_COUNT", limits::DISTRO_NODES_COUNT)?;
        module.add("GRAYS_PER_CONFIG_COUNT_MAX", limits::GRAYS_PER_CONFIG_COUNT_MAX)?;
        module.add("HISTORY_EVENTS_PER_KEY_MAX", limits::HISTORY_EVENTS_PER_KEY_MAX)?;
        module.add("HISTORY_KEEP_COUNT", limits::HISTORY_KEEP_COUNT)
    }
}
