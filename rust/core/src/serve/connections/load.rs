//! The load that each client address causes, and optional limits of requests per second.

use std::cmp::Reverse;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use parking_lot::Mutex;

use super::connection::Connection;
use crate::limits;
use crate::serve::{Budget, Hub, State};

/// The work for one connection or address since it was last taken.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Load {
    pub requests_count: u64,
    /// Responses and pushes, after compression.
    pub sent_bytes: u64,
}

/// The load of all connections from one address.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AddressLoad {
    pub load: Load,
    pub connections_count: usize,
    pub unsent_bytes: usize,
    /// The application of one of its gRPC connections; empty if none names one.
    pub app: Box<str>,
}

/// Loads by the address of the socket.
#[derive(Debug, Default)]
pub struct Loads(HashMap<String, AddressLoad, RandomState>);

impl Loads {
    fn add(&mut self, address: &str, load: &Load) -> &mut AddressLoad {
        let sum = self.0.entry_ref(address).or_default();
        sum.load.requests_count += load.requests_count;
        sum.load.sent_bytes += load.sent_bytes;
        sum
    }

    /// Keep the load of a connection that ends.
    pub(crate) fn add_closed(&mut self, connection: &Connection) {
        if self.0.len() < limits::LOAD_ADDRESSES_COUNT_MAX || self.0.contains_key(connection.remote_ip()) {
            self.add(connection.remote_ip(), &connection.load);
        }
    }

    /// Return the `count` addresses with the most requests, and those with the most bytes, by falling requests.
    pub fn heaviest(self, count: usize) -> Vec<(String, AddressLoad)> {
        let mut all: Vec<_> = self.0.into_iter().collect();
        let bytes = |each: &AddressLoad| each.load.sent_bytes + each.unsent_bytes as u64;
        let requests = |each: &AddressLoad| each.load.requests_count;
        // Only the first few of many thousands need an order.
        let mut others = split_after(&mut all, count, |each| (bytes(each), 0));
        split_after(&mut others, count, |each| (requests(each), bytes(each)));
        all.append(&mut others);
        all.sort_by_key(|(_, each)| Reverse(each.load.requests_count));
        all
    }
}

/// Keep the `count` addresses with the highest weight, in falling order. Return the others.
fn split_after(
    all: &mut Vec<(String, AddressLoad)>,
    count: usize,
    weight: impl Fn(&AddressLoad) -> (u64, u64),
) -> Vec<(String, AddressLoad)> {
    let compare = |(a, of_a): &(String, AddressLoad), (b, of_b): &(String, AddressLoad)| {
        weight(of_b).cmp(&weight(of_a)).then_with(|| a.cmp(b))
    };
    if count < all.len() {
        all.select_nth_unstable_by(count, compare);
    }
    let others = all.split_off(count.min(all.len()));
    all.sort_unstable_by(compare);
    others
}

/// Requests per second. 0 means no limit.
#[derive(Debug, Clone, Copy, Default)]
pub struct RequestLimits {
    pub per_address: u32,
    pub per_user: u32,
    /// False: requests beyond a limit are only reported.
    pub is_enforced: bool,
}

/// The current second, and the requests of each address or user in it. All hubs share this.
#[derive(Debug, Default)]
pub(crate) struct Rates(Mutex<(u64, HashMap<String, u32, RandomState>)>);

impl Rates {
    /// Count a request, and return the count of the current second.
    fn count(&self, name: &str, now_ms: u64) -> u32 {
        let (second, counts) = &mut *self.0.lock();
        // The clocks of the threads differ a little, so only a larger step back begins a new second.
        if now_ms / 1000 > *second || now_ms / 1000 + 1 < *second {
            *second = now_ms / 1000;
            counts.clear();
        }
        let count = counts.entry_ref(name).or_default();
        *count = count.saturating_add(1);
        *count
    }
}

impl State {
    pub(crate) fn has_request_limits(&self) -> bool {
        self.request_limits.per_address > 0 || self.request_limits.per_user > 0
    }

    /// Count a request: for its address if it `is_new`, and for its user. Return the reason if it must be refused.
    pub(crate) fn limit_request(&mut self, remote_ip: &str, is_new: bool, user: Option<&str>) -> Option<String> {
        let RequestLimits { per_address, per_user, is_enforced } = self.request_limits;
        let [addresses, users] = &self.fixed.rates;
        let senders =
            [("address", is_new.then_some(remote_ip), per_address, addresses), ("user", user, per_user, users)];
        let reason = senders.into_iter().find_map(|(kind, name, limit, rates)| {
            let name = name.filter(|name| limit > 0 && rates.count(name, self.now_ms) > limit)?;
            Some(format!("too many requests of {kind} {name}: the limit is {limit} per second"))
        })?;
        let action = if is_enforced { "refused" } else { "would refuse" };
        self.note_excess(Budget::Requests, remote_ip, format!("{action} a request: {reason}"));
        is_enforced.then_some(reason)
    }
}

impl Hub {
    pub fn set_request_limits(&mut self, limits: RequestLimits) {
        self.state.request_limits = limits;
    }

    /// Add the loads since the last call to `loads`.
    pub fn take_loads(&mut self, loads: &mut Loads) {
        for (address, closed) in std::mem::take(&mut self.closed_loads).0 {
            loads.add(&address, &closed.load);
        }
        loads.0.reserve(self.connections.len());
        for (_, connection) in &mut self.connections {
            let (load, unsent_bytes) = (std::mem::take(&mut connection.load), connection.queued_bytes());
            let sum = loads.add(connection.remote_ip(), &load);
            sum.connections_count += 1;
            sum.unsent_bytes += unsent_bytes;
            if let Some(client) = connection.client().filter(|_| sum.app.is_empty()) {
                sum.app = client.app.clone();
            }
        }
    }
}
