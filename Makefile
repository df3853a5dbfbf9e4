# Two commands are all that a fresh machine needs: `make serve` and `make test`.
# They need CPython 3.14 or newer, Rust (version in Cargo.toml), a C compiler and a network. All other files are
# installed into .venv and target/.

SHELL := /bin/sh
.NOTPARALLEL:
.DEFAULT_GOAL := build
.PHONY: serve test check fix build docs api clean help help-all

## serve: build and start a node
serve: build
	$(BIN)/python -m nacos_core $(ARGS)

## test: the main cases of every feature, with the extension of `serve`; needs no other program
TESTS ?= $(PLAIN)
test: extension
	@$(call test_in_turn,$(TESTS))

## check: linters, type checks and tests without servers
check: verify
	$(PYTEST) $(PLAIN) $(FAST)

## fix: run the formatters and apply automatic fixes of the linters
fix: extension .venv/.test-tools
	cargo fmt --all
	$(BIN)/ruff check --fix
	$(BIN)/ruff format

## build: install the package into .venv, optimized like every other installation
build:
	@$(call install,release)

## docs: build the manual as a site with search into target/manual/site; fails for a broken link
docs: .venv/.test-tools
	$(BIN)/python docs/scripts/manual.py target/manual

## api: write the generated pages of docs/reference; needed after a change of the code that they show
api: extension
	$(BIN)/python docs/scripts/api.py
	$(BIN)/python docs/scripts/tables.py

## clean: delete all that was built or installed
clean:
	rm -rf .venv target dist .benchmarks .hypothesis .mypy_cache .pytest_cache .ruff_cache python/nacos_core/_core*.so

## help: list these targets
help:
	@sed -n 's/^## /make /p' Makefile

## help-all: also list those for further tests, other systems, releases and benchmarks (`make results` runs them)
help-all: help
	@for file in $(PARTS); do echo; sed -n '1s/^# //p; s/^## /  make /p' $$file; done

PARTS := make/install.mk make/tests.mk make/systems.mk make/benchmarks.mk make/release.mk
include $(PARTS)
