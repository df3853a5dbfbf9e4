"""One folder for each thing that users know by name. Its ``feature.py`` declares what it adds to a node."""
