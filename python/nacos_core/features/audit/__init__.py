"""The audit log: which user changed which object."""
