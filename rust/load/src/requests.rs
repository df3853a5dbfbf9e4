//! The requests of the loads, in the form that real clients use: 1.x over HTTP, 2.x over gRPC.

use crate::caller::CALLER;
use crate::template::{Cycle, Template};

/// Number of services and configurations that reads use in turn.
pub const KEYS_COUNT: u64 = 16;
/// Number of configurations that each connection publishes in turn.
pub const PUBLISHED_COUNT: u64 = 16;
/// Number of instances that each connection registers in turn. With 64 connections there are 6,400.
pub const REGISTERED_COUNT: u64 = 100;
/// Number of instances for which each connection sends heartbeats in turn.
pub const BEATEN_COUNT: u64 = 10;
/// Number of instances per service in the register loads.
pub const SERVICE_INSTANCES_COUNT: u64 = 10;
/// Length of the content of a configuration.
pub const CONTENT_BYTES: usize = 1024;

const GROUP: &str = "DEFAULT_GROUP";

/// The position of a connection among all connections.
#[derive(Debug, Clone, Copy)]
pub struct Place {
    /// Number of this connection, starting at 0.
    pub connection: u64,
    /// Number of all connections.
    pub connections: u64,
}

impl Place {
    /// Return a number that takes `count` values per connection. Ten consecutive numbers of all connections share one
    /// value.
    fn shared(self, count: u64) -> Cycle {
        Cycle {
            step: self.connections,
            offset: self.connection,
            group: SERVICE_INSTANCES_COUNT,
            ..Cycle::new(0, count)
        }
    }

    /// Return a unique address. It has the same length for up to 64,000 connections.
    fn ip(self) -> String {
        format!("10.1.{}.{}", 100 + self.connection / 100 % 156, 100 + self.connection % 100)
    }
}

/// Return the content of a configuration: lines of `key=value`, [`CONTENT_BYTES`] long, with a serial number in the
/// first line.
pub fn content(serial: u64) -> String {
    let mut out = Vec::new();
    content_template("\n", "=").write(0, serial, &mut out);
    String::from_utf8(out).expect("written from text")
}

/// Return the content as a template, with line ends and equal signs encoded for their context.
fn content_template(line_end: &str, equals: &str) -> Template {
    let mut length = "serial=".len() + crate::template::SERIAL_DIGITS + 1;
    let mut template = Template::new("serial").text(equals).serial().text(line_end);
    let mut key = 0;
    while length < CONTENT_BYTES {
        let line = format!("load.key.{key:04}");
        let value = "v".repeat((CONTENT_BYTES - length).saturating_sub(line.len() + 2).min(48));
        template = template.text(&line).text(equals).text(&value).text(line_end);
        length += line.len() + value.len() + 2;
        key += 1;
    }
    template
}

/// Return a complete HTTP request. `form` is the body.
pub fn http(method: &str, target: &Template, host: &str, form: &Template) -> Template {
    http_with(method, target, host, "", form)
}

/// Return a complete HTTP request with additional header lines.
fn http_with(method: &str, target: &Template, host: &str, lines: &str, form: &Template) -> Template {
    let mut head = format!(" HTTP/1.1\r\nHost: {host}\r\nUser-Agent: nacos-load\r\n{lines}");
    if form.len() > 0 {
        head += "Content-Type: application/x-www-form-urlencoded\r\n";
    }
    if method != "GET" {
        head += &format!("Content-Length: {}\r\n", form.len());
    }
    Template::new(method).text(" ").then(target).text(&head).text("\r\n").then(form)
}

fn empty() -> Template {
    Template::default()
}

/// Return the name of a service that queries read. It has `instances` instances.
fn listed_service(instances: u64) -> Template {
    Template::new(&format!("load-list-{instances}-")).cycle(2, Cycle::new(10, KEYS_COUNT))
}

/// Return a GET request for an instance list.
pub fn http_list(host: &str, instances: u64) -> Template {
    let target = Template::new("/nacos/v1/ns/instance/list?serviceName=")
        .then(&listed_service(instances))
        .text(&format!("&groupName={GROUP}&namespaceId=public&clusters=&healthyOnly=false"));
    http("GET", &target, host, &empty())
}

