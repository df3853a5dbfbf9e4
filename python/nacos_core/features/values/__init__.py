"""Named values and secrets, which templates refer to (docs/values.md)."""
