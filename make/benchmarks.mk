# Benchmarks

.PHONY: logins-bench bench generator compare site-bench threads encryption-bench tls-bench restart-bench client-bench sites-bench
.PHONY: delivery-bench commands-bench pauses-bench cluster-bench scale load results

## results: measure all tables of benches/RESULTS.md, and write it and docs/site.svg; needs root, ip, Go, Java and Maven
results: build generator .venv/.test-tools
	$(BIN)/python benches/results.py $(ARGS)

## bench: compare the hot paths with plain Python; takes up to ten minutes
bench: build .venv/.test-tools
	$(BIN)/python -m pytest benches --benchmark-enable --benchmark-only

generator:
	cargo build --locked --release --package nacos-load

## compare: measure this server and r-nacos with the same loads
compare: build generator
	$(BIN)/python benches/compare.py $(ARGS)

## site-bench: play an installation of up to 18,000 clients, also on r-nacos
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

## logins-bench: start Java clients with users of their own at once, after a restart; needs Java and Maven
logins-bench: build .venv/.test-tools
	PYTHONPATH=tests:tests/sdk $(BIN)/python benches/logins.py $(ARGS)

## delivery-bench: time five publications until real applications have them; ARGS='--other PYTHON'; needs the tools of `delivery`
delivery-bench: build .venv/.test-tools
	PYTHONPATH=tests:tests/sdk $(BIN)/python benches/delivery.py $(ARGS)

## client-bench: measure the Python client beside another version and nacos-sdk-python
client-bench: build
	$(BIN)/python benches/client.py $(ARGS)

## commands-bench: time three commands beside another installation; ARGS='--other PYTHON'
commands-bench: build
	$(BIN)/python benches/commands.py $(ARGS)

## sites-bench: measure writes and the lag with a standby site behind a slow link; needs root and ip
sites-bench: build generator
	$(BIN)/python benches/two_sites.py $(ARGS)

## pauses-bench: check the promised pauses of official clients under faults and promotions; needs the tools of `chaos`
pauses-bench: build .venv/.test-tools
	NACOS_TEST_BOUNDS=promised $(BIN)/python -m pytest -s -m slow tests/chaos $(ARGS)

## cluster-bench: measure leader failures, writes and recovery of a three-node cluster
cluster-bench: build generator
	$(BIN)/python benches/cluster.py $(ARGS)

## scale: list, search and export 100,000 configurations and 100,000 instances
scale: build
	$(BIN)/python benches/scale.py $(ARGS)

## load: run only the load generator, against any server with the Nacos protocol
load:
	cargo run --locked --release --package nacos-load -- $(ARGS)
