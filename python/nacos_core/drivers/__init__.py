"""Trio tasks for the IO of the pure parts: timers, sockets, threads and processes."""
