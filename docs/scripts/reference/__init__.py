"""The longer generators of ``tables.py``. Each yields the lines of one page of the reference."""
