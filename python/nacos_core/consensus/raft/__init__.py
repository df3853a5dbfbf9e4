"""Raft as a pure state machine: ``Machine.step(event, now)`` returns effects.

The machine has no tasks, sockets, files, clocks or randomness of its own. The modules ``*driver.py`` run it on trio.

Names follow the paper: D. Ongaro and J. Ousterhout, "In Search of an Understandable Consensus Algorithm".
"""
