//! Pushes to gRPC clients over their streams. Python decides when to push.

use super::responses::json_string;
use super::rights::{Kind, Resource};
use super::{ConnectionId, Hub, ServiceName};
use crate::registry::View;

impl Hub {
    /// Send a server request. `fields` is a JSON object. Return the request id, or `None` if the connection has no
    /// stream.
    pub fn push(&mut self, id: ConnectionId, kind: &str, module: &str, fields: &[u8]) -> Option<u64> {
        let request_id = self.next_request_id();
        let mut body = open(request_id);
        let inner = fields.strip_prefix(b"{").and_then(|rest| rest.strip_suffix(b"}")).unwrap_or(b"");
        if !inner.is_empty() {
            body.push(b',');
            body.extend_from_slice(inner);
        }
        close(&mut body, module);
        self.push_or_show(id, request_id, kind, None, &[&body])
    }

    /// Send the current state of a service to all subscribers that are connected to this hub. Return connection and request id of each push.
    pub fn push_service(&mut self, service: &ServiceName<'_>, now_ms: u64) -> Vec<(ConnectionId, u64)> {
        self.state.now_ms = now_ms;
        let resource = Resource { kind: Kind::Naming, key: service.key() };
        let stores = &*self.state.stores;
        let mut subscribers: Vec<(String, ConnectionId)> = stores
            .registry
            .subscribers(service.key())
            .filter(|(connection, _)| self.owns(*connection) && stores.access.may_notify(*connection, resource))
            .map(|(connection, clusters)| (clusters.to_owned(), connection))
            .collect();
        // Subscribers of the same clusters are adjacent, so each view is rendered once.
        subscribers.sort_unstable();
        let mut sent = Vec::with_capacity(subscribers.len());
        let mut rendered: Option<(String, Vec<u8>)> = None;
        for (clusters, connection) in subscribers {
            let info = match rendered.take() {
                Some((same, info)) if same == clusters => info,
                _ => self.render(service, &clusters),
            };
            sent.extend(self.push_rendered(connection, service, &info).map(|request_id| (connection, request_id)));
            rendered = Some((clusters, info));
        }
        sent
    }

    /// Send the current state of a service to one subscriber. Return `None` if it is no longer subscribed, may no
    /// longer read the service, or has no stream.
    pub fn push_service_to(&mut self, id: ConnectionId, service: &ServiceName<'_>, now_ms: u64) -> Option<u64> {
        self.state.now_ms = now_ms;
        let clusters = self.state.stores.registry.subscription(id, service.key())?.to_owned();
        if !self.state.stores.access.may_notify(id, Resource { kind: Kind::Naming, key: service.key() }) {
            return None;
        }
        let info = self.render(service, &clusters);
        self.push_rendered(id, service, &info)
    }

    /// Notify the gRPC listeners of this hub whose version of the config has changed. Return connection and request id
    /// of each push.
    pub fn push_config_change(&mut self, key: (&str, &str, &str)) -> Vec<(ConnectionId, u64)> {
        let outdated = self.state.stores.configs.outdated_listeners(key).map(|(connection, _)| connection);
        let listeners: Vec<ConnectionId> = outdated.filter(|connection| self.owns(*connection)).collect();
        listeners
            .into_iter()
            .filter_map(|connection| Some((connection, self.push_config_change_to(connection, key)?)))
            .collect()
    }

    /// Notify one listener of a config change. Return `None` if it no longer listens, may no longer read the config, or
    /// has no stream.
    pub fn push_config_change_to(&mut self, id: ConnectionId, key: (&str, &str, &str)) -> Option<u64> {
        let tenant = self.state.stores.configs.listener_tenant(id, key)?.to_owned();
        if !self.state.stores.access.may_notify(id, Resource { kind: Kind::Config, key }) {
            return None;
        }
        self.state.stores.configs.notified(id, key);
        let (_, group, data_id) = key;
        let request_id = self.next_request_id();
        let mut body = open(request_id);
        body.extend_from_slice(b",\"dataId\":");
        json_string(&mut body, data_id);
        body.extend_from_slice(b",\"group\":");
        json_string(&mut body, group);
        // Omit a blank tenant, so that old clients match it with their "" (protocol/grpc.md section 4).
        if !tenant.is_empty() {
            body.extend_from_slice(b",\"tenant\":");
            json_string(&mut body, &tenant);
        }
        close(&mut body, "config");
        self.push_or_show(id, request_id, "ConfigChangeNotifyRequest", Some(key), &[&body])
    }

    fn render(&mut self, service: &ServiceName<'_>, clusters: &str) -> Vec<u8> {
        let mut info = Vec::new();
        let view = View { clusters, healthy_only: false, grouped_name: false };
        self.state.stores.registry.write_service_info(service.key(), &view, self.state.now_ms, &mut info);
        info
    }

    fn push_rendered(&mut self, id: ConnectionId, service: &ServiceName<'_>, info: &[u8]) -> Option<u64> {
        let request_id = self.next_request_id();
        let mut start = open(request_id);
        start.extend_from_slice(b",\"serviceInfo\":");
        let body: [&[u8]; 3] = [&start, info, b",\"module\":\"naming\"}"];
        self.push_or_show(id, request_id, "NotifySubscriberRequest", Some(service.key()), &body)
    }

    fn next_request_id(&mut self) -> u64 {
        self.state.last_request_id += 1;
        self.state.last_request_id
    }
}

/// Begin the JSON of a push. The Rust client requires the `headers` key (protocol/grpc.md section 1.2).
fn open(request_id: u64) -> Vec<u8> {
    let mut body = Vec::with_capacity(192);
    body.extend_from_slice(b"{\"headers\":{},\"requestId\":\"");
    body.extend_from_slice(itoa::Buffer::new().format(request_id).as_bytes());
    body.push(b'"');
    body
}

fn close(body: &mut Vec<u8>, module: &str) {
    body.extend_from_slice(b",\"module\":");
    json_string(body, module);
    body.push(b'}');
}
