"""One table of mistakes and one of ordinary writes, through every interface (docs/reference/objections.md)."""
