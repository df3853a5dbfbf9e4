"""Compares two contents by key, and copies chosen keys (reference/promotion.md). Console and client share it."""
