"""The variables of a configuration. Its writers must not be able to run code on the machine."""

import os
import re
from collections.abc import Collection, Sequence
from fnmatch import fnmatchcase
from typing import Final

from nacos_core import Client, Config
from nacos_core.cli.agents.options import inherit_variables
from nacos_core.cli.agents.sources import require_plain
from nacos_core.cli.shared.printer import Printer
from nacos_core.errors import ConfigRefused
from nacos_core.formats.content_types import format_of
from nacos_core.formats.env_files import read_assignments
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.properties import parse_properties

_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*")
_GUARDED: Final = {
    "loader": "LD_* DYLD_* GCONV_PATH GLIBC_* MALLOC_* LOCPATH NLSPATH LIBPATH GTK_* GIO_* QT_PLUGIN_PATH",
    "shell": "PATH SHELL SHELLOPTS BASH_* BASHOPTS ENV IFS CDPATH FPATH PS[0-4] PROMPT_COMMAND",
    "Windows": "PATHEXT COMSPEC SYSTEMROOT PSMODULEPATH COR_*",
    "folders": "HOME USERPROFILE ZDOTDIR XDG_* TMPDIR TMP TEMP TERMINFO*",
    "helpers": "EDITOR VISUAL PAGER BROWSER GIT_* *ASKPASS TAR_OPTIONS MAKEFLAGS MAKEFILES CC CXX KUBECONFIG",
    "less": "LESS LESS_* LESSOPEN LESSCLOSE LESSEDIT LESSECHO LESSKEY* LESSGLOBALTAGS LESSHIST* LESSSECURE*",
    "network": "HTTP_PROXY HTTPS_PROXY ALL_PROXY HOSTALIASES LOCALDOMAIN RES_OPTIONS KRB5_CONFIG CURL_HOME WGETRC",
    "trust": "SSL_CERT_* SSLKEYLOGFILE OPENSSL_* *_CA_BUNDLE NODE_EXTRA_CA_CERTS NODE_TLS_* NACOS_CORE_*",
    "Java": "*CLASSPATH *JAVA_OPTIONS JAVA_* JRE_HOME JVM_* CATALINA_* *_OPTS LOADER_PATH",
    "Python": "PYTHON* PIP_* UV_* GUNICORN_CMD_ARGS",
    "Node.js": "NODE_OPTIONS NODE_PATH NODE_REPL_* NPM_CONFIG_* YARN_* BUN_OPTIONS",
    "others": "PHPRC PHP_INI_* LUA_* TCLLIBPATH R_PROFILE* ERL_* ELIXIR_* GOFLAGS",
    "Perl": "PERL PERL5* PERL_* PERLLIB PERLIO* PERLDB* PERLDOC*",
    "Ruby": "RUBY* GEM_* BUNDLE_*",
    ".NET": "DOTNET_STARTUP_HOOKS DOTNET_ROOT* DOTNET_ADDITIONAL_DEPS DOTNET_PROFILER* CORECLR_* *STARTUPASSEMBLIES",
}
"""Names that choose the code of a process, or whom it trusts."""
_PATTERNS: Final = " ".join(_GUARDED.values()).split()
_PLAIN_SETTINGS: Final = re.compile(
    r"ENV|PYTHON(UNBUFFERED|DONTWRITEBYTECODE|FAULTHANDLER|HASHSEED|IOENCODING|UTF8|_ENV)"
    r"|(PYTHON|JAVA|RUBY|PERL)_VERSION"
    r"|GIT_(BRANCH|COMMIT|COMMIT_SHA|HASH|REVISION|SHA|TAG)|BUNDLE_ID|MALLOC_ARENA_MAX|UV_THREADPOOL_SIZE"
    r"|RUBY_(GC|YJIT)_.*"
)
"""Guarded names that are harmless with a plain word. A shell expands ``ENV``, and runs the file of that name."""
_WORD: Final = re.compile(r"[\w.:+-]*")


async def load_variables(
    out: Printer, client: Client, data_ids: Sequence[str], group: str, allowed: Collection[str]
) -> dict[str, str]:
    """Return all variables of the process. It gets no later version, so it must not count as a listener."""
    found: dict[str, str] = {}
    refusals = []
    for data_id in data_ids:
        config = require_plain(client, await client.config.get(data_id, group=group), data_id, group)
        if config.is_stale:
            out.note(f"no server answers: starting with the cached {data_id}")
        try:
            found |= read_variables(config, allowed)
        except ConfigRefused as error:
            await client.config.report(config, rejection=str(error))
            refusals.append(f"cannot use {data_id}: {error}")
    if refusals:
        raise ConfigRefused("; ".join(refusals))
    if names := [name for name, text in found.items() if "${" in text]:
        out.note(f"the process gets ${{...}} as it is written in {', '.join(names)}")
    return inherit_variables() | found


def read_variables(config: Config, allowed: Collection[str]) -> dict[str, str]:
    """Return the variables of a configuration. Raise ``ConfigRefused`` with a text that quotes no value."""
    text, format = config.text.removeprefix("\ufeff"), format_of(config.data_id, config.type)
    if format == "properties":
        found, *others = parse_properties(text)
        if others:
            raise ConfigRefused("it has several documents")
    elif format in ("env", "text"):
        found = _read_env(text)
    else:
        raise ConfigRefused(f"it is {format}, and variables need lines of NAME=VALUE")
    for number, (name, value) in enumerate(found.items(), 1):
        if not _NAME.fullmatch(name) or "\0" in value:
            raise ConfigRefused(f"its variable number {number} has an invalid name, or a null character")
    if refused := [name for name, value in found.items() if name not in allowed and _is_guarded(name.upper(), value)]:
        options = " ".join(f"--allow {name}" for name in refused)
        raise ConfigRefused(f"{', '.join(refused)} can make a process run other code: {options} permits it")
    return found


def _is_guarded(name: str, value: str) -> bool:
    if _PLAIN_SETTINGS.fullmatch(name) and _WORD.fullmatch(value) and not os.path.isfile(value):
        return False
    return any(fnmatchcase(name, each) for each in _PATTERNS)


def _read_env(text: str) -> dict[str, str]:
    try:
        return {name: value or "" for name, value in read_assignments(text, takes_bare_names=False)}
    except Malformed as error:
        raise ConfigRefused(str(error)) from None
