# Releases

.PHONY: release-checks audit sdist pure-wheel wheel check-packages release release-all rust-targets screenshot notices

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
		maturin build --profile published --locked --target $* $(LINKING) --out $(CURDIR)/dist \
		--sbom-include python/nacos_core/features/console/site/console.cyclonedx.json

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

## release-checks: run all checks for a release that have not passed for this commit; ARGS=--status only prints their state
release-checks:
	@$(PYTHON) make/release_checks.py $(ARGS)

## rust-targets: install Rust's libraries for the systems of `release-all`; needs rustup
rust-targets:
	rustup target add $(TARGETS)

## audit: look the dependencies up in the public lists of vulnerabilities; needs npm and `cargo install cargo-audit`
# For Python, these are the versions that an installation with all extras gets today.
audit: $(STAGE)/tools/installed
	$(RELEASE_TOOLS)/python -c 'import tomllib; project = tomllib.load(open("pyproject.toml", "rb"))["project"]; \
		print(*sum(project["optional-dependencies"].values(), project["dependencies"]), sep="\n")' >$(STAGE)/audited.txt
	status=0; \
	cargo audit $(ARGS) || status=1; \
	npm audit --prefix console --omit=dev || status=1; \
	$(RELEASE_TOOLS)/pip-audit --strict --requirement $(STAGE)/audited.txt || status=1; \
	exit $$status

## screenshot: take the picture of the web console for the README; needs Chromium
screenshot: extension .venv/.test-tools
	$(BIN)/python docs/scripts/screenshot.py

## notices: update the licence notices of the linked Rust crates; needed after a change of Cargo.lock
notices:
	python3 rust/notices.py > THIRD-PARTY-LICENSES.new && mv THIRD-PARTY-LICENSES.new THIRD-PARTY-LICENSES.txt
