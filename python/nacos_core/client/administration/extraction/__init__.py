"""Moves the secrets of configurations into values."""
