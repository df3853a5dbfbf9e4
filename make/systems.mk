# Other systems

.PHONY: test-windows test-windows-node test-windows-reactor macos-check windows-check test-arm64

## test-windows: the client and the commands with CPython for Windows, against a node of this machine; needs micromamba, Wine 10
test-windows:
	@command -v micromamba >/dev/null \
		|| { echo "make: test-windows needs micromamba on PATH: install it (docs/development/systems.md)" >&2; exit 1; }
	@$(OTHER_MAKE) extension .venv/.test-tools
	PYTHONPATH=tests $(BIN)/python -m windows.wine $(TARGET)/windows $(ARGS)

## test-windows-node: the wheel for Windows in Wine 10; needs micromamba, MinGW, Java, Maven (docs/development/systems.md)
test-windows-node:
	@for tool in micromamba x86_64-w64-mingw32-gcc; do command -v $$tool >/dev/null \
		|| { echo "make: test-windows-node needs $$tool on PATH: install it (docs/development/systems.md)" >&2; exit 1; }; done
	@$(OTHER_MAKE) extension .venv/.test-tools
	PYTHONPATH=tests $(BIN)/python -m windows_node.run $(TARGET)/windows-node $(ARGS)

## test-windows-reactor: the tests of the wire with an extension that handles sockets as on Windows
test-windows-reactor: test-build .venv/.tests
	@rm .venv/.quick # the next target installs the usual extension again
	$(BIN)/maturin develop --profile quick --locked --features windows-reactor
	$(PYTEST) $(PLAIN) tests/server/test_*.py tests/*/wire $(ARGS)
	NACOS_TEST_SWEEPS=part $(PYTEST) $(PLAIN) tests/features/*/wire $(ARGS)

## macos-check: compile for macOS without linking; needs `rustup target add aarch64-apple-darwin`
macos-check: # `true` stands for the C compiler of that system, whose output only the linker would read
	CC_aarch64_apple_darwin=true AR_aarch64_apple_darwin=true PYO3_PYTHON=$(PYTHON) \
		cargo check --profile quick --locked --workspace --target aarch64-apple-darwin $(ARGS)

## windows-check: the same for Windows; needs `rustup target add x86_64-pc-windows-msvc`
windows-check: # the setting replaces the build script of ring, which needs Microsoft's tools; its name has ring's version
	PYO3_NO_PYTHON=1 cargo check --profile quick --locked --package nacos-core-python --target x86_64-pc-windows-msvc \
		--config 'target.x86_64-pc-windows-msvc.ring_core_0_17_14_.rustc-link-lib=[]' $(ARGS)

## test-arm64: the arm64 wheel in dist/ under qemu, also in a cluster with this checkout; needs qemu-aarch64, micromamba
ARM64_WHEEL = $(wildcard dist/*manylinux*_aarch64.whl)
test-arm64:
	@for tool in qemu-aarch64 micromamba; do command -v $$tool >/dev/null \
		|| { echo "make: test-arm64 needs $$tool on PATH: install it (docs/development/releasing.md)" >&2; exit 1; }; done
	@test -n "$(ARM64_WHEEL)" \
		|| { echo "make: dist/ has no wheel for arm64: run make wheel-aarch64-unknown-linux-gnu" >&2; exit 1; }
	@$(OTHER_MAKE) extension .venv/.test-tools
	PYTHONPATH=tests $(BIN)/python -m arm64.qemu $(TARGET)/arm64 $(ARM64_WHEEL) $(ARGS)
