# `make test-partition` is the main target, `make test` needs no Docker, `make help` lists the rest.
#
# This file must work with the make 3.81 of macOS, which has no .SHELLFLAGS. So no recipe has a
# pipeline or a list of commands that could hide a failure: those are scripts in harness/dev/make.

.DEFAULT_GOAL := help

CLUSTER ?=
SEED    ?=
TIME    ?=
FOCUS   ?=
STORES  ?=
SHORT   ?=
RESULTS ?= $(CURDIR)/results
export CLUSTER SEED TIME FOCUS STORES SHORT RESULTS

scripts := harness/dev/make
# Only recipes need this shell, and $(shell) is faster without it.
%: SHELL := $(scripts)/shell.sh
# The flags of commands that write results.
run_flags = --results "$(RESULTS)" $(if $(SEED),--seed $(SEED))
# For tests whose length depends on TIME or SEEDS, which have no upper limit.
unlimited := -timeout 0
# The race detector needs a C compiler.
RACE := $(if $(shell command -v gcc 2>/dev/null || command -v clang 2>/dev/null),-race,)
# Go does not find the commit in linked worktrees and submodules, so the linker sets it.
changes = $(if $(shell git status --porcelain 2>/dev/null), with changes)
commit = $(shell git log -1 --format='%h of %cI' 2>/dev/null)$(changes)
ldflags = -X 'cartwheel/store/build.made=$(commit)'
comma := ,
# SHORT=1 leaves out the tests that are marked as slow, all seeded bugs but one, and the vet for macOS.
docker_test = $(scripts)/test.sh docker

# "make suite NAME=kill" runs the rule suite/kill. NAME counts only on the command line, because WSL
# sets it in the environment. It is not passed on, because a nested "make test" would take it.
name := $(if $(findstring command line,$(origin NAME)),$(strip $(NAME)))
MAKEOVERRIDES := $(filter-out NAME=% NAME:=%,$(MAKEOVERRIDES))
unexport NAME
names_of = $(shell sed -n 's,^$1/\([a-z-]*\):.*,\1,p' Makefile)
is_name_of = $(and $(filter 1,$(words $(name))),$(filter $(call names_of,$1),$(name)))
named_rule = $(if $(call is_name_of,$1),$1/$(name),wrong-name/$1)

wrong-name/%:
	@$(scripts)/help.sh --wrong-name $*

.PHONY: help
help: ## list the targets; NAME=test, suite, bench or mutants lists the names of that target
	@$(scripts)/help.sh $(if $(name),--names '$(name)')

.PHONY: go
go:
	@command -v go >/dev/null || \
		{ echo "Go is missing: $(if $(SUDO_USER),sudo changes PATH$(comma) so try without it or )see" \
			"https://go.dev/doc/install, and go.mod" >&2; exit 1; }

# Building and installing

.PHONY: build
build: go ## build cartwheel, cartwheeld and cartwheelctl into bin/
	CGO_ENABLED=0 go build -trimpath -gcflags=all=-dwarf=false -buildvcs=auto \
		-ldflags "$(ldflags)" -o bin/ ./store/cmd/... ./harness/cmd/...

# Packagers and root install for the whole system, and other users for themselves.
prefix = $(or $(PREFIX),$(if $(DESTDIR)$(filter 0,$(shell id -u)),/usr/local,$(HOME)/.local))

.PHONY: install
install: destination build ## install cartwheel under PREFIX (default ~/.local; for root /usr/local) and DESTDIR
	LDFLAGS="$(ldflags)" harness/dev/packaging/tree.sh "$$(go env GOOS)" "$$(go env GOARCH)" \
		"$(DESTDIR)$(prefix)" "$$(go env GOARCH)"
	@[ -n "$(DESTDIR)" ] || [ "$$(command -v cartwheel)" -ef "$(prefix)/bin/cartwheel" ] || \
		echo 'To use this installation, run: export PATH="$(prefix)/bin:$$PATH"'

.PHONY: destination
destination:
	@$(scripts)/destination.sh "$(DESTDIR)$(prefix)"

.PHONY: dist
dist: build ## build archives for Linux and macOS, Debian packages and checksums into dist/
	LDFLAGS="$(ldflags)" harness/dev/packaging/dist.sh dist \
		linux/amd64 linux/arm64 darwin/amd64 darwin/arm64

