"""The one store of changes. Other features note their part of a change here while a command is applied."""
