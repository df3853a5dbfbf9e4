"""Implementations in plain Python, only for comparison with the core."""
