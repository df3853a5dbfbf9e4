# Two commands are all that a fresh machine needs: `make serve` and `make test`.
# They need CPython 3.11 or newer, Rust (version in Cargo.toml), a C compiler and a network. All other files are
# installed into .venv and target/.

SHELL := /bin/sh
.NOTPARALLEL:
.DEFAULT_GOAL := build
.PHONY: build test-build optimized serve verify fix bench compare threads cluster-bench scale load notices api clean
.PHONY: generator tls-bench encryption-bench restart-bench site-bench sites-bench client-bench

# The first suitable interpreter on PATH: new enough, with TLS for downloads and with venv.
PYTHON ?= $(shell IFS=:; for folder in $$PATH; do \
	for name in python3 python3.14 python3.13 python3.12 python3.11; do \
	"$$folder/$$name" -c 'import sys, ssl, venv, ensurepip; \
	sys.exit(sys.version_info < (3, 11) or sys.implementation.name != "cpython")' 2>/dev/null \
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

SOURCES := Cargo.toml Cargo.lock pyproject.toml $(shell find rust/core rust/python -name '*.rs' -o -name Cargo.toml)

# .venv contains one compiled extension: the optimized one of `make build`, or the one of the tests. Its stamp file names
# the profile, and is newer than all sources while the extension is up to date.

# Installs the package with the profile $(1), and builds the web console meanwhile. While pip prepares a new .venv, a free
# processor compiles the largest libraries that do not depend on Python. If that fails, the main build reports the reason.
install = test -e .venv/.maturin \
	|| nice -n 10 cargo build --profile $(1) --locked -p rustls -p serde -p serde_json -p thiserror >/dev/null 2>&1 & \
	$(OTHER_MAKE) --silent .venv/.maturin || exit; \
	nice -n 10 $(BIN)/python build_backend/console.py >.venv/console.log 2>&1 & console=$$!; \
	$(OTHER_MAKE) --silent .venv/.$(1); status=$$?; \
	wait $$console || { cat .venv/console.log; echo "make: the node works, but without its web console" >&2; }; \
	exit $$status

## build: install the package into .venv, optimized like every other installation
build:
	@$(call install,release)

## test-build: the same with an extension that compiles quickly and checks assertions
test-build:
	@$(call install,quick)

optimized: build # its name in version 0.1

.venv/.created:
	@rust=$$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml); \
	for tool in cargo rustc; do \
		found=$$($$tool --version 2>/dev/null | cut -d ' ' -f 2); \
		test -n "$$found" && printf '%s\n' "$$rust" "$$found" | sort -V -C \
		|| { echo "make: Rust $$rust or newer is needed: install it with rustup ($$tool is $${found:-missing})" >&2; exit 1; }; \
	done
	@cc --version >/dev/null 2>&1 \
	|| { echo "make: a C compiler is needed: install gcc or clang (cc is missing)" >&2; exit 1; }
	@test -n "$(PYTHON)" \
	|| { echo "make: no CPython 3.11 or newer with ssl and venv is on PATH: install one" >&2; exit 1; }
	@$(PYTHON) -m venv --clear .venv
	@touch $@

.venv/.maturin: .venv/.created requirements-dev.txt
	@echo "Installing into .venv and compiling: the first time takes a few minutes"
	@$(BIN)/python -m pip install --quiet $$(grep ^maturin= requirements-dev.txt) \
	|| { echo "make: pip could not download packages: check the network and the proxy settings" >&2; exit 1; }
	@touch $@

.venv/.test-tools: .venv/.created requirements-dev.txt
	@echo "Installing the test tools: the first time takes half a minute"
	@$(BIN)/python -m pip install --quiet $$(grep ^pip= requirements-dev.txt) # reads the package index much faster
	@$(BIN)/python -m pip install --quiet --no-compile --requirement requirements-dev.txt
	@touch $@

