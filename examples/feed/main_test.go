package main

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/drystonetest"
)

// A reader at one node gets each change that is published at another, once and in order.
func TestFollow(t *testing.T) {
	nodes := drystonetest.Start(t, app)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	received := make(chan string, 10)
	ended := make(chan error, 1)
	go func() { ended <- follow(ctx, nodes[1], 0, func(change string) { received <- change }) }()
	for i := range 5 {
		if _, err := publish.Call(ctx, nodes[0], fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
		select {
		case change := <-received:
			if change != fmt.Sprint(i) {
				t.Fatalf("got the change %q, want %d", change, i)
			}
		case err := <-ended:
			t.Fatal(err)
		}
	}
	stop()
	<-ended
}

func TestReaderFallsBehind(t *testing.T) {
	m := drystonetest.NewMachine(app)
	for i := range maxChanges + 1 {
		publish.Call(t.Context(), m, fmt.Sprint(i+1))
	}
	if err := follow(t.Context(), m, 0, nil); !errors.Is(err, ErrGone) {
		t.Errorf("got %v, want ErrGone", err)
	}
	page, err := changes.Call(t.Context(), m, 1)
	if err != nil || len(page) != maxPage || page[0] != "2" {
		t.Errorf("got %q, %v, want a full page from change 2 on", page, err)
	}
}
