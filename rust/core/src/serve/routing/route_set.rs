//! Sets of HTTP routes that the settings of a node treat specially.

use foldhash::fast::RandomState;
use hashbrown::HashMap;

/// Methods by path.
#[derive(Debug, Default)]
pub struct RouteSet(HashMap<Box<str>, Vec<Box<str>>, RandomState>);

impl RouteSet {
    pub fn new(routes: Vec<(String, String)>) -> Self {
        let mut methods: HashMap<Box<str>, Vec<Box<str>>, RandomState> = HashMap::default();
        for (method, path) in routes {
            methods.entry(path.into()).or_default().push(method.into());
        }
        Self(methods)
    }

    /// Return whether the set contains a route. A lookup in an empty set costs next to nothing.
    pub fn has(&self, method: &str, path: &str) -> bool {
        self.0.get(path).is_some_and(|methods| methods.iter().any(|each| **each == *method))
    }
}

#[cfg(test)]
mod tests {
    use super::RouteSet;

    #[test]
    fn route_is_a_method_and_a_path() {
        let routes = [("POST", "/a"), ("PUT", "/a"), ("POST", "/b")];
        let set = RouteSet::new(routes.map(|(method, path)| (method.to_owned(), path.to_owned())).into());
        assert!(set.has("POST", "/a") && set.has("PUT", "/a") && set.has("POST", "/b"));
        assert!(!set.has("GET", "/a") && !set.has("PUT", "/b") && !set.has("POST", "/"));
        assert!(!RouteSet::default().has("POST", "/a"));
    }
}
