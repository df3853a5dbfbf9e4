//! Users, roles and permissions for Python.

use std::collections::{BTreeMap, HashSet};
use std::net::IpAddr;

use nacos_core::serve::{self, Action, Grant, Kind, Networks, Occasion, Resource};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use crate::hub::Access;

type Key = (String, String, String);
type Subject = [String; 8];
type LoginRow = ([String; 4], bool);
type RefusalRow = (Subject, u64, u32);

/// The sender of a request with its source.
#[pyclass(frozen, eq, hash, module = "nacos_core._core")]
#[derive(Debug, Clone, PartialEq, Hash)]
pub struct Asker(pub serve::Asker);

#[pymethods]
impl Asker {
    #[getter]
    fn address(&self) -> &str {
        &self.0.address
    }

    #[getter]
    fn application(&self) -> &str {
        &self.0.application
    }

    #[getter]
    fn is_open(&self) -> bool {
        self.0.is_open()
    }
}

/// Raise `ValueError` if the action or the resource of a permission is invalid.
#[pyfunction]
pub fn check_grant(action: &str, resource: &str) -> PyResult<()> {
    Grant::read(action, resource).map(|_| ()).map_err(|error| PyValueError::new_err(error.to_string()))
}

fn action_of(letter: &str) -> PyResult<Action> {
    let actions = [Action::Read, Action::Write, Action::View, Action::Use, Action::Override];
    let found = actions.into_iter().find(|action| action.letter() == letter);
    found.ok_or_else(|| PyValueError::new_err(format!("action {letter:?} must be r, w, v, u or o")))
}

fn kind_of(name: &str) -> PyResult<Kind> {
    let found = Kind::ALL.into_iter().find(|kind| kind.name() == name);
    found.ok_or_else(|| PyValueError::new_err(format!("kind {name:?} must be config, naming or value")))
}

fn resource_of<'a>(kind: &str, (namespace, group, name): &'a Key) -> PyResult<Resource<'a>> {
    Ok(Resource { kind: kind_of(kind)?, key: (namespace, group, name) })
}

fn copy_row((subject, time_ms, refused_count): ([&str; 8], u64, u32)) -> RefusalRow {
    (subject.map(str::to_owned), time_ms, refused_count)
}

fn networks_of(ranges: Vec<(IpAddr, IpAddr)>) -> Networks {
    Networks(ranges.into_iter().map(|(first, last)| first..=last).collect())
}

#[pymethods]
impl Access {
    #[pyo3(signature = (*, observes, proxies, hidden_from_console))]
    fn configure(&self, observes: bool, proxies: Vec<(IpAddr, IpAddr)>, hidden_from_console: Vec<(String, String)>) {
        let mut hub = self.lock();
        let access = hub.access_mut();
        (access.observes, access.proxies) = (observes, networks_of(proxies));
        access.hide_from_console(hidden_from_console);
    }

    fn set_enforced(&self, namespaces: Vec<String>) {
        self.lock().access_mut().set_enforced(namespaces);
    }

    fn is_enforced(&self, namespace: &str) -> bool {
        self.lock().access().is_enforced(namespace)
    }

    #[pyo3(signature = (user, roles))]
    fn set_user(&self, user: &str, roles: Option<Vec<String>>) {
        self.lock().set_user(user, roles.as_deref());
    }

    #[pyo3(signature = (role, grants, networks = None))]
    fn set_role(&self, role: &str, grants: Vec<(String, String)>, networks: Option<Vec<(IpAddr, IpAddr)>>) {
        // Ignore grants that only another version can parse: they give no permission here.
        let read = grants.iter().filter_map(|(action, resource)| Grant::read(action, resource).ok()).collect();
        self.lock().access_mut().set_role(role, read, networks.map(networks_of));
    }

    fn disconnect(&self, user: &str) {
        let connections = self.lock().connections_of(user);
        connections.into_iter().for_each(|connection| self.0.lock_for(connection).close(connection));
        self.lock().end_tokens(Some(user));
    }

    fn remove_user(&self, user: &str) {
        self.disconnect(user);
        self.lock().remove_user(user);
    }

    fn forget_tokens(&self, user: &str) {
        self.lock().access_mut().forget_tokens(user);
    }

    fn note_use(&self, user: &str, time_ms: u64) {
        self.lock().access().note_use(user, time_ms);
    }

    fn last_uses(&self, now_ms: u64) -> BTreeMap<String, u64> {
        self.lock().access().last_uses(now_ms).map(|(user, time_ms)| (user.to_owned(), time_ms)).collect()
    }

    #[pyo3(signature = (user))]
    fn end_tokens(&self, user: Option<&str>) {
        self.lock().end_tokens(user);
    }

    fn list_labels(&self) -> Vec<String> {
        self.lock().access().list_labels()
    }

