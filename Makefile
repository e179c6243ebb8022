# cartwheel: `make test-partition` is the main job, `make test` needs no Docker.
# `make help` lists the targets. Variables: CLUSTER=docker|k8s|sim SEED=7 TIME=30s RESULTS=dir

SHELL       := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

CLUSTER ?=
SEED    ?=
TIME    ?=
STORES  ?=
RESULTS ?= $(CURDIR)/results
export CLUSTER SEED TIME STORES RESULTS

TOOLS := bin/tools
# The suites that have specs of a label, the longest first, and how they are run: several at a time, since a run mostly waits,
# but for those that keep the engine busy. Runs on one engine do not touch each other.
suites = $(patsubst %/,./%,$(dir $(shell grep -c 'Label."$(1)"' workloads/*/*_suite_test.go | grep -v ':0$$' | sort -t: -k2,2nr)))
side_by_side := 2
# TIME and SEEDS can be any, so what they make longer has no fixed limit here, neither of "go test" (10m by default) nor of Ginkgo
# (1h). Each spec has one that follows from TIME (spec.Limit in workloads/spec).
unlimited := -timeout 0
# Tests are compiled as the programs in images are, so that no package is compiled twice. The compiler is faster if it
# collects less garbage, and writes no tables for debuggers, which the linker would drop.
lean := -trimpath -gcflags=all=-dwarf=false
as_images = GOGC=$${GOGC:-400} CGO_ENABLED=0 GOFLAGS="$$(go env GOFLAGS) $(lean)"
# Compiles what packages import, with a progress display: $(compile) WHAT PACKAGE...
compile := internal/report/progress/compile.sh
# Passes the output of "go test" on. When that is silent for ten seconds, it says how many packages are done.
counting = { n=0; while :; do if IFS= read -r -t 10 line; then printf '%s\n' "$$line"; case $$line in ok*|FAIL?*) n=$$((n + 1));; esac; elif [ $$? -gt 128 ]; then echo "testing: $$n of $$total packages done, $$SECONDS s"; else break; fi; done; }
# Builds the images while the suites are compiled. The store is compiled first, or both would compile it.
prepare = $(TOOLS)/prepare host & $(compile) "the store" ./store/cmd/cartwheeld; $(TOOLS)/prepare store &
helpers := ./workloads/spec/tell ./workloads/spec/prepare
tags = $(if $(filter k8s,$(CLUSTER)),-tags k8s)
run_suites = echo "$(1): building the tests of $(subst ./workloads/,,$(call suites,$(1)))"; \
	export $(as_images); $(compile) "the harness" $(helpers); go build -ldflags=-s -buildvcs=false -o $(TOOLS)/ $(helpers); \
	$(if $(filter-out docker,$(CLUSTER)),,$(prepare)) $(compile) "the tests" -test $(tags) $(call suites,$(1)); \
	go test $(tags) $(call suites,$(1)) -vet=off -json -p $(side_by_side) -count=1 $(unlimited) -ginkgo.timeout=0 -ginkgo.fail-on-empty -ginkgo.label-filter=$(1) -ginkgo.v -ginkgo.no-color | $(TOOLS)/tell
# The race detector needs a C compiler; without one the tests still run.
RACE  := $(if $(shell command -v gcc 2>/dev/null || command -v clang 2>/dev/null),-race,)
# Version 2 is a plugin of the docker command, version 1 a command of its own.
compose = $(if $(shell docker compose version 2>/dev/null),docker compose,docker-compose) -f docker/compose.yaml
apt_install := apt-get install -qq -y --no-install-recommends -o DPkg::Lock::Timeout=300
# Debian's packages, where this machine can install them; otherwise say what is missing.
need = command -v $(1) >/dev/null || { test "$$(id -u)" = 0 && command -v apt-get >/dev/null && echo "installing $(2)" && { $(apt_install) $(2) >/dev/null 2>&1 || { apt-get update -qq && $(apt_install) $(2) >/dev/null; }; } || { echo "$(1) is missing: install the package $(2), for example with 'sudo apt-get install $(2)'" >&2; exit 1; }; }

# The targets that people use first, in the order in which "make help" shows them.
FIRST := test-partition test build install test-stores test-chaos test-sim mutants lint clean
described = grep -hE '^$(1):.*\#\# ' $(MAKEFILE_LIST) | sed -E 's/:.*\#\# /\t/' | expand -t 18

.PHONY: help
help: ## list the main targets
	@for target in $(FIRST); do $(call described,'$$target'); done
	@printf '\nVariables: CLUSTER=docker|k8s|sim SEED=7 TIME=30s RESULTS=folder\nExample:   make test-partition SEED=7 TIME=2m\n'
	@printf '\nOther targets, which "make help-all" describes:\n'
	@$(call described,[a-z-]+) | cut -d' ' -f1 | grep -vxF $(addprefix -e ,$(FIRST)) | xargs | fold -sw 96 | sed 's/^/  /'

.PHONY: help-all
help-all: ## list all targets
	@$(call described,[a-z-]+)

# The commit, for linked worktrees and submodules, where Go's toolchain does not find it.
commit = $(shell git log -1 --format='%h of %cI' 2>/dev/null)$(if $(shell git status --porcelain 2>/dev/null), with changes)
ldflags = -X 'cartwheel/store/build.made=$(commit)'

.PHONY: build
build: go ## build cartwheel, cartwheeld and cartwheelctl into bin/
	CGO_ENABLED=0 go build $(lean) -buildvcs=auto -ldflags "$(ldflags)" -o bin/ ./store/cmd/... ./harness/cmd/...

.PHONY: install
install: build ## install cartwheel below PREFIX, /usr/local by default; DESTDIR goes before it
	LDFLAGS="$(ldflags)" harness/packaging/tree.sh "$$(go env GOOS)" "$$(go env GOARCH)" "$(DESTDIR)$(or $(PREFIX),/usr/local)" "$$(go env GOARCH)"

.PHONY: dist
dist: build ## make archives and Debian packages in dist/, for Linux and macOS, with checksums
	LDFLAGS="$(ldflags)" harness/packaging/dist.sh dist linux/amd64 linux/arm64 darwin/amd64 darwin/arm64

.PHONY: image
image: build ## put cartwheel into the container image IMAGE, cartwheel by default, for CI systems: see docs/CI.md
	@dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && arch=$$(docker version --format '{{.Server.Arch}}') && mkdir -m 1777 "$$dir/tmp" && \
	LDFLAGS="$(ldflags)" harness/packaging/tree.sh linux "$$arch" "$$dir/usr" "$$arch" && \
	tar -C "$$dir" --owner=0 --group=0 -c . | docker import --change 'ENTRYPOINT ["/usr/bin/cartwheel"]' --change 'WORKDIR /work' - $(or $(IMAGE),cartwheel)

.PHONY: go
go:
	@command -v go >/dev/null || { echo "Go is missing: see https://go.dev/doc/install; go.mod names the version" >&2; exit 1; }

# Packages that do whole runs and commands, or compile the client of Kubernetes.
LONG := harness/suite harness/shrink/trial harness/target/dynamotest harness/cmd/cartwheel harness/cluster/k8s/...
# Packages that gain nothing by the race detector, at ten times the work: pure ones, which start no goroutine, and whole runs on
# the simulated cluster, whose parts are tested with it (store/node, harness/cluster/sim, harness/runner, and 'make test-ties').
PLAIN := store/version/... store/ring/... store/quorum store/merkle store/crdt harness/generator/... nemesis/grudge nemesis/schedule harness/lab/paper harness/lab/ancestor harness/lab/strategy workloads/... internal/checker/property $(LONG)
# What "make test" leaves to "make test-race".
SLOW := $(LONG) harness/compat harness/bridge/rules store/cmd/...
# What it leaves to "make test-sim": the simulation, whole runs, and the tools that make many of them.
RUNS := workloads/... harness/cluster/sim/... harness/suite harness/shrink/trial harness/lab/... harness/mutation/... \
	internal/checker/property harness/runner harness/target/columntest harness/target/dynamotest
short = export $(as_images); packages="$(1)"; $(compile) "the tests" -test $$packages; \
	total=$$(go list -f '{{if or .TestGoFiles .XTestGoFiles}}x{{end}}' $$packages | grep -c x); \
	go test -short -vet=off -timeout 15m $$packages | grep --line-buffered -v 'no test files' | $(counting)

.PHONY: test
test: go ## run the unit tests; needs no Docker
	@$(call short,$$(go list ./... | grep -vxF "$$(go list $(addprefix ./,$(SLOW) $(RUNS)))"))

.PHONY: test-sim
test-sim: go ## run all workloads and faults in deterministic simulation; needs no Docker
	@$(call short,$(addprefix ./,$(RUNS)))

.PHONY: test-race
test-race: go ## run the slow tests, and those of concurrent code under the race detector
	@test -n "$(RACE)" || echo "no C compiler: testing without the race detector ('apt-get install gcc' brings it)"
	@plain="$$(go list $(addprefix ./,$(PLAIN)))" && rc=0; \
	go test $(RACE) -timeout 15m $$(go list ./... | grep -vxF "$$plain") || rc=$$?; \
	go test -timeout 15m $(addprefix ./,$(LONG)) || rc=$$?; exit $$rc

.PHONY: test-partition
test-partition: side_by_side := 3
test-partition: go ## partition a five-node cluster of the reference store under load, and check it
	@$(call run_suites,partition)

.PHONY: test-pause
test-pause: go ## pause nodes under load and check the store
	@$(call run_suites,pause)

.PHONY: test-kill
test-kill: go ## kill nodes under load, restart them and check the store
	@$(call run_suites,kill)

.PHONY: test-packet
test-packet: go ## lose, delay, duplicate and reorder packets under load and check the store
	@$(call run_suites,packet)

.PHONY: test-clock
test-clock: go ## skew clocks under load and check the store
	@$(call run_suites,clock)

.PHONY: test-disk
test-disk: go ## make disks slow, full or failing under load and check the store
	@$(call run_suites,disk)

.PHONY: test-membership
test-membership: go ## add, remove and replace nodes under load and check the store
	@$(call run_suites,membership)

.PHONY: test-soak
test-soak: export TIME := $(or $(TIME),3m)
test-soak: go ## long runs: resize from five nodes to seven to four under partitions; many faults at once; kill all nodes
	@$(call run_suites,soak)

.PHONY: test-chaos
test-chaos: side_by_side := 1
test-chaos: go ## inject all kinds of faults at the same time
	@rc=0; $(call run_suites,chaos) || rc=$$?; go run ./harness/cmd/cartwheel coverage "$(RESULTS)"; exit $$rc

.PHONY: test-stores
test-stores: go ## test third-party stores, all or STORES=etcd,nats, and expect their known results
	@$(call run_suites,stores)

.PHONY: findings
findings: build ## reproduce the known bugs of real stores, all or STORES=nats,redis/failover, and update docs/FINDINGS.md
	bin/cartwheel findings --results $(RESULTS) --record harness/target/builtin/reproduced.json $(if $(SEED),--seed $(SEED)) $$(tr , ' ' <<<"$(STORES)")
	go test ./harness/target -run GoldenFindings -rewrite

.PHONY: coverage
coverage: go ## show which faults were tested with which workloads, in the runs in RESULTS
	go run ./harness/cmd/cartwheel coverage "$(RESULTS)"

.PHONY: test-docker
test-docker: go ## test the container backend itself: pods, partitions, pauses, clean-up
	CARTWHEEL_DOCKER=1 go test -v -count=1 -timeout 20m ./harness/cluster/docker

.PHONY: test-ssh
test-ssh: go ## test faults over SSH, on containers with an SSH server and etcd; needs Docker on Linux
	CARTWHEEL_SSH=1 go test -v -count=1 -timeout 20m ./internal/cluster/ssh

.PHONY: test-kubernetes
test-kubernetes: build ## test faults, clean-up and the store's manifests in the current Kubernetes context; needs kubectl and Docker
	CARTWHEEL_KUBERNETES=1 $(as_images) go test -v -count=1 -p 1 -timeout 60m ./harness/cluster/k8s/...

.PHONY: test-guides
test-guides: go ## type every command of docs/store/guide, and compare what it prints; needs Docker
	CARTWHEEL_GUIDES=1 go test -v -count=1 -timeout 30m -run EveryGuide ./harness/guide

.PHONY: test-install
test-install: go ## install cartwheel in every way and use it elsewhere; with CARTWHEEL_DOCKER=1 also in containers
	CARTWHEEL_INSTALL=1 go test -v -count=1 -timeout 30m ./harness/packaging

.PHONY: bench-harness
bench-harness: go ## how fast a cluster starts and a fault is applied and verified
	CARTWHEEL_DOCKER=1 go test -count=1 -run '^$$' -bench . -benchtime 3x ./harness/cluster/docker

.PHONY: bench-sim
bench-sim: build ## how many seeds a minute: 300 operations in 20 virtual seconds under NEMESIS, SEEDS of them
	bin/cartwheel sim --figures --seeds $(or $(SEEDS),300) --nemesis $(or $(NEMESIS),partition) --time 20s --rate 15 --workload cart,register --keep-going --allow-unknown

.PHONY: bench-release
bench-release: build ## CPU time and memory of sim, hunt and check, as ratios to RELEASE (the last one by default)
	@$(call need,/usr/bin/time,time)
	@harness/lab/bench/release.sh bin/cartwheel $(or $(RELEASE),a5945cc) $(ROUNDS)

.PHONY: bench-hunt
bench-hunt: build ## how much faster two workers run the SEEDS of a hunt than one
	@harness/hunt/bench.sh bin/cartwheel --seeds $(or $(SEEDS),400) --time $(or $(TIME),10s)

.PHONY: test-replay
test-replay: go ## replay 200 seeds with GOMAXPROCS 1, 2 and 8, look for leaks in 1,000 runs
	CARTWHEEL_REPLAY_SEEDS=$(or $(SEEDS),200) CARTWHEEL_BUBBLES=1000 go test ./harness/suite -count=1 $(unlimited) -v -run 'OnAnyNumberOfProcessors|LeaveNoGoroutines'

.PHONY: test-ties
test-ties: go ## simulate SEEDS runs in which messages meet, under the race detector
	@test -n "$(RACE)" || { echo "the race detector needs a C compiler: install gcc, for example with 'sudo apt-get install gcc'" >&2; exit 1; }
	go build -race -o bin/cartwheel-race ./harness/cmd/cartwheel
	bin/cartwheel-race sim --ties --seeds $(or $(SEEDS),40) --nemesis $(or $(NEMESIS),partition,pause,kill) --time 10s --rate 30 --allow-unknown

# chrt --batch: a woken thread must not preempt the sender, as it would not on a node of its own.
# GODEBUG=schedtrace: Go's system monitor then never sleeps, so messages need not wake it.
tuned = GODEBUG=schedtrace=2000000000 $$(command -v chrt >/dev/null && echo chrt --batch 0)
bench = go test ./harness/lab/bench -count=1 $(unlimited) -v -run '$(1)$$$$' | grep -E '^(figure|FAIL|---|    )'

.PHONY: bench-store
bench-store: build ## how fast three daemons on loopback are, and what a request costs them; TIME is that of one load
	@CARTWHEEL_BENCH_STORE=$(CURDIR)/bin/cartwheeld CARTWHEEL_BENCH_TIME=$(or $(TIME),5s) \
		$(tuned) $(call bench,TestBench)

.PHONY: bench-admission
bench-admission: build ## how late puts are while a node gets a backlog of hints, with admission control and without; TIME is that of one load
	@CARTWHEEL_BENCH_ADMISSION=$(CURDIR)/bin/cartwheeld CARTWHEEL_BENCH_TIME=$(or $(TIME),10s) \
		$(tuned) $(call bench,TestBenchAdmission)

.PHONY: bench-buffer
bench-buffer: build ## how late puts are with the object buffer of the paper and without, at the 99.9th percentile (figure 5); TIME is that of one load
	@CARTWHEEL_BENCH_BUFFER=$(CURDIR)/bin/cartwheeld CARTWHEEL_BENCH_TIME=$(or $(TIME),10s) \
		$(tuned) $(call bench,TestBenchBuffer)

.PHONY: bench-builds
bench-builds: build ## how fast builds of the daemon are beside each other, interleaved: BUILDS="old/cartwheeld,bin/cartwheeld --group-commit 1ms"; TIME is that of one's load
	@CARTWHEEL_BENCH_BUILDS="$(or $(BUILDS),$(error BUILDS is missing: command lines of daemons, with commas between them))" CARTWHEEL_BENCH_TIME=$(or $(TIME),10s) \
		$(call bench,TestBenchBuilds)

# The package's own service is neither needed nor left running; one that was there before stays as it is.
.PHONY: bench-peer
bench-peer: build ## how fast the store is beside etcd, both with three daemons on loopback, interleaved; TIME is that of one load
	@had=$$(command -v etcd || true); $(call need,etcd,etcd-server); \
	test -n "$$had" || { systemctl disable --now etcd || service etcd stop || true; } >/dev/null 2>&1
	@CARTWHEEL_BENCH_PEER=$(CURDIR)/bin/cartwheeld CARTWHEEL_BENCH_TIME=$(or $(TIME),5s) \
		$(call bench,TestBenchPeer)

.PHONY: bench-client
bench-client: go ## how many operations a second client programs do, in Go and Python; TIME is that of one load
	@CARTWHEEL_BENCH_CLIENT=$(or $(TIME),5s) go test ./harness/bridge -count=1 $(unlimited) -v -run 'TestBench$$' | grep -E '^(figure|FAIL|---|    )'

.PHONY: bench-check
bench-check: go ## how fast histories are checked: ten million operations, one hot key, registers beside Porcupine
	@for part in large hot causal zones; do \
		CARTWHEEL_BENCH_CHECK=$$part GOMEMLIMIT=3500MiB go test ./harness/checker -count=1 -timeout 30m -v -run 'TestBench$$' | grep -E '^(figure|FAIL|---|    )' || exit 1; done

.PHONY: fuzz-check
fuzz-check: go ## compare fast checkers with slow ones and Porcupine on SEEDS random histories, a million by default
	CARTWHEEL_FUZZ_CHECK=$(or $(SEEDS),1000000) go test ./harness/checker/... ./internal/checker/isolation -count=1 $(unlimited) -v -run 'JudgesOf[A-Za-z]+Agree'

.PHONY: fuzz
fuzz: go ## feed damaged bytes to all that is read from wires, disks and histories, TIME for each decoder
	@grep -rlE --include='*_test.go' '^func Fuzz' . | xargs grep -HoE '^func Fuzz[A-Za-z]+' | sort | while IFS=: read -r file name; do \
		go test "$$(dirname "$$file")" -run '^$$' -fuzz "^$${name#func }$$" -fuzztime $(or $(TIME),10s) || exit 1; done

.PHONY: mutants
mutants: build ## mutation testing: seed known bugs in the store; the checkers must detect each
	bin/cartwheel mutants --gate --cluster sim --results $(RESULTS) $(if $(SEED),--seed $(SEED))
	@if [ "$(CLUSTER)" = sim ]; then exit 0; fi; \
	if [ "$(CLUSTER)" != docker ] && ! bin/cartwheel doctor >/dev/null 2>&1; then \
		echo "no Docker Engine answers: the mutants were tested in simulation only"; exit 0; fi; \
	bin/cartwheel mutants --cluster docker --results $(RESULTS) $(if $(SEED),--seed $(SEED))

.PHONY: mutants-all
mutants-all: build ## seed every bug of the catalogue, run the control a thousand times, write docs/DETECTION.md
	bin/cartwheel mutants --cluster sim --control $(or $(SEEDS),1000) --results $(RESULTS) --document docs/DETECTION.md

.PHONY: anomalies
anomalies: build ## reproduce published anomalies of Dynamo-style stores and print their figures
	bin/cartwheel anomaly --results $(RESULTS) $(if $(SEED),--seed $(SEED))

.PHONY: paper
paper: build ## reproduce experiments of the Dynamo paper, beside the published figures
	bin/cartwheel paper --figures --results $(RESULTS) $(if $(SEED),--seed $(SEED))

.PHONY: lint
lint: export GOGC := $(or $(GOGC),400)
lint: go generated ## run vet, staticcheck, gofumpt and errcheck; check layers and generated code
	go vet ./...
	go tool staticcheck ./...
	@out=$$(go tool gofumpt -l $$(git ls-files '*.go' ':!*.pb.go')); test -z "$$out" || { echo "gofumpt -w these:" >&2; echo "$$out" >&2; exit 1; }
	go tool errcheck -exclude .errcheck -ignoretests ./...
	go test -count=1 .

.PHONY: proto
proto: go ## regenerate store/storepb from its .proto files
	@$(call need,protoc,protobuf-compiler)
	GOBIN=$(CURDIR)/$(TOOLS) go install google.golang.org/protobuf/cmd/protoc-gen-go google.golang.org/grpc/cmd/protoc-gen-go-grpc
	PATH=$(CURDIR)/$(TOOLS):$$PATH protoc --go_out=. --go_opt=module=cartwheel --go-grpc_out=. --go-grpc_opt=module=cartwheel store/storepb/*.proto
	go tool gofumpt -w store/storepb/*.pb.go
	@# the compiler's own version is no part of the contract
	@sed -i -E 's,^(//[[:space:]-]*protoc[[:space:]]+)v[0-9.]+$$$$,\1(any),' store/storepb/*.pb.go

.PHONY: generated
generated:
	@before=$$(cat store/storepb/*.pb.go | sha256sum); $(MAKE) -s proto; after=$$(cat store/storepb/*.pb.go | sha256sum); \
	test "$$before" = "$$after" || { echo "generated code was out of date: commit what 'make proto' made" >&2; exit 1; }

.PHONY: golden
golden: go ## rewrite the expected output of script tests; read the diff
	go test $(sort $(dir $(shell grep -rlE --include=*_test.go '"rewrite"|cockroachdb/datadriven"' ./store ./harness ./internal))) -run 'Script|Golden' -rewrite

.PHONY: up
up: build ## start a cluster of five nodes by hand, see docker/README.md
	bin/cartwheel images
	$(compose) up -d
	@# a listing needs a quorum of every partition
	@for port in 7071 7072 7073 7074 7075; do until said=$$(bin/cartwheelctl --server 127.0.0.1:$$port list up: 2>&1); do \
		test $$SECONDS -lt 60 || { echo "$$said" >&2; exit 1; }; sleep 0.2; done; done

.PHONY: down
down: ## remove that cluster and its data
	$(compose) down -v

.PHONY: clean
clean: ## remove what was built and what killed runs left in Docker
	@if command -v go >/dev/null; then go run ./harness/cmd/cartwheel clean 2>&1 | head -n 1 || true; fi
	rm -rf bin dist
