"""Parts that several command groups use: parsing, the connection, the login, input and output."""
