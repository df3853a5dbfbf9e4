"""The HTTP side of the client, from the bottom up.

``exchange`` is one connection, and ``connections`` keeps several. ``api`` is the one way of administration to send a
request: it adds the login, the choice among the servers, and the errors. ``configs`` and ``fallback`` build requests
for it.
"""
