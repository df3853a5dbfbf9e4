"""The AI registry: one model for versioned resources, and the kinds on top of it (docs/reference/ai.md)."""