# Compiles changed tests once, because each worker would compile all of them.
.venv/.tests: .venv/.test-tools $(shell find tests -name '.venv*' -prune -o -name node_modules -prune -o -name '*.py' -print)
	@$(BIN)/python -m pytest --collect-only --quiet $(PLAIN) >.venv/collect.log || { tail -n 50 .venv/collect.log; exit 1; }
	@touch $@

.venv/.quick: export CARGO_INCREMENTAL = $(if $(wildcard .venv/.quick),1,0)
.venv/.quick .venv/.release: .venv/.%: .venv/.maturin $(SOURCES)
	@rm -f $(filter-out $@,.venv/.quick .venv/.release)
	@touch $@.new # dated before the build, so that a source which changes meanwhile is compiled next time
	$(BIN)/maturin develop --profile $* --locked
	$(BIN)/python -m compileall -q python/nacos_core # like pip; halves the start time of a node
	@mv $@.new $@

## serve: build and start a node
serve: build
	$(BIN)/python -m nacos_core $(ARGS)

# Some tests wait for other processes, so there are more workers than processors. One worker runs all tests of a file,
# because they share servers. Folders with slow files come first.
PYTEST := $(BIN)/python -m pytest --numprocesses=4 --dist=loadfile --no-loadscope-reorder --durations=15
PLAIN := -m "not (slow or external or upgrade)" --ignore=tests/sdk --ignore=tests/console
# How much of each sweep over routes, seeds, platforms or repetitions runs: `part` or `whole`.
SWEEPS ?= part
check test: export NACOS_TEST_SWEEPS = $(SWEEPS)
FAST := tests/unit tests/property tests/raft
OTHER_MAKE := $(MAKE) --no-print-directory# a variable, because `make -n` runs lines that contain $(MAKE)

# Runs the Rust tests with the options $(1), and beside them the Python tests with the options $(2).
test_both = $(OTHER_MAKE) rust-tests ARGS="$(1)" >.venv/rust-tests.log 2>&1 & rust=$$!; \
	$(OTHER_MAKE) .venv/.tests && $(PYTEST) $(2); status=$$?; \
	wait $$rust && grep '^test result' .venv/rust-tests.log || { cat .venv/rust-tests.log; status=1; }; \
	exit $$status

.PHONY: check test test-external test-nacos test-kubernetes test-durability test-windows test-upgrade
.PHONY: test-windows-node test-windows-reactor windows-check
.PHONY: test-ci test-all chaos model previous-version macos-check rust-tests races fuzz python-tests

## check: linters, type checks and tests without servers
check: verify
	$(PYTEST) $(PLAIN) $(FAST)

## test: the Rust tests, and the Python tests that need no other program; SWEEPS=whole runs all of each sweep
TESTS ?= $(PLAIN)
test: test-build
	@$(call test_both,,$(TESTS))

## test-ci: `test` with whole sweeps, `test-external` and `test-upgrade` in one run, which keeps all workers busy
test-ci: previous-version
	$(OTHER_MAKE) test SWEEPS=whole TESTS='-m "not slow"'

## test-external: the tests with Java, Go, Node.js, a browser, other servers or root; `.ci/run` installs them
test-external: test-build .venv/.tests
	$(PYTEST) -m "external and not slow"

## test-nacos: the client, the commands and `migrate` against a throw-away Nacos, as in NACOS=127.0.0.1:8848
test-nacos: test-build .venv/.test-tools
	@test -n "$(NACOS)" || { echo "make: name a Nacos whose data may be lost, as in NACOS=127.0.0.1:8848" >&2; exit 1; }
	NACOS_TEST_SERVER=$(NACOS) $(BIN)/python -m pytest tests/nacos $(ARGS)

## test-kubernetes: the image and the chart on a real Kubernetes and Docker, which it starts in namespaces; needs root
test-kubernetes: test-build .venv/.test-tools
	$(BIN)/python -m pytest tests/kubernetes --verbose -raP $(ARGS)

