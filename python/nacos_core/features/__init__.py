"""One folder for each thing that users know by name. Its ``feature.py`` declares its parts to the node."""
