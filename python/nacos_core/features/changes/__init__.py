"""One list of all changes, each of which can be taken back as a whole."""
