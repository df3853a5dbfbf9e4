"""The HTTP side of the client, from the bottom up.

``exchange`` knows httpx2, and ``connections`` loads it at the first request.
``api`` is the one way of administration to send a request: it adds the login, the choice
among the servers, and the errors. ``members`` and ``confirmation`` help with that choice.
``configs`` and ``fallback`` build requests for it.
"""
