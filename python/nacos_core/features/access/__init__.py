"""The way from an open site to a locked one: the report of refusals, enforced namespaces, and hardening."""
