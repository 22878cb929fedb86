package raft_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/drystone-store/drystone/raft"
)

// dutyWorld is the network, the clients, the operator and the faults around some dutyHosts.
type dutyWorld struct {
	observer
	omitted duty // 0: none
	seed    uint64
	random  *rand.Rand
	now     int
	isCalm  bool // no more faults and no new changes of the members

	hosts    []*dutyHost
	packets  []packet
	wanted   raft.Members // by the operator
	lastID   raft.NodeID
	cutOff   map[raft.NodeID]int // until when
	paused   map[raft.NodeID]int // until when
	commands int

	// Each seed has its own pace. Something happens in one of so many steps, on average.
	crashEvery, cutEvery, changeEvery, snapshotEvery, writeEvery, applyEvery int
}

type packet struct {
	from, to raft.NodeID
	due      int
	data     []byte
}

// runDuties runs one seed with hosts that omit a duty. It returns the first failure, or "".
func runDuties(seed uint64, omitted duty, reached map[string]int) (failure string) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case violation:
			failure = string(p)
		default:
			failure = fmt.Sprint("panic: ", p)
		}
	}()
	w := newDutyWorld(seed, omitted, reached)
	for w.now < 600 {
		w.step()
	}
	w.isCalm = true
	clear(w.cutOff)
	clear(w.paused)
	for goal := raft.Index(len(w.log)) + 10; !w.haveAllApplied(goal); w.step() {
		if w.now > 3000 {
			w.fail("no progress: a member has not applied index %d long after the last fault", goal)
		}
	}
	return ""
}

func newDutyWorld(seed uint64, omitted duty, reached map[string]int) *dutyWorld {
	w := &dutyWorld{
		observer: newObserver(reached), omitted: omitted, seed: seed,
		random: rand.New(rand.NewPCG(seed, 0)),
		cutOff: map[raft.NodeID]int{}, paused: map[raft.NodeID]int{},
	}
	w.crashEvery = w.pick(15, 100, 1000)
	w.cutEvery = w.pick(100, 300)
	w.changeEvery = w.pick(3, 50, 500)
	w.snapshotEvery = w.pick(5, 30, 300)
	w.writeEvery = w.pick(1, 2, 3)
	w.applyEvery = w.pick(1, 3, 10)
	w.wanted.Voters = w.newIDs(w.pick(1, 3, 3, 3))
	w.members = w.wanted
	for i, id := range w.wanted.Voters {
		first := w.wanted
		if !w.does(startWithSameMembers) {
			first.Voters = first.Voters[:i+1] // the nodes that exist so far
		}
		w.addHost(id, first)
	}
	return w
}

func (w *dutyWorld) does(d duty) bool        { return w.omitted != d }
func (w *dutyWorld) chance(oneIn int) bool   { return w.random.IntN(oneIn) == 0 }
func (w *dutyWorld) fault(oneIn int) bool    { return !w.isCalm && w.chance(oneIn) }
func (w *dutyWorld) pick(choices ...int) int { return choices[w.random.IntN(len(choices))] }

func (w *dutyWorld) config(id raft.NodeID) raft.Config {
	return raft.Config{
		ID: id, Seed: w.random.Uint64(), HeartbeatTicks: 2, ElectionTicks: 10,
		MaxAppendBytes: w.pick(80, 1000), MaxApplyBytes: w.pick(200, 2000), TrailingBytes: w.pick(0, 300),
	}
}

func (w *dutyWorld) host(id raft.NodeID) *dutyHost {
	if i := slices.IndexFunc(w.hosts, func(h *dutyHost) bool { return h.id == id }); i >= 0 {
		return w.hosts[i]
	}
	return nil
}

func (w *dutyWorld) addHost(id raft.NodeID, first raft.Members) {
	h := &dutyHost{dutyWorld: w, id: id, files: map[raft.Index]machine{}}
	h.disk.Snapshot.Members = first
	delete(w.promises, id) // the new disk has promised nothing
	w.hosts = append(w.hosts, h)
	h.start()
}

func (w *dutyWorld) newIDs(n int) (ids []raft.NodeID) {
	if !w.does(neverReuseID) {
		w.lastID = 0
	}
	for len(ids) < n {
		w.lastID++
		if !w.wanted.IsVoter(w.lastID) {
			ids = append(ids, w.lastID)
		}
	}
	return ids
}

func (w *dutyWorld) haveAllApplied(goal raft.Index) bool {
	isBehind := func(h *dutyHost) bool { return h.state.index() < goal }
	return w.members.Equal(w.wanted) && !slices.ContainsFunc(w.hosts, isBehind)
}

func (w *dutyWorld) step() {
	w.now++
	w.operate()
	for _, h := range w.hosts {
		if h.node == nil && w.chance(3) {
			h.start()
		}
		if h.node != nil && w.paused[h.id] <= w.now {
			w.work(h)
			w.injectFaults(h)
		}
	}
}

