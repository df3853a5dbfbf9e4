"""The AI registry: names, archives, and the files of skills and MCP servers."""
