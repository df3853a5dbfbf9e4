"""Addresses of instances, as the commands read and print them."""

from nacos_core.errors import SettingsError


def parse_address(text: str) -> tuple[str, int]:
    """Split ``IP:PORT``. An IPv6 address may stand in brackets."""
    ip, _, port = text.rpartition(":")
    ip = ip.removeprefix("[").removesuffix("]")
    if not ip or not port.isdecimal() or not 0 <= int(port) <= 65535:
        raise SettingsError(f"{text!r} is not IP:PORT")
    return ip, int(port)


def format_address(ip: str, port: int) -> str:
    """Return ``IP:PORT``, with an IPv6 address in brackets."""
    return f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}"
