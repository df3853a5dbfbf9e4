"""The rules that two sites add to Raft: placement, trust in eras, and the lag (docs/development/sites.md)."""
