package faults

import (
	"errors"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/raft"
)

// received are the terms of the messages that have left, by receiver.
type received struct {
	mu  sync.Mutex
	got map[raft.NodeID][]int
}

func (r *received) send(to raft.NodeID, messages []wire.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range messages {
		r.got[to] = append(r.got[to], int(m.Raft.Term))
	}
}

func (r *received) want(t *testing.T, to raft.NodeID, terms ...int) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.got[to], terms) {
		t.Errorf("node %d got %v, want %v", to, r.got[to], terms)
	}
	r.got[to] = nil
}

func ofNode1() (*Faults, *received) {
	r := &received{got: map[raft.NodeID][]int{}}
	return New(1, r.send, nil), r
}

func message(term int, body raft.Body) []wire.Message {
	return []wire.Message{{Raft: &raft.Message{Term: raft.Term(term), Body: body}}}
}

func beat(term int) []wire.Message { return message(term, raft.Heartbeat{}) }

func TestCut(t *testing.T) {
	f, r := ofNode1()
	f.Add(api.Fault{ID: "a", Cut: []uint64{1, 2}})
	f.Add(api.Fault{ID: "b", Link: []uint64{2, 1}, Loss: 1}) // is another node's
	f.Send(2, beat(1))
	f.Send(3, beat(2))
	r.want(t, 2, 1)
	r.want(t, 3)
	if f.CutsOff(2) || !f.CutsOff(3) {
		t.Error("node 1 is cut off from the wrong one")
	}
	if !f.KeepOut(3, beat(1)) || f.KeepOut(2, beat(1)) {
		t.Error("node 1 hears the wrong one")
	}
	if healed := f.Heal("a"); len(healed) != 1 || len(f.List()) != 1 {
		t.Errorf("healed %v, and there is %v", healed, f.List())
	}
	f.Send(3, beat(3))
	r.want(t, 3, 3)
}

// A fault that loses so many messages ends by itself, and then costs nothing.
func TestDrop(t *testing.T) {
	f, r := ofNode1()
	f.Add(api.Fault{ID: "a", Link: []uint64{1, 2}, Drop: 2, Type: "AppendEntries"})
	f.Send(2, append(beat(1), message(2, raft.AppendEntries{})...))
	f.Send(3, message(3, raft.AppendEntries{}))
	f.Send(2, append(message(4, raft.AppendEntries{}), message(5, raft.AppendEntries{})...))
	r.want(t, 2, 1, 5)
	r.want(t, 3, 3)
	if f.onLinks.Load() || len(f.List()) != 0 {
		t.Errorf("there is %v", f.List())
	}
}

func TestLossAndDuplicates(t *testing.T) {
	f, r := ofNode1()
	f.Add(api.Fault{ID: "a", Link: []uint64{1, 2}, Loss: 0.5, Duplicate: 0.5})
	const many = 1000
	for term := range many {
		f.Send(2, beat(term))
	}
	times := map[int]int{}
	for _, term := range r.got[2] {
		times[term]++
	}
	twice := 0
	for _, n := range times {
		twice += n - 1
	}
	lost := many - len(times)
	if lost < many/3 || lost > 2*many/3 || twice < many/10 || twice > many/2 {
		t.Errorf("%d of %d are lost, and %d come twice", lost, many, twice)
	}
}

// Late messages come in their order. A fault that ends keeps none of them back.
func TestDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, r := ofNode1()
		f.Add(api.Fault{ID: "a", Link: []uint64{1, 2}, DelayMs: 100})
		f.Send(2, beat(1))
		time.Sleep(60 * time.Millisecond)
		f.Send(2, beat(2))
		r.want(t, 2)
		time.Sleep(60 * time.Millisecond)
		r.want(t, 2, 1)
		f.Send(2, beat(3))
		f.Heal("")
		r.want(t, 2, 2, 3)
		f.Send(2, beat(4))
		r.want(t, 2, 4)
		f.Add(api.Fault{ID: "a", Link: []uint64{1, 2}, DelayMs: 100})
		f.Send(2, beat(5))
		f.Close()
		time.Sleep(time.Second)
		r.want(t, 2)
	})
}

// Every type that can be asked for is one of a message.
func TestTypes(t *testing.T) {
	var types []string
	for _, body := range []raft.Body{
		raft.RequestVote{}, raft.VoteReply{}, raft.RequestVote{PreVote: true},
		raft.VoteReply{PreVote: true}, raft.AppendEntries{}, raft.AppendReply{}, raft.Heartbeat{},
		raft.HeartbeatReply{}, raft.InstallSnapshot{}, raft.SnapshotReply{}, raft.TimeoutNow{},
	} {
		types = append(types, typeOf(message(1, body)[0]))
	}
	if !slices.Equal(types, api.MessageTypes) {
		t.Errorf("got %v, want %v", types, api.MessageTypes)
	}
}

// A disk hangs from its next write on, for as long as it was told to, or until it is healed.
func TestStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := ofNode1()
		d := f.Dir(simdisk.NewMem(1).Dir())
		file, err := d.Create("a")
		if err != nil {
			t.Fatal(err)
		}
		write := func() time.Duration {
			began := time.Now()
			if _, err := file.WriteAt([]byte("x"), 0); err != nil {
				t.Error(err)
			}
			return time.Since(began)
		}
		f.Add(api.Fault{ID: "a", Disk: 1, StallMs: 5000})
		time.Sleep(time.Minute)
		if took := write(); took != 5*time.Second {
			t.Errorf("a write took %v", took)
		}
		if took := write(); took != 0 || f.onDisk.Load() {
			t.Errorf("the next one took %v", took)
		}
		f.Add(api.Fault{ID: "a", Disk: 1, StallMs: 5000})
		time.AfterFunc(time.Second, func() { f.Heal("a") })
		if took := write(); took != time.Second {
			t.Errorf("a write took %v, and the disk was healed after 1 s", took)
		}
		f.Add(api.Fault{ID: "a", Disk: 1, FailSync: true})
		if took := write(); took != 0 {
			t.Errorf("a write took %v", took)
		}
		if err := file.Datasync(); !errors.Is(err, syscall.EIO) || len(f.List()) != 0 {
			t.Errorf("the sync says %v, and there is %v", err, f.List())
		}
	})
}

func TestFaultsAreBounded(t *testing.T) {
	f := New(1, func(raft.NodeID, []wire.Message) {}, nil)
	defer f.Close()
	add := func(id int) bool { return f.Add(api.Fault{ID: string(rune(id)), Cut: []uint64{2}}) }
	for id := 1; id <= api.MaxFaults+1; id++ {
		if added := add(id); added != (id <= api.MaxFaults) {
			t.Fatalf("fault %d is added: %t", id, added)
		}
	}
	if !add(1) || len(f.List()) != api.MaxFaults {
		t.Errorf("a fault cannot be replaced, or %d last", len(f.List()))
	}
}
