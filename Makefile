# All commands of the project. `make help` lists them, and .ci/stages.sh says which of them CI runs.
SHELL := /bin/bash
.DEFAULT_GOAL := help
cache := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/stateful-guardian
export PATH := $(cache)/tools/bin:$(PATH)

include e2e/cluster.mk

# Incremental compilation slows a first build down. So it is off until a developer has run cargo directly.
ifeq ($(wildcard $(built)/*/debug/incremental/*),)
export CARGO_INCREMENTAL ?= 0
endif

.PHONY: help build listings unpack fetch fmt lint check stages scripts programs dumps histories twins unit kubectl-tables browser monitoring properties model mutants fuzz fuzz-short rotation upgrade test test-inside test-outside test-rest test-all test-vm test-long engines e2e release release-test release-arm64-test dockerfile-test publish publish-test demo demo-down tools bench bench-build bench-create bench-stop bench-policies bench-update bench-failover bench-switchover bench-idle-cost bench-collect bench-dump bench-point-in-time bench-quiet-week bench-backup-load bench-backups bench-commands bench-migration bench-fleet bench-instructions bench-instructions-update

help: ## This list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## All binaries, for development; the command is target/guardian
	cargo build --workspace --locked
	@ln -sfn $(abspath $(bin))/debug/guardian $(built)/guardian

fmt: ## Format the code
	cargo fmt --all

generator = cargo run --quiet --locked --package guardian-generator --
listings: ## Write the test modules and the manual's table of the built-in policies in engines/
	$(generator) listings

unpack: ## Write the built-in policies and their released texts, with the scripts as a pod gets them, to target/policies
	rm -rf $(built)/policies
	$(generator) unpack $(built)/policies

check: ## What to run before a commit: make test, the lints, and the suite that tests the change: make check STAGES=admission
	@.ci/run-stages.sh -- test lint $(STAGES)

stages: ## The named stages of .ci/stages.sh: make stages STAGES="lint kafka"
	@.ci/run-stages.sh -- $(STAGES)

features = <(cargo tree $(1) --prefix none --format '{p} {f}' | sed 's/ (\*)//' | sort -u)
lint: tools ## Format, clippy, ShellCheck, actionlint, dependencies, lock files, one crypto provider
	cargo fmt --all --check
	.ci/shellcheck.sh
	release/tools.sh actionlint && actionlint .github/workflows/*
	cargo clippy --workspace --all-targets --locked -- -D warnings
	cargo deny --locked check --hide-inclusion-graph bans licenses sources
	cargo metadata --locked --format-version 1 --manifest-path fuzz/Cargo.toml > /dev/null # a workspace of its own
	@! cargo tree --workspace --locked --edges normal,build --prefix none | grep -E '^(aws-lc-|openssl |openssl-sys|native-tls)' || { echo "a second crypto provider"; exit 1; }
	@! comm -13 $(call features,--locked --workspace) $(call features,$(libraries)) | grep . || { echo "make test compiles these twice: add their features to crates/testing/Cargo.toml"; exit 1; }

# `make test` needs no plugin of cargo. It compiles the libraries' tests except the command line's, and the test programs that are named here.
# `make test-rest` runs all others. Both take a sample of the faults of a sweep and of the cases of a property.
sample = SWEEP_ONE_IN=30 PROPTEST_CASES=50
test_programs = admission integration rotate runner
later_libraries = stateful-guardian guardian-bench-core guardian-bench-admission
later_tests = tests::model exchange::model after_any_fault any_call every_command_of_ours
# These need further programs, or are the largest models.
only_in_unit = in_lua with_jq tests::model::tests::running whoever_wrote_it_meanwhile two_faults_reveal a_replica_that_goes_meanwhile
packages = --locked --workspace --exclude guardian-e2e --exclude guardian-script-tests
libraries = $(packages) $(later_libraries:%=--exclude %)
inside = MAKEFLAGS= $(sample) cargo test $(libraries) --lib
outside = MAKEFLAGS= $(sample) cargo test $(packages) $(test_programs:%=--test %)
# Many tests wait for a process, so there are more threads than processors, and two programs at a time.
fewer = -- --test-threads $$(($$(nproc) * 2)) $(addprefix --skip ,$(later_tests) $(only_in_unit))
test: ## Build, and run the quick tests that need no cluster: any Linux, as an ordinary user
	$(outside) --no-run
	$(inside) --no-run
	@$(MAKE) --no-print-directory --jobs 2 --output-sync test-inside test-outside

test-inside:
	$(inside) $(fewer)

test-outside:
	$(outside) $(fewer)

in_test = ((kind(lib) $(patsubst %,- package(%),$(later_libraries))) $(patsubst %,+ binary(%),$(test_programs))) $(patsubst %,- test(%),$(later_tests))
test-rest: ## What `make test` leaves out: the simulated cluster, the unit tests of src/ and benches/, and samples of the models and sweeps
	$(sample) $(MAKE) --no-print-directory unit ONLY='all() - ($(in_test)) $(patsubst %,- test(%),$(only_in_unit))'

# One in three tests waits for a process, so there are more threads than processors.
unit: tools ## Every test that needs no cluster and no browser, with all its cases. ONLY is a filter of nextest
	e2e/cluster/install.sh lua5.1 jq
	cargo nextest run --workspace --locked --test-threads $$(($$(nproc) * 3 / 2)) \
	  -E '($(or $(ONLY),all())) - (package(guardian-e2e) and kind(test)) - package(guardian-script-tests) - binary(browser)'

scripts: tools ## The scripts of the built-in policies, under dash and BusyBox, which are installed where they are missing
	e2e/cluster/install.sh dash busybox-static $$(command -v node > /dev/null || echo nodejs)
	cargo nextest run --workspace --locked -E 'package(guardian-generator) or package(guardian-policy-text) or package(guardian-script-tests)'

programs: ## The scripts with one program at a time missing or failing, with stubs and beside real servers; needs root
	WITH_FAULTY_PROGRAMS=1 $(MAKE) --no-print-directory scripts
	ONLY=programs e2e/dumps/run.sh $(or $(DATABASES),postgres mariadb redis mongodb)

dumps: ## Dumps, loads and verifies each database with its real server; needs root: make dumps DATABASES="postgres etcd"
	e2e/dumps/run.sh $(DATABASES)

histories: ## Archives and restores real PostgreSQL servers in random histories; needs root: make histories VERSIONS=18 SEED=7 MOMENTS=200
	e2e/histories/run.sh $(VERSIONS)

twins: ## Compares a guarded PostgreSQL with its unguarded twin in seeded histories; needs root: make twins SEEDS="1 200"
	e2e/twins/run.sh $(or $(SEEDS),1 6)

browser: tools ## The dashboard in a Chromium, which is installed where it is missing
	e2e/browser/install.sh
	cargo nextest run --workspace --locked -E 'binary(browser)'

monitoring: ## The alerts in promtool, which is fetched where it is missing
	e2e/monitoring/install.sh
	promtool check rules manifests/monitoring/alerts.yaml
	promtool test rules manifests/monitoring/alerts.test.yaml

kubectl-tables: ## Are the tables in tests/kubectl what kubectl reads? The tests compare the guardian with them
	cd tests/kubectl && go run . check

pure = $(addprefix --package guardian-,policy ledger recognition admission lifecycle restart backup status advice)
properties = tests::properties tests::property role::tests::whatever simulation::tests::whatever metric::tests::served::whatever \
  wal::tests::every_record wal::tests::a_log_that_is_cut a_moment_restores_if open_segments::without_a_fault open_segments::whatever
# The properties and the models share an optimised build, because so many cases take hours with a debug build.
properties: ## The properties over 100,000 cases each, other ones each time (`make unit`: a few thousand, always the same)
	export PROPTEST_RNG_SEED=$$RANDOM$$RANDOM && echo "PROPTEST_RNG_SEED=$$PROPTEST_RNG_SEED" && \
	CARGO_PROFILE_DEV_OPT_LEVEL=2 PROPTEST_CASES=100000 cargo test $(pure) --locked --lib --target-dir $(built)/optimised -- $(properties)

model: ## Every order in which some faults can come to a small set, explored (`make unit`: fewer of them)
	CARGO_PROFILE_DEV_OPT_LEVEL=2 cargo test $(pure) --locked --lib --target-dir $(built)/optimised -- tests::model --ignored --nocapture

# Without the tests that take many seconds each, and with fewer cases of the properties: a mutant that only they would reveal survives.
mutants: ## Small changes of the pure crates that no test notices: make mutants MUTANTS="--file 'crates/lifecycle/src/**'"
	@e2e/tools.sh $(cache)/tools cargo-mutants
	@mkdir -p $(built)
	SWEEP_ONE_IN=30 PROPTEST_CASES=100 nice -n 19 env -u CARGO_TARGET_DIR -u CARGO_INCREMENTAL \
	  cargo mutants $(pure) --output $(built) $(MUTANTS)

fuzz: ## Each fuzz target for SECONDS (60), all at once
	fuzz/run.sh -- -max_total_time=$(or $(SECONDS),60)

fuzz-short: ## Each fuzz target for a number of inputs
	fuzz/run.sh -- -runs=20000

e2e: tools ## The cluster tests without the databases, on our own cluster. With KUBECONFIG, those that work on any cluster
	@$(if $(KUBECONFIG),e2e/suite.sh portable,.ci/run-stages.sh smoke runner-size admission commands metrics drills lifecycle lost-node disruptions installation manual)

test-all: ## Every stage, once for a release; FROM=STAGE continues an earlier run. Debian 12, as root
	@.ci/run-stages.sh all

rotation: ## CA and leaf replaced as fast as the rules allow, for two minutes under load (`make test-all`: 20 s)
	@GUARDIAN_ROTATION_SECONDS=120 .ci/run-stages.sh rotation

upgrade: ## The upgrade from the last release to this version and back, under running databases
	@.ci/run-stages.sh upgrade

test-vm: ## What only a machine of its own can show, in virtual ones: cgroup v2, a node that is rebooted or shut down
	@$(MAKE) --no-print-directory image PROFILE=dev
	@e2e/vm/test.sh $(built)/image
	@e2e/vm/cluster.sh

engines: ## Each database in everything that happens to its members: make engines ENGINES=mysql, NEWEST=1 for the newest versions
	@.ci/run-stages.sh $(or $(ENGINES),$(patsubst engines/%/tests/newest.sh,%,$(wildcard engines/*/tests/newest.sh)))

