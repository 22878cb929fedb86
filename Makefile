# Aliases only; `make` prints them.
GO ?= go
SEEDS ?= 1000
FUZZTIME ?= 10s
VALUES ?= 100000,1000000
EXPLORETIME ?= 10m

help: ## what there is
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 12

build: ## ./drystone
	$(GO) build -o drystone ./cmd/drystone

quick: ## format, vet and the short tests; under a minute
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run: make fix"; exit 1; }
	$(GO) vet ./...
	$(GO) test -short ./...

check: ## everything a reviewer asks for, without writing to the tree
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run: make fix"; exit 1; }
	$(GO) mod verify
	$(GO) mod tidy -diff
	$(GO) vet ./...
	$(GO) vet -tags invariants ./raft
	$(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2 ./...
	$(GO) test -count=1 ./internal/tidy

fix: ## format the tree and tidy go.mod
	gofmt -w .
	$(GO) mod tidy

golden: ## rewrite the golden scripts; read the diff, commit only what you can explain
	$(GO) test ./internal/proof/sim -run TestScripts -rewrite
	$(GO) test ./raft -run Scripts -rewrite
	@git --no-pager diff --stat -- raft/testdata

# These rooms start no goroutine, or only nodes that others test, and worlds of the simulator share nothing:
# the race detector has nothing to find there, and takes ten times as long. The longer runs are: make sim, reach, explore, tears, mutants and fuzz,
# and the flags of e2e/e2e_test.go.
PURE = raft drystonetest $(addprefix internal/,api codec etcdraft exact host members operation persistent replica \
	statemachine storage storage/wal store proof/explore proof/seeds proof/sim)

# They wait for real clusters most of the time. So they begin first, and others run beside them.
SLOW = $(addprefix ./internal/,proof/e2e proof/docs node web)

# A program with the race detector would wait a second before it ends, and the tests start hundreds.
test: export GORACE = atexit_sleep_ms=10
# Without tables for debuggers the tests, and the programs that they build, are linked in half the time.
test: export GOFLAGS += -ldflags=-w
test: ## all tests, race detector on where there are goroutines
	$(GO) test -timeout 14m $(PURE:%=./%)
	$(GO) test -race -p 3 -timeout 14m $(SLOW) $(filter-out $(addprefix %/drystone/,$(PURE) $(SLOW:./%=%)),$(shell $(GO) list ./...))
	$(GO) test -race -run 'TestSizes|TestPrepareBesideAppend' ./internal/proof/sim ./internal/storage/wal
	for d in examples/*/; do (cd $$d && $(GO) vet . && $(GO) test .) || exit 1; done
	$(MAKE) browser

browser: chromium ## the page in a real browser; installs Chromium on Debian if there is none
	cd browser && $(GO) vet . && $(GO) test -count=1 .

pictures: chromium ## docs/pictures, of a cluster that it starts
	cd browser && $(GO) test -count=1 -run 'TestLiveCluster|TestPartition' . -pictures ../docs/pictures

chromium:
	@for b in chromium chromium-browser google-chrome; do command -v $$b && break; done || \
	  { apt-get update && apt-get install -y --no-install-recommends chromium fonts-liberation; }

types: ## types of the page's scripts; needs npm
	npx --yes --package=typescript@7.1.2 tsc -p internal/web/page

sim: ## SEEDS=1000 simulated clusters
	$(GO) run ./cmd/drystone sim --seeds $(SEEDS)

reach: ## simulated clusters, up to SEEDS=1000, until every fault and state that is drawn was met
	$(GO) test -count=1 -timeout 0 -v ./internal/proof/sim -run TestSeeds -seeds.most $(SEEDS)

tears: ## a node's log torn at each of its last 4096 bytes
	$(GO) test -count=1 ./internal/proof/sim -run TestEveryTear -tears.apart 1

explore: ## all histories of small clusters, EXPLORETIME=10m for each of the bounds
	$(GO) test -count=1 -timeout 0 -v ./internal/proof/explore -run NothingIsBroken -explore.time $(EXPLORETIME)

mutants: ## plants each bug of mutants/testdata and sees who notices; MUTANTS='-only A1,B1'; half an hour
	$(GO) run ./internal/proof/mutants -write $(MUTANTS)

# A run may end with "context deadline exceeded" and no input (go.dev/issue/75804, mended in Go 1.27):
# what a run has found fails again when the corpus is tested.
fuzz: ## every decoder, FUZZTIME=10s each
	@for pkg in $$($(GO) list ./...); do \
	  for f in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
	    echo "$$pkg $$f"; \
	    $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 2s $$pkg || \
	      $(GO) test -count=1 -run "^$$f$$" $$pkg || exit 1; \
	  done; done

bench: ## benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./...

compare: build ## pushes a second and CPU per push: ./drystone beside A=another-binary; COMPARE='-rounds 20'
	$(GO) run ./internal/bench/compare $(COMPARE) $(or $(A),$(error A=BINARY is needed: what to compare with)) ./drystone

scale: ## what keys and items cost, by how many there are: VALUES=1000000,10000000
	$(GO) run ./internal/bench/scale -values $(VALUES)

module: ## give the module a path of your own in every file: MODULE=example.com/me/drystone
	@test -n "$(MODULE)" || { echo "MODULE=PATH is needed: the new path"; exit 1; }
	old=$$($(GO) list -m) && grep -rlIF "$$old" --exclude-dir=.git . | \
	  xargs sed -i.old "s|$$old|$(MODULE)|g" && find . -name '*.old' -delete
	gofmt -w .

.PHONY: scale help build quick check fix golden test browser pictures chromium types sim reach explore mutants fuzz bench compare module
.DEFAULT_GOAL := help