/// Return a POST request for an instance of the services that [`http_list`] reads. `number` selects the service first,
/// then the instance.
pub fn http_list_seed(host: &str, instances: u64) -> Template {
    let each = Cycle { group: KEYS_COUNT, ..Cycle::new(10_000, KEYS_COUNT * instances) };
    let target = Template::new("/nacos/v1/ns/instance?serviceName=")
        .then(&listed_service(instances))
        .text(&format!("&groupName={GROUP}&namespaceId=public&ip=10.2.100.100&port="))
        .cycle(5, each)
        .text("&weight=1&ephemeral=true&clusterName=DEFAULT&metadata=%7B%22version%22%3A%222.4.1%22%2C")
        .text("%22zone%22%3A%22zone-a%22%7D");
    http("POST", &target, host, &empty())
}

/// Return a POST request for an instance whose metadata differs from the stored one.
pub fn http_register(host: &str, place: Place) -> Template {
    let target = Template::new("/nacos/v1/ns/instance?serviceName=load-http-register-")
        .cycle(4, place.shared(REGISTERED_COUNT))
        .text(&format!("&groupName={GROUP}&namespaceId=public&ip={}&port=", place.ip()))
        .cycle(5, Cycle::new(10_000, REGISTERED_COUNT))
        .text(
            "&weight=1&ephemeral=true&clusterName=DEFAULT&metadata=%7B%22version%22%3A%222.4.1%22%2C%22serial%22%3A%22",
        )
        .serial()
        .text("%22%7D");
    http("POST", &target, host, &empty())
}

fn beaten_instance(place: Place) -> Template {
    Template::new("serviceName=load-beat-")
        .cycle(4, place.shared(BEATEN_COUNT))
        .text(&format!("&groupName={GROUP}&namespaceId=public&clusterName=DEFAULT&ip={}&port=", place.ip()))
        .cycle(5, Cycle::new(10_000, BEATEN_COUNT))
}

/// Return a POST request for an instance that the connection later sends heartbeats for.
pub fn http_beat_seed(host: &str, place: Place) -> Template {
    let target = Template::new("/nacos/v1/ns/instance?").then(&beaten_instance(place)).text("&ephemeral=true");
    http("POST", &target, host, &empty())
}

/// Return a PUT request for a light heartbeat. 1.x clients send it every 5 s for registered instances.
pub fn http_beat(host: &str, place: Place) -> Template {
    let target = Template::new("/nacos/v1/ns/instance/beat?").then(&beaten_instance(place));
    http("PUT", &target, host, &empty())
}

/// Return the key of a configuration that reads use.
fn read_config() -> Template {
    Template::new("load-config-").cycle(2, Cycle::new(10, KEYS_COUNT))
}

/// Return the key of a configuration that only this connection writes.
fn written_config(place: Place, kind: &str) -> Template {
    Template::new(&format!("load-{kind}-{}-", 10_000 + place.connection)).cycle(2, Cycle::new(10, PUBLISHED_COUNT))
}

/// Return a GET request for a configuration.
pub fn http_config_get(host: &str) -> Template {
    let target =
        Template::new("/nacos/v1/cs/configs?dataId=").then(&read_config()).text(&format!("&group={GROUP}&tenant="));
    http("GET", &target, host, &empty())
}

/// Return a POST request for a configuration that reads use.
pub fn http_config_seed(host: &str) -> Template {
    http_publish(host, &read_config())
}

/// Return a POST request for a configuration with new content.
pub fn http_config_publish(host: &str, place: Place) -> Template {
    http_publish(host, &written_config(place, "http-publish"))
}

fn http_publish(host: &str, key: &Template) -> Template {
    let form = Template::new("dataId=")
        .then(key)
        .text(&format!("&group={GROUP}&tenant=&type=properties&content="))
        .then(&content_template("%0A", "%3D"));
    http("POST", &Template::new("/nacos/v1/cs/configs"), host, &form)
}

/// Return a POST request for a long poll with a wrong md5, which is answered at once.
pub fn http_config_listen(host: &str) -> Template {
    http_long_poll(host, &read_config(), &"0".repeat(32))
}