.PHONY: image
image: build ## build a container image for CI jobs, named IMAGE (default cartwheel)
	@LDFLAGS="$(ldflags)" harness/dev/packaging/image.sh $(or $(IMAGE),cartwheel)

# Tests without Docker

.PHONY: test
test: $(if $(name),$(call named_rule,test),quick-tests) ## run the quick tests, which need no Docker, or the tests NAME, such as sim or race

.PHONY: quick-tests
quick-tests: go
	@$(scripts)/test.sh unit

.PHONY: test/changed
test/changed: go ## run the quick tests of the packages that differ from BASE (default HEAD)
	@$(scripts)/test.sh changed $(or $(BASE),HEAD)

.PHONY: test/sim
test/sim: go ## run the tests that make whole runs and hunts, simulated or on fake stores
	@$(scripts)/test.sh sim

.PHONY: test/slow
test/slow: go ## run all other tests that need no Docker, also the slow ones
	@$(scripts)/test.sh slow

.PHONY: test/defects
test/defects: go ## test the checkers with every defect in their tables, and not only a sample
	@$(scripts)/test.sh defects

.PHONY: test/race
test/race: go ## test concurrent code with the race detector
	@$(scripts)/test.sh race $(RACE)

.PHONY: test/replay
test/replay: go ## check that SEEDS simulated runs repeat exactly, and that none leaks goroutines
	CARTWHEEL_REPLAY_SEEDS=$(or $(SEEDS),200) CARTWHEEL_BUBBLES=1000 go test ./harness/search/replay \
		-count=1 $(unlimited) -v -run 'OnAnyNumberOfProcessors|LeaveNoGoroutines'

.PHONY: test/ties
test/ties: go ## simulate SEEDS runs with simultaneous messages, under the race detector
	$(if $(RACE),,$(error the race detector needs a C compiler: install gcc or clang))
	go build -race -o bin/cartwheel-race ./harness/cmd/cartwheel
	bin/cartwheel-race sim --ties --seeds $(or $(SEEDS),40) --time 10s --rate 30 --allow-unknown \
		--nemesis $(or $(NEMESIS),partition$(comma)pause$(comma)kill)

.PHONY: test/checkers
test/checkers: go ## compare the checkers with naive ones and Porcupine on SEEDS random histories
	CARTWHEEL_FUZZ_CHECK=$(or $(SEEDS),1000000) go test ./harness/checker/... \
		-count=1 $(unlimited) -v -run 'CheckersOf[A-Za-z]+Agree'

.PHONY: test/fuzz
test/fuzz: go ## fuzz every parser and decoder, each for TIME (default 10s)
	@$(scripts)/test.sh fuzz $(or $(TIME),10s)

# Suites of fault-injection runs. The number says how many run at a time: a run mostly waits, and
# runs on one Docker Engine are isolated from each other.

.PHONY: test-partition
test-partition: go ## test the reference store under partitions and pauses, simulated and in containers
	@$(scripts)/suites.sh partition 3

.PHONY: suite
suite: $(call named_rule,suite) ## run the suite NAME of fault-injection runs, such as kill, chaos or stores

.PHONY: suite/pause
suite/pause: go ## test the reference store while nodes are paused
	@$(scripts)/suites.sh pause 2

.PHONY: suite/kill
suite/kill: go ## test the reference store while nodes are killed and restarted
	@$(scripts)/suites.sh kill 2

.PHONY: suite/packet
suite/packet: go ## test the reference store under packet loss, delay, duplication and reordering
	@$(scripts)/suites.sh packet 2

.PHONY: suite/clock
suite/clock: go ## test the reference store under clock skew
	@$(scripts)/suites.sh clock 2

.PHONY: suite/disk
suite/disk: go ## test the reference store with slow, full or failing disks
	@$(scripts)/suites.sh disk 2

.PHONY: suite/membership
suite/membership: go ## test the reference store while nodes are added, removed and replaced
	@$(scripts)/suites.sh membership 2

.PHONY: suite/soak
suite/soak: go ## test the reference store in long runs that resize it under partitions
	@TIME=$(or $(TIME),3m) $(scripts)/suites.sh soak 2

.PHONY: suite/chaos
suite/chaos: go ## test the reference store under all kinds of faults at once
	@$(scripts)/suites.sh chaos 1

