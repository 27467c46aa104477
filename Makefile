# symkeep. `make help` lists the targets. build, cross, demo and test need only Go. The other targets install the programs that they run.

# All targets compile with the same flags, so they share the build cache. With -trimpath, other clones share it too.
export GOFLAGS     := $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath
export CGO_ENABLED := 0

SHELL   := $(or $(wildcard /bin/bash),/bin/sh)
BIN     := bin/symkeep
# The version number is in cmd/symkeep/version.go. `make build VERSION=...` overrides the whole version.
VERSION :=
REVISION := $(shell test -e .git && git describe --always --exclude='*' --abbrev=8 --dirty=.dirty 2>/dev/null)
LDFLAGS := -s -w -X main.version=$(VERSION) -X main.revision=$(REVISION)
BUILD   := go build -ldflags '$(LDFLAGS)'
FUZZTIME ?= 30s
SEED     ?= 1
DURATION ?= 60m
NODES    ?=
STEP     ?=
RACE     ?= 0
CORPUS   ?= corpus
N        ?= 20000
ROUNDS   ?= 5
PARTS    ?=
BASE     ?=
PAIRS    ?= 17
SCALE    ?= 100
FAMILY   ?=
PREFIX   ?= /usr/local
SYSTEMS  ?= linux/amd64 linux/arm64 windows/amd64 windows/arm64 darwin/amd64 darwin/arm64

.PHONY: help build install dist cross needs needs-full test test-full test-release lint fuzz corpus mutate sweep bench microbench peers torture demo clean

NEEDS := race cab archives debuggers clients smb mail curl node net lb monitoring browser truth installers

help: ## list the targets
	@grep -E '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

build: ## build bin/symkeep as a static binary
	$(BUILD) -o $(BIN) ./cmd/symkeep

install: build ## install the binary, man pages, completions, kits and systemd unit: make install PREFIX=~/.local
	@scripts/share.sh tmp/share $(BIN) $(PREFIX)/bin
	mkdir -p $(DESTDIR)$(PREFIX)/bin
	install -m 755 $(BIN) $(DESTDIR)$(PREFIX)/bin/symkeep
	cp -R tmp/share/. $(DESTDIR)$(PREFIX)

dist: build ## build release archives, deb and rpm packages and checksums into dist: make dist SYSTEMS=linux/amd64
	@scripts/dist.sh $(SYSTEMS)