test-long: bench-instructions fuzz properties model rotation release release-test release-arm64-test dockerfile-test publish-test ## What takes long besides, before a release

# In the background, because it uses the network while the other targets use the processors. The versions of Kubernetes are compiled before a
# cluster is up, because a compilation takes half of the processors from it, whatever its priority: the nodes are in cgroups of their own.
fetch:
	@{ nice e2e/cluster/build.sh; for v in e2e/cluster/kubernetes/[0-9]*; do K8S_VERSION=$${v##*/} nice e2e/cluster/build.sh; done; e2e/helm/install.sh; } > /dev/null 2>&1 &

bench: bench-build ## How fast the webhook answers, beside an echo and a webhook in Go: make bench BENCH="--rounds 1 --case 4k --markdown FILE"
	@$(bin)/release/bench-admission admission --guardian $(bin)/release/guardian --peer $(built)/bench/peer $(BENCH)
	@if [ -n "$$KUBECONFIG" ]; then $(MAKE) --no-print-directory bench-create; else echo "no KUBECONFIG: what the webhook adds to a create is not measured" >&2; fi

# One build of both programs would give the guardian the features of the test harness.
bench-build:
	cargo build --release --locked --package stateful-guardian --bin guardian
	cargo build --release --locked --package guardian-bench-admission --bin bench-admission
	cd benches/peers && CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags='-s -w' -o $(abspath $(built))/bench/peer .

bench-create: bench-build ## What the webhook adds to a create, on the cluster of KUBECONFIG
	@benches/create.sh $(bin)/release/bench-admission

bench-stop: bench-build ## How long after a deletion preStop knows its reason, on the cluster of KUBECONFIG: make bench-stop STOP="--pods 8"
	@$(bin)/release/bench-admission stop --guardian $(bin)/release/guardian $(STOP)

bench-update: build ## What a client sees while a database is updated, evicted or killed, with both update strategies, on the cluster of KUBECONFIG: make bench-update EXAMPLES="postgres"
	@GUARDIAN=$(bin)/debug/guardian benches/update.sh $(EXAMPLES)

bench-failover: build ## A primary is lost, guarded and with Patroni and Sentinel, on our own cluster with make databases-load: make bench-failover ROUNDS=1
	@benches/failover/image.sh
	@GUARDIAN=$(bin)/debug/guardian benches/failover/run.sh $(SYSTEMS)

bench-point-in-time: ## A base backup and its restore beside pgBackRest, on our own cluster: make bench-point-in-time SIZES=500 ROUNDS=3
bench-quiet-week: ## A restore across the log of a quiet week, and the cost of storing the log, on our own cluster: make bench-quiet-week DAYS=1
bench-backup-load: ## The latency of other requests and of the webhook during a base backup, on our own cluster
bench-commands: ## scan, new, status and the dashboard with 10 and 1,000 StatefulSets, and guard, on the cluster of KUBECONFIG: make bench-commands COUNTS=100
bench-migration: ## The pause of a major upgrade beside a dump and load by hand, on the cluster of KUBECONFIG: make bench-migration SIZES=100 ROUNDS=1
bench-point-in-time bench-quiet-week bench-backup-load bench-commands bench-migration:
	cargo build --release --locked --package stateful-guardian --bin guardian
	@GUARDIAN=$(abspath $(bin))/release/guardian benches/$(@:bench-%=%).sh

bench-backups: ## A dump, a proof and a restore of each database beside its own tools, on our own cluster: make bench-backups DATABASES=redis MEGABYTES=200
	cargo build --release --locked --package stateful-guardian --bin guardian
	@e2e/restic/install.sh
	@e2e/cluster/databases.sh postgres mysql mongodb etcd-basic
	@GUARDIAN=$(abspath $(bin))/release/guardian benches/backups/run.sh $(DATABASES)

bench-switchover: build ## The pause when a primary is evicted, phase by phase, on the cluster of KUBECONFIG: make bench-switchover EXAMPLES="postgres"
	@GUARDIAN=$(bin)/debug/guardian benches/switchover.sh $(EXAMPLES)

bench-policies: build ## Drill each built-in policy with and without the guardian, on the cluster of KUBECONFIG: make bench-policies EXAMPLES="postgres etcd"
	@GUARDIAN=$(bin)/debug/guardian benches/policies.sh $(EXAMPLES)

bench-idle-cost: build ## The CPU that the checks add to idle databases, beside exporters and Patroni, on our own cluster with make databases-load
	@GUARDIAN=$(bin)/debug/guardian benches/idle-cost.sh $(EXAMPLES)

bench-collect: build ## What it costs to ask pods for their role, on our own cluster
	@benches/collect.sh $(COLLECT)

bench-dump: ## Throughput and memory of `guardian run` beside `kubectl exec`, on the cluster of KUBECONFIG: make bench-dump SIZES=1000 ROUNDS=3
	cargo build --release --locked --package stateful-guardian --bin guardian
	@GUARDIAN=$(bin)/release/guardian benches/dump.sh

bench-fleet: build ## The controller before 10,000 guarded pods on hollow nodes, on the cluster of KUBECONFIG: make bench-fleet FLEET="-sets 100 -metrics 5"
	cd benches/fleet && CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags='-s -w' -o $(abspath $(built))/bench/fleet .
	@$(built)/bench/fleet -guardian $(bin)/debug/guardian -address $(or $(ADDRESS),10.99.0.1) $(FLEET)

bench-instructions: ## Instructions that the core spends on a review; fails at a tenth more than benches/core/instructions.txt has
	benches/core/instructions.sh check

bench-instructions-update: ## Writes the instructions down
	benches/core/instructions.sh update

release: ## The files of a release in dist/, for this machine's architecture or for ARCH=arm64
	@release/build.sh $(or $(DIST),dist)

release-test: ## Does the release in dist/ work elsewhere, and does another clone give the same one? QUICK=1 omits the second question
	@release/test.sh $(if $(QUICK),--quick) $(or $(DIST),dist)

release-arm64-test: ## Do the arm64 programs in dist/ work under QEMU?
	@release/test-arm64.sh $(or $(DIST),dist)

dockerfile-test: ## Does the Dockerfile build the image? With buildah and a stand-in for the Rust image; needs root: make dockerfile-test ARCHS=amd64
	@release/test-dockerfile.sh $(or $(ARCHS),amd64 arm64)

publish: ## Build, sign and push a release, after make test-all has passed: make publish REGISTRY=registry.example.com/team KEY=cosign.key
	@release/publish.sh $(or $(DIST),dist)

publish-test: ## Publish to a registry on loopback, verify that, install it in a cluster of its own, and guard a database; needs root
	@release/test-publication.sh

demo: ## Scan a Redis, install the guardian, guard it, and kill a replica. On your cluster: make demo CONTEXT=NAME
	@e2e/demo.sh

demo-down: ## Take away what the demonstration made
	@e2e/demo/down.sh

tools: ## The cargo plugins that the other verbs call, at pinned versions
	@e2e/tools.sh $(cache)/tools cargo-nextest cargo-deny