// work gives a host its inputs, and lets some of its background work finish.
func (w *dutyWorld) work(h *dutyHost) {
	h.node.Tick()
	burst := w.pick(0, 0, 1)
	if w.fault(100) {
		burst = 20
	}
	for range burst {
		w.commands++
		h.propose(fmt.Sprintf("c%05d", w.commands))
	}
	if w.chance(2) {
		h.read(w.acknowledged)
	}
	if !w.members.Equal(w.wanted) {
		_ = h.node.Reconfigure(w.wanted) // the operator retries at all nodes until it is committed
	}
	h.drain()
	w.deliver(h)
	h.drain()
	if w.chance(w.writeEvery) {
		for len(h.writes) > 0 && !w.fault(5) {
			h.finishWrite()
		}
	}
	if w.isCalm || w.chance(w.applyEvery) {
		for len(h.tasks) > 0 && !w.fault(10) {
			h.finishTask()
		}
	}
	if h.saving != nil && w.chance(3) {
		h.finishSnapshot()
	} else if h.saving == nil && w.fault(w.snapshotEvery) {
		h.beginSnapshot()
	}
	if len(h.transfers) > 0 && w.chance(3) {
		h.finishTransfer()
	}
	h.drain()
}

func (w *dutyWorld) injectFaults(h *dutyHost) {
	switch {
	case w.fault(w.cutEvery):
		w.cutOff[h.id] = w.now + w.pick(10, 40, 150)
	case w.fault(w.cutEvery):
		w.paused[h.id] = w.now + w.pick(10, 40, 150)
	case w.fault(w.crashEvery), w.now < h.fragileUntil && w.fault(6):
		h.crash(w.chance(2))
		w.reached["a crash"]++
	case w.fault(20):
		h.backup = h.disk
	case w.fault(100):
		_ = h.node.Transfer(w.hosts[w.random.IntN(len(w.hosts))].id) // only a leader accepts it
	case w.fault(100):
		h.node.Unreachable(w.hosts[w.random.IntN(len(w.hosts))].id)
	}
}

// operate stops the removed nodes once a change is complete, and may begin the next change.
func (w *dutyWorld) operate() {
	if !w.members.Equal(w.wanted) {
		return
	}
	w.hosts = slices.DeleteFunc(w.hosts, func(h *dutyHost) bool {
		return !slices.Contains(w.wanted.All(), h.id)
	})
	if !w.fault(w.changeEvery) {
		return
	}
	voters := w.wanted.Voters
	switch {
	case len(w.wanted.Learners) > 0:
		w.wanted = raft.Members{Voters: w.wanted.All()}
	case len(voters) < 3 || len(voters) == 3 && w.chance(2):
		w.wanted.Learners = w.newIDs(w.pick(1, 2))
		for _, id := range w.wanted.Learners {
			var first raft.Members
			if !w.does(joinEmpty) {
				first.Voters = w.wanted.All()
			}
			w.addHost(id, first)
			w.reached["a join"]++
		}
	default:
		w.remove(w.host(voters[w.random.IntN(len(voters))]))
	}
}

// remove removes a voter, which may have lost its files.
func (w *dutyWorld) remove(h *dutyHost) {
	if w.chance(2) {
		w.reached["a lost disk"]++
		if !w.does(restartFromWholeDisk) {
			h.crash(true)
			h.disk = h.backup
			return
		}
		w.hosts = slices.DeleteFunc(w.hosts, func(other *dutyHost) bool { return other == h })
	}
	isRemoved := func(id raft.NodeID) bool { return id == h.id }
	w.wanted.Voters = slices.DeleteFunc(slices.Clone(w.wanted.Voters), isRemoved)
}

// reach returns the host to, if it is up and has a link to the host from.
func (w *dutyWorld) reach(from, to raft.NodeID) *dutyHost {
	h := w.host(to)
	if h == nil || h.node == nil || (w.cutOff[from] > w.now) != (w.cutOff[to] > w.now) {
		return nil
	}
	return h
}

// send loses, delays, duplicates and damages messages.
func (w *dutyWorld) send(messages []raft.Message) {
	for _, m := range messages {
		w.checkMessage(m)
		if w.reach(m.From, m.To) == nil || w.fault(30) {
			continue
		}
		p := packet{m.From, m.To, w.now, raft.EncodeMessage(nil, m)}
		if at := bytes.Index(p.data, []byte("c0")); at >= 0 && w.fault(100) {
			if w.does(checkMessages) {
				continue // the receiver's checksum does not match
			}
			p.data[at]++
		}
		if w.fault(10) {
			p.due += w.pick(1, 3)
		}
		w.packets = append(w.packets, p)
		if w.fault(10) {
			p.due += w.pick(1, 10, 40)
			w.packets = append(w.packets, p)
		}
	}
}

func (w *dutyWorld) deliver(h *dutyHost) {
	w.packets = slices.DeleteFunc(w.packets, func(p packet) bool {
		if p.to != h.id || p.due > w.now {
			return p.due < w.now-200 // its receiver is gone
		}
		m, err := raft.DecodeMessage(p.data)
		if err != nil {
			w.fail("n%d cannot decode a message of n%d: %v", p.to, p.from, err)
		}
		h.receive(m)
		return true
	})
}
