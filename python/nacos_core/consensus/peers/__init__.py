"""Connections between the nodes of a cluster: authentication, framing and message exchange.

``addresses``, ``secret``, ``frames``, ``handshake`` and ``protocol`` are rules without input or output.
Only ``network`` opens sockets. ``transport`` combines them.
"""
