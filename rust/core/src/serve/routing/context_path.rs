//! The path below which clients reach the routes. All routes are declared below `/nacos`, which always works: members,
//! probes and commands need not know the setting.

use std::borrow::Cow;

const DECLARED: &str = "/nacos";
/// Probes are served at the root only.
const PROBES: &str = "/health";
/// Nacos 3 serves these routes on a port of their own, without a prefix.
const ALSO_AT_THE_ROOT: [&str; 2] = ["/v3/console", "/v3/auth"];
/// Where Prometheus asks by default, and the route that answers there.
const METRICS: (&str, &str) = ("/metrics", "/nacos/actuator/prometheus");

/// A path such as `/registry`. Empty: the root.
#[derive(Debug, Clone)]
pub struct ContextPath(pub String);

impl Default for ContextPath {
    fn default() -> Self {
        Self(DECLARED.to_owned())
    }
}

impl ContextPath {
    /// Return a normalized path as its route declares it.
    pub fn declared<'a>(&self, path: &'a str) -> Cow<'a, str> {
        if below(DECLARED, path).is_some() || below(PROBES, path).is_some() {
            return Cow::Borrowed(path);
        }
        if path == METRICS.0 && path != self.0 {
            return Cow::Borrowed(METRICS.1);
        }
        let is_at_the_root = || ALSO_AT_THE_ROOT.iter().any(|folder| below(folder, path).is_some());
        match below(&self.0, path).or_else(|| is_at_the_root().then_some(path)) {
            Some(rest) => Cow::Owned(format!("{DECLARED}{}", rest.trim_end_matches('/'))),
            None => Cow::Borrowed(path),
        }
    }
}

/// Return the rest of a path that is the folder or lies in it.
fn below<'a>(folder: &str, path: &'a str) -> Option<&'a str> {
    path.strip_prefix(folder).filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::ContextPath;

    #[test]
    fn context_path_is_replaced_by_the_declared_one() {
        for (context, path, declared) in [
            ("/nacos", "/nacos/v1/cs/configs", "/nacos/v1/cs/configs"),
            ("/nacos", "/v1/cs/configs", "/v1/cs/configs"),
            ("/nacos", "/v3/console/health/liveness", "/nacos/v3/console/health/liveness"),
            ("/nacos", "/v3/auth/user/login", "/nacos/v3/auth/user/login"),
            ("/nacos", "/v3/authors", "/v3/authors"),
            ("/nacos", "/v3/admin/cs/config", "/v3/admin/cs/config"),
            ("/nacos", "/", "/"),
            ("/a/b", "/a/b/v1/cs/configs", "/nacos/v1/cs/configs"),
            ("/a/b", "/a/b", "/nacos"),
            ("/a/b", "/a/bc/v1/cs/configs", "/a/bc/v1/cs/configs"),
            ("/a/b", "/nacos/v1/cs/configs", "/nacos/v1/cs/configs"),
            ("/a/b", "/v3/auth/user/login", "/nacos/v3/auth/user/login"),
            ("/nacos2", "/nacos2/ui", "/nacos/ui"),
            ("", "/v1/cs/configs", "/nacos/v1/cs/configs"),
            ("", "/", "/nacos"),
            ("", "/health/live", "/health/live"),
            ("/nacos", "/metrics", "/nacos/actuator/prometheus"),
            ("", "/metrics", "/nacos/actuator/prometheus"),
            ("/metrics", "/metrics", "/nacos"),
        ] {
            assert_eq!(ContextPath(context.to_owned()).declared(path), declared, "{context} {path}");
        }
    }
}
