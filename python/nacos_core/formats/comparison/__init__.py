"""Compares two contents by key, and copies chosen keys (reference/keys.md). Console and client share it."""
