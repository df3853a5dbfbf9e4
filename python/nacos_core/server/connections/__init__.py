"""Sockets and streams of clients, with their limits and certificates."""
