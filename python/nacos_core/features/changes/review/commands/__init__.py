"""Commands of the log for protections and requests. Their handlers have checked the rights of the users."""
