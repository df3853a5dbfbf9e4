"""Replication of service registrations to all nodes, without a leader. ``Machine.step(event, now)`` returns effects.

Each publication has one owner, the only node that changes it. The other nodes keep copies and regularly compare them
with the owner's records. The machine has no tasks, sockets, files, clocks or randomness of its own: the modules
``*driver.py`` run it on trio. The Rust core stores the records.
"""
