"""Configurations: the commands, endpoints and tasks around the contents, which the core's ``configs`` stores.

``api``, ``tasks`` and ``feature`` run on trio. The other modules are pure: no trio, no I/O, no clock.
"""
