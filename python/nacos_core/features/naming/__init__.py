"""Service discovery: the commands, endpoints and tasks around the instances, which the core's ``registry`` stores.

``api``, ``tasks`` and ``feature`` run on trio. The other modules are pure: no trio, no I/O, no clock.
"""
