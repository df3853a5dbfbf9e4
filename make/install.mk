# The installation into .venv

.PHONY: extension test-build

# The first suitable interpreter on PATH: new enough, with TLS for downloads and with venv.
PYTHON ?= $(shell IFS=:; for folder in $$PATH; do \
	for name in python3 python3.15 python3.14; do \
	"$$folder/$$name" -c 'import sys, ssl, venv, ensurepip; \
	sys.exit(sys.version_info < (3, 14) or sys.implementation.name != "cpython")' 2>/dev/null \
	&& echo "$$folder/$$name" && exit; done; done)
# Arguments for `make serve` and `make load`, as in: make serve ARGS="--port 0"
ARGS ?=

BIN := .venv/bin
TARGET := $(abspath $(or $(CARGO_TARGET_DIR),target))
export VIRTUAL_ENV := $(CURDIR)/.venv
export PYO3_PYTHON := $(CURDIR)/$(BIN)/python
# Empty, so that tests and their client programs are compiled only once, even if the environment disables bytecode.
export PYTHONDONTWRITEBYTECODE :=
export MATURIN_NO_MISSING_BUILD_BACKEND_WARNING := 1# the build backend calls maturin

SOURCES := Cargo.toml Cargo.lock pyproject.toml $(shell find rust/core rust/load rust/python -name '*.rs' -o -name Cargo.toml)

# The profile of the extension for tests and checks. `quick` compiles a change faster, and checks the core's assertions.
PROFILE := release

# .venv contains one compiled extension. Its stamp file names the profile, and is newer than all sources while the
# extension is up to date.

# Installs the package with the profile $(1), and builds the web console meanwhile. While pip prepares a new .venv, a free
# processor compiles the largest libraries that do not depend on Python. If that fails, the main build reports the reason.
install = test -e .venv/.maturin \
	|| nice -n 10 cargo build --profile $(1) --locked -p rustls -p serde -p serde_json -p thiserror >/dev/null 2>&1 & \
	$(OTHER_MAKE) --silent .venv/.maturin || exit; \
	nice -n 10 $(BIN)/python build_backend/console.py >.venv/console.log 2>&1 & console=$$!; \
	$(OTHER_MAKE) --silent .venv/.$(1); status=$$?; \
	wait $$console || { cat .venv/console.log; echo "make: the node works, but without its web console" >&2; }; \
	exit $$status

extension:
	@$(call install,$(PROFILE))

## test-build: `build` with an extension that compiles quickly and checks assertions
test-build:
	@$(call install,quick)

.venv/.created: .python-version
	@rust=$$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml); \
	for tool in cargo rustc; do \
		found=$$($$tool --version 2>/dev/null | cut -d ' ' -f 2); \
		test -n "$$found" && printf '%s\n' "$$rust" "$$found" | sort -V -C \
		|| { echo "make: Rust $$rust or newer is needed: install it with rustup ($$tool is $${found:-missing})" >&2; exit 1; }; \
	done
	@cc --version >/dev/null 2>&1 \
	|| { echo "make: a C compiler is needed: install gcc or clang (cc is missing)" >&2; exit 1; }
	@test -n "$(PYTHON)" \
	|| { echo "make: no CPython 3.14 or newer with ssl and venv is on PATH: install one" >&2; exit 1; }
	@$(PYTHON) -m venv --clear .venv
	@touch $@

.venv/.maturin: .venv/.created requirements-dev.txt
	@echo "Installing into .venv and compiling: the first time takes a few minutes"
	@$(BIN)/python -m pip install --quiet $$(grep ^maturin= requirements-dev.txt) \
	|| { echo "make: pip could not download packages: check the network and the proxy settings" >&2; exit 1; }
	@touch $@

.venv/.plain-tools: .venv/.created requirements-dev.txt
	@echo "Installing the test tools: the first time takes half a minute"
	@$(BIN)/python -m pip install --quiet $$(grep ^pip= requirements-dev.txt) # reads the package index much faster
	@sed '/^$$/q' requirements-dev.txt >$@.txt
	@$(BIN)/python -m pip install --quiet --no-compile --requirement $@.txt
	@touch $@

.venv/.test-tools: .venv/.plain-tools
	@$(BIN)/python -m pip install --quiet --no-compile --requirement requirements-dev.txt
	@touch $@

# Compiles changed tests once, because each worker would compile all of them.
.venv/.tests: .venv/.plain-tools $(shell find tests -name '.venv*' -prune -o -name node_modules -prune -o -name '*.py' -print)
	@$(BIN)/python -m pytest --collect-only --quiet $(PLAIN) >.venv/collect.log || { tail -n 50 .venv/collect.log; exit 1; }
	@touch $@

.venv/.quick: export CARGO_INCREMENTAL = $(if $(wildcard .venv/.quick),1,0)
.venv/.quick .venv/.release: .venv/.%: .venv/.maturin $(SOURCES)
	@rm -f $(filter-out $@,.venv/.quick .venv/.release)
	@touch $@.new # dated before the build, so that a source which changes meanwhile is compiled next time
	$(BIN)/maturin develop --profile $* --locked
	$(BIN)/python -m compileall -q python/nacos_core # like pip; halves the start time of a node
	@mv $@.new $@
