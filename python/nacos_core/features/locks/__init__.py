"""Distributed locks: validation of requests, and the replicated state. No trio and no input or output."""