## test-durability: power losses, damaged folders and a history for Porcupine, with real processes; needs root and Go
test-durability: test-build .venv/.test-tools
	NACOS_TEST_DURABILITY=long $(BIN)/python -m pytest tests/durability --numprocesses=2 --verbose -raP $(ARGS)

## test-windows: the client and the commands with CPython for Windows, against a node of this machine; needs wine, micromamba
test-windows:
	@for tool in wine micromamba; do command -v $$tool >/dev/null \
		|| { echo "make: test-windows needs $$tool on PATH: install it (docs/reference/windows.md)" >&2; exit 1; }; done
	@$(OTHER_MAKE) test-build .venv/.test-tools
	PYTHONPATH=tests $(BIN)/python -m windows.wine $(TARGET)/windows $(ARGS)

## test-windows-node: the wheel for Windows in Wine 10; needs micromamba, MinGW, Java, Maven (docs/reference/windows.md)
test-windows-node:
	@for tool in micromamba x86_64-w64-mingw32-gcc; do command -v $$tool >/dev/null \
		|| { echo "make: test-windows-node needs $$tool on PATH: install it (docs/reference/windows.md)" >&2; exit 1; }; done
	@$(OTHER_MAKE) test-build .venv/.test-tools
	PYTHONPATH=tests $(BIN)/python -m windows_node.run $(TARGET)/windows-node $(ARGS)

## test-windows-reactor: the tests of the wire with an extension that handles sockets as on Windows
test-windows-reactor: test-build .venv/.tests
	@rm .venv/.quick # the next target installs the usual extension again
	$(BIN)/maturin develop --profile quick --locked --features windows-reactor
	$(PYTEST) $(PLAIN) tests/wire tests/unit/server $(ARGS)

# The releases 0.1.0 to 0.4.0. Without optimization each compiles in two minutes.
RELEASE_0_1 := $(TARGET)/release-ec5e1eb
RELEASE_0_2 := $(TARGET)/release-1ed1eb3b
RELEASE_0_3 := $(TARGET)/release-48fd8a68
RELEASE_0_4 := $(TARGET)/release-52a97678
test-upgrade test-ci test-all python-tests: export NACOS_CORE_RELEASED ?= $(RELEASE_0_1)/bin/python
test-upgrade test-ci test-all python-tests: export NACOS_CORE_RELEASED_0_2 ?= $(RELEASE_0_2)/bin/python
test-upgrade test-ci test-all python-tests: export NACOS_CORE_RELEASED_0_3 ?= $(RELEASE_0_3)/bin/python
test-upgrade test-ci test-all python-tests: export NACOS_CORE_RELEASED_0_4 ?= $(RELEASE_0_4)/bin/python

previous-version: $(RELEASE_0_4)/installed $(RELEASE_0_3)/installed $(RELEASE_0_2)/installed $(RELEASE_0_1)/installed

$(RELEASE_0_1)/installed: BUILD_OPTIONS := --config-settings build-args='--features tls'
$(TARGET)/release-%/installed:
	$(PYTHON) -m venv --clear $(@D)
	git archive --prefix=source/ --output $(@D)/source.tar $*
	env -u CARGO_TARGET_DIR -u PYO3_PYTHON -u VIRTUAL_ENV \
		CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_LTO=off \
		nice $(@D)/bin/python -m pip install --quiet $(BUILD_OPTIONS) "nacos-core[schema] @ file://$(@D)/source.tar"
	@touch $@

## test-upgrade: upgrade clusters of the releases member by member, and go back; needs the git history
test-upgrade: test-build .venv/.tests previous-version
	$(PYTEST) -m "upgrade and not slow"

## test-all: linters and all tests; the slow ones cover old SDKs and releases, frameworks, packages, mutants, the whole API
test-all: verify test-ci
	@$(call test_both,--ignored mutants,-m slow)
	$(OTHER_MAKE) test-windows-reactor

## chaos: official clients use a cluster under random faults, as in ARGS="--minutes 30"; needs root, ip, tc, Java, Maven, Go
chaos: test-build .venv/.test-tools
	PYTHONPATH=tests:tests/sdk $(BIN)/python -m chaos $(ARGS)

