//! Cross-site request protection. Browsers let any web page send requests, even to addresses that only the operator can
//! reach, and add basic authentication themselves. They only hide the response from the page.

use std::net::IpAddr;

use crate::http1::Request;

/// Name suffixes that public DNS never resolves, so that an attacker cannot point such a name at this node.
const PRIVATE_SUFFIXES: [&str; 7] = [".localhost", ".local", ".internal", ".lan", ".home.arpa", ".test", ".svc"];

/// The web console sends this header with each request.
pub const CONSOLE_HEADER: &str = "x-nacos-console";

/// Origins of web pages that may use this node, in addition to the pages that this node serves.
#[derive(Debug)]
pub struct Origins {
    allowed: Vec<String>,
}

impl Origins {
    pub fn new(allowed: Vec<String>) -> Self {
        Self { allowed }
    }

    /// Return whether a page may have sent the request under its own host name, so that it can read the response.
    pub fn may_be_rebound(&self, request: &Request<'_>) -> bool {
        request.is_like_plain_browser()
            && request.header("host").is_some_and(|host| is_rebound(None, host) && !self.allows_host(host))
    }

    /// Return whether a page of another site may have sent a request that has no mark of a page, such as that for an
    /// image. The page can leave out `Referer`, so a request without one passes only under an allowed host.
    pub fn may_be_embedded(&self, request: &Request<'_>) -> bool {
        if !request.is_like_plain_browser() || request.is_from_page() || request.header(CONSOLE_HEADER).is_some() {
            return false;
        }
        let hosts = ["host", "x-forwarded-host"].map(|name| request.header(name));
        match request.header("referer").and_then(host_of).and_then(|rest| rest.split('/').next()) {
            Some(page) => !hosts.contains(&Some(page)) && !self.allows_host(page),
            None => !hosts[0].is_some_and(|host| self.allows_host(host)),
        }
    }

    /// A proxy may have dropped the port from `host`.
    fn allows_host(&self, host: &str) -> bool {
        let mut allowed = self.allowed.iter().filter_map(|origin| host_of(origin));
        allowed.any(|allowed| allowed.eq_ignore_ascii_case(host) || without_port(allowed).eq_ignore_ascii_case(host))
    }

    /// Return whether a web page of another site sent the request.
    ///
    /// `needs_no_token`: the request is accepted without authentication. Then the host name in it must also be safe from
    /// DNS rebinding.
    pub fn is_foreign(&self, request: &Request<'_>, needs_no_token: bool) -> bool {
        if !request.is_from_page() {
            return false;
        }
        let origin = request.header("origin");
        if origin.is_some_and(|origin| self.allowed.iter().any(|allowed| allowed.eq_ignore_ascii_case(origin))) {
            return false;
        }
        let is_own = match request.header("sec-fetch-site") {
            // The browser sets this header, so it is correct even if a proxy changed `Host`. Another port of the same
            // host is `same-site`.
            Some(site) => matches!(site, "same-origin" | "none"),
            // Over plain HTTP, behind a proxy that changes `Host` or drops its port, only this header is left. A page of
            // another site can set it only after a preflight request, which this server never allows.
            None if request.header(CONSOLE_HEADER).is_some() => true,
            None => {
                let hosts = ["host", "x-forwarded-host"].map(|name| request.header(name));
                let origin = origin.and_then(host_of);
                origin.is_some() && hosts.contains(&origin)
            }
        };
        !is_own || (needs_no_token && is_rebound(origin, request.header("host").unwrap_or_default()))
    }
}

/// Return host and port of an origin.
fn host_of(origin: &str) -> Option<&str> {
    origin.split_once("://").map(|(_, host)| host)
}

fn without_port(host: &str) -> &str {
    match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    }
}

