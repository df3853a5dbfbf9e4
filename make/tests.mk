# Further tests and checks

.PHONY: test-main-cases main-clients test-whole test-external test-nacos test-kubernetes test-durability test-upgrade
.PHONY: test-all chaos coverage delivery last-version soak test-slow test-stateful model races fuzz python-tests
.PHONY: verify verify-python verify-rust verify-systems rust-tests rust-test-build

# Some tests wait for other processes, so there are more workers than processors. One worker runs all tests of a file,
# because they share servers.
PYTEST := $(BIN)/python -m pytest --numprocesses=4 --dist=loadfile --no-loadscope-reorder --durations=15
# `--ignore` has no effect on a folder that `testpaths` names.
without = $(foreach folder,$(1),--ignore-glob='tests/$(folder)/*')
PLAIN := -m "not (slow or external or upgrade)" $(call without,sdk console)
# How much of each sweep over routes, seeds, platforms or repetitions runs: `part` or `whole`.
SWEEPS ?= part
check test: export NACOS_TEST_SWEEPS = $(SWEEPS)
FAST := --ignore-glob='*/process' --ignore-glob='*/wire' $(call without,examples installed nacos simulation windows)
OTHER_MAKE := $(MAKE) --no-print-directory# a variable, because `make -n` runs lines that contain $(MAKE)

RELEASE_COMMIT := $(shell sed -n 's/^LAST_COMMIT = "\(.*\)"/\1/p' tests/released/__init__.py 2>/dev/null)
RELEASE := $(TARGET)/release-$(RELEASE_COMMIT)
test-main-cases test-whole test-upgrade test-slow python-tests: export NACOS_CORE_RELEASED ?= $(RELEASE)/bin/python

# Runs the Rust tests beside the simulations, which have no deadlines. The tests with real time follow. $(1) selects both.
test_in_turn = $(OTHER_MAKE) rust-tests ARGS= >.venv/rust-tests.log 2>&1 & rust=$$!; \
	$(OTHER_MAKE) .venv/.tests && $(PYTEST) $(1) tests/simulation --numprocesses=2; status=$$?; \
	wait $$rust && grep '^test result' .venv/rust-tests.log || { cat .venv/rust-tests.log; status=1; }; \
	$(PYTEST) $(1) $(call without,simulation) || status=1; \
	exit $$status

MAIN_CASES := $(addprefix tests/sdk/test_,java.py go.py python.py node.py) \
	$(addprefix tests/console/test_,configs.py publishing.py services.py accounts.py review.py) \
	$(addprefix tests/compatibility/process/test_,released_data.py rolling_upgrade.py finish_upgrade.py older_members.py)

## test-main-cases: the main cases with official clients, a browser and the last release, and the data of all releases
test-main-cases: extension .venv/.test-tools last-version main-clients
	$(PYTEST) -m "not slow" $(MAIN_CASES) --numprocesses=3

main-clients: .venv/.test-tools
	PYTHONPATH=tests:tests/sdk $(BIN)/python -c 'import test_go, test_java, test_node, test_python; \
		test_java.V3.build(); test_go.build(); test_node.build(); test_python.TestPython3.kind.build()'

## test-whole: `test` with the core's assertions, whole sweeps, mutants, `test-external` and `test-upgrade`
test-whole: last-version .venv/.test-tools
	$(OTHER_MAKE) test PROFILE=quick SWEEPS=whole TESTS='-m "not slow"'

## coverage: the Python tests of `test`, or those of TESTS=FOLDER, and the lines and branches that they reach
coverage: export NACOS_TEST_SWEEPS = $(SWEEPS)
coverage: export COVERAGE_FILE := $(TARGET)/coverage/data
coverage: extension .venv/.test-tools .venv/.tests
	rm -rf $(TARGET)/coverage && mkdir -p $(TARGET)/coverage
	$(subst -m pytest,-m coverage run -m pytest,$(PYTEST)) $(TESTS); status=$$?; \
	$(BIN)/coverage combine --quiet && $(BIN)/coverage html --quiet --directory $(TARGET)/coverage/html \
	&& $(BIN)/coverage report && exit $$status

## test-external: the tests with Java, Go, Node.js, a browser, other servers or root; `.ci/run all` installs them
test-external: extension .venv/.test-tools .venv/.tests
	$(PYTEST) -m "external and not slow"