## model: check the model of eras with Spin; needs spin
model: test-build .venv/.test-tools
	$(BIN)/python -m pytest tests/raft/test_era_model.py --verbose -raP

## macos-check: compile for macOS without linking; needs `rustup target add aarch64-apple-darwin`
macos-check: # `true` stands for the C compiler of that system, whose output only the linker would read
	CC_aarch64_apple_darwin=true AR_aarch64_apple_darwin=true PYO3_PYTHON=$(PYTHON) \
		cargo check --profile quick --locked --workspace --target aarch64-apple-darwin

## windows-check: the same for Windows; needs `rustup target add x86_64-pc-windows-msvc`
windows-check: # the setting replaces the build script of ring, which needs Microsoft's tools; its name has ring's version
	PYO3_NO_PYTHON=1 cargo check --profile quick --locked --package nacos-core-python --target x86_64-pc-windows-msvc \
		--config 'target.x86_64-pc-windows-msvc.ring_core_0_17_14_.rustc-link-lib=[]'

## verify: linters, type checks and the rules for sources and pages; changes nothing
verify: test-build .venv/.test-tools
	cargo fmt --all --check
	$(BIN)/ruff check --no-cache
	$(BIN)/ruff format --check
	$(BIN)/mypy
	for system in win32 darwin; do $(BIN)/mypy --platform $$system --cache-dir .mypy_cache/$$system --exclude /container/ || exit; done
	MYPYPATH=python $(BIN)/python -m mypy.stubtest nacos_core._core --allowlist tests/stubtest-allowlist.txt
	$(BIN)/python -m pytest --quiet tests/style
	cargo clippy --profile quick --locked --workspace --all-features --all-targets -- -D warnings
	$(BIN)/python build_backend/console.py --check

# Optimizing these tests takes longer than running them. The binding has no Rust tests, and `verify` checks the examples.
rust-tests: export PROPTEST_RNG_ALGORITHM := xs# the default generator is slow without optimization
rust-tests:
	$(RUST_TESTS_$(or $(NACOS_TEST_SWEEPS),whole)) $(ARGS)

CARGO_TEST := cargo test --profile quick --config profile.quick.package.nacos-core.opt-level=0 --locked --quiet
RUST_TESTS_whole := $(CARGO_TEST) --package nacos-core --package nacos-load --tests --
# Fewer random cases and crashes. The tests of memory use and of the load generator would need further builds.
RUST_TESTS_part := PROPTEST_CASES=24 $(CARGO_TEST) --package nacos-core --lib -- --skip log_crash_at_any_operation

## races: run the Rust tests with real threads under ThreadSanitizer; needs `rustup component add rust-src`
races:
	RUSTC_BOOTSTRAP=1 RUSTFLAGS=-Zsanitizer=thread cargo test -Zbuild-std --target $$(rustc --print host-tuple) \
		--target-dir target/races --locked --package nacos-core --lib -- threads_tests lock_waits log::tests::threads parallel snapshot_reader

FUZZ_TARGETS ?= http1 http2 hpack log snapshot
FUZZ_SECONDS ?= 600

## fuzz: fuzz the parsers, ten minutes each; needs `cargo install cargo-fuzz` and a C++ compiler
fuzz:
	for name in $(FUZZ_TARGETS); do mkdir -p target/fuzz/corpus/$$name \
		&& RUSTC_BOOTSTRAP=1 cargo fuzz run --fuzz-dir rust/fuzz --target-dir target/fuzz --sanitizer none $$name \
		target/fuzz/corpus/$$name rust/fuzz/seeds/$$name -- -max_total_time=$(FUZZ_SECONDS) || exit; done

python-tests: test-build .venv/.test-tools
	$(PYTEST)

## fix: run the formatters and apply automatic fixes of the linters
fix: test-build .venv/.test-tools
	cargo fmt --all
	$(BIN)/ruff check --fix
	$(BIN)/ruff format

