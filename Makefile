# Aliases only; `make` prints them.
GO ?= go
SEEDS ?= 1000
FUZZTIME ?= 10s
EXPLORETIME ?= 10m
TEST_TIMEOUT ?= 60m
# Only from the command line: many environments set ARCH and VERSION for other purposes.
DIST_ARCH = $(if $(filter command,$(origin ARCH)),$(ARCH),amd64,arm64)
DIST_VERSION = $(if $(filter command,$(origin VERSION)),$(VERSION))
EXAMPLES = $(dir $(wildcard examples/*/go.mod))
# The pattern ./... leaves out the slow packages that go.mod ignores.
ALL_PACKAGES := ./... $(shell grep -o '\./test/.*' go.mod)
STATICCHECK = $(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2

# A target whose comment has a single # is rarely needed, and is not listed.
LIST = sed -nE 's/^([a-z-]+):.*\#\# /\1	/p'

help:
	@$(LIST) Makefile | expand -t 12

help-bench: ## list the targets that measure
	@$(LIST) bench/Makefile | expand -t 14

build: ## ./drystone
	$(GO) build -o drystone ./cmd/drystone

# The tool runs on this machine, whatever GOOS and GOARCH are set to.
dist: ## archives, packages and an image in dist/; ARCH=amd64 VERSION=1.2.3
	GOOS= GOARCH= $(GO) run -C tools -buildvcs=false ./dist -arch '$(DIST_ARCH)' -version '$(DIST_VERSION)'

IMAGE_ARCH = $(if $(filter command,$(origin ARCH)),$(ARCH),$(shell $(GO) env GOHOSTARCH))
ENGINE = $(shell command -v docker || command -v podman)

image: ## the image localhost/drystone, loaded into Docker; ENGINE=podman
	@command -v $(GO) >/dev/null || { echo 'make image needs Go; docs/operate/deploy.md#container shows how to do without'; exit 1; }
	GOOS= GOARCH= $(GO) run -C tools -buildvcs=false ./dist -image -arch '$(IMAGE_ARCH)' -version '$(DIST_VERSION)'
	$(if $(ENGINE),$(ENGINE) load -i dist/drystone-image.tar,@echo 'Load it with: docker load -i dist/drystone-image.tar')

.PHONY: image

site: ## the lessons and recordings as a static web site in dist/site
	GOOS= GOARCH= $(GO) run -C tools -buildvcs=false ./site
	@echo 'Serve dist/site with any web server, such as: python3 -m http.server --bind 127.0.0.1 -d dist/site'

reproducible: # check that a second `make dist`, elsewhere and with an empty build cache, gives the same bytes
	TEST_SLOW=1 TEST_NIGHTLY=1 TEST_COMPLETE=1 $(GO) test -count=1 -timeout 0 -v ./test/deploy -run TestReproducible -dist.full

quick: ## format, vet and the short tests
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run: make fix"; exit 1; }
	$(GO) vet $(ALL_PACKAGES)
	$(GO) test -short ./...

# The compiler and the linters spend less time on garbage collection.
lint dist: export GOGC = 400

check: lint ## gofmt, vet, staticcheck, go mod tidy and the project's rules, without changing files
	$(GO) test -count=1 ./test/tidy

# dragonboat and River take minutes to compile, so their modules get vet and staticcheck only nightly.
lint: lint-docs # check without the project's rules that make test runs too
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run: make fix"; exit 1; }
	$(GO) mod verify
	for module in . bench test/browser test/outbox test/redisclients tools $(EXAMPLES) $(if $(TEST_NIGHTLY),bench/dragonboat bench/river); do \
	  if [ $$module = . ]; then packages='$(ALL_PACKAGES)'; else packages=./...; fi; \
	  (cd $$module && $(GO) mod tidy -diff && $(GO) vet -tags lint $$packages && $(STATICCHECK) -tags lint $$packages) || exit 1; \
	done
	$(GO) vet -tags invariants ./raft

lint-docs: # the links, paths and names in the docs, and what an embedding program links
	$(GO) test -count=1 -tags lint -run 'Docs|Embedding' ./test/tidy

fix: ## format the tree and tidy go.mod
	gofmt -w .
	$(GO) mod tidy

golden: ## rewrite the golden scripts; commit only what you can explain
	$(GO) test ./internal/proof/sim -run TestScripts -rewrite
	$(GO) test ./raft -run Scripts -rewrite
	@git --no-pager diff --stat -- raft/testdata

# Without tables for debuggers the tests, and the programs that they build, are linked in half the time.
test test-slow stress race browser pictures: export GOFLAGS += -ldflags=-w
SUITE = GO='$(GO)' ALL_PACKAGES='$(ALL_PACKAGES)' sh internal/testkit/slow/suite.sh

test: ## go test ./..., with the slowest tests and those that were left out
	@$(SUITE) unit

test-slow: ## the slow tests, the race detector and the browser; PARTS='e2e race'
	@$(SUITE) $(or $(PARTS),simulator e2e framework commands clients handover race browser)

# Without a BASE, the changes are those that the upstream branch lacks, or else the uncommitted ones.
BASE ?= $(shell git merge-base HEAD '@{upstream}' 2>/dev/null || echo HEAD)
TIMES ?= 20

stress: ## new and changed tests, TIMES=20 on busy cores; BASE=HEAD~3, or ALL=1 for all clusters
	@BASE='$(BASE)' TIMES=$(TIMES) $(SUITE) $(if $(ALL),stressall,stress)

nightly: ## the nightly parts of .ci/run and the search, with what they need installed
	.ci/run nightly search

weekly: ## the weekly parts of .ci/run, such as the mutants and the model checker
	.ci/run weekly

portable: ## vet for macOS, build client and raft for Windows, and test the memory of 32 bits
	GOOS=darwin GOARCH=arm64 $(GO) vet $(ALL_PACKAGES)
	GOOS=windows GOARCH=amd64 $(GO) build ./client ./raft
	GOARCH=386 $(GO) test -count=1 ./internal/node/memory

# Nodes that are built with different releases of Go must agree; see test/gorelease.
NEWEST_GO ?= go$(shell $(GO) list -m -f '{{.Version}}' go@latest)

old-json: # compare the pinned JSON with the encoder of Go 1.26, which later releases still include
	GOEXPERIMENT=nojsonv2 $(GO) test ./internal/base/stablejson
	@# Only these files of jsonvalue reach the log or its hash. Reading an input needs json/v2.
	cd internal/base/jsonvalue && GOEXPERIMENT=nojsonv2 $(GO) test write.go text.go shape.go methods.go \
		split.go forms.go sparse.go duration.go time.go write_test.go split_test.go

newest-go: old-json ## go test ./... and the framework's tests with the newest Go; NEWEST_GO=go1.27.3
	@export GOTOOLCHAIN=$(NEWEST_GO) && $(GO) version && $(SUITE) unit framework

vulnerabilities: ## govulncheck, which needs the internet
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 $(ALL_PACKAGES)

.PHONY: weekly portable old-json newest-go vulnerabilities new-seeds client-seeds

# It needs root, debootstrap, systemd-container, podman and crun.
test-hosts: ## the package under systemd, and the image in podman; ONLY=Systemd
	TEST_SLOW=1 TEST_NIGHTLY=1 TEST_COMPLETE=1 $(GO) test -count=1 -vet=off -timeout $(TEST_TIMEOUT) -v -run '$(ONLY)' ./test/hosts

# test/kubernetes/cluster.sh says what it needs.
test-kubernetes: ## the manual's procedures on a real Kubernetes; ONLY=Upgrade
	bash test/kubernetes/cluster.sh --check
	$(MAKE) image ENGINE=
	TEST_SLOW=1 TEST_NIGHTLY=1 TEST_COMPLETE=1 $(GO) test -count=1 -vet=off -timeout $(TEST_TIMEOUT) -parallel 5 -v -run '$(ONLY)' \
	  -exec 'bash cluster.sh' ./test/kubernetes

# It needs root, iproute2 and a quiet machine.
test-network: ## narrow and broken links, shaped by the kernel; ONLY=Failover
	TEST_SLOW=1 TEST_NIGHTLY=1 TEST_COMPLETE=1 TEST_OWN_NETWORK=1 $(GO) test -count=1 -vet=off -timeout $(TEST_TIMEOUT) -v \
	  -run '$(ONLY)' -exec 'unshare --net' ./test/network

# It needs a quiet machine. The part full-e2e runs this test with fewer clients and a longer timeout.
test-uniques: # pushes of 500 unique jobs from 1,000 clients, at the default election timeout
	TEST_SLOW=1 TEST_NIGHTLY=1 TEST_COMPLETE=1 $(GO) test -count=1 -vet=off -timeout $(TEST_TIMEOUT) -v \
	  ./test/e2e/limits -run '^TestUniquesFromManyClients$$' -uniques.clients 1000 -uniques.election 300ms

.PHONY: test-hosts test-kubernetes test-network test-uniques

race: ## all packages with goroutines, with the race detector
	@$(SUITE) raceall

browser: ## the page in a real browser; needs Chromium
	@$(SUITE) browser

pictures: ## retake the screenshots in docs/pictures; needs Chromium and six minutes
	cd test/browser && $(GO) test -count=1 -run '^Test(LiveCluster|SiteLessons|Partition|ClusterView|ConcurrentEdit|HistoryOfOpenQueue)$$' . -pictures ../../docs/pictures
	rm -f docs/pictures/*.png

recordings: ## record the page's "Break a rule" again
	$(GO) run ./test/mutants -record internal/protocol/web/page/files

types: # type-check the page's scripts; needs npm
	npx --yes --package=typescript@7.1.2 tsc -p internal/protocol/web/page

# rulelist.js is generated, and the scripts in vendor/ stay as they were published.
PRETTIER = npx --yes prettier@3.10.3 --log-level warn 'internal/protocol/web/page/files/*.js' '!**/rulelist.js'

prettier: # check the format of the page's scripts; needs npm
	$(PRETTIER) --check || { echo "run: make fix-page"; exit 1; }

fix-page: ## format the page's scripts; needs npm
	$(PRETTIER) --write

.PHONY: prettier fix-page

# It works in a copy, to which it adds the workers of test/languages, so that they find the package.
node: # ESLint, Prettier and tsc for the Node.js package and its test workers; needs npm
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && \
	  tar -cf - -C clients/node --exclude ./node_modules --exclude ./dist . | tar -xf - -C "$$dir" && \
	  mkdir -p "$$dir/test" && cp -R test/languages/testdata/node "$$dir/test/languages" && cd "$$dir" && \
	  npm ci --include=dev --ignore-scripts --prefer-offline --no-audit --no-fund && \
	  npm run build && npm run lint

.PHONY: node

PYTHON_FILES = bench/peers/queues.py clients/python/src/drystone $(wildcard examples/python/*.py) $(wildcard test/languages/testdata/*.py)
DJANGO_FILES = clients/python/src/drystone_django test/languages/testdata/django
# Django has no type annotations.
UNTYPED_DJANGO = --ignore-missing-imports --allow-subclassing-any --allow-untyped-decorators

python: # lint and type-check the Python package and the example worker; needs flake8 and mypy
	flake8 --max-line-length 100 $(PYTHON_FILES) $(DJANGO_FILES) clients/python/tests
	mypy --strict --cache-dir /dev/null $(PYTHON_FILES) clients/python/tests/typed_program.py
	MYPYPATH=clients/python/src mypy --strict --cache-dir /dev/null $(UNTYPED_DJANGO) $(DJANGO_FILES)

test-python: # the Python package's own tests, which need no node
	PYTHONPATH=clients/python/src python3 -B -m unittest discover -s clients/python/tests

RUBY_FILES = clients/sidekiq/lease_fetch.rb clients/sidekiq/drystone/sidekiq.rb \
  clients/drystone-sidekiq.gemspec test/languages/testdata/sidekiq_app.rb

ruby: # lint the fetcher for Sidekiq; needs rubocop
	rubocop --cache false --config clients/sidekiq/.rubocop.yml $(RUBY_FILES)

workflows: # check the GitHub workflows, if actionlint is installed
	@if command -v actionlint >/dev/null; then actionlint; else echo 'Left out, missing actionlint: the workflows'; fi

sim: ## SEEDS=1000 simulated clusters; SIM_ENGINE=etcd
	$(GO) run ./cmd/drystone sim --engine $(SIM_ENGINE) --seeds $(SEEDS)

# Each day has a million seeds of its own, which begin with its date.
FIRST_SEED ?= $(shell date -u +%Y%m%d)000000
SIM_ENGINE ?= native
SIM_TIME ?= 40m

new-seeds: ## today's seeds, for SIM_TIME=40m; SIM_ENGINE=etcd
	@echo "To repeat a failure, check out $$(git rev-parse HEAD), and run the command that follows it."
	$(GO) run ./cmd/drystone sim --engine $(SIM_ENGINE) --seed $(FIRST_SEED) --for $(SIM_TIME) --no-shrink

client-seeds: ## the models of single calls, Work, Lock and Watch, on SEEDS=1000 of today's seeds
	$(GO) test -count=1 -timeout $(TEST_TIMEOUT) ./client -run 'Test(Call|Work|Lock|Watch)Model' \
	  -model.seed $(FIRST_SEED) -model.seeds $(SEEDS)

reach: # simulated clusters, up to SEEDS=1000, until every kind of fault and state has occurred
	$(GO) test -count=1 -timeout 0 -v ./internal/proof/sim -run TestSeeds -seeds.most $(SEEDS)

tears: # recovery from a torn write at each of the log's last 4096 bytes
	$(GO) test -count=1 -timeout $(TEST_TIMEOUT) ./internal/proof/sim -run TestEveryTear -tears.apart 1

explore: ## all histories of small clusters; EXPLORETIME=10m for each bound
	$(GO) test -count=1 -timeout 0 -v ./test/explore -run NothingIsBroken -explore.time $(EXPLORETIME)

mutants: ## plant bugs, and show which test finds each; MUTANTS='-only A1,B1'
	$(GO) run ./test/mutants -write $(MUTANTS)

fuzz: ## every decoder, FUZZTIME=10s each; ONLY=./raft
	@GO='$(GO)' sh internal/testkit/slow/fuzz.sh $(FUZZTIME) $(or $(ONLY),$(ALL_PACKAGES))

include bench/Makefile

module: ## give the module a path of your own; MODULE=example.com/me/drystone
	@test -n "$(MODULE)" || { echo "MODULE=PATH is needed: the new path"; exit 1; }
	old=$$($(GO) list -m) && grep -rlIF "$$old" --exclude-dir=.git . | \
	  xargs sed -i.old "s|$$old|$(MODULE)|g" && find . -name '*.old' -delete
	gofmt -w .

.PHONY: dist site reproducible help build quick check lint lint-docs fix golden test test-slow stress nightly race browser pictures recordings types python test-python ruby workflows sim reach tears explore mutants fuzz module help-bench
.DEFAULT_GOAL := help
