"""The share of the memory that stored data may take."""
