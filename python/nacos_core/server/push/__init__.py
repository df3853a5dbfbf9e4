"""Schedule and retries of pushes. Pure: no trio, no IO, no clock; ``driver`` sends them."""
