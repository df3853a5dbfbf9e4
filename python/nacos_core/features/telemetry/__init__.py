"""Metrics, traces, and log lines for slow requests."""
