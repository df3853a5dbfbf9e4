"""Addresses of the form ``host:port``, in which an IPv6 address has brackets."""


def strip_brackets(host: str) -> str:
    """Return a host as sockets take it. Spring registers IPv6 addresses in brackets."""
    return host.removeprefix("[").removesuffix("]")


def add_brackets(host: str) -> str:
    """Return a host as it stands in a URL."""
    return f"[{strip_brackets(host)}]" if ":" in host else host


def join_address(host: str, port: int | str) -> str:
    """Return ``host:port``."""
    return f"{add_brackets(host)}:{port}"


def split_address(text: str) -> tuple[str, int] | None:
    """Return the host without brackets, and the port. None: one of them is missing, or the port is none."""
    host, _, port = text.rpartition(":")
    is_port = port.isascii() and port.isdigit() and len(port) < 6 and int(port) < 65536
    return (strip_brackets(host), int(port)) if strip_brackets(host) and is_port else None


def host_of(text: str) -> str:
    """Return the host of ``host:port``, or of a text without a port."""
    found = split_address(text)
    return found[0] if found else strip_brackets(text)
