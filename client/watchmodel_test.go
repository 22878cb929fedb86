package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// Persistent watches follow keys that are put, deleted and expire, and each of their links has an
// outage. Large writes may push the changes of an outage out of the store's watch history. The
// properties are the texts passed to require.
func TestWatchModel(t *testing.T) {
	runTrials(t, 5, func(m *trial) { newWatchTrial(m).run() })
}

const (
	watchedPrefix = "config/"
	watchedKey    = "config/app"
	writingTime   = 40 * time.Second
)

var writtenKeys = []string{watchedKey, watchedKey + "2", "config/db", "config/mail", "other"}

// watcherPlan is what a seed chooses for one watch.
type watcherPlan struct {
	IsOneKey            bool
	Start               time.Duration
	MaxSilence, Latency time.Duration
	EventTime           time.Duration // that the caller spends on an event, at most
	Outage              outage
}

func drawWatcherPlan(r *rand.Rand) watcherPlan {
	const s, ms = time.Second, time.Millisecond
	p := watcherPlan{
		IsOneKey: r.IntN(3) == 0, Start: upTo(r, 10*s), MaxSilence: oneOf(r, 0, s, 4*s),
		Latency: oneOf(r, ms, 40*ms, 150*ms), EventTime: oneOf(r, ms, ms, 400*ms),
		Outage: outage{
			Fault: oneOf(r, append(commonFaults, refusesWatches)...), From: upTo(r, 20*s),
			Percent: oneOf(r, 50, 100, 100, 100), IsOneNode: r.IntN(5) == 0,
		},
	}
	p.Outage.Until = p.Outage.From + oneOf(r, 2*s, 15*s, 30*s, 50*s)
	return p
}

type watchTrial struct {
	*trial
	floodAt  time.Duration // 0 for never
	watchers []*watcher
	changes  map[string][]client.Event // of each key, as a watch without faults has yielded them
}

func newWatchTrial(m *trial) *watchTrial {
	t := &watchTrial{trial: m, changes: map[string][]client.Event{}}
	if m.random.IntN(4) > 0 {
		t.floodAt = 10*time.Second + upTo(m.random, 20*time.Second)
	}
	for i := range 6 {
		p := drawWatcherPlan(m.random)
		l := &link{trial: m, name: fmt.Sprint("watch ", i+1), latency: p.Latency, outage: p.Outage}
		m.locked(func() { m.record("%s: %+v", l.name, p) })
		t.watchers = append(t.watchers, &watcher{
			watchTrial: t, watcherPlan: p, link: l, isListing: true,
			values: map[string]string{}, next: map[string]int{},
		})
	}
	return t
}

func (t *watchTrial) run() {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	all.Go(func() {
		for e, err := range t.direct.Watch(ctx, client.WatchOptions{Prefix: watchedPrefix, After: "0"}) {
			t.locked(func() {
				t.require(err == nil || ctx.Err() != nil, "the watch without faults continues")
				t.changes[e.Key] = append(t.changes[e.Key], e)
			})
		}
	})
	for _, w := range t.watchers {
		all.Go(func() { w.follow(ctx) })
	}
	t.write()
	time.Sleep(90 * time.Second) // the outages end, and silent streams are left
	t.locked(func() {
		for _, w := range t.watchers {
			w.checkEnd()
		}
	})
}

// write changes the keys, sometimes two in one transaction. No two puts have the same value.
func (t *watchTrial) write() {
	isFlooded := t.floodAt == 0
	for n := 0; t.elapsed() < writingTime; n++ {
		var steps []client.Fields
		var pause time.Duration
		t.locked(func() {
			pause = upTo(t.random, 400*time.Millisecond)
			for _, i := range t.random.Perm(len(writtenKeys))[:1+t.random.IntN(2)] {
				put := client.Fields{"do": "put", "key": writtenKeys[i], "value": fmt.Sprint(n)}
				switch t.random.IntN(4) {
				case 0:
					put["ttl"] = 500 * time.Millisecond
				case 1:
					steps = append(steps, put)
					put = client.Fields{"do": "delete", "key": writtenKeys[i]}
				}
				steps = append(steps, put)
			}
		})
		t.transact(steps...)
		time.Sleep(pause)
		if !isFlooded && t.elapsed() > t.floodAt {
			isFlooded = true
			t.locked(func() { t.record("the watch history is replaced") })
			t.flood()
		}
	}
}

// flood pushes all earlier changes out of the store's watch history.
func (m *trial) flood() {
	value := make([]byte, 1<<20)
	for range 17 {
		_, err := m.direct.Put(m.Context(), "flood", value, client.PutOptions{})
		m.check(err)
	}
}