## test-nacos: the client, the commands and `migrate` against a throw-away Nacos, as in NACOS=127.0.0.1:8848
test-nacos: extension .venv/.test-tools
	@test -n "$(NACOS)" || { echo "make: name a Nacos whose data may be lost, as in NACOS=127.0.0.1:8848" >&2; exit 1; }
	NACOS_TEST_SERVER=$(NACOS) $(BIN)/python -m pytest tests/nacos $(ARGS)

## test-kubernetes: the image and the chart on a real Kubernetes and Docker, which it starts in namespaces; needs root
test-kubernetes: extension .venv/.test-tools
	$(BIN)/python -m pytest tests/kubernetes --verbose -raP $(ARGS)

## test-durability: power losses, damaged folders and a history for Porcupine, with real processes; needs root and Go
test-durability: extension .venv/.test-tools
	NACOS_TEST_DURABILITY=long $(BIN)/python -m pytest tests/durability --numprocesses=2 --verbose -raP $(ARGS)

# The last release, without optimization and without its console. It shares the compiled libraries with `test-build`.
last-version: $(RELEASE)/installed
$(RELEASE)/installed: | .venv/.maturin
	$(PYTHON) -m venv --clear $(@D)
	git archive --prefix=source/ --output $(@D)/source.tar $(RELEASE_COMMIT)
	tar -xmf $(@D)/source.tar -C $(@D)
	cd $(@D)/source && CARGO_TARGET_DIR=$(TARGET) CARGO_INCREMENTAL=0 $(CURDIR)/$(BIN)/maturin build --profile quick --locked \
		--interpreter $(PYO3_PYTHON) --auditwheel skip --compression-method stored --out $(@D)/wheel \
		$(foreach crate,nacos-core nacos-core-python,--config profile.quick.package.$(crate).opt-level=0)
	$(@D)/bin/python -m pip install --quiet "$$(echo $(@D)/wheel/*.whl)[schema]"
	rm -r $(@D)/source $(@D)/source.tar $(@D)/wheel
	@touch $@

## test-upgrade: upgrade clusters of the last release member by member, and go back; needs the git history
test-upgrade: extension .venv/.test-tools .venv/.tests last-version
	$(PYTEST) -m upgrade

## test-slow: further seeds, older clients, packages and chaos
# Chaos has no other test beside it, because official clients give a request up when the machine is
# overloaded.
test-slow: extension .venv/.test-tools .venv/.tests last-version
	@status=0; \
	$(PYTEST) -m slow tests/simulation --numprocesses=2 --timeout=3600 || status=1; \
	$(PYTEST) -m slow tests/chaos --numprocesses=2 || status=1; \
	$(PYTEST) -m slow $(call without,chaos simulation) || status=1; \
	exit $$status

## test-all: linters, `test-windows-reactor`, `test-slow` and `test-whole`; goes on after a failed part, and names it at the end
test-all: PROFILE := quick
test-all: verify
	@failed=; for part in test-windows-reactor test-slow test-whole; do \
		$(OTHER_MAKE) PROFILE=$(PROFILE) $$part || failed="$$failed $$part"; \
	done; \
	test -z "$$failed" || { echo "make: these parts of test-all failed:$$failed" >&2; exit 1; }

## chaos: official clients use a cluster under random faults, as in ARGS="--minutes 30"; needs root, ip, tc, Java, Maven, Go
chaos: extension .venv/.test-tools
	PYTHONPATH=tests:tests/sdk $(BIN)/python -m chaos $(ARGS)

## delivery: the callbacks of ten clients must get each change, as in ARGS=--auth; needs Java, Maven, Go, Node.js, nginx
delivery: extension .venv/.test-tools
	PYTHONPATH=tests:tests/sdk $(BIN)/python -m chaos.delivery $(ARGS)