## bench: compare the hot paths with plain Python; takes up to ten minutes
bench: build .venv/.test-tools
	$(BIN)/python -m pytest benches --benchmark-enable --benchmark-only

generator:
	cargo build --locked --release --package nacos-load

## compare: measure this server and r-nacos with the same loads
compare: build generator
	$(BIN)/python benches/compare.py $(ARGS)

## site-bench: play a site of up to 18,000 clients, also on r-nacos; writes docs/site.svg
site-bench: build generator
	$(BIN)/python benches/site.py $(ARGS)

## threads: compare this server with one and with several threads
threads: build generator
	$(BIN)/python benches/threads.py $(ARGS)

## encryption-bench: compare publications with and without --data-key-file
encryption-bench: build generator
	$(BIN)/python benches/encryption.py $(ARGS)

## tls-bench: compare encrypted connections with plain ones, r-nacos and nginx
tls-bench: build generator .venv/.test-tools
	$(BIN)/python benches/tls.py $(ARGS)

## restart-bench: measure the start, and a restart after a crash with 250,000 configurations
restart-bench: build
	$(BIN)/python benches/restart.py $(ARGS)

## client-bench: measure the Python client beside another version and nacos-sdk-python
client-bench: build
	$(BIN)/python benches/client.py $(ARGS)

## sites-bench: measure writes and the lag with a standby site behind a slow link; needs root and ip
sites-bench: build generator
	$(BIN)/python benches/two_sites.py $(ARGS)

## cluster-bench: measure leader failures, writes and recovery of a three-node cluster
cluster-bench: build generator
	$(BIN)/python benches/cluster.py $(ARGS)

## scale: list, search and export 100,000 configurations and 100,000 instances
scale: build
	$(BIN)/python benches/scale.py $(ARGS)

## load: run only the load generator, against any server with the Nacos protocol
load:
	cargo run --locked --release --package nacos-load -- $(ARGS)

.PHONY: release release-all rust-targets check-packages sdist wheel pure-wheel test-arm64 docs
STAGE := $(TARGET)/publish
RELEASE_TOOLS := $(STAGE)/tools/bin
# The oldest and the newest version of the classifiers in pyproject.toml.
PYTHONS ?= $(shell sed -n 's/.*Python :: \(3\.[0-9]*\)".*/\1/p' pyproject.toml | sed -n '1p;$$p')
# The systems of `make release-all`, as Rust names them.
TARGETS ?= x86_64-pc-windows-gnu x86_64-apple-darwin aarch64-apple-darwin \
	x86_64-unknown-linux-gnu aarch64-unknown-linux-gnu x86_64-unknown-linux-musl aarch64-unknown-linux-musl

$(STAGE)/tools/installed: build_backend/requirements-release.txt requirements-dev.txt
	$(PYTHON) -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --requirement $< $$(grep -E '^(maturin|hatchling)=' requirements-dev.txt)
	@touch $@

