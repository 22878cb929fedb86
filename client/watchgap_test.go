package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// cutOff returns a client that cannot reach the store from its 10th to its 70th second.
func (m *trial) cutOff() *client.Client {
	o := outage{Fault: dropsRequests, From: 10 * time.Second, Until: 70 * time.Second, Percent: 100}
	return (&link{trial: m, name: "client", latency: time.Millisecond, outage: o}).newClient()
}

func (m *trial) sleepUntil(elapsed time.Duration) { time.Sleep(elapsed - m.elapsed()) }

func putStep(key, value string) client.Fields {
	return client.Fields{"do": "put", "key": key, "value": value}
}

// Keys change during an outage. The watch replays the changes if the store still has them, and
// otherwise announces a gap.
func TestWatchPersistentThroughOutage(t *testing.T) {
	const before = "put k/changed 1,put k/deleted 1,put k/same 1,listed,"
	for isFlooded, want := range map[bool]string{
		false: before + "put k/changed 2,put k/changed 3,delete k/deleted,put k/new 1,delete k/same",
		true: before + "gap,put k/changed 3,put k/new 1,put k/same 1,delete k/deleted,listed," +
			"delete k/same",
	} {
		t.Run(fmt.Sprint("flooded ", isFlooded), func(t *testing.T) {
			withTrial(t, 0, func(m *trial) {
				m.transact(putStep("k/changed", "1"), putStep("k/deleted", "1"), putStep("k/same", "1"))
				go func() {
					m.sleepUntil(20 * time.Second)
					m.transact(putStep("k/changed", "2"))
					m.transact(putStep("k/changed", "3"))
					m.transact(client.Fields{"do": "delete", "key": "k/deleted"})
					m.transact(putStep("k/new", "1"))
					if isFlooded {
						m.flood()
					}
					m.sleepUntil(100 * time.Second)
					m.transact(client.Fields{"do": "delete", "key": "k/same"})
				}()
				ctx, cancel := context.WithTimeout(m.Context(), 2*time.Minute)
				defer cancel()
				var got []string
				reports := 0
				o := client.WatchOptions{
					Prefix: "k/", Persistent: true, MaxSilence: 5 * time.Second,
					OnError: func(error) { reports++ },
				}
				for e, err := range m.cutOff().Watch(ctx, o) {
					if err == nil {
						got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s", e.Type, e.Key, e.Value)))
					}
				}
				if strings.Join(got, ",") != want || reports == 0 {
					m.Errorf("after %d reports, the events are %q", reports, got)
				}
			})
		})
	}
}

// The caller may leave at any event around a gap. Go panics if the watch then yields another one.
func TestWatchPersistentEndsAtAnyEvent(t *testing.T) {
	all := []string{"put", "put", "listed", "gap", "delete", "delete", "listed"}
	for count := 1; count <= len(all); count++ {
		leave := func(m *trial) {
			m.transact(putStep("k/a", "1"), putStep("k/b", "1"))
			changed := make(chan struct{})
			go func() {
				defer close(changed)
				m.sleepUntil(20 * time.Second)
				m.transact(client.Fields{"do": "delete", "key": "k/a"})
				m.transact(client.Fields{"do": "delete", "key": "k/b"})
				m.flood()
			}()
			var got []string
			o := client.WatchOptions{
				Prefix: "k/", Persistent: true, MaxSilence: 5 * time.Second, OnError: func(error) {},
			}
			for e, err := range m.cutOff().Watch(m.Context(), o) {
				m.check(err)
				got = append(got, e.Type)
				if len(got) == count {
					break
				}
			}
			<-changed
			if !slices.Equal(got, all[:count]) {
				m.Errorf("the events are %q, want %q", got, all[:count])
			}
		}
		t.Run(fmt.Sprint(count), func(t *testing.T) { withTrial(t, 0, leave) })
	}
}

// A key is listed even if more than a page of other keys sorts before it.
func TestWatchListsKeyBehindOthers(t *testing.T) {
	withTrial(t, 0, func(m *trial) {
		for batch := range 11 {
			var steps []client.Fields
			for i := range 100 {
				steps = append(steps, putStep(fmt.Sprint("a", batch*100+i), ""))
			}
			m.transact(steps...)
		}
		m.transact(putStep("k", "1"))
		for e, err := range m.direct.Watch(m.Context(), client.WatchOptions{Key: "k", List: true}) {
			if e.Key != "k" || err != nil {
				m.Errorf("the first event is %+v, with %v", e, err)
			}
			break
		}
	})
}

func TestWatchHolderEnds(t *testing.T) {
	withTrial(t, 0, func(m *trial) {
		ctx, cancel := context.WithCancel(m.Context())
		defer cancel()
		holders := m.direct.WatchHolder(ctx, lockName, client.WatchHolderOptions{})
		for range holders {
			break
		}
		var last error
		for _, err := range holders {
			last = err
			cancel()
		}
		if !errors.Is(last, context.Canceled) {
			m.Errorf("the watch ends with %v", last)
		}
	})
}

