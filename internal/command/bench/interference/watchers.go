package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

const (
	rounds         = 10
	writesPerRound = 100

	// writePause lets a node finish the work that a write causes, which it could otherwise share
	// with the next write.
	writePause = time.Millisecond
)

// writes concern none of the watchers.
var writes = []struct{ name, route string }{{"push", pushRoute}, {"put", "PUT /v1/kv/unwatched"}}

// measureWatchers returns the figures for each number of watchers and each of the writes. Each
// number has a node of its own. The nodes take turns, so that a change in the machine's load
// affects all of them alike.
func measureWatchers(ctx context.Context, binary string, counts []int) ([][]figures, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var nodes []*node
	var all [][]figures
	for _, count := range counts {
		n, err := start(ctx, binary)
		if err != nil {
			return nil, err
		}
		defer n.close()
		for i := range count {
			events, err := n.open(ctx, fmt.Sprintf("GET /v1/watch?prefix=tenant-%d/", i), "")
			if err != nil {
				return nil, err
			}
			go func() { // ends with the node
				defer events.Close()
				_, err := io.Copy(io.Discard, events)
				fail(errors.Join(errors.New("the node closed a watch stream during the measurement"), err))
			}()
		}
		nodes, all = append(nodes, n), append(all, make([]figures, len(writes)))
	}
	for range rounds {
		for i, n := range nodes {
			for w, write := range writes {
				f := &all[i][w]
				if err := n.measure(f, func() error { return writeRound(ctx, n, f, write.route) }); err != nil {
					return nil, err
				}
			}
		}
	}
	return all, context.Cause(ctx)
}

func writeRound(ctx context.Context, n *node, f *figures, route string) (err error) {
	for i := 0; i < writesPerRound && err == nil; i++ {
		err = n.probe(ctx, f, route)
		time.Sleep(writePause)
	}
	return err
}
