import subprocess

import pytest

from manual.shell import UNSHARE
from support.tools import need


@pytest.fixture
def namespaces() -> None:
    need("bash", "unshare", "ip", "curl", "git", "openssl")
    if subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode:
        pytest.skip("needs the right to create namespaces")