// observeHolders records the holders of the lock, until the function that it returns is called.
func (m *trial) observeHolders(c *client.Client) (stop func() []client.Holder) {
	ctx, cancel := context.WithCancel(m.Context())
	result := make(chan []client.Holder)
	go func() {
		var holders []client.Holder
		o := client.WatchHolderOptions{MaxSilence: 5 * time.Second, OnError: func(error) {}}
		for h, err := range c.WatchHolder(ctx, lockName, o) {
			if err == nil {
				holders = append(holders, h)
			} else if ctx.Err() == nil {
				m.Error(err)
			}
		}
		result <- holders
	}()
	time.Sleep(time.Second)
	return func() []client.Holder {
		time.Sleep(time.Second)
		cancel()
		return <-result
	}
}

// acquire takes the lock, and checks that Holder returns its label.
func (m *trial) acquire(c *client.Client, label string) (*client.Lock, client.Holder) {
	m.Helper()
	l, err := c.Lock(m.Context(), lockName, client.LockOptions{Label: label, TTL: 4 * time.Second})
	m.check(err)
	h, err := m.direct.Holder(m.Context(), lockName)
	if want := (client.Holder{Held: true, Label: label, Value: l.Value}); h != want || err != nil {
		m.Errorf("Holder returns %+v and %v, want %+v", h, err, want)
	}
	return l, h
}

// An observer sees each holder once, however often it renews, and sees a dead holder's lock end.
func TestLockLabelIsObserved(t *testing.T) {
	withTrial(t, 0, func(m *trial) {
		stop := m.observeHolders(m.direct)
		dying, dead := m.acquire(m.cutOff(), "10.0.0.1:80")
		want := []client.Holder{{}, dead, {}}
		for _, label := range []string{"10.0.0.2:80", "10.0.0.2:80", ""} {
			l, holder := m.acquire(m.direct, label)
			m.transact(putStep(lockName+"2", "another key"))
			time.Sleep(30 * time.Second)
			m.check(l.Unlock())
			want = append(want, holder, client.Holder{})
		}
		dying.Unlock()
		if got := stop(); !slices.Equal(got, want) {
			m.Errorf("the observer sees %+v, want %+v", got, want)
		}
		if h, err := m.direct.Holder(m.Context(), lockName); h != (client.Holder{}) || err != nil {
			m.Errorf("a free lock has the holder %+v, with %v", h, err)
		}
	})
}

// After a gap, an observer gets the present holder only if that has changed.
func TestLockLabelAfterGap(t *testing.T) {
	for _, change := range []string{"none", "release", "successor"} {
		t.Run(change, func(t *testing.T) {
			withTrial(t, 0, func(m *trial) {
				l, holder := m.acquire(m.direct, "same")
				want := []client.Holder{holder}
				stop := m.observeHolders(m.cutOff())
				m.sleepUntil(20 * time.Second)
				switch change {
				case "release":
					m.check(l.Unlock())
					want = append(want, client.Holder{})
				case "successor":
					m.check(l.Unlock())
					l, holder = m.acquire(m.direct, "same")
					want = append(want, holder)
				}
				defer l.Unlock()
				m.flood()
				m.sleepUntil(100 * time.Second)
				if got := stop(); !slices.Equal(got, want) {
					m.Errorf("the observer sees %+v, want %+v", got, want)
				}
			})
		})
	}
}

// A label changes nothing about who can take the lock. Another library's lock is a key that is put
// if it is missing.
func TestLockLabelExcludesOthers(t *testing.T) {
	withTrial(t, 0, func(m *trial) {
		tryLock := func(label string) error {
			_, err := m.direct.Lock(m.Context(), lockName, client.LockOptions{Label: label, Wait: -1})
			return err
		}
		tryPut := func() error {
			o := client.PutOptions{If: client.Condition{Missing: true}, TTL: time.Minute}
			_, err := m.direct.Put(m.Context(), lockName, []byte("random token"), o)
			return err
		}
		for _, held := range []string{"a", ""} {
			l, _ := m.acquire(m.direct, held)
			for _, rival := range []string{"a", "b", ""} {
				if err := tryLock(rival); err != client.ErrLocked {
					m.Errorf("while %q holds the lock, %q gets %v", held, rival, err)
				}
			}
			if tryPut() == nil {
				m.Errorf("another library has taken the lock from %q", held)
			}
			m.check(l.Unlock())
		}
		m.check(tryPut())
		h, err := m.direct.Holder(m.Context(), lockName)
		if !h.Held || h.Label != "" || err != nil || tryLock("a") != client.ErrLocked {
			m.Errorf("another library's lock has the holder %+v, with %v, or was taken", h, err)
		}
	})
}
