# Targets for the test cluster and for the image that the tests install in it. Settings are variables:
# make cluster-up K8S_VERSION=1.34.3 NODES=1
cluster := $(dir $(lastword $(MAKEFILE_LIST)))cluster
triple = $(or $(CARGO_BUILD_TARGET),$(shell rustc -vV | sed -n 's/^host: //p'))
built = $(or $(CARGO_TARGET_DIR),target)
bin = $(built)/$(triple)

.PHONY: cluster-up cluster-down cluster-status cluster-test databases-load image image-load bin

cluster-up: ## Start three nodes of a real Kubernetes, and wait until they are usable
	@$(cluster)/up.sh

cluster-down: ## Remove the test cluster, except the cache; LOGS=dir keeps its logs
	@$(cluster)/down.sh

cluster-status: ## What runs and what it costs; fails if the cluster is not healthy
	@$(cluster)/status.sh

cluster-test: ## Test the scripts of the test cluster, on other clusters
	@$(cluster)/test.sh

# On arm64, the C library calls functions of libgcc, which a program without Rust's `std` does not link by itself.
libgcc.aarch64-unknown-linux-gnu := -C link-arg=-Wl,--start-group,-l:libgcc.a,-l:libc.a,--end-group

# The runner ends at a panic, so it needs no index for unwinding, which would take 15 kB of its 1.1 MB.
# PROFILE=dev builds the guardian faster, but it runs slower. GUARDIAN=FILE uses an existing binary. IMAGE is the name of the image, and FLAGS are
# further flags for the compiler. For another architecture, release/cross.sh sets the variables.
image: profile = $(or $(PROFILE),release)
# A debug build shares its dependencies with the workspace. A release must not, because it would get the features of the test harness.
image: selection = $(if $(filter dev,$(profile)),--workspace,--package stateful-guardian)
image: ## Build the image as target/image/stateful-guardian.tar
	@command -v readelf > /dev/null || $(cluster)/install.sh binutils
	$(if $(GUARDIAN),,$(if $(FLAGS),RUSTFLAGS='-C target-feature=+crt-static $(FLAGS)') cargo build --locked --profile $(profile) $(selection) --bin guardian)
	RUSTFLAGS='-C target-feature=+crt-static -C relocation-model=static -C link-arg=-Wl,--no-eh-frame-hdr $(libgcc.$(triple)) $(FLAGS)' \
	cargo build --locked --profile hook --package guardian-hook --bin guardian-hook --features freestanding
	@mkdir -p $(built)/image
	@IMAGE=$(IMAGE) $(cluster)/image.sh $(built)/image $(or $(GUARDIAN),$(bin)/$(profile:dev=debug)/guardian) $(bin)/hook/guardian-hook

# Prints the directory of cargo's builds, for scripts.
bin:
	@echo $(abspath $(bin))

image-load: image ## Load the image into every node of the test cluster
	@$(cluster)/image-load.sh $(built)/image/stateful-guardian.tar

databases-load: ## Load databases of engines/ into every node of the test cluster, for the benchmarks: make databases-load ENGINES="etcd rabbitmq"
	@$(cluster)/databases.sh $(ENGINES)
