"""``nacos-core ai``: MCP servers, agent cards, prompts, skills and agent specs."""
