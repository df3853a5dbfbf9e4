"""Service discovery over DNS: maps names to services and builds responses. No sockets and no trio."""
