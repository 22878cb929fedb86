package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

const transactionsGroup = "transactions"

// transactionWorkloads have the form transactions/PRODUCERS. A lone producer waits until a worker
// has received its job. Several producers do not wait for the workers, because their rate would
// then only reflect how often the outbox's relay polls the database.
var transactionWorkloads = []string{"transactions/1", "transactions/16"}

// remoteWorkload is like transactions/1, but the outbox's relay runs in a process of its own. No
// insert wakes that relay, so it polls every 100 ms.
const remoteWorkload = "transactions/remote"

func isTransactions(workload string) bool { return strings.HasPrefix(workload, "transactions/") }

func transactionRows() (all []row) {
	for i, title := range []string{"1 producer, which waits for each job", "16 producers"} {
		workload := transactionWorkloads[i]
		all = append(all, newRow(workload, "whole jobs from SQL transactions, "+title, throughput,
			"drystone-outbox "+workload, "river "+workload))
	}
	// PostgreSQL notifies River's workers in any process, so its series is the usual one.
	return slices.Insert(all, 1, newRow(remoteWorkload,
		"the same, with the relay in another process", throughput,
		"drystone-outbox "+remoteWorkload, "river "+transactionWorkloads[0]))
}

// measureOutbox starts the six processes for drystone's outbox: three nodes of drystone, then
// PostgreSQL and bench/river, as in measureRiver, and a second bench/river for a remote relay.
func measureOutbox(ctx context.Context, t *trial) error {
	all := t.nodes
	t.nodes = all[:3]
	s := &drystoneServer{cluster: t.cluster}
	err := s.serve(ctx)
	t.nodes = all
	if err != nil {
		return err
	}
	database, program, remote := all[3], all[4], all[5]
	if err := t.startRiver(ctx, database, program); err != nil {
		return err
	}
	if err := t.startRiverProgram(ctx, database, remote); err != nil {
		return err
	}
	t.open = func(ctx context.Context, workload string) (load.Turn, error) {
		t.stopAfter(ctx, program)
		_, producers := splitWorkload(workload)
		transactions := load.Transactions{Producers: producers, Leader: all[0].HTTP}
		if workload == remoteWorkload {
			transactions.Producers = 1
			transactions.IsRelayRemote = true
			t.stopAfter(ctx, remote)
			if err := remote.call(ctx, "StartRelay", transactions.Leader, nil); err != nil {
				return nil, err
			}
		}
		return t.openTransactions(ctx, program, transactions)
	}
	return nil
}

func (t *trial) openTransactions(
	ctx context.Context, program *node, transactions load.Transactions,
) (load.Turn, error) {
	t.minTurn = time.Second
	turn := program.turns(ctx)
	if transactions.Producers > 1 {
		turn = sumTurns(turn)
	}
	return turn, program.call(ctx, "PrepareTransactions", transactions, nil)
}
