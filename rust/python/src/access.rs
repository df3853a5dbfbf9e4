//! Users, roles and permissions for Python.

use nacos_core::serve::{Action, Grant, Kind, Resource};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use crate::hub::Access;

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

#[pymethods]
impl Access {
    #[pyo3(signature = (user, roles))]
    fn set_user(&self, user: &str, roles: Option<Vec<String>>) {
        self.lock().set_user(user, roles.as_deref());
    }

    fn set_role(&self, role: &str, grants: Vec<(String, String)>) {
        // Ignore grants that only another version can parse: they give no permission here.
        let read = grants.iter().filter_map(|(action, resource)| Grant::read(action, resource).ok()).collect();
        self.lock().set_role(role, read);
    }

    fn remove_user(&self, user: &str) {
        let connections = self.lock().connections_of(user);
        connections.into_iter().for_each(|connection| self.0.lock_for(connection).close(connection));
        self.lock().remove_user(user);
    }

    #[pyo3(signature = (user))]
    fn end_tokens(&self, user: Option<&str>) {
        self.lock().end_tokens(user);
    }

    fn allow_token(&self, token: &str, user: &str, until_ms: u64) {
        self.lock().allow_token(token, user, until_ms);
    }

    #[pyo3(signature = (user, namespace, only = None))]
    fn has_permission_in(&self, user: &str, namespace: &str, only: Option<(String, String)>) -> PyResult<bool> {
        let only = only.map(|(action, kind)| Ok::<_, PyErr>((action_of(&action)?, kind_of(&kind)?))).transpose()?;
        Ok(self.lock().has_rights_in(user, namespace, only))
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
        let checked = self.lock().check_right(user, action, Resource { kind, key: (namespace, group, name) });
        Ok(checked.err().map(|denied| denied.to_string()))
    }
}