// watcher is the caller of one watch. The fields below link are guarded by mu.
type watcher struct {
	*watchTrial
	watcherPlan
	link *link

	values    map[string]string // its copy of the keys
	next      map[string]int    // the index of each key's first change that it has not seen
	mayOmit   map[string]int    // the changes of each key that the last listing may include
	isListing bool
	reports   int
}

func (w *watcher) watches(key string) bool {
	return key == watchedKey || !w.IsOneKey && strings.HasPrefix(key, watchedPrefix)
}

func (w *watcher) follow(ctx context.Context) {
	time.Sleep(w.Start)
	o := client.WatchOptions{Prefix: watchedPrefix, Persistent: true, MaxSilence: w.MaxSilence}
	if w.IsOneKey {
		o.Prefix = ""
		o.Key = watchedKey
	}
	o.OnError = func(error) { w.locked(func() { w.reports++ }) }
	for e, err := range w.link.newClient().Watch(ctx, o) {
		var pause time.Duration
		w.locked(func() {
			w.record("%s yields %s %s %q %s %v", w.link.name, e.Type, e.Key, e.Value, e.ID, err)
			if err != nil {
				w.require(errors.Is(err, context.Canceled), "only its context ends a watch")
				return
			}
			w.check(e)
			pause = upTo(w.random, w.EventTime)
		})
		time.Sleep(pause)
	}
}

func (w *watcher) check(e client.Event) {
	switch e.Type {
	case client.EventGap:
		w.require(!w.isListing, "a listing ends before the next one begins")
		w.require(w.floodAt > 0, "a watch has no gap while the store has all changes")
		w.isListing = true
		return
	case client.EventListed:
		w.require(w.isListing, "only a gap begins another listing")
		w.isListing = false
		w.mayOmit = map[string]int{}
		for key, changes := range w.changes {
			w.mayOmit[key] = len(changes)
		}
		return
	}
	w.require(w.watches(e.Key), "a watch yields only its keys")
	w.require((e.ID == "") == w.isListing, "exactly the changes have an ID")
	if w.isListing {
		w.checkListed(e)
	} else {
		w.checkChange(e)
	}
	if e.Type == client.EventPut {
		w.values[e.Key] = string(e.Value)
	} else {
		delete(w.values, e.Key)
	}
}

// find returns the index of a key's first change from the given index on that has the effect of an
// event, or -1. The delete of a listing has no revision.
func (w *watcher) find(e client.Event, from int) int {
	for i := from; i < len(w.changes[e.Key]); i++ {
		c := w.changes[e.Key][i]
		isSame := c.Type == e.Type && c.Revision == e.Revision && string(c.Value) == string(e.Value)
		if isSame || e.Revision == "" && c.Type != client.EventPut {
			return i
		}
	}
	return -1
}

func (w *watcher) checkListed(e client.Event) {
	_, had := w.values[e.Key]
	w.require(e.Type == client.EventPut || had, "a listing deletes only the caller's keys")
	at := w.find(e, max(0, w.next[e.Key]-1))
	w.require(at >= 0, "a listing never returns to an older value")
	w.next[e.Key] = at + 1
}

func (w *watcher) checkChange(e client.Event) {
	at := w.find(e, w.next[e.Key])
	w.require(at >= 0, "a change is yielded once, and in order")
	if at >= 0 {
		w.checkOmitted(e.Key, at)
		w.next[e.Key] = at + 1
		w.mayOmit[e.Key] = 0
	}
}

// checkOmitted checks that the caller has the effect of a key's changes before an index.
func (w *watcher) checkOmitted(key string, before int) {
	w.require(before == w.next[key] || before <= w.mayOmit[key],
		"a change is omitted only if a listing includes it")
	want := map[string]string{}
	if before > 0 && w.changes[key][before-1].Type == client.EventPut {
		want[key] = string(w.changes[key][before-1].Value)
	}
	got := maps.Clone(w.values)
	maps.DeleteFunc(got, func(k, _ string) bool { return k != key })
	w.require(maps.Equal(got, want), "the events produce the current keys")
}

func (w *watcher) checkEnd() {
	w.require(!w.isListing, "a listing ends after the outage")
	for _, key := range writtenKeys {
		if w.watches(key) {
			w.checkOmitted(key, len(w.changes[key]))
		}
	}
	o := w.Outage
	isCutOff := o.Percent == 100 && !o.IsOneNode && o.Until-max(o.From, w.Start) > 25*time.Second
	if isCutOff && (o.Fault == resets || o.Fault == dropsRequests && w.MaxSilence > 0) {
		w.require(w.reports > 0, "a long outage is reported")
	}
}
