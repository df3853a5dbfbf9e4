"""Places in the checkout, so that a test does not depend on the depth of its own folder."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TESTS = ROOT / "tests"
CERTIFICATE = TESTS / "support" / "localhost.pem"