/// Return a POST request for a long poll that is answered when the md5 of the watched configuration changes.
pub fn http_watched_listen(host: &str, md5: &str) -> Template {
    http_long_poll(host, &Template::new(WATCHED_CONFIG), md5)
}

fn http_long_poll(host: &str, key: &Template, md5: &str) -> Template {
    let form = Template::new("Listening-Configs=").then(key).text(&format!("%02{GROUP}%02{md5}%01"));
    let target = Template::new("/nacos/v1/cs/configs/listener");
    http_with("POST", &target, host, "Long-Pulling-Timeout: 30000\r\n", &form)
}

/// Return a POST request that changes the watched configuration. The serial number is set when the template is
/// rendered.
pub fn http_watched_publish(host: &str) -> Template {
    http_publish(host, &Template::new(WATCHED_CONFIG))
}

/// Return the md5 of a content in the format that servers use.
pub fn md5(content: &str) -> String {
    format!("{:x}", md5::compute(content))
}

/// Return the JSON of a service query.
pub fn grpc_query(instances: u64) -> Template {
    Template::new(r#"{"headers":{},"namespace":"public","serviceName":""#)
        .then(&listed_service(instances))
        .text(r#"","groupName":"DEFAULT_GROUP","cluster":"","healthyOnly":false,"udpPort":0,"module":"naming"}"#)
}

/// Return the JSON that registers an instance whose metadata differs from the stored one. `kind` is part of the service
/// names.
pub fn grpc_register(place: Place, kind: &str, services: u64) -> Template {
    let service = Template::new(&format!("load-{kind}-")).cycle(5, place.shared(services));
    Template::new(&format!(r#"{{"headers":{{}},{},"serviceName":""#, CALLER.namespace_field()))
        .then(&service)
        .text(r#"","groupName":"DEFAULT_GROUP","type":"registerInstance","instance":{"ip":""#)
        .text(&place.ip())
        .text(r#"","port":"#)
        .cycle(5, Cycle::new(10_000, services))
        .text(r#","weight":1.0,"healthy":true,"enabled":true,"ephemeral":true,"clusterName":"DEFAULT","serviceName":""#)
        .then(&service)
        .text(r#"","metadata":{"version":"2.4.1","serial":""#)
        .serial()
        .text(r#""}},"module":"naming"}"#)
}

/// Return the JSON of a subscription. Each connection subscribes to several services, which never change.
pub fn grpc_subscribe() -> Template {
    Template::new(r#"{"headers":{},"namespace":"public","serviceName":""#)
        .then(&listed_service(1))
        .text(r#"","groupName":"DEFAULT_GROUP","subscribe":true,"clusters":"","module":"naming"}"#)
}

/// Return the JSON of a configuration query.
pub fn grpc_config_get() -> Template {
    Template::new(r#"{"headers":{},"dataId":""#)
        .then(&read_config())
        .text(&format!(r#"","group":"DEFAULT_GROUP",{},"module":"config"}}"#, CALLER.tenant_field()))
}

/// Return the JSON that publishes a configuration that reads use.
pub fn grpc_config_seed() -> Template {
    grpc_publish(&read_config())
}

/// Return the JSON that publishes a configuration with new content.
pub fn grpc_config_publish(place: Place) -> Template {
    grpc_publish(&written_config(place, "grpc-publish"))
}

/// Return the message that stores in etcd what [`grpc_config_publish`] publishes.
pub fn etcd_put(place: Place) -> Template {
    crate::payload::etcd_put_message(&written_config(place, "grpc-publish"), &content_template("\n", "="))
}

fn grpc_publish(key: &Template) -> Template {
    Template::new(r#"{"headers":{},"dataId":""#)
        .then(key)
        .text(&format!(r#"","group":"DEFAULT_GROUP",{},"content":""#, CALLER.tenant_field()))
        .then(&content_template("\\n", "="))
        .text(r#"","additionMap":{"type":"properties"},"module":"config"}"#)
}

/// Return the JSON of a listener that has the content which [`http_config_seed`] wrote.
pub fn grpc_config_listen() -> Template {
    let md5 = md5(&content(0));
    Template::new(r#"{"headers":{},"listen":true,"configListenContexts":[{"dataId":""#)
        .then(&read_config())
        .text(&format!(r#"","group":"DEFAULT_GROUP","tenant":"","md5":"{md5}"}}],"module":"config"}}"#))
}

/// The configuration that the push load changes and watches.
pub const WATCHED_CONFIG: &str = "load-watched-config";
/// The service that the push load changes and watches.
pub const WATCHED_SERVICE: &str = "load-watched-service";

/// Return the JSON that changes the watched configuration. The serial number is set when the template is rendered.
pub fn grpc_watched_publish() -> Template {
    grpc_publish(&Template::new(WATCHED_CONFIG))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http1;
    use serde_json::Value;
    use std::collections::HashSet;

    const PLACE: Place = Place { connection: 3, connections: 64 };

    fn text(template: &Template, number: u64) -> String {
        let mut out = Vec::new();
        template.write(number, 42, &mut out);
        String::from_utf8(out).expect("text")
    }

    #[test]
    fn content_has_configured_length() {
        assert_eq!(content(7).len(), CONTENT_BYTES);
        assert!(content(7).starts_with("serial=0000000000000007\nload.key.0000="));
        assert!(content(7).ends_with("v\n"));
    }

    #[test]
    fn md5_is_lowercase_hex() {
        assert_eq!(md5("hello"), "5d41402abc4b2a76b9719d911017c592");
    }

    #[test]
    fn grpc_requests_are_valid_json() {
        let register = grpc_register(PLACE, "x", REGISTERED_COUNT);
        let publish = grpc_config_publish(PLACE);
        for request in
            [&register, &publish, &grpc_query(100), &grpc_subscribe(), &grpc_config_get(), &grpc_config_listen()]
        {
            let json: Value = serde_json::from_str(&text(request, 5)).expect("JSON");
            assert!(json["module"].is_string());
        }
        let json: Value = serde_json::from_str(&text(&publish, 0)).expect("JSON");
        assert_eq!(json["content"], content(42));
        let json: Value = serde_json::from_str(&text(&register, 1)).expect("JSON");
        assert_eq!(
            (json["serviceName"].as_str(), json["instance"]["port"].as_u64()),
            (Some("load-x-00006"), Some(10_001))
        );
    }

    #[test]
    fn http_requests_have_correct_content_length() {
        let request = text(&http_config_publish("h:1", PLACE), 0);
        let (head, body) = request.split_once("\r\n\r\n").expect("a head");
        assert!(head.starts_with("POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: h:1\r\n"));
        assert!(head.contains(&format!("\r\nContent-Length: {}", body.len())));
        assert_eq!(body.matches("%0A").count(), content(0).matches('\n').count());
        // The response parser can read the request once its first line is replaced.
        let answer = request.replacen("POST /nacos/v1/cs/configs HTTP/1.1", "HTTP/1.1 200 OK", 1);
        let Ok(http1::Parsed::Whole { body, .. }) = http1::parse(answer.as_bytes()) else { panic!("whole") };
        assert_eq!(body.end, answer.len());
        let listen = text(&http_config_listen("h:1"), 1);
        assert!(listen.contains("\r\nUser-Agent: nacos-load\r\nLong-Pulling-Timeout: 30000\r\n"));
        assert!(listen.ends_with(&format!("=load-config-11%02DEFAULT_GROUP%02{}%01", "0".repeat(32))));
    }

    #[test]
    fn seed_requests_fill_all_listed_services() {
        let seed = http_list_seed("h", 100);
        let seeded: HashSet<String> = (0..KEYS_COUNT * 100).map(|number| text(&seed, number)).collect();
        assert_eq!(seeded.len(), 1600);
        let of_one = seeded.iter().filter(|request| request.contains("load-list-100-10&")).count();
        assert_eq!(of_one, 100);
    }

    #[test]
    fn connections_have_unique_addresses() {
        let ips: HashSet<String> = (0..2000).map(|connection| Place { connection, connections: 2000 }.ip()).collect();
        assert_eq!(ips.len(), 2000);
        assert!(ips.iter().all(|ip| ip.len() == "10.1.100.100".len()));
    }
}