# From the last commit, so that no other file of the checkout gets into a package. The wheels are built from the unpacked
# result. `tar -m` gives its files new dates: Cargo would take old ones as compiled.
sdist: $(STAGE)/tools/installed
	@git diff --quiet HEAD || echo "make: the packages will not contain the changes that are not committed" >&2
	rm -rf dist $(STAGE)/source
	git archive --prefix=source/ --output $(STAGE)/source.tar HEAD
	tar -xf $(STAGE)/source.tar -C $(STAGE)
	$(RELEASE_TOOLS)/python -m build --sdist --outdir dist $(STAGE)/source
	rm -rf $(STAGE)/source && mkdir $(STAGE)/source
	tar -xzmf dist/*.tar.gz --strip-components=1 -C $(STAGE)/source

## pure-wheel: build the sdist and the wheel for any platform, which has no Rust core, into dist/
pure-wheel: sdist
	rm -f $(STAGE)/source/PKG-INFO # with it, hatchling would skip build_backend/pure_wheel.py
	cd $(STAGE)/source && $(RELEASE_TOOLS)/python -m hatchling build --target wheel --directory $(CURDIR)/dist

# Zig links for Linux and macOS without their SDKs. glibc 2.17 is the oldest that Rust supports.
wheel-%-linux-gnu: LINKING := --zig --compatibility manylinux2014
wheel-%-linux-musl: LINKING := --zig --compatibility musllinux_1_2
wheel-%-darwin: LINKING := --zig
# MinGW links for Windows. With Zig, maturin would export `PyInit_nacos_core._core`, which does not exist.
wheel-%-windows-gnu: COMPILER := x86_64-w64-mingw32-gcc
wheel-%: sdist
	@command -v $(or $(COMPILER),cc) >/dev/null \
		|| { echo "make: $@ needs $(or $(COMPILER),cc) on PATH: install it (docs/development/releasing.md)" >&2; exit 1; }
	cd $(STAGE)/source && env -u VIRTUAL_ENV -u PYO3_PYTHON PATH="$(RELEASE_TOOLS):$$PATH" CARGO_TARGET_DIR=$(STAGE)/cargo \
		maturin build --profile published --locked --target $* $(LINKING) --out $(CURDIR)/dist

wheel: sdist
	@$(OTHER_MAKE) --assume-old=sdist wheel-$$(rustc --print host-tuple)

check-packages: $(STAGE)/tools/installed
	$(RELEASE_TOOLS)/twine check --strict dist/*
	$(RELEASE_TOOLS)/python build_backend/check_link.py dist/*-abi3-*.whl
	$(RELEASE_TOOLS)/python build_backend/check_wheel.py dist --python $(PYTHONS) $(ARGS)

## release: build the sdist and both wheels of the last commit into dist/, and check them; publishes nothing
release: pure-wheel wheel check-packages

## release-all: the same with the wheels for all systems, or for those of TARGETS; needs MinGW and `make rust-targets`
release-all: pure-wheel $(addprefix wheel-,$(TARGETS)) check-packages

## rust-targets: install Rust's libraries for the systems of `release-all`; needs rustup
rust-targets:
	rustup target add $(TARGETS)

## test-arm64: the arm64 wheel in dist/ under qemu, also in a cluster with this checkout; needs qemu-aarch64, micromamba
ARM64_WHEEL = $(wildcard dist/*manylinux*_aarch64.whl)
test-arm64:
	@for tool in qemu-aarch64 micromamba; do command -v $$tool >/dev/null \
		|| { echo "make: test-arm64 needs $$tool on PATH: install it (docs/development/releasing.md)" >&2; exit 1; }; done
	@test -n "$(ARM64_WHEEL)" \
		|| { echo "make: dist/ has no wheel for arm64: run make wheel-aarch64-unknown-linux-gnu" >&2; exit 1; }
	@$(OTHER_MAKE) test-build .venv/.test-tools
	PYTHONPATH=tests $(BIN)/python -m arm64.qemu $(TARGET)/arm64 $(ARM64_WHEEL) $(ARGS)

## docs: build the manual as a site with search into target/manual/site; fails for a broken link
docs: .venv/.test-tools
	$(BIN)/python docs/scripts/manual.py target/manual

## api: write the generated pages of docs/reference; needed after a change of the code that they show
api: test-build
	$(BIN)/python docs/scripts/api.py
	$(BIN)/python docs/scripts/tables.py

## screenshot: take the picture of the web console for the README; needs Chromium
screenshot: test-build .venv/.test-tools
	$(BIN)/python docs/scripts/screenshot.py

## notices: update the licence notices of the linked Rust crates; needed after a change of Cargo.lock
notices:
	python3 rust/notices.py > THIRD-PARTY-LICENSES.new && mv THIRD-PARTY-LICENSES.new THIRD-PARTY-LICENSES.txt

clean:
	rm -rf .venv target dist .benchmarks .hypothesis .mypy_cache .pytest_cache .ruff_cache python/nacos_core/_core*.so
