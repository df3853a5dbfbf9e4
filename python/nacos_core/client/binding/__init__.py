"""The classes of typed settings, which ``formats/binding/`` fills."""
