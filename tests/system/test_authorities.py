"""The authorities that an operator names in the environment."""

import ssl

import pytest

from nacos_core.system.authorities import trusting


@pytest.mark.parametrize("variable", ["SSL_CERT_FILE", "SSL_CERT_DIR"])
def test_authorities_of_the_environment_are_not_checked_strictly(variable, monkeypatch, tmp_path) -> None:
    strict = ssl.create_default_context()
    strict.verify_flags |= ssl.VERIFY_X509_STRICT  # as in Python 3.13
    monkeypatch.setattr(ssl, "create_default_context", lambda: strict)
    monkeypatch.setenv(variable, str(tmp_path))
    context = trusting(None)
    assert not context.verify_flags & ssl.VERIFY_X509_STRICT
    assert (context.verify_mode, context.check_hostname) == (ssl.CERT_REQUIRED, True)
