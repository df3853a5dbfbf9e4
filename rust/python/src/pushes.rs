//! Pushes of services and configs for Python, and the budgets of clients.

use nacos_core::serve::{Budget, Budgets, Excess, Kind, Loads, RequestLimits, Retries};
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;

use crate::hub::Connections;

/// Timeout, pause and step of the pause in milliseconds, and the maximum number of attempts.
type RetryRule = (u64, u64, u64, Option<u32>);
/// Acknowledged and failed pushes, their total and longest wait in milliseconds, and missing acknowledgements.
type Counts = (u64, u64, u64, u64, usize);

/// Name of a budget, the number of its excesses, and address and reason of the last one.
type Excesses = (&'static str, u64, Option<(String, String)>);

fn retries((timeout_ms, pause_ms, pause_step_ms, tries_max): RetryRule) -> Retries {
    Retries { timeout_ms, pause_ms, pause_step_ms, tries_max: tries_max.unwrap_or(u32::MAX) }
}

#[pymethods]
impl Connections {
    fn push_services(
        &self,
        services: Vec<(PyBackedStr, PyBackedStr, PyBackedStr)>,
        now_ms: u64,
    ) -> Vec<(usize, usize)> {
        let keys: Vec<_> = services.iter().map(|(namespace, group, name)| (&**namespace, &**group, &**name)).collect();
        self.0.push_services(&keys, now_ms).iter().map(|offered| (offered.pushes.len(), offered.bytes)).collect()
    }

    fn has_new_subscribers(&self) -> bool {
        self.lock().has_new_subscribers()
    }

    fn count_new_subscribers(&self) -> usize {
        self.0.each().map(|hub| hub.new_subscribers_count()).sum()
    }

    #[pyo3(signature = (now_ms, *, patience_ms))]
    fn push_to_new_subscribers(&self, now_ms: u64, patience_ms: u64) {
        self.0.push_to_new_subscribers(patience_ms, now_ms);
    }

    #[pyo3(signature = (namespace, group, data_id, now_ms, *, listed_count))]
    fn push_config_change(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        now_ms: u64,
        listed_count: usize,
    ) -> Vec<(u64, u64)> {
        let mut pushes = self.0.push_config_change((namespace, group, data_id), now_ms).pushes;
        pushes.truncate(listed_count);
        pushes
    }

    #[pyo3(signature = (now_ms, *, services, configs))]
    fn retry_pushes(&self, now_ms: u64, services: RetryRule, configs: RetryRule) -> Option<u64> {
        self.0.each().filter_map(|mut hub| hub.retry_pushes(retries(services), retries(configs), now_ms)).min()
    }

    fn hold_config_pushes(&self, connection: u64, until_ms: u64) {
        self.0.lock_for(connection).hold_config_pushes(connection, until_ms);
    }

    fn delegate_acknowledgements(&self) {
        self.0.each().for_each(|mut hub| hub.delegate_acknowledgements());
    }

    fn acknowledge_push(&self, connection: u64, request_id: u64, succeeded: bool, now_ms: u64) -> bool {
        self.0.lock_for(connection).acknowledge_push(connection, request_id, succeeded, now_ms)
    }

    #[pyo3(signature = (*, of_services))]
    fn take_push_counts(&self, of_services: bool) -> Vec<Counts> {
        let kind = if of_services { Kind::Naming } else { Kind::Config };
        let counts = self.0.each().map(|mut hub| hub.take_push_counts(kind));
        counts
            .map(|(each, open_count)| {
                (each.acknowledged_count, each.failed_count, each.waited_ms, each.waited_ms_max, open_count)
            })
            .collect()
    }

    #[pyo3(signature = (*, output, listeners, subscriptions, instances, tokens=None))]
    fn set_budgets(
        &self,
        output: usize,
        listeners: usize,
        subscriptions: usize,
        instances: usize,
        tokens: Option<usize>,
    ) {
        let budgets = Budgets {
            output_bytes: output,
            listeners_count: listeners,
            subscriptions_count: subscriptions,
            instances_count: instances,
            tokens_count: tokens.unwrap_or(usize::MAX),
        };
        self.0.each().for_each(|mut hub| hub.set_budgets(budgets));
    }

    fn excesses(&self) -> Vec<Excesses> {
        let mut all = Budget::ALL.map(|_| Excess::default());
        for hub in self.0.each() {
            Budget::ALL.into_iter().zip(&mut all).for_each(|(budget, excess)| excess.add(hub.excess(budget)));
        }
        let named = Budget::ALL.into_iter().zip(all);
        named
            .map(|(budget, Excess { count, last })| (budget.name(), count, last.map(|(_, ip, why)| (ip, why))))
            .collect()
    }

    #[pyo3(signature = (*, per_address, per_user, is_enforced))]
    fn set_request_limits(&self, per_address: u32, per_user: u32, is_enforced: bool) {
        self.0.each().for_each(|mut hub| hub.set_request_limits(RequestLimits { per_address, per_user, is_enforced }));
    }

    fn take_heaviest(&self, count: usize) -> Vec<(String, String, usize, u64, u64, usize)> {
        let mut loads = Loads::default();
        self.0.each().for_each(|mut hub| hub.take_loads(&mut loads));
        let rows = loads.heaviest(count).into_iter().map(|(address, each)| {
            let (requests_count, sent_bytes) = (each.load.requests_count, each.load.sent_bytes);
            (address, each.app.into(), each.connections_count, requests_count, sent_bytes, each.unsent_bytes)
        });
        rows.collect()
    }

    fn output_bytes(&self) -> usize {
        self.lock().output_bytes()
    }
}
