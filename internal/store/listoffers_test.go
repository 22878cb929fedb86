package store_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

func TestListCommandsWakeARequestForEachNewItem(t *testing.T) {
	for command, want := range map[string]int{
		"lpush q x y":               2,
		"rpush q x y":               2,
		"lpushx q x":                1,
		"rpushx q x":                1,
		"linsert q before a x":      1,
		"linsert q after a x":       1,
		"linsert q before absent x": 0,
		"lset q 0 x":                0,
		"lmove other q left right":  1,
		"rpoplpush other q":         1,
		"rename other q":            3,
		"del q; renamenx other q":   3,
		"copy other q replace":      3,
	} {
		for _, limit := range []keyspace.Limit{{}, {Concurrency: 9}} {
			if limit.IsSet() && strings.Contains(command, "renamenx") {
				continue // it is refused, as TestCreatingCommandsSpareEmptyQueue shows
			}
			r := newLimitRig(t, limit)
			r.call("rpush q a; rpush other a b c")
			r.call(command)
			r.offers = r.outcome.Offers
			if pops, reserves := r.woken(); pops != want || reserves != want {
				t.Errorf("%s with %+v wakes %d pops and %d reserves, want %d", command, limit, pops,
					reserves, want)
			}
		}
	}
}

// An offer counts towards the memory of a script, so an older entry must not make one.
func TestListInsertWakesNobodyAtVersion12(t *testing.T) {
	s := newCurrentStore(t)
	s.ctx.Version = api.InsertOffersSince - 1
	s.request(native.Push{Stack: "q", Values: values("a")})
	s.call("linsert q before a x")
	if len(s.outcome.Offers) > 0 {
		t.Errorf("it offers %+v", s.outcome.Offers)
	}
}
