"""Random sequences of changes through the public client, compared with a model (docs/development/stateful.md)."""
