"""Where named values meet configurations: their endpoints, and the checks of templates (docs/reference/values.md)."""
