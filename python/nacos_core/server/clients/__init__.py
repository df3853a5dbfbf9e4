"""Facts about the connected clients, from this node or from all members."""