## soak: the wheel in dist/ upgrades the previous release, and serves applications for two hours; needs Java, Maven, Go
SOAKED_WHEEL ?= $(wildcard dist/*linux*_$(shell uname -m).whl)
soak: extension .venv/.test-tools last-version
	@test $(words $(SOAKED_WHEEL)) = 1 || { echo "make: run make release first, or name one wheel in SOAKED_WHEEL" >&2; exit 1; }
	$(BIN)/python -m pip install --quiet matplotlib==3.11.2 # not with the other tools, because it is large
	$(PYTHON) -m venv --clear $(TARGET)/soak
	$(TARGET)/soak/bin/python -m pip install --quiet '$(SOAKED_WHEEL)[dns,otel,schema]'
	PYTHONPATH=tests:tests/sdk $(BIN)/python -m chaos.soak --before $(RELEASE)/bin/python --python $(TARGET)/soak/bin/python $(ARGS)

## test-stateful: 100,000 random steps of changes against a model, or as in ARGS="--seed 82 --steps 5000"
test-stateful: extension .venv/.test-tools
	PYTHONPATH=tests $(BIN)/python -m stateful $(ARGS)

## model: check the model of eras with Spin; needs spin
model: extension .venv/.test-tools
	$(BIN)/python -m pytest tests/features/cluster/sites/test_era_model.py --verbose -raP

## verify: linters, type checks and the rules for sources and pages; changes nothing
verify: verify-python verify-rust

verify-python: extension .venv/.test-tools
	$(BIN)/ruff check --no-cache
	$(BIN)/ruff format --check
	$(BIN)/mypy
	$(BIN)/mypy --strict examples/administration examples/embedded-cluster
	MYPYPATH=python $(BIN)/python -m mypy.stubtest nacos_core._core --allowlist tests/stubtest-allowlist.txt
	$(BIN)/python -m pytest --quiet tests/style
	$(BIN)/python build_backend/console.py --check

verify-rust: extension
	cargo fmt --all --check
	cargo clippy --profile quick --locked --workspace --all-features --all-targets -- -D warnings

## verify-systems: check the types for Windows and macOS
verify-systems: .venv/.test-tools
	for system in win32 darwin; do $(BIN)/mypy --platform $$system --cache-dir .mypy_cache/$$system --exclude /container/ || exit; done

# Optimizing these tests takes longer than running them. The binding has no Rust tests, and `verify` checks the examples.
rust-tests: export PROPTEST_RNG_ALGORITHM := xs# the default generator is slow without optimization
rust-tests rust-test-build: export CARGO_INCREMENTAL ?= $(if $(filter quick,$(PROFILE)),1,0)# it slows the first build
rust-tests:
	$(RUST_TESTS_$(or $(NACOS_TEST_SWEEPS),whole)) $(ARGS)

rust-test-build: # those of `make test`
	$(CARGO_TEST) --package nacos-core --lib --no-run

CARGO_TEST := cargo test --profile quick --config profile.quick.package.nacos-core.opt-level=0 --locked --quiet
RUST_TESTS_whole := $(CARGO_TEST) --package nacos-core --package nacos-load --tests --
# Fewer cases, crashes and schedules. The tests of memory use and of the load generator would need further builds.
RUST_TESTS_part := PROPTEST_CASES=24 $(CARGO_TEST) --package nacos-core --lib -- \
	$(addprefix --skip ,log_crash_at_any_operation full_disk_after_space schedule_tests mutants)

## races: run the Rust tests with real threads under ThreadSanitizer; needs `rustup component add rust-src`
races:
	RUSTC_BOOTSTRAP=1 RUSTFLAGS=-Zsanitizer=thread cargo test -Zbuild-std --target $$(rustc --print host-tuple) \
		--target-dir target/races --locked --package nacos-core --lib -- threads_tests lock_waits log::tests::threads parallel snapshot_reader

FUZZ_TARGETS ?= http1 http2 hpack log snapshot templates patches formats
FUZZ_SECONDS ?= 600

## fuzz: fuzz the parsers, ten minutes each; needs `cargo install cargo-fuzz` and a C++ compiler
fuzz: $(addprefix fuzz-,$(FUZZ_TARGETS))

fuzz-%:
	mkdir -p target/fuzz/corpus/$*
	RUSTC_BOOTSTRAP=1 cargo fuzz run --fuzz-dir rust/fuzz --target-dir target/fuzz --sanitizer none $* \
		target/fuzz/corpus/$* rust/fuzz/seeds/$* -- -max_total_time=$(FUZZ_SECONDS)

fuzz-formats: extension .venv/.plain-tools
	mkdir -p target/fuzz/corpus/formats rust/fuzz/artifacts/formats
	$(BIN)/python -m pip install --quiet atheris==3.1.0 # not with the other tools: few systems have a wheel, and 3.15 has none
	PYTHONPATH=tests $(BIN)/python -m formats.fuzz target/fuzz/corpus/formats tests/formats/seeds -max_len=300 -timeout=60 \
		-artifact_prefix=rust/fuzz/artifacts/formats/ -max_total_time=$(FUZZ_SECONDS)

python-tests: extension .venv/.test-tools
	$(PYTEST)
