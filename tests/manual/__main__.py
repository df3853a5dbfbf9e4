"""Print what the commands of a page really print. Lines with `!!!` mark where the page differs."""

import argparse
import sys
import tempfile
from functools import partial
from pathlib import Path

from manual.pages import PageError
from manual.runs import run_page

parser = argparse.ArgumentParser(prog="python -m manual", description=__doc__)
parser.add_argument("page", type=Path)
parser.add_argument("--patience", type=float, default=15, help="seconds to wait for a condition (default: 15)")
arguments = parser.parse_args()
with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
    try:
        run_page(arguments.page.read_text("utf-8"), Path(folder), partial(print, flush=True), arguments.patience)
    except PageError as error:
        sys.exit(str(error))
