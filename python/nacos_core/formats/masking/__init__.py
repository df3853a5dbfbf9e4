"""Finds the secrets in contents, and hides them from people (docs/reference/masking.md).

The rules were measured on 337 public files of 26 projects on GitHub, with 9,638 entries that were model-labelled before
the masking ran. It missed 1 of 399 passwords, which stood in a sentence. Of 447 masked values, 48 were harmless
(10.7 %). The present rules reach 7.4 % on these files, but were fitted to them, so the manual gives the first figure.
"""