.PHONY: nightly
nightly: build ## run the nightly CI job: a seventh of the long tests, and a hunt for TIME (10m)
	@$(scripts)/nightly.sh

.PHONY: suite/stores
suite/stores: go ## test third-party stores (all, or STORES=etcd,nats) against known results
	@$(scripts)/suites.sh stores $(if $(filter quick,$(STORES)),2,1)

.PHONY: test/compose
test/compose: go ## test a small store from its compose file and its source, under power loss
	@$(docker_test) ./harness/dev/endtoend -run 'Compose|FromSource'

# Tests of the backends, the guides and the packages

.PHONY: test/docker
test/docker: go ## test the Docker backend itself: containers, faults and cleanup
	@$(docker_test) -parallel 3 ./harness/cluster/docker

.PHONY: test/end-to-end
test/end-to-end: go ## test the installed command on small stores; needs Docker on Linux
	@$(docker_test) -parallel 3 ./harness/dev/endtoend

.PHONY: test/vm
test/vm: build ## test each kind of fault (or TESTS) on Debian 13 with cgroup v2, in QEMU
	@$(scripts)/vm.sh $(TESTS)

.PHONY: test/ssh
test/ssh: go ## test the SSH backend on containers that run etcd; needs Docker on Linux
	@$(docker_test) ./harness/cluster/ssh

.PHONY: test/kubernetes
test/kubernetes: build ## test the Kubernetes backend in kubectl's current context; needs Docker
	@CARTWHEEL_KUBERNETES=1 $(docker_test) -p 1 ./harness/cluster/k8s/... ./harness/launch/kubernetes/...

.PHONY: test/guides
test/guides: go ## run the commands in docs/store/guide and check their output; needs Docker
	@$(docker_test) ./harness/dev/guide

.PHONY: test/install
test/install: go ## test each installation method, and the installed programs; needs Docker
	@$(docker_test) ./harness/dev/packaging

# Experiments

.PHONY: findings
findings: build ## reproduce known bugs of real stores (all, or STORES), and update FINDINGS.md
	bin/cartwheel findings $(run_flags) --record harness/target/builtin/reproduced.json \
		$(subst $(comma), ,$(STORES))
	go test ./harness/target -run GoldenFindings -rewrite

.PHONY: mutants
mutants: $(if $(name),$(call named_rule,mutants),gate-mutants) ## check that bugs seeded in the reference store are detected; NAME=all tries every bug

.PHONY: gate-mutants
gate-mutants: build
	@$(scripts)/mutants.sh $(run_flags)

.PHONY: mutants/all
mutants/all: build ## test every seeded bug and SEEDS runs without one; update the catalogue's README
	bin/cartwheel mutants --cluster sim --control $(or $(SEEDS),1000) --results "$(RESULTS)" \
		--document harness/lab/mutation/catalogue/README.md

# Benchmarks. TIME is the length of each load.

daemon = "$(CURDIR)/bin/cartwheeld"

.PHONY: bench
bench: $(call named_rule,bench) ## run the benchmark NAME, such as store, check or release

.PHONY: bench/harness
bench/harness: build ## time single faults in Docker; compare a hunt's faults and proofs with RELEASE
	CARTWHEEL_DOCKER=1 go test -count=1 -run '^$$' -bench . -benchtime 3x ./harness/cluster/docker
	@harness/lab/bench/hunts.sh bin/cartwheel $(or $(RELEASE),3280612) $(ROUNDS)

.PHONY: bench/sim
bench/sim: build ## measure simulated runs per minute, over SEEDS seeds with the faults NEMESIS
	bin/cartwheel sim --figures --seeds $(or $(SEEDS),300) --nemesis $(or $(NEMESIS),partition) \
		--time 20s --rate 15 --workload cart,register --keep-going --allow-unknown

.PHONY: bench/release
bench/release: build ## compare CPU time and memory with RELEASE (default: the last release)
	@harness/lab/bench/release.sh bin/cartwheel $(or $(RELEASE),3280612) $(ROUNDS)

.PHONY: bench/hunt
bench/hunt: build ## measure how much faster two workers search SEEDS seeds than one
	@harness/lab/bench/workers.sh bin/cartwheel --seeds $(or $(SEEDS),400) --time $(or $(TIME),10s)

.PHONY: bench/search
bench/search: build ## hunt blindly for known bugs (all, or STORES), each for TIME (default 10m)
	@harness/lab/bench/search.sh

