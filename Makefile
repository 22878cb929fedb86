# Aliases only; `make` prints them.
GO ?= go
SEEDS ?= 1000
FUZZTIME ?= 10s
VALUES ?= 100000,1000000
EXPLORETIME ?= 10m
# Only from the command line: many environments set ARCH and VERSION for other purposes.
DIST_ARCH = $(if $(filter command,$(origin ARCH)),$(ARCH),amd64,arm64)
DIST_VERSION = $(if $(filter command,$(origin VERSION)),$(VERSION))
STATICCHECK = $(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2

help: ## list the targets
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

build: ## ./drystone
	$(GO) build -o drystone ./cmd/drystone

# The tool runs on this machine, whatever GOOS and GOARCH are set to.
dist: ## archives, Debian packages and an image in dist/; ARCH=amd64,arm64 VERSION=1.2.3
	GOOS= GOARCH= $(GO) run -C tools -buildvcs=false ./dist -arch '$(DIST_ARCH)' -version '$(DIST_VERSION)'

IMAGE_ARCH = $(if $(filter command,$(origin ARCH)),$(ARCH),$(shell $(GO) env GOHOSTARCH))
ENGINE = $(shell command -v docker || command -v podman)

image: ## the image localhost/drystone, in dist/drystone-image.tar and loaded into Docker or Podman; ENGINE=podman
	@command -v $(GO) >/dev/null || { echo 'make image needs Go; docs/operate/deploy.md#container shows how to do without'; exit 1; }
	GOOS= GOARCH= $(GO) run -C tools -buildvcs=false ./dist -image -arch '$(IMAGE_ARCH)' -version '$(DIST_VERSION)'
	$(if $(ENGINE),$(ENGINE) load -i dist/drystone-image.tar,@echo 'Load it with: docker load -i dist/drystone-image.tar')

.PHONY: image

site: ## the lessons and recordings as a static web site in dist/site
	GOOS= GOARCH= $(GO) run -C tools -buildvcs=false ./site
	@echo 'Serve dist/site with any web server, such as: python3 -m http.server --bind 127.0.0.1 -d dist/site'

reproducible: ## check that a second `make dist`, elsewhere and with an empty build cache, gives the same bytes
	TEST_SLOW=1 TEST_NIGHTLY=1 TEST_COMPLETE=1 $(GO) test -count=1 -timeout 0 -v ./test/deploy -run TestReproducible -dist.full

quick: ## format, vet and the short tests
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run: make fix"; exit 1; }
	$(GO) vet ./...
	$(GO) test -short ./...

# The compiler and the linters spend less time on garbage collection.
check dist: export GOGC = 400

# dragonboat takes minutes to compile, so its module gets vet and staticcheck only nightly.
check: ## gofmt, vet, staticcheck and go mod tidy, without changing files
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run: make fix"; exit 1; }
	$(GO) mod verify
	for module in . bench test/browser test/redisclients tools examples/* $(if $(TEST_NIGHTLY),bench/dragonboat); do \
	  (cd $$module && $(GO) mod tidy -diff && $(GO) vet ./... && $(STATICCHECK) ./...) || exit 1; \
	done
	$(GO) vet -tags invariants ./raft
	$(GO) test -count=1 ./test/tidy

fix: ## format the tree and tidy go.mod
	gofmt -w .
	$(GO) mod tidy

golden: ## rewrite the golden scripts; read the diff, commit only what you can explain
	$(GO) test ./internal/proof/sim -run TestScripts -rewrite
	$(GO) test ./raft -run Scripts -rewrite
	@git --no-pager diff --stat -- raft/testdata

# Without tables for debuggers the tests, and the programs that they build, are linked in half the time.
test test-slow race browser pictures: export GOFLAGS += -ldflags=-w
SUITE = GO='$(GO)' sh internal/testkit/slow/suite.sh

test: ## the unit tests, and a sample of the simulator and of real clusters; needs only Go and make
	@$(SUITE) unit

test-slow: ## the rest: the simulator, real clusters, docs, examples, the race detector, the browser; PARTS='e2e race'
	@$(SUITE) $(or $(PARTS),simulator e2e framework commands clients race browser)

nightly: ## before a release: all tests, also of older releases, packages, arm64 and systemd; SEEDS=1000 on each engine; the mutants
	TEST_NIGHTLY=1 $(MAKE) -k check test test-slow test-hosts sim mutants
	$(GO) run ./cmd/drystone sim --seeds $(SEEDS) --engine etcd

test-hosts: ## the Debian package under a real systemd, and the image in podman; needs root, debootstrap, systemd-container, podman and crun; ONLY=Systemd
	TEST_HOSTS=1 TEST_COMPLETE=1 $(GO) test -count=1 -vet=off -timeout 60m -v -run '$(ONLY)' ./test/hosts

.PHONY: test-hosts

race: ## all packages that start goroutines, with the race detector; needs a C compiler
	@$(SUITE) raceall

browser: ## the page in a real browser; needs Chromium
	@$(SUITE) browser

pictures: ## retake the screenshots in docs/pictures; needs Chromium
	cd test/browser && $(GO) test -count=1 -run '^Test(LiveCluster|SiteLessons|Partition|ClusterView|ConcurrentEdit|DeadLetters)$$' . -pictures ../../docs/pictures
	rm -f docs/pictures/*.png

recordings: ## record the page's "Break a rule" again, from package raft with and without five mutants
	$(GO) run ./test/mutants -record internal/protocol/web/page/files

types: ## type-check the page's scripts; needs npm
	npx --yes --package=typescript@7.1.2 tsc -p internal/protocol/web/page

workflows: ## check the GitHub workflows, if actionlint is installed
	@if command -v actionlint >/dev/null; then actionlint; else echo 'Left out, missing actionlint: the workflows'; fi

sim: ## SEEDS=1000 simulated clusters
	$(GO) run ./cmd/drystone sim --seeds $(SEEDS)

reach: ## simulated clusters, up to SEEDS=1000, until every kind of fault and state has occurred
	$(GO) test -count=1 -timeout 0 -v ./internal/proof/sim -run TestSeeds -seeds.most $(SEEDS)

tears: ## recovery from a torn write at each of the log's last 4096 bytes
	$(GO) test -count=1 ./internal/proof/sim -run TestEveryTear -tears.apart 1

explore: ## all histories of small clusters, EXPLORETIME=10m for each of the bounds
	$(GO) test -count=1 -timeout 0 -v ./test/explore -run NothingIsBroken -explore.time $(EXPLORETIME)

mutants: ## plant each bug of mutants/testdata and report which test finds it; MUTANTS='-only A1,B1'; 30 minutes
	$(GO) run ./test/mutants -write $(MUTANTS)

# A run may end with "context deadline exceeded" and no input (go.dev/issue/75804, fixed in Go 1.27):
# what a run has found fails again when the corpus is tested.
fuzz: ## every decoder, FUZZTIME=10s each
	@for pkg in $$($(GO) list ./...); do \
	  for f in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
	    echo "$$pkg $$f"; \
	    $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 2s $$pkg || \
	      $(GO) test -count=1 -run "^$$f$$" $$pkg || exit 1; \
	  done; done

# TestFailover fails if ONLY selects none of its runs.
FAILOVER_TESTS = $(if $(filter resp-wait%,$(ONLY)),PlannedHandover,Failover|PlannedHandover)

failover: ## the jobs and workers that restarts, stalls and failovers cost seven libraries, here and on Redis (Linux), 30 minutes; ONLY=drystone/1
	cd test/redisclients && TEST_COMPLETE=1 $(GO) test -timeout 0 -v -run '^Test($(FAILOVER_TESTS))$$/$(ONLY)' -failover.full

housekeeping: ## the times of the libraries' bulk operations, here and on Redis; JOBS=100000 NODES=3 ONLY=BullMQ-drain
	cd test/redisclients && TEST_COMPLETE=1 TEST_SLOW=1 $(GO) test -timeout 0 -v -run '^TestHousekeeping$$/$(ONLY)' -housekeeping.jobs $(or $(JOBS),100000) -housekeeping.nodes $(or $(NODES),3)

quota: ## the workers of five libraries start at the quota and drain their queues, 2 minutes; ONLY=RQ
	cd test/redisclients && TEST_COMPLETE=1 $(GO) test -v -run '^TestWorkersStartAtTheQuota$$/$(ONLY)' -quota.libraries

bench: ## benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./...

prices: ## time for each step and heap for each counted byte of every Redis command's worst inputs; PRICES='-worst.rows ^z'
	$(GO) test ./internal/store/redis/scripting -run '^$$' -bench WorstInputs -benchtime 1x $(PRICES)

.PHONY: prices

BENCH = $(GO) build -C bench -o out/peers ./peers && bench/out/peers

# Unpacks the commit AGAINST into $$tree, which lasts for one line of a recipe.
UNPACK = tree=$$(mktemp -d) && trap 'rm -rf "$$tree"' EXIT && git archive $(AGAINST) | tar -xC "$$tree"
OTHER = $(if $(AGAINST),bench/out/against/$(notdir $(AGAINST)))

# The binary of the commit AGAINST, and today's node program with the commit's library.
bench-against:
ifdef AGAINST
	$(UNPACK) && $(GO) build -C "$$tree" -trimpath -o '$(CURDIR)/$(OTHER)' ./cmd/drystone && \
	  (cd "$$tree/bench" && rm -rf library load node) && cp -R bench/library bench/load bench/node "$$tree/bench" && \
	  $(GO) build -C "$$tree/bench" -trimpath -o '$(CURDIR)/$(OTHER).node' ./node
endif

.PHONY: bench-against

bench-peers: build bench-against bench/out/etcd bench/out/nats-server bench/out/.npm/node_modules ## drystone beside etcd, Redis, Valkey, job queues and Raft libraries (Linux), 13 minutes; AGAINST=COMMIT PEERS=-help
	$(GO) build -C bench -o out/node ./node
	$(GO) build -C bench/dragonboat -o ../out/dragonboat .
	$(BENCH) $(if $(AGAINST),-against $(OTHER)) $(PEERS)

bench/out/etcd: bench/etcd/go.mod
	$(GO) build -C bench/etcd -o ../out/etcd go.etcd.io/etcd/server/v3
	@touch $@

bench/out/nats-server:
	GOBIN='$(CURDIR)/bench/out' $(GO) install github.com/nats-io/nats-server/v2@v2.15.3

bench/out/.npm/node_modules: test/redisclients/testdata/package.json
	mkdir -p $(@D) && cp $< $(@D)
	npm install --prefix $(@D) --ignore-scripts --no-audit --no-fund
	@touch $@

record: build bench/out/.npm/node_modules ## record the logs of BullMQ's and asynq's jobs for make replay; RECORD='-backlog 100000'
	$(BENCH) record $(RECORD)

replay: ## the applier's time and allocations for each recorded job; AGAINST=COMMIT takes turns with its applier; REPLAY=-help
	$(GO) build -C bench -o out/replay ./replay
ifdef AGAINST
	$(UNPACK) && rm -rf "$$tree/bench/replay" && cp -R bench/replay "$$tree/bench" && \
	  $(GO) build -C "$$tree/bench" -o '$(CURDIR)/bench/out/replay-against' ./replay
endif
	bench/out/replay $(if $(AGAINST),-against bench/out/replay-against) $(REPLAY) bench/out/*.log

instructions: build bench/out/.npm/node_modules ## a node's instructions for a job of BullMQ, beside redis-server's (valgrind); INSTRUCTIONS=-help
	$(BENCH) instructions $(INSTRUCTIONS)

compare: build bench-against ## pushes per second and CPU per push: ./drystone against A=BINARY or AGAINST=COMMIT; COMPARE='-rounds 20'
	$(BENCH) compare $(COMPARE) $(or $(A),$(OTHER))

scale: ## memory, latency and restart time by number of keys and items: VALUES=1000000,10000000
	$(BENCH) scale -values $(VALUES)

interference: build ## what mass expiry, delayed items and unrelated watchers cost a node and its writes (Linux); INTERFERENCE='-help'
	$(BENCH) interference $(INTERFERENCE)

module: ## give the module a path of your own in every file: MODULE=example.com/me/drystone
	@test -n "$(MODULE)" || { echo "MODULE=PATH is needed: the new path"; exit 1; }
	old=$$($(GO) list -m) && grep -rlIF "$$old" --exclude-dir=.git . | \
	  xargs sed -i.old "s|$$old|$(MODULE)|g" && find . -name '*.old' -delete
	gofmt -w .

.PHONY: dist site reproducible scale interference help build quick check fix golden test test-slow nightly race browser pictures recordings types workflows sim reach explore mutants fuzz failover quota housekeeping bench bench-peers record replay instructions compare module
.DEFAULT_GOAL := help