/// Return whether a page may have been loaded from another server under a name that now resolves to this node (DNS
/// rebinding). This cannot happen over TLS, because the certificate of a proxy confirms the name.
fn is_rebound(origin: Option<&str>, host: &str) -> bool {
    if origin.is_some_and(|origin| origin.starts_with("https://")) {
        return false;
    }
    let name = without_port(origin.and_then(host_of).unwrap_or(host));
    let name = name.trim_start_matches('[').trim_end_matches([']', '.']).to_ascii_lowercase();
    let is_private = !name.contains('.') || PRIVATE_SUFFIXES.iter().any(|end| name.ends_with(end));
    !is_private && name.parse::<IpAddr>().is_err()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http1::{Http1, Step};

    fn is_foreign(origins: &Origins, headers: &str, needs_no_token: bool) -> bool {
        let mut connection = Http1::new();
        connection.feed(format!("POST / HTTP/1.1\r\n{headers}\r\n").as_bytes());
        assert_eq!(connection.poll(&mut Vec::new()), Step::Ready, "{headers}");
        origins.is_foreign(&connection.request(), needs_no_token)
    }

    #[test]
    fn request_from_another_site_is_foreign() {
        let origins = Origins::new(vec!["https://nacos.example.com".to_owned()]);
        for (headers, expected) in [
            ("Host: 10.0.0.1:8848\r\n", false),
            ("Host: 10.0.0.1:8848\r\nOrigin: http://10.0.0.1:8848\r\n", false),
            ("Host: [::1]:8848\r\nOrigin: http://[::1]:8848\r\n", false),
            ("Host: 10.0.0.1:8848\r\nOrigin: http://192.0.2.5\r\n", true),
            ("Host: localhost:8848\r\nOrigin: http://localhost:3000\r\n", true),
            ("Host: localhost:8848\r\nOrigin: null\r\n", true),
            ("Host: localhost:8848\r\nOrigin: \r\n", true),
            ("Host: localhost:8848\r\nSec-Fetch-Site: cross-site\r\n", true),
            ("Host: localhost:8848\r\nSec-Fetch-Site: same-site\r\n", true),
            ("Host: localhost:8848\r\nSec-Fetch-Site: same-origin\r\nOrigin: http://localhost:8848\r\n", false),
            ("Host: localhost:8848\r\nSec-Fetch-Site: none\r\n", false),
            // Behind proxies.
            ("Host: backend\r\nSec-Fetch-Site: same-origin\r\nOrigin: https://n.example.org\r\n", false),
            ("Host: backend\r\nX-Forwarded-Host: n.local\r\nOrigin: http://n.local\r\n", false),
            ("Host: backend\r\nOrigin: http://n.local:81\r\n", true),
            ("Host: backend\r\nOrigin: http://n.local:81\r\nX-Nacos-Console: 1\r\n", false),
            ("Host: backend\r\nOrigin: http://rebound.example\r\nX-Nacos-Console: 1\r\n", true),
            ("Host: backend\r\nSec-Fetch-Site: cross-site\r\nX-Nacos-Console: 1\r\n", true),
            ("Host: backend\r\nOrigin: https://NACOS.example.com\r\n", false),
            ("Host: backend\r\nOrigin: https://nacos.example.com.evil.example\r\n", true),
        ] {
            assert_eq!(is_foreign(&origins, headers, true), expected, "{headers}");
        }
    }

    #[test]
    fn public_host_name_without_authentication_is_foreign() {
        let page = |host: &str| format!("Host: {host}\r\nOrigin: http://{host}\r\n");
        let origins = Origins::new(Vec::new());
        for host in ["evil.example:8848", "evil.example.:8848", "127.0.0.1.evil.example", "local.example"] {
            assert!(is_foreign(&origins, &page(host), true), "{host}");
            assert!(!is_foreign(&origins, &page(host), false), "pages have no token: {host}");
        }
        for host in ["127.0.0.1:8848", "[::1]:8848", "localhost:8848", "nacos:8848", "nacos.internal", "::1"] {
            assert!(!is_foreign(&origins, &page(host), true), "{host}");
        }
        let allowed = Origins::new(vec!["http://nacos.example.com:8848".to_owned()]);
        assert!(!is_foreign(&allowed, &page("nacos.example.com:8848"), true));
    }
}
