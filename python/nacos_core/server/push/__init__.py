"""Schedule and retries of pushes. Pure: no trio, no IO, no clock; ``drivers.push`` sends them."""