cross: ## build for Linux, Windows and macOS into dist: make cross SYSTEMS=windows/amd64
	@for t in $(SYSTEMS); do \
	  ext=; [ $${t%/*} = windows ] && ext=.exe; \
	  echo "dist/symkeep-$${t%/*}-$${t#*/}$$ext"; \
	  GOOS=$${t%/*} GOARCH=$${t#*/} $(BUILD) -o dist/symkeep-$${t%/*}-$${t#*/}$$ext ./cmd/symkeep || exit 1; \
	done

needs: ## install the tools that the tests use (Debian 12, with apt)
	@scripts/need.sh $(NEEDS)

# The race detector would slow down inflating so much that it takes half of the time of some tests.
test-full test-release $(if $(filter 1,$(RACE)),test): GOFLAGS += -gcflags=github.com/klauspost/compress/flate=-race=false

test: build ## run the quick tests, which do not need root; RACE=1 adds the race detector
	@RACE=$(RACE) SYMKEEP_BIN=$(CURDIR)/$(BIN) scripts/test.sh quick

needs-full: needs
	@scripts/need.sh dovecot openid wine kits runtimes uploaders symupload compilers profiler m32 qemu firmware samply perf stacktexts causes buckets images kubernetes

test-full: ## run or resume all tests, as root on an idle machine; STEP=packages, e2e, kubernetes, timed or torture runs one step
	@scripts/test.sh check full $(STEP)
	@$(MAKE) --no-print-directory needs-full build
	@SYMKEEP_BIN=$(CURDIR)/$(BIN) scripts/test.sh full $(STEP)

test-release: ## like test-full, but with the race detector everywhere; STEP=race or torture runs one step
	@scripts/test.sh check release $(STEP)
	@$(MAKE) --no-print-directory needs-full
	CGO_ENABLED=1 $(BUILD) -race -o tmp/symkeep-race ./cmd/symkeep
	@SYMKEEP_BIN=$(CURDIR)/tmp/symkeep-race scripts/test.sh release $(STEP)

.PHONY: test-toolchains
test-toolchains: build ## push and debug projects that current compilers and linkers have built; needs micromamba
	@scripts/need.sh debuggers toolchains
	PATH="$$(scripts/cachedir.sh)/toolchains/bin:$$PATH" SYMKEEP_BIN=$(CURDIR)/$(BIN) \
	  go test -tags slow,toolchains -count 1 -timeout 30m -v ./e2e -run '^Test(Toolchains.*|OutOfTreeSources|PatchedExecutable)$$'

lint: ## run gofmt, go vet for Linux, Windows and macOS, and golangci-lint
	@scripts/lint.sh

.PHONY: vuln
vuln: ## search Go and the modules for known vulnerabilities; without a network: make vuln VULNDB=file:///DIR
	go build -modfile scripts/tools.mod -o tmp/govulncheck golang.org/x/vuln/cmd/govulncheck
	@for os in linux windows darwin; do echo "$$os:"; GOOS=$$os tmp/govulncheck $(if $(VULNDB),-db $(VULNDB)) ./cmd/symkeep || exit; done

fuzz: ## run every fuzz target for FUZZTIME each: make fuzz FUZZTIME=5m TARGETS="pe pdb"; stops at a crasher
	@scripts/fuzz.sh $(FUZZTIME) $(TARGETS)

corpus: build ## validate and serve a directory of symbol files with known results: make corpus CORPUS=DIR
	@scripts/need.sh cab curl debuggers node truth
	SYMKEEP_CORPUS=$(CORPUS) go test -tags corpus -count 1 -v -run Corpus ./internal/validate
	SYMKEEP_CORPUS=$(CORPUS) go test -tags corpus -count 1 -run Corpus ./internal/store/cab
	SYMKEEP_CORPUS=$(CORPUS) SYMKEEP_BIN=$(CURDIR)/$(BIN) go test -tags corpus -count 1 -v -timeout 20m -run 'Test(Truth|Served|Indexed)Corpus' ./e2e

mutate: ## corrupt corpus files at random, and compare the verdicts with other tools: make mutate CORPUS=DIR N=20000 SEED=1 FAMILY=wasm
	@scripts/need.sh debuggers node truth
	SYMKEEP_CORPUS=$(CORPUS) SYMKEEP_MUTANTS=$(N) SYMKEEP_SEED=$(SEED) SYMKEEP_FAMILY=$(FAMILY) nice -n 10 \
	  go test -tags corpus,slow -count 1 -timeout 12h -v -run 'TestMutate$$' ./internal/validate

sweep: build ## validate all binaries on this machine and in some npm packages, to find panics and false errors
	@scripts/need.sh debuggers node truth sweep
	SYMKEEP_BIN=$(CURDIR)/$(BIN) nice -n 10 go test -tags sweep -count 1 -timeout 1h -v -run TestSweep ./e2e

bench: build ## benchmark against other tools: make bench PARTS=serve,stacks; or against a commit: make bench BASE=HEAD
	@BIN=$(CURDIR)/$(BIN) PARTS='$(PARTS)' BASE='$(BASE)' PAIRS=$(PAIRS) SEED=$(SEED) SCALE=$(SCALE) scripts/bench.sh

microbench: ## run the Go benchmarks of individual packages
	go test -run '^$$' -bench . -benchtime 1s ./internal/store/cab ./internal/symid ./raftfsm ./replication

peers: build ## compare the speed of validation and identification with other tools: make peers CORPUS=DIR ROUNDS=5
	@scripts/need.sh debuggers node truth
	SYMKEEP_CORPUS=$(CORPUS) SYMKEEP_ROUNDS=$(ROUNDS) SYMKEEP_BIN=$(CURDIR)/$(BIN) \
	  go test -tags corpus -count 1 -timeout 1h -v -run TestPeers ./e2e

torture: build ## inject random faults into a cluster under load, as root: make torture SEED=1 DURATION=60m NODES=4
	@scripts/need.sh mail net
	go build -o tmp/torture ./e2e/torture
	$(CURDIR)/tmp/torture -seed $(SEED) -duration $(DURATION) $(if $(NODES),-nodes $(NODES)) $(if $(DIRECTORY),-directory)

demo: build ## start three nodes, push a good and a broken package, and try the installed debuggers
	@scripts/demo.sh

clean: ## remove all build output
	rm -rf bin dist tmp
