//! Counts and durations of requests for Python.

use std::time::Duration;

use nacos_core::serve::{BOUNDS, Metrics};
use pyo3::prelude::*;

use crate::hub::Connections;

/// Method, route, status, number of requests in each bucket, and their total duration in seconds.
type Series = (String, String, u16, Vec<u64>, f64);
/// Method, route, status, duration in seconds, and seconds since the response.
type Slow = (String, String, u16, f64, f64);

/// Return the upper bounds of the buckets for durations of requests, in seconds. One more bucket follows.
#[pyfunction]
pub fn duration_bounds() -> Vec<f64> {
    BOUNDS.iter().map(Duration::as_secs_f64).collect()
}

#[pymethods]
impl Connections {
    #[pyo3(signature = (routes, *, slow_seconds = None))]
    fn measure(&self, routes: Vec<(String, String)>, slow_seconds: Option<f64>) {
        for mut hub in self.0.each() {
            let metrics = hub.metrics_mut();
            metrics.add_routes(routes.iter().map(|(method, name)| (method.as_str(), name.as_str())));
            if let Some(seconds) = slow_seconds {
                metrics.set_slow_after(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX));
            }
        }
    }

    fn request_metrics(&self) -> Vec<Series> {
        let mut all = Metrics::default();
        self.0.each().for_each(|hub| all.add_counts(hub.metrics()));
        let all = all.routes().iter().flat_map(|route| {
            route.series.iter().map(|series| {
                let total = Duration::from_nanos(series.total_ns).as_secs_f64();
                (route.method.to_string(), route.name.to_string(), series.status, series.buckets.to_vec(), total)
            })
        });
        all.collect()
    }

    fn lock_wait_seconds(&self) -> f64 {
        self.lock().lock_waits().total().as_secs_f64()
    }

    fn take_slow_requests(&self) -> Vec<Slow> {
        let slow = self.0.each().flat_map(|mut hub| hub.metrics_mut().take_slow());
        let row = |each: nacos_core::serve::SlowRequest| {
            let (duration, age) = (each.duration.as_secs_f64(), each.age.as_secs_f64());
            (each.method.into(), each.name.into(), each.status, duration, age)
        };
        slow.map(row).collect()
    }
}
