//! The order in which records of the past give way.

use nacos_core::retention::{self, Place, Record, Records, Tier};
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;

use crate::frozen::Frozen;

/// Writer, object, time, bytes, and whether it is a removal.
type Listed = (PyBackedStr, PyBackedStr, u64, usize, bool);

/// All records that share some room.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct Past(retention::Past);

#[pymethods]
impl Past {
    #[new]
    #[pyo3(signature = (listed, since_ms, stores = None))]
    fn new(py: Python<'_>, listed: &Bound<'_, PyAny>, since_ms: u64, stores: Option<&Frozen>) -> PyResult<Self> {
        let mut records = Records::default();
        for (at, record) in listed.try_iter()?.enumerate() {
            let (writer, object, stamped_ms, bytes, is_removal) = record?.extract::<Listed>()?;
            let place = Place::Listed(at);
            records.add(Record { place, writer: &writer, object: &*object, stamped_ms, bytes, is_removal });
        }
        Ok(Self(py.detach(|| {
            if let Some(stores) = stores {
                stores.0.list_past(&mut records);
            }
            records.finish(since_ms)
        })))
    }

    fn count_bytes(&self, py: Python<'_>) -> [usize; 4] {
        py.detach(|| [Tier::Chatter, Tier::Expired, Tier::Recent, Tier::Removal].map(|tier| self.0.bytes(tier)))
    }

    fn list_writers(&self, count: usize) -> Vec<(&str, usize)> {
        self.0.writers().iter().take(count).map(|(bytes, name)| (name.as_str(), *bytes)).collect()
    }

    fn select(&self, py: Python<'_>, missing_bytes: usize) -> (Vec<u64>, Vec<usize>) {
        let (mut event_ids, mut positions) = (Vec::new(), Vec::new());
        for place in py.detach(|| self.0.select(missing_bytes)) {
            match place {
                Place::Event(id) => event_ids.push(id),
                Place::Listed(at) => positions.push(at),
            }
        }
        (event_ids, positions)
    }
}
