package main

import (
	"context"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

const transactionsGroup = "transactions"

// transactionWorkloads have the form transactions/PRODUCERS. A lone producer waits until a worker
// has received its job. Several producers do not wait for the workers, because their rate would
// then only reflect how often the outbox's relay polls the database.
var transactionWorkloads = []string{"transactions/1", "transactions/16"}

func isTransactions(workload string) bool { return strings.HasPrefix(workload, "transactions/") }

func transactionRows() (all []row) {
	for i, title := range []string{"1 producer, which waits for each job", "16 producers"} {
		workload := transactionWorkloads[i]
		all = append(all, newRow(workload, "whole jobs from SQL transactions, "+title, throughput,
			"drystone-outbox "+workload, "river "+workload))
	}
	return all
}

// measureOutbox starts the five processes for drystone's outbox: three nodes of drystone, and then
// PostgreSQL and bench/river, as in measureRiver.
func measureOutbox(ctx context.Context, t *trial) error {
	all := t.nodes
	t.nodes = all[:3]
	s := &drystoneServer{cluster: t.cluster}
	err := s.serve(ctx)
	t.nodes = all
	if err != nil {
		return err
	}
	program := all[4]
	if err := t.startRiver(ctx, all[3], program); err != nil {
		return err
	}
	t.open = func(ctx context.Context, workload string) (load.Turn, error) {
		t.stopAfter(ctx, program)
		return t.openTransactions(ctx, program, workload, all[0].HTTP)
	}
	return nil
}

func (t *trial) openTransactions(
	ctx context.Context, program *node, workload, leader string,
) (load.Turn, error) {
	t.minTurn = time.Second
	_, producers := splitWorkload(workload)
	turn := program.turns(ctx)
	if producers > 1 {
		turn = sumTurns(turn)
	}
	transactions := load.Transactions{Producers: producers, Leader: leader}
	return turn, program.call(ctx, "PrepareTransactions", transactions, nil)
}
