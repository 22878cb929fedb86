package drystone

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/exact"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Nodes compare their states now and then, through the log. A command says "here": each node notes
// the hash that it has there, and tells it with another command. A node that differs from most
// others stops, before its callers see more of what is wrong.

const (
	// compareEvery is how often nodes compare, if anything was written meanwhile.
	compareEvery = 30 * time.Second
	// comparingMost is how many times as long they do something else.
	comparingMost = 100
)

// comparison is the latest place in the log at which the nodes compare.
type comparison struct {
	At     uint64            // statemachine.Context.Op; 0: there was none yet
	Hash   uint64            // of this node's state there; 0: machine.sum has it, or nobody
	Told   map[uint64]uint64 // the hashes that nodes have told
	Writes int               // of operations since then
	Split  bool              // no majority had the same when all had told last
}

// compared is how far a node is with the latest comparison.
type compared struct {
	comparison
	Took time.Duration // to hash the state
}

// hashTold is what a node tells of a comparison. The zero value begins the next one.
type hashTold struct{ Node, At, Hash uint64 }

var hashToldType, comparedType = must(exact.For[hashTold]()), must(exact.For[compared]())

func (h hashTold) command() []byte { return hashToldType.Append([]byte{tellsHash}, &h) }

// compare does what a command of a comparison says. Its error says that the state of this node is
// not that of most members.
func (m *machine[S]) compare(ctx *statemachine.Context, command []byte) error {
	var told hashTold
	if hashToldType.Decode(command[1:], &told) != nil {
		return nil
	}
	c := &m.Compared
	if told == (hashTold{}) {
		*c = comparison{At: ctx.Op, Hash: m.Results, Told: map[uint64]uint64{}, Split: c.Split}
		switch m.sum = nil; {
		case ctx.Version < exactSince:
			// A member may run release 0.2, which restores and hashes some states differently. This
			// node tells no hash and has none to compare, so neither side can stop the other.
			c.Hash = 0
		case !m.Members.equal(ctx.Members): // a release may hash or save the state in another way
		case m.app.hash == nil && m.app.freeze == nil:
			m.sum = &sum{at: ctx.Op, results: m.Results, state: m.app.state.Freeze(m.state)}
			c.Hash = 0
		default:
			c.Hash = m.Hash()
		}
		return nil
	}
	if told.At != c.At {
		return nil // late
	}
	c.Told[told.Node] = told.Hash
	count := map[uint64]int{}
	var most uint64 // what most have told
	missing := len(ctx.Members)
	for _, node := range ctx.Members {
		if hash, ok := c.Told[node]; ok {
			missing--
			if count[hash]++; count[hash] > count[most] {
				most = hash
			}
		}
	}
	agree := count[most] > len(ctx.Members)/2
	if agree || missing == 0 {
		was := c.Split
		c.Split = !agree
		m.logSplit(was)
	}
	if own := m.hashThere(); !agree || own == 0 || own == most {
		return nil
	}
	return fmt.Errorf("the state of this node is not that of most nodes (since write %d of the log, "+
		"or before): an operation did not do the same on all nodes, or this release changes what one "+
		"does without Context.Version. Start the node with a release that does the same as before. "+
		"If it stops again, replace it (member replace)", c.At)
}

// Diverged reports whether the last comparison found no majority with the same state.
func (m *machine[S]) Diverged() bool { return m.Compared.Split }

// logSplit logs that the nodes have begun to differ, or agree again.
func (m *machine[S]) logSplit(was bool) {
	switch {
	case m.log == nil || m.Compared.Split == was:
	case was:
		m.log.Info("a majority of the nodes has the same state again")
	default:
		m.log.Error(splitWarning)
	}
}

const splitWarning = "the nodes have different states, and no majority has the same one: an " +
	"operation does not do the same on all of them. Keep the node whose state is right, and " +
	"replace the others (member replace)"

// sum is the hash of a state as it was at one place of the log. Equal states have the same hash,
// whatever their pointers share, and also if a release has new fields that are zero.
type sum struct {
	at      uint64
	results uint64        // hash of those until there
	state   *exact.Frozen // nil once it is hashed
	hash    atomic.Uint64
	took    atomic.Int64
}

// hashThere is that of this node's state where the nodes compare; 0: it is not known yet.
func (m *machine[S]) hashThere() uint64 {
	if m.sum != nil && m.sum.at == m.Compared.At {
		return m.sum.hash.Load()
	}
	return m.Compared.Hash
}

// compared answers a node that asks how far it is. Who asks first has the state hashed, while the
// machine goes on. A node that starts does not ask, and has done with its log sooner.
func (m *machine[S]) compared() compared {
	c := compared{comparison: m.Compared}
	if s := m.sum; s != nil {
		if s.state != nil {
			go s.compute(s.state)
			s.state = nil
		}
		c.Took = time.Duration(s.took.Load())
	}
	c.Hash = m.hashThere()
	return c
}

func (s *sum) compute(state *exact.Frozen) {
	began := time.Now()
	hash, err := state.Hash()
	if err != nil {
		return // it cannot be saved, either, which tells people more
	}
	s.took.Store(int64(time.Since(began)))
	s.hash.Store(max(1, statemachine.Mix(s.results, hash)))
}

// equal says whether all of these members run a release with the same version.
func (p *programs) equal(members []uint64) bool {
	return !slices.ContainsFunc(members, func(node uint64) bool {
		told, ok := p.Told[node]
		return !ok || told.Version != p.Told[members[0]].Version
	})
}

// compares tells the log the hashes of this node's state, and begins a comparison when it leads.
func (n *Node) compares(ctx context.Context, every time.Duration) {
	tick, began := time.NewTicker(every), time.Time{}
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		once, end := context.WithTimeout(ctx, 10*time.Second)
		node, _ := n.server.Node().Status(once, 0)
		tell := func(h hashTold) {
			n.server.Node().Do(once, api.Request{Kind: api.MachineCommand, Command: h.command()})
		}
		c := n.compared(once, every/4)
		if _, told := c.Told[node.NodeID]; c.Hash != 0 && !told {
			tell(hashTold{node.NodeID, c.At, c.Hash})
		}
		if (c.Writes > 0 || c.Split) && node.LeaderID == node.NodeID && len(node.Members) > 1 &&
			time.Since(began) >= comparingMost*c.Took {
			tell(hashTold{})
			began = time.Now()
		}
		end()
	}
}

// compared asks the machine how far it is, and once more after a while if it has no hash yet.
func (n *Node) compared(ctx context.Context, patience time.Duration) (c compared) {
	for range 2 {
		stale := api.ReadOptions{Consistency: api.Stale}
		found := n.server.Node().Query(ctx, []byte{asksComparison}, stale)
		if c = (compared{}); found.Code != "" || comparedType.Decode(found.Reply, &c) != nil {
			return compared{}
		}
		if c.At == 0 || c.Hash != 0 {
			return c
		}
		select {
		case <-time.After(min(patience, time.Second)):
		case <-ctx.Done():
		}
	}
	return c
}

// ofCluster says whether a command is none of an operation, but of the nodes among themselves.
func ofCluster(command []byte) bool {
	d := codec.NewDecoder(command)
	switch d.Byte() {
	case tellsProgram, tellsPanic, tellsHash, beginsRelease, holdsUpgrades:
		return true
	}
	return false
}
