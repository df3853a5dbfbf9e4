"""Options of the commands that write a new data folder from a backup or from another folder."""

import argparse
import os
from pathlib import Path


def add(parser: argparse.ArgumentParser) -> None:
    """Add ``--data-key-file`` and ``--decrypt``."""
    parser.add_argument(
        "--data-key-file",
        metavar="FILE",
        type=Path,
        default=os.environ.get("NACOS_CORE_DATA_KEY_FILE") or None,
        help="keys of encrypted data; the first one encrypts the new folder (default: NACOS_CORE_DATA_KEY_FILE)",
    )
    parser.add_argument("--decrypt", action="store_true", help="write the new folder in plain text")