.PHONY: bench/store
bench/store: build ## measure throughput, latency and CPU time of three local nodes
	@CARTWHEEL_BENCH_STORE=$(daemon) CARTWHEEL_BENCH_TIME=$(or $(TIME),5s) \
		$(scripts)/bench.sh --tuned ./harness/lab/bench TestBench $(unlimited)

.PHONY: bench/admission
bench/admission: build ## measure put latency during handoff, with and without admission control
	@CARTWHEEL_BENCH_ADMISSION=$(daemon) CARTWHEEL_BENCH_TIME=$(or $(TIME),10s) \
		$(scripts)/bench.sh --tuned ./harness/lab/bench TestBenchAdmission $(unlimited)

.PHONY: bench/buffer
bench/buffer: build ## measure p99.9 put latency with and without the paper's object buffer
	@CARTWHEEL_BENCH_BUFFER=$(daemon) CARTWHEEL_BENCH_TIME=$(or $(TIME),10s) \
		$(scripts)/bench.sh --tuned ./harness/lab/bench TestBenchBuffer $(unlimited)

.PHONY: bench/builds
bench/builds: build ## compare daemons: BUILDS="old/cartwheeld,bin/cartwheeld --group-commit 1ms"
	$(if $(BUILDS),,$(error BUILDS is missing: list command lines of daemons, with commas))
	@CARTWHEEL_BENCH_BUILDS="$(BUILDS)" CARTWHEEL_BENCH_TIME=$(or $(TIME),10s) \
		$(scripts)/bench.sh ./harness/lab/bench TestBenchBuilds $(unlimited)

.PHONY: bench/peer
bench/peer: build ## compare the reference store with etcd, each on three local nodes
	@CARTWHEEL_BENCH_PEER=$(daemon) CARTWHEEL_BENCH_TIME=$(or $(TIME),5s) \
		$(scripts)/bench.sh --etcd ./harness/lab/bench TestBenchPeer $(unlimited)

.PHONY: bench/scale
bench/scale: build ## measure a join, a leave and a rolling restart of five nodes with KEYS keys
	@CARTWHEEL_BENCH_SCALE=$(daemon) CARTWHEEL_BENCH_KEYS=$(or $(KEYS),1000000) \
		$(scripts)/bench.sh ./harness/lab/bench TestBenchScale $(unlimited)

.PHONY: bench/client
bench/client: go ## measure the throughput of client programs in Go and Python
	@CARTWHEEL_BENCH_CLIENT=$(or $(TIME),5s) \
		$(scripts)/bench.sh ./harness/bridge TestBench $(unlimited)

bench_check = GOMEMLIMIT=3500MiB $(scripts)/bench.sh ./harness/checker TestBench -timeout 30m

.PHONY: bench/check
bench/check: build ## measure the checkers on large histories, and compare with Porcupine and RELEASE
	@harness/lab/bench/release.sh bin/cartwheel $(or $(RELEASE),3280612) $(or $(ROUNDS),1) long
	@CARTWHEEL_BENCH_CHECK=large $(bench_check)
	@CARTWHEEL_BENCH_CHECK=hot $(bench_check)
	@CARTWHEEL_BENCH_CHECK=causal $(bench_check)
	@CARTWHEEL_BENCH_CHECK=zones $(bench_check)

# Development

.PHONY: lint
lint: export GOGC := $(or $(GOGC),400)
lint: go generated ## lint Go, shell and Python; check links, layers and generated code
	$(scripts)/lint.sh

.PHONY: proto
proto: go ## regenerate store/storepb from its .proto files
	@$(scripts)/proto.sh

.PHONY: generated
generated: go
	@$(scripts)/proto.sh --check

.PHONY: golden
golden: go ## update the expected output of script tests and the generated docs
	@$(scripts)/test.sh golden

.PHONY: up
up: build ## start five nodes with Docker Compose; see docker/README.md
	bin/cartwheel images
	@$(scripts)/compose.sh up

.PHONY: down
down: ## remove those nodes and their data
	@$(scripts)/compose.sh down

.PHONY: clean
clean: ## remove build output, and what killed runs left in Docker
	@if command -v go >/dev/null; then go run ./harness/cmd/cartwheel clean --except-kept 2>&1 | head -n 1; fi
	rm -rf bin dist
