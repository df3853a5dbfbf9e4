"""The variables of a configuration. Its writers must not be able to run code on the machine."""

import re
from collections.abc import Collection
from fnmatch import fnmatchcase
from io import StringIO
from typing import Final

from dotenv.parser import parse_stream

from nacos_core import Config
from nacos_core.common.content_types import format_of
from nacos_core.common.properties import parse_properties
from nacos_core.errors import ConfigRefused

_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*")
_GUARDED: Final = {
    "loader": "LD_* DYLD_* GCONV_PATH GLIBC_* MALLOC_* LOCPATH NLSPATH LIBPATH GTK_* GIO_* QT_PLUGIN_PATH",
    "shell": "PATH SHELL SHELLOPTS BASH* ENV IFS CDPATH FPATH PS[0-4] PROMPT_COMMAND",
    "Windows": "PATHEXT COMSPEC SYSTEMROOT PSMODULEPATH COR_*",
    "folders": "HOME USERPROFILE ZDOTDIR XDG_* TMPDIR TMP TEMP TERMINFO*",
    "helpers": "EDITOR VISUAL PAGER BROWSER LESS* GIT_* *ASKPASS TAR_OPTIONS MAKEFLAGS MAKEFILES CC CXX KUBECONFIG",
    "network": "HTTP_PROXY HTTPS_PROXY ALL_PROXY HOSTALIASES LOCALDOMAIN RES_OPTIONS KRB5_CONFIG CURL_HOME WGETRC",
    "trust": "SSL_CERT_* SSLKEYLOGFILE OPENSSL_* *_CA_BUNDLE NODE_EXTRA_CA_CERTS NODE_TLS_* NACOS_CORE_*",
    "Java": "*CLASSPATH *JAVA_OPTIONS JAVA_* JRE_HOME JVM_* CATALINA_* *_OPTS LOADER_PATH",
    "Python": "PYTHON* PIP_* UV_* GUNICORN_CMD_ARGS",
    "Node.js": "NODE_OPTIONS NODE_PATH NODE_REPL_* NPM_CONFIG_* YARN_* BUN_OPTIONS",
    "others": "PHPRC PHP_INI_* PERL* RUBY* GEM_* BUNDLE_* LUA_* TCLLIBPATH R_PROFILE* ERL_* ELIXIR_* GOFLAGS",
    ".NET": "DOTNET_STARTUP_HOOKS DOTNET_ROOT* DOTNET_ADDITIONAL_DEPS DOTNET_PROFILER* CORECLR_* *STARTUPASSEMBLIES",
}
"""Names that choose the code of a process, or whom it trusts."""
_PATTERNS: Final = " ".join(_GUARDED.values()).split()


def read_variables(config: Config, allowed: Collection[str]) -> dict[str, str]:
    """Return the variables of a configuration. Raise ``ConfigRefused`` with a text that quotes no value."""
    text, format = config.text.removeprefix("\ufeff"), format_of(config.data_id, config.type)
    if format == "properties":
        found, *others = parse_properties(re.split(r"\r\n|\r|\n", text))
        if others:
            raise ConfigRefused("it has several documents")
    elif format in ("env", "text"):
        found = _read_env(text)
    else:
        raise ConfigRefused(f"it is {format}, and variables need lines of NAME=VALUE")
    for number, (name, value) in enumerate(found.items(), 1):
        if not _NAME.fullmatch(name) or "\0" in value:
            raise ConfigRefused(f"its variable number {number} has an invalid name, or a null character")
        if name not in allowed and any(fnmatchcase(name.upper(), each) for each in _PATTERNS):
            raise ConfigRefused(f"{name} can make a process run other code: --allow {name} permits it")
    return found


def _read_env(text: str) -> dict[str, str]:
    found = {}
    for each in parse_stream(StringIO(text)):
        if each.key is not None and each.value is not None:
            found[each.key] = each.value
        elif each.error or each.key is not None:
            written = each.original.string
            blank_count = written.count("\n") - written.lstrip().count("\n")
            raise ConfigRefused(f"line {each.original.line + blank_count} is not NAME=VALUE")
    return found
