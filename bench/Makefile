# The targets that measure. The Makefile in the root includes this file, and the recipes run there.
ifeq ($(words $(MAKEFILE_LIST)),1)

GOALS = $(or $(MAKECMDGOALS),help-bench)
.PHONY: $(GOALS)
$(GOALS):
	@$(MAKE) --no-print-directory -C .. $@

else

VALUES ?= 100000,1000000

# TestFailover fails if ONLY selects none of its runs.
FAILOVER_TESTS = $(if $(filter resp-wait%,$(ONLY)),PlannedHandover,Failover|PlannedHandover)
FAILOVER_RUNS = $(subst default,^drystone$$,$(subst table,(drystone|redis),$(ONLY)))

failover: ## the jobs and workers that restarts, stalls and failovers cost each job library, here and on Redis (Linux), 25 minutes; ONLY=table
	cd test/redisclients && TEST_COMPLETE=1 TEST_NIGHTLY=1 $(GO) test -timeout 0 -v -run '^Test($(FAILOVER_TESTS))$$/$(FAILOVER_RUNS)' -failover.full

housekeeping: ## the times of the libraries' bulk operations, here and on Redis; JOBS=100000 NODES=3 ONLY=BullMQ-drain
	cd test/redisclients && TEST_COMPLETE=1 TEST_NIGHTLY=1 $(GO) test -timeout 0 -v -run '^TestHousekeeping$$/$(ONLY)' -housekeeping.jobs $(or $(JOBS),100000) -housekeeping.nodes $(or $(NODES),3)

quota: ## the workers of five libraries start at the quota and drain their queues, 2 minutes; ONLY=RQ
	cd test/redisclients && TEST_COMPLETE=1 $(GO) test -v -run '^TestWorkersStartAtTheQuota$$/$(ONLY)' -quota.libraries

bench: ## benchmarks
	$(GO) test -run '^$$' -bench . -benchmem $(ALL_PACKAGES)

prices: ## time for each step and heap for each counted byte of every Redis command's worst inputs; PRICES='-worst.rows ^z'
	$(GO) test ./internal/store/redis/scripting -run '^$$' -bench WorstInputs -benchtime 1x $(PRICES)

.PHONY: prices

BENCH = $(GO) build -C bench -o out/peers ./peers && bench/out/peers

# Unpacks the commit AGAINST into $$tree, which lasts for one line of a recipe.
UNPACK = tree=$$(mktemp -d) && trap 'rm -rf "$$tree"' EXIT && git archive $(AGAINST) | tar -xC "$$tree"
OTHER = $(if $(AGAINST),bench/out/against/$(or $(LABEL),$(notdir $(AGAINST))))

# The binary of the commit AGAINST, and today's node program with the commit's library and client.
bench-against:
ifdef AGAINST
	$(UNPACK) && $(GO) build -C "$$tree" -trimpath -o '$(CURDIR)/$(OTHER)' ./cmd/drystone && \
	  (cd "$$tree/bench" && rm -rf library load node worker) && \
	  cp -R bench/library bench/load bench/node bench/worker "$$tree/bench" && \
	  $(GO) build -C "$$tree/bench" -trimpath -o '$(CURDIR)/$(OTHER).node' ./node && \
	  if [ -d "$$tree/outbox" ] && [ -n '$(AGAINST_OUTBOX)' ]; then \
	    rm -rf "$$tree/bench/river" && cp -R bench/river "$$tree/bench" && \
	    $(GO) build -C "$$tree/bench/river" -trimpath -o '$(CURDIR)/$(OTHER).river' .; \
	  fi
endif

.PHONY: bench-against

# The program with the commit's outbox also has River, which takes minutes to compile.
bench-peers: AGAINST_OUTBOX = 1

bench-peers: build bench-against bench/out/etcd bench/out/nats-server bench/out/.npm/node_modules ## drystone beside etcd, Redis, Valkey, job queues and Raft libraries (Linux), 20 to 30 minutes; AGAINST=COMMIT PEERS=-help
	$(GO) build -C bench -o out/node ./node
	npm ci --prefix clients/node --no-audit --no-fund
	$(GO) build -C bench/dragonboat -o ../out/dragonboat .
	$(GO) build -C bench/river -o ../out/river .
	$(BENCH) $(if $(AGAINST),-against $(OTHER)) $(PEERS)

bench-zones: build bench-against bench/out/etcd bench/out/nats-server ## only the rows in three simulated zones (Linux, root); AGAINST=COMMIT PEERS='-for 5s'
	$(GO) build -C bench -o out/node ./node
	$(BENCH) -rows zones $(if $(AGAINST),-against $(OTHER)) $(PEERS)

bench/out/etcd: bench/etcd/go.mod
	$(GO) build -C bench/etcd -o ../out/etcd go.etcd.io/etcd/server/v3
	@touch $@

bench/out/nats-server:
	GOBIN='$(CURDIR)/bench/out' $(GO) install github.com/nats-io/nats-server/v2@v2.15.4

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

.PHONY: failover housekeeping quota bench bench-peers bench-zones record replay instructions compare scale interference

endif
