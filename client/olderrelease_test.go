package client

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestUniqueJobAtOlderRelease(t *testing.T) {
	older := says(400, `{"code":"unknown_field","title":"T","status":400,"outcome":"not_applied",`+
		`"detail":"Unknown field \"unique\".","next":"Send it as bytes."}`,
		"Content-Type", "application/problem+json")
	push := func(c *Client) error {
		_, err := c.PushUnique(context.Background(), "q", "name", []byte("v"), UniqueOptions{})
		return err
	}
	txn := func(do string) func(*Client) error {
		return func(c *Client) error {
			steps := []Fields{{"do": do, "stack": "q", "unique": "name"}}
			_, err := c.Txn(context.Background(), Txn{Else: steps}, WriteOptions{})
			return err
		}
	}
	draining := fails(503, codeDraining, OutcomeNotApplied)
	for name, test := range map[string]struct {
		call  func(*Client) error
		first step
		want  error
	}{
		"push":            {push, older, ErrNeedsUpgrade},
		"failover":        {push, draining, ErrNeedsUpgrade},
		"lost reply":      {push, breaks, ErrUnknown},
		"transaction":     {txn("push"), draining, ErrNeedsUpgrade},
		"misplaced field": {txn("pop"), older, &Error{Code: "unknown_field"}},
	} {
		t.Run(name, func(t *testing.T) {
			overPipes(t, func(t *testing.T) {
				first, second := newNode(t, test.first), newNode(t, older)
				err := test.call(newClient(t, time.Minute, first.URL, second.URL))
				if !errors.Is(err, test.want) {
					t.Errorf("got %v, want %v", err, test.want)
				}
				for _, r := range append(first.requests(), second.requests()...) {
					if !strings.HasPrefix(r.header.Get("Content-Type"), "application/json;") ||
						!strings.Contains(r.body, `"unique":"name"`) {
						t.Errorf("an older node would accept %+v", r)
					}
				}
			})
		})
	}
}
