"""Raft as a pure state machine: ``Machine.step(event, now)`` returns effects.

It has no tasks, sockets, files, clocks or randomness of its own.

Names follow the paper: D. Ongaro and J. Ousterhout, "In Search of an Understandable Consensus Algorithm".
"""
