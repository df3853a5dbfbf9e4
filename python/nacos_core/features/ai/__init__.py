"""Registry of MCP servers: how they are stored, queried and changed (docs/mcp.md). Pure: no trio, no IO."""
