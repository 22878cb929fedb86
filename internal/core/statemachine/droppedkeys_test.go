package statemachine_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

const logBegan = 1_800_000_000_000 // in ms since 1970

// generatedKeys has the forms of the keys that our clients generate.
var generatedKeys = map[string]func(serial, birth uint64) string{
	"key": func(serial, birth uint64) string { return fmt.Sprintf("k%d_born%d", serial, birth) },
	"slot": func(serial, birth uint64) string {
		return fmt.Sprintf("slot:TIME%022d:%d", serial, birth<<22+1)
	},
	"detached": func(serial, birth uint64) string {
		return fmt.Sprintf("slot:TIME%022d:%d:retry", serial, birth<<22+1)
	},
}

// newReplicaWithClock returns a replica that has slots and a wall clock.
func newReplicaWithClock(t *testing.T, retentionMs uint64) *replica {
	r := newReplica(t)
	first := api.Entry{Stamp: 1, Raise: api.ClusterVersion, Calendar: logBegan}
	r.applyKind(statemachine.EntryCommand, api.EncodeEntry(nil, first))
	r.do(1, retention(retentionMs))
	return r
}

func retention(ms uint64) api.Request {
	settings := api.DefaultSettings()
	settings.RequestRetentionMs = ms
	return setting(api.SettingsChange{Settings: settings})
}

func mine(key string) api.RequestID { return api.RequestID{Scope: "me", Key: key} }

func wantExpiryFate(t *testing.T, r *replica, id api.RequestID, want api.FateState) {
	t.Helper()
	got, err := api.DecodeFate(r.Answer(api.ExpiryQuery, api.EncodeRequestID(nil, id)))
	if err != nil || got.State != want {
		t.Errorf("%s is %v, %v; want %v", id.Key, got.State, err, want)
	}
}

func TestExpiredKeyIsForgotten(t *testing.T) {
	const day = 86_400_000
	for name, key := range generatedKeys {
		for _, clock := range []uint64{logBegan - day, logBegan, logBegan + day} {
			t.Run(fmt.Sprint(name, clock), func(t *testing.T) {
				r := newReplicaWithClock(t, 1000)
				applied, lost := key(1, clock+100), key(2, clock+100)
				r.do(100, keyed(applied, "x"))
				r.do(2000, retention(600_000))
				wantExpiryFate(t, r, mine(applied), api.FateForgotten)
				wantExpiryFate(t, r, mine(lost), api.FateAbsent)
				wantFate(t, r, mine(applied), api.FateAbsent, "")
				r.do(2001, fenceOf(mine(applied)))
				wantFate(t, r, mine(applied), api.FateFenced, "")
				r.do(2001, fenceOf(mine(lost)))
				wantExpiryFate(t, r, mine(applied), api.FateForgotten)
				wantExpiryFate(t, r, mine(lost), api.FateFenced)
			})
		}
	}
}

func TestExpiredKeyAfterSnapshot(t *testing.T) {
	for _, key := range generatedKeys {
		r := newReplicaWithClock(t, 1000)
		r.do(100, keyed(key(1, logBegan+100), "x"))
		r.do(2000, retention(600_000))
		r.do(2000, keyed("other", "x"))
		r.apply(9000)
		r = r.restored()
		wantExpiryFate(t, r, mine(key(1, logBegan+100)), api.FateForgotten)
		wantExpiryFate(t, r, mine(key(2, logBegan+8000)), api.FateAbsent)
		wantExpiryFate(t, r, mine("own"), api.FateAbsent)
	}
}

// More keys expire than a replica knows individually, their clocks differ by up to an hour, and the
// retention changes.
func TestExpiredKeyNeverLooksUnapplied(t *testing.T) {
	for name, key := range generatedKeys {
		random := rand.New(rand.NewPCG(1, uint64(len(name))))
		r := newReplicaWithClock(t, 1000)
		var applied []string
		now := uint64(1)
		for range 60 {
			now += random.Uint64N(1000)
			r.do(now, retention(100+random.Uint64N(3000)))
			for range 100 {
				serial := uint64(len(applied))
				applied = append(applied, key(serial, logBegan+now+random.Uint64N(3_600_000)))
			}
			batch := api.Batch{Node: thisNode + 1, Boot: now, Number: 1, Admitted: int64(now)}
			for i, k := range applied[len(applied)-100:] {
				request := keyed(k, "x")
				request.Serial = uint64(i + 1)
				batch.Requests = append(batch.Requests, request)
			}
			r.apply(now, batch)
		}
		forgotten := 0
		for _, k := range applied {
			f, _ := api.DecodeFate(r.Answer(api.ExpiryQuery, api.EncodeRequestID(nil, mine(k))))
			if f.State == api.FateForgotten {
				forgotten++
			} else if f.State != api.FateApplied {
				t.Fatalf("the applied key %s is %v", k, f.State)
			}
		}
		if forgotten < 5000 {
			t.Errorf("%s: only %d keys have expired", name, forgotten)
		}
	}
}

func TestOnlyKeysWithBirthAreGenerated(t *testing.T) {
	for _, key := range []string{
		"", "order-1800000000000", "_born18", "k_born180000000000x", "slot:TIME",
		"slot:" + strings.Repeat("A", 26) + ":7549747200000000001",
	} {
		if statemachine.IsGeneratedKey(key) {
			t.Errorf("%q counts as generated", key)
		}
	}
}
