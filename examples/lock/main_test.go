package main

import (
	"errors"
	"testing"
	"time"

	"github.com/drystone-store/drystone/drystonetest"
)

func TestLock(t *testing.T) {
	drystonetest.Check(t, app)
	nodes, ctx := drystonetest.Start(t, app), t.Context()
	first, err := lock.Call(ctx, nodes[0], Ask{Name: "printer", For: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	next := make(chan uint64)
	go func() { // blocks until the lock is free
		token, err := lock.Call(ctx, nodes[1], Ask{Name: "printer", For: 50 * time.Millisecond})
		if err != nil {
			t.Error(err)
		}
		next <- token
	}()
	longer := Ask{Name: "printer", For: time.Hour, Token: first}
	if _, err := lock.Call(ctx, nodes[2], longer); err != nil {
		t.Errorf("its holder cannot have it for longer: %v", err)
	}
	if _, err := unlock.Call(ctx, nodes[0], Ask{Name: "printer", Token: first}); err != nil {
		t.Error(err)
	}
	second := <-next
	if second <= first {
		t.Errorf("the token %d comes after %d", second, first)
	}
	// The second holder never renews, so its lock expires.
	third, err := lock.Call(ctx, nodes[2], Ask{Name: "printer"})
	if err != nil || third <= second {
		t.Errorf("the third has the token %d, %v", third, err)
	}
	_, err = unlock.Call(ctx, nodes[0], Ask{Name: "printer", Token: second})
	if !errors.Is(err, ErrLost) {
		t.Errorf("who is late hears: %v", err)
	}
	if _, err := unlock.Call(ctx, nodes[1], Ask{Name: "printer", Token: third}); err != nil {
		t.Errorf("who says no time still holds the lock: %v", err)
	}
}