    fn end_logins(&self, labels: HashSet<String>) {
        self.lock().access_mut().end_logins(|label| labels.contains(label));
    }

    #[pyo3(signature = (connection, user, label))]
    fn note_login(&self, connection: u64, user: Option<&str>, label: &str) {
        self.lock().note_login(connection, user, label);
    }

    fn list_keepers(&self, now_ms: u64) -> Vec<([String; 3], String, String, bool)> {
        self.lock().list_keepers(now_ms)
    }

    fn list_logins(&self, namespace: &str, place: u64, count: usize) -> (Option<u64>, Vec<LoginRow>) {
        self.lock().list_logins(namespace, place, count)
    }

    #[pyo3(signature = (token, user, until_ms, label = ""))]
    fn allow_token(&self, token: &str, user: &str, until_ms: u64, label: &str) {
        self.lock().allow_login(token, user, label, until_ms);
    }

    #[pyo3(signature = (asker, namespace, only = None))]
    fn has_permission_in(&self, asker: &Asker, namespace: &str, only: Option<(String, String)>) -> PyResult<bool> {
        let only = only.map(|(action, kind)| Ok::<_, PyErr>((action_of(&action)?, kind_of(&kind)?))).transpose()?;
        Ok(self.lock().has_rights_in(&asker.0, namespace, only))
    }

    #[pyo3(signature = (asker, action, kind, key, now_ms = None))]
    fn decide(
        &self,
        asker: &Asker,
        action: &str,
        kind: &str,
        key: Key,
        now_ms: Option<u64>,
    ) -> PyResult<Option<String>> {
        let decided = self.lock().decide(&asker.0, action_of(action)?, resource_of(kind, &key)?, now_ms);
        Ok(decided.err().map(|denied| denied.to_string()))
    }

    fn may_from(&self, user: &str, address: &str, action: &str, kind: &str, key: Key) -> PyResult<bool> {
        Ok(self.lock().check_right(user, Some(address), action_of(action)?, resource_of(kind, &key)?).is_ok())
    }

    fn reaches(&self, kind: &str, key: Key, namespace: &str) -> PyResult<bool> {
        Ok(self.lock().reaches(resource_of(kind, &key)?, namespace))
    }

    #[pyo3(signature = (subject, now_ms, *, is_refused))]
    fn note_need(&self, subject: Subject, now_ms: u64, is_refused: bool) {
        let occasion = if is_refused { Occasion::Refused } else { Occasion::Observed };
        self.lock().refusals().note(subject.each_ref().map(String::as_str), occasion, now_ms);
    }

    fn note_invalid(&self, subject: Subject, now_ms: u64) {
        self.lock().access().invalid.lock().note(subject.each_ref().map(String::as_str), Occasion::Refused, now_ms);
    }

    fn note_first_use(&self, subject: Subject, now_ms: u64) {
        self.lock().access().first_uses.note(subject.each_ref().map(String::as_str), now_ms);
    }

    fn note_standing(&self, namespace: &str, place: u64, count: usize, now_ms: u64) -> (Option<u64>, Vec<Subject>) {
        self.lock().note_standing(namespace, place, count, now_ms)
    }

    fn refusals(&self) -> (Vec<RefusalRow>, u64) {
        let hub = self.lock();
        let table = hub.refusals();
        (table.iter().map(copy_row).collect(), table.lost_ms)
    }

    fn list_invalid(&self, since_ms: u64) -> Vec<RefusalRow> {
        let hub = self.lock();
        hub.access().invalid.lock().iter().filter(|(_, time_ms, _)| *time_ms >= since_ms).map(copy_row).collect()
    }

    fn first_uses(&self) -> Vec<(Subject, u64)> {
        self.lock().access().first_uses.list()
    }

    fn take_refused(&self) -> Vec<Subject> {
        let hub = self.lock();
        [hub.refusals().take_news(), hub.access().invalid.lock().take_news()].concat()
    }

    fn take_allowed_pushes(&self) -> Vec<(&'static str, Key)> {
        let own = |(namespace, group, name): (&str, &str, &str)| (namespace.into(), group.into(), name.into());
        self.lock().take_allowed_pushes().iter().map(|(kind, key)| (*kind, own(key.parts()))).collect()
    }

    fn take_overflowed(&self) -> Vec<u64> {
        self.lock().take_overflowed()
    }

    fn denial_reason(
        &self,
        user: &str,
        action: &str,
        kind: &str,
        namespace: &str,
        group: &str,
        name: &str,
    ) -> PyResult<Option<String>> {
        let (action, kind) = (action_of(action)?, kind_of(kind)?);
        let checked = self.lock().check_right(user, None, action, Resource { kind, key: (namespace, group, name) });
        Ok(checked.err().map(|denied| denied.to_string()))
    }
}
