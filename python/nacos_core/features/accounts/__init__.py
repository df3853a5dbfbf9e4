"""Authentication and authorization: passwords, tokens and the identity of requests. No trio and no IO."""
