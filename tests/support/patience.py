"""Timeout of tests for expected events."""

PATIENCE_S = 60.0
"""Much longer than a slow machine needs, so that only a missing event exceeds it.

Tests of speed do not use it. They compare with their own measurement, count steps or bytes, or use processor time. The
benchmarks measure the rest.
"""
