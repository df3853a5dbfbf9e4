"""The oldest versions that pyproject.toml allows pass the tests of the code that uses them."""

import re
import subprocess
import sys
import sysconfig
import tomllib
import venv
from pathlib import Path

import pytest

from support.node_process import clean_environment
from support.paths import ROOT

TESTS = {
    "anyio": "test_client.py test_config_folders.py test_commands_in_a_terminal.py",
    "authlib": "test_oidc.py",
    "bcrypt": "test_auth.py",
    "cryptography": "test_certificates.py",
    "django": "test_database_logins.py",
    "dnspython": "test_dns_answers.py",
    "wcmatch": "test_ai_files.py",
    "h2": "test_grpc_engine.py test_client_bursts.py",
    "httpx": "test_secure_calls.py",
    "httpx2": "test_http_connections.py test_outbound.py",
    "hyperframe": "test_grpc_engine.py",
    "jsonschema-rs": "test_schemas.py",
    "msgspec": "test_released_data.py",
    "opentelemetry-exporter-otlp-proto-http": "test_traces.py",
    "opentelemetry-sdk": "test_traces.py",
    "psycopg": "test_migrate_dumps.py",
    "pydantic-settings": "test_live_settings.py test_settings_limits.py",
    "pymysql": "test_health_mysql.py",
    "pytest": "test_testing_pytest.py",
    "click": "test_command_help.py",
    "rich": "test_output_for_people.py",
    "jinja2": "test_sync.py",
    "python-dotenv": "test_run.py test_env_settings.py",
    "pyyaml": "test_settings_files.py",
    "aiohttp": "test_service_calls.py",
    "grpcio": "test_grpc_calls.py",
    "requests": "test_service_calls.py",
    "sqlalchemy": "test_database_logins.py",
    "tomli": "test_schemas.py",
    "trio": "test_descriptors.py",
    "webencodings": "test_text_files.py",
}
"""The names of the files that test the use of each dependency."""
UNTESTED = {"python-ldap"}  # it has no wheels


def find_oldest() -> dict[str, str]:
    """Return a requirement for the lowest bound of each dependency, by its name."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    declared = [
        *project["dependencies"],
        *(each for some in project["optional-dependencies"].values() for each in some),
    ]
    bounds = filter(None, (re.match(r"([\w-]+)(\[\w+\])?>=([\d.]+)", each) for each in declared))
    newest_first = sorted(bounds, key=lambda each: [*map(int, each[3].split("."))], reverse=True)
    return {each[1]: each[0].replace(">=", "==") for each in newest_first if each[1] not in UNTESTED}


def find_tests() -> dict[str, list[Path]]:
    folders = (
        "client",
        "compatibility",
        "features",
        "integrations",
        "migration",
        "server",
        "system",
        "testing",
        "cli",
    )
    files = [each for folder in folders for each in (ROOT / "tests" / folder).rglob("test_*.py")]
    return {name: [each for each in files if each.name == name] for name in " ".join(TESTS.values()).split()}


def test_each_dependency_has_a_bound_and_tests() -> None:
    assert find_oldest().keys() == TESTS.keys()
    assert [name for name, files in find_tests().items() if not files] == []


@pytest.mark.slow
@pytest.mark.timeout(3600)
def test_oldest_dependencies_pass(tmp_path: Path) -> None:
    venv.create(tmp_path)
    python = tmp_path / "bin" / "python"
    online = {name: value for name, value in clean_environment().items() if name != "PYTHONPATH"}  # the network guard
    pip = [sys.executable, "-m", "pip", "--python", python, "install", "--quiet"]
    subprocess.run([*pip, *find_oldest().values()], env=online, check=True)
    # This package and the tools of the tests come from the present environment, behind the old versions.
    (packages,) = tmp_path.glob("lib/*/site-packages")
    (packages / "present.pth").write_text(f"import site; site.addsitedir({sysconfig.get_path('purelib')!r})\n")
    command = Path(sys.executable).with_name("nacos-core").read_text().partition("\n")[2]
    python.with_name("nacos-core").write_text(f"#!{python}\n{command}")
    python.with_name("nacos-core").chmod(0o700)
    files = [file for some in find_tests().values() for file in some]
    options = ("-q", "-m", "not (slow or external)", "-W", "ignore::DeprecationWarning")
    # Before 4.16, anyio leaves a socket to the garbage collector if its task is cancelled while it connects. The same
    # tests fail for a leak of this package in their usual run, with the newest anyio.
    options += ("-W", "ignore::ResourceWarning")
    subprocess.run([python, "-m", "pytest", *options, *files], cwd=ROOT, check=True)
