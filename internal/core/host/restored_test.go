package host

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/etcdraft"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

var restoreSeeds = flag.Uint64("restore.seeds", 40, "runs of TestRestoredBootstrap on each engine")

// notes is a machine that lists its commands, each with the members at its time.
type notes struct{ text []byte }

func (n *notes) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	n.text = fmt.Appendf(n.text, "%s%v;", command, ctx.Members)
	return statemachine.Outcome{}
}

func (n *notes) Query(*statemachine.Context, []byte) statemachine.Outcome {
	return statemachine.Outcome{Reply: n.text}
}
func (n *notes) Snapshot() io.WriterTo { return bytes.NewReader(n.text) }

func (n *notes) Hash() uint64 { return statemachine.HashBytes(0, n.text) }

func (n *notes) Traits() statemachine.Traits {
	return statemachine.Traits{Hashing: statemachine.Hashing{Hash: n.Hash}}
}

func (n *notes) Restore(r io.Reader) (err error) {
	n.text, err = io.ReadAll(r)
	return err
}

// oldNotes is what oldData replays to.
const oldNotes = "a[1 7];b[7 8];"

// oldData returns the log of a cluster whose members changed, and whose node 1 has a high boot.
func oldData() storage.Source {
	command := func(number uint64, text string) []byte {
		return api.EncodeEntry(nil, api.Entry{Batches: [][]byte{api.EncodeBatch(nil, api.Batch{
			Node: 1, Boot: 1 << 40, Number: number,
			Requests: []api.Request{{Serial: number, Command: []byte(text)}},
		})}})
	}
	entries := []raft.Entry{
		{Index: 1, Term: 3, Data: command(1, "a")},
		{Index: 2, Term: 3, Kind: raft.EntryConfig,
			Data: raft.EncodeMembers(nil, raft.Members{Voters: []raft.NodeID{7, 8}})},
		{Index: 3, Term: 4, Data: command(2, "b")},
	}
	return storage.Source{
		Cluster:  strings.Repeat("0d", 16),
		Snapshot: raft.SnapshotMeta{Members: raft.Members{Voters: []raft.NodeID{1, 7}}},
		Entries: func(yield func(raft.Entry, error) bool) {
			for _, e := range entries {
				if !yield(e, nil) {
					return
				}
			}
		},
	}
}

// simNode is a node of a simCluster, with a simulated disk. All but id and disk end with a crash.
type simNode struct {
	id   uint64
	disk *simdisk.Mem
	*simProcess
}

type simProcess struct {
	dir        disk.Dir
	membership *membership.Membership
	store      *storage.Store
	host       *Host // nil until the cluster has formed
	applier    Applier
	events     Events
	asked      map[replica.Ticket]string
	joins      bool // it has missed the first election
}

// simCluster is the bootstrap of a restored cluster, in which nodes crash at any disk operation.
type simCluster struct {
	*testing.T
	random  *rand.Rand
	engine  func(raft.Config, raft.Restored) replica.Engine
	nodes   []*simNode
	now     uint64
	faults  bool
	tickets replica.Ticket
	first   raft.Index // of the first command entry
	acked   []string
}

const simEpoch = 1_800_000_000_000 // ms since 1970

// try runs f, and ends the node's process if its disk crashes meanwhile.
func (r *simCluster) try(n *simNode, f func() error) {
	if err := f(); errors.Is(err, simdisk.ErrCrashed) {
		n.simProcess = nil
	} else if err != nil {
		r.Fatalf("node %d: %v", n.id, err)
	}
}

func (r *simCluster) start(n *simNode) error {
	dir := n.disk.Dir()
	id, err := storage.OpenIdentity(dir, storage.Identity{
		Node: n.id, Incarnation: fmt.Sprintf("%016x%016x", r.random.Uint64(), 0),
	})
	if err != nil {
		return err
	}
	cluster := map[uint64]string{}
	for _, other := range r.nodes {
		cluster[other.id] = fmt.Sprintf("n%d:1", other.id)
	}
	n.simProcess = &simProcess{dir: dir, asked: map[replica.Ticket]string{}}
	n.membership = membership.New(storage.Startup{Identity: id}, membership.Config{
		Hello: wire.Hello{Peer: cluster[n.id], Knows: api.ClusterVersion}, Cluster: cluster,
		ElectionMs: 50, SkipsLineup: true,
	})
	n.membership.Begin()
	return nil
}

func (r *simCluster) open(n *simNode) error {
	id := n.membership.Identity()
	store, found, err := storage.Open(n.dir, id, storage.Options{
		SegmentBytes: 64 << 10, Salt: r.random.Uint64(), InitialMembers: members.First(id),
	})
	if err != nil {
		return err
	}
	boot := api.FirstBoot(id.Lineage()) + id.Boot
	state := statemachine.New(&notes{}, statemachine.Options{
		Node: n.id, Boot: boot, Members: members.Nodes,
		Config: raft.EncodeMembers(nil, found.Raft.Snapshot.Members),
	})
	n.store, n.applier = store, Applier{State: state, Node: n.id, Boot: boot}
	if _, err := n.applier.Restore(&found.Raft.Snapshot, store); err != nil {
		return err
	}
	log, err := store.Replay(id, found.Raft, func(src storage.Source) (
		raft.SnapshotMeta, io.WriterTo, error,
	) {
		return Replay(id, src, state)
	})
	if err != nil {
		return err
	}
	engine := r.engine(raft.Config{
		ID: raft.NodeID(n.id), Seed: r.random.Uint64(), HeartbeatTicks: 1, ElectionTicks: 5,
		Admitted: members.Admitted(id),
	}, log)
	n.host = New(replica.New(replica.Config{
		ID: raft.NodeID(n.id), Boot: boot, MaxInflightBytes: 1 << 20, MaxEntryBytes: 1 << 20,
		RetryMs: 50, TickMs: 10, Settings: api.DefaultSettings(), Lineage: id.Lineage(),
	}, engine, state.Point(), r.now), Config{
		Boot: boot, Clock: members.Clock{Election: 50, Quiet: 5}, Applied: state.Config(), Store: store,
		Membership: func(f func(*membership.Membership)) { f(n.membership) },
		Reach:      func(string, uint64) bool { return true },
	})
	return nil
}

// handshake connects two nodes, unless one refuses the other.
func (r *simCluster) handshake(a, b *simNode) {
	fromA, fromB := a.membership.Hello(), b.membership.Hello()
	fromA.To, fromB.To = b.id, a.id
	if r.refuses(b, a, fromA) || r.refuses(a, b, fromB) {
		return
	}
	b.membership.Met(r.now, fromA)
	if !r.faults || r.random.IntN(4) > 0 { // or the last frame is lost
		a.membership.Met(r.now, fromB)
	}
}

// refuses reports whether a node refuses a peer. It may do so only for a while, or to make the peer
// join.
func (r *simCluster) refuses(n, peer *simNode, h wire.Hello) bool {
	verdict := n.membership.Check(1, h)
	switch verdict.Code {
	case wire.HelloOK:
		return false
	case wire.HelloVacant, wire.HelloRemoved:
		verdict.Hello = n.membership.Hello()
		peer.membership.Refused(raft.NodeID(n.id), verdict)
	case wire.HelloNotNow, wire.HelloWiped: // checkEnd finds a lasting refusal
	default:
		r.Fatalf("node %d refuses node %d: %s", n.id, peer.id, verdict.Detail)
	}
	return true
}

// join sends a node's join request to a member.
func (r *simCluster) join(n, member *simNode) {
	joiner, asked, h := n.membership, member.membership, n.membership.Hello()
	q, verdict := asked.JoinRequest(h)
	if verdict.Code != wire.HelloOK || member.host == nil {
		return
	}
	member.host.Administer(q, 300, func(answer api.AdminReply) {
		reply := asked.JoinReply(h, answer)
		reply.Hello = asked.Hello()
		joiner.JoinAnswered("", &reply)
	})
}

// reach returns a peer that gets what a node sends now, or nil.
func (r *simCluster) reach(from *simNode, to raft.NodeID) *simNode {
	n, hello := r.nodes[to-1], from.membership.Hello()
	if n.simProcess == nil || n.host == nil || !n.membership.Accepts(r.now, &hello) ||
		r.faults && r.random.IntN(10) == 0 {
		return nil
	}
	return n
}

func (r *simCluster) send(from *simNode, to raft.NodeID, m wire.Message) {
	if n := r.reach(from, to); n != nil {
		n.events.Received = append(n.events.Received, Received{
			From: raft.NodeID(from.id), Incarnation: from.membership.Identity().Incarnation,
			Messages: []wire.Message{m},
		})
	}
}

// step lets a node do what 10 ms bring, with one write and one stale read of a client.
func (r *simCluster) step(n *simNode) error {
	for {
		fx := n.membership.Effects()
		n.joins = n.joins || fx.Join != nil
		if fx.Open {
			n.joins = false
			return r.open(n)
		}
		if fx.Save == nil {
			break
		}
		if err := storage.SaveIdentity(n.dir, *fx.Save); err != nil {
			return err
		}
		n.membership.Saved()
	}
	if n.host == nil {
		return nil
	}
	events := n.events
	n.events = Events{}
	events.Ticked, events.Calendar = true, simEpoch+r.now
	if r.tickets += 2; r.faults && r.random.IntN(5) == 0 {
		n.asked[r.tickets] = fmt.Sprintf("w%d", r.tickets)
		events.Writes = []Write{{
			Ticket: r.tickets, Until: r.now + 300, Request: api.Request{Command: []byte(n.asked[r.tickets])},
		}}
	}
	events.Reads = []Read{{
		Ticket: r.tickets + 1, Until: r.now + 30, Options: api.ReadOptions{Consistency: api.Stale},
	}}
	n.host.Handle(r.now, &events)
	for fx, more := n.host.Ready(r.now); more; fx, more = n.host.Ready(r.now) {
		if s := n.host.replica.Status(); s.Role == raft.Leader && s.SnapshotIndex == 0 {
			r.Fatalf("node %d leads without the data", n.id)
		}
		if err := r.carryOut(n, &fx); err != nil {
			return err
		}
	}
	return n.host.Err()
}

func (r *simCluster) carryOut(n *simNode, fx *Effects) error {
	if fx.Append.Seq > 0 {
		if err := n.store.Write([]raft.Append{fx.Append}); err != nil {
			return err
		}
		n.events.Persisted = fx.Append.Seq
	}
	for _, m := range slices.Concat(fx.Send, fx.Append.After) {
		r.send(n, m.To, wire.Message{Raft: &m})
	}
	for _, m := range fx.Forward {
		r.send(n, m.To, wire.Message{Peer: m.Body})
	}
	for _, f := range fx.Background {
		n.events.Calls = append(n.events.Calls, f())
	}
	for _, x := range fx.Ship {
		meta, content, err := n.store.OpenSnapshot()
		if err != nil {
			return err
		}
		state, err := io.ReadAll(content)
		if err != nil {
			return err
		}
		to := r.reach(n, x.To)
		if to != nil && !to.store.Holds(meta) {
			r.try(to, func() error {
				_, err := to.store.SaveSnapshot(meta, bytes.NewReader(state))
				return err
			})
		}
		ok := to != nil && to.simProcess != nil
		n.events.Shipped = append(n.events.Shipped, Shipped{To: x.To, Meta: meta, OK: ok})
	}
	restored, err := n.applier.Restore(fx.Restore, n.store)
	if err != nil {
		return err
	}
	done, err := n.applier.Apply(fx.Apply)
	n.events.Applied = append(n.events.Applied, Applied{Restored: restored}, Applied{Entries: done})
	r.check(n, fx)
	return err
}

func (r *simCluster) check(n *simNode, fx *Effects) {
	for _, e := range fx.Apply {
		if e.Kind != raft.EntryCommand {
			continue
		}
		if r.first == 0 {
			r.first = e.Index
		}
		if content, _ := api.DecodeEntry(e.Data); (content.Lineage != 0) != (e.Index == r.first) {
			r.Fatalf("entry %d has lineage %x; the first is %d", e.Index, content.Lineage, r.first)
		}
	}
	for i := range fx.Queries {
		got := n.applier.Answer(&fx.Queries[i])
		if got.Op < 1000*simEpoch || !bytes.HasPrefix(got.Reply, []byte(oldNotes)) {
			r.Fatalf("node %d reads %q at op %d", n.id, got.Reply, got.Op)
		}
	}
	for _, a := range fx.Answers {
		if a.Result.Outcome == api.Applied {
			r.acked = append(r.acked, n.asked[a.Ticket])
		}
	}
}

func (r *simCluster) run(steps int) {
	for range steps {
		r.now += 10
		for _, n := range r.nodes {
			switch {
			case n.simProcess == nil && (!r.faults || r.random.IntN(20) == 0):
				r.try(n, func() error { return r.start(n) })
			case n.simProcess == nil:
			case r.faults && r.random.IntN(60) == 0:
				n.disk.Kill()
				n.simProcess = nil
			default:
				peer := r.nodes[r.random.IntN(len(r.nodes))]
				if peer != n && peer.simProcess != nil {
					r.handshake(n, peer)
					if n.joins {
						r.join(n, peer)
					}
				}
				r.try(n, func() error { return r.step(n) })
			}
		}
	}
}

// TestRestoredBootstrap: whichever nodes have the restored data, and whenever nodes crash, no node
// leads or reads without it, the first entry is written once, and no write is lost or doubled.
func TestRestoredBootstrap(t *testing.T) {
	slow.Long(t)
	for name, engine := range map[string]func(raft.Config, raft.Restored) replica.Engine{
		"native": replica.Native.New,
		"etcd":   func(c raft.Config, d raft.Restored) replica.Engine { return etcdraft.New(c, d) },
	} {
		for seed := range slow.Rounds(8, *restoreSeeds) {
			t.Run(fmt.Sprint(name, seed), func(t *testing.T) {
				r := &simCluster{T: t, random: rand.New(rand.NewPCG(seed, 1)), engine: engine, faults: true}
				r.prepare([]int{1, 3, 3, 5}[seed%4])
				r.run(400)
				r.faults = false
				r.run(200)
				r.checkEnd()
			})
		}
	}
}

func (r *simCluster) prepare(size int) {
	holder := r.random.IntN(size)
	for i := range size {
		n := &simNode{id: uint64(i + 1), disk: simdisk.NewMem(r.random.Uint64())}
		if i == holder || r.random.IntN(5) == 0 {
			if _, err := storage.WriteRestored(n.disk.Dir(), oldData()); err != nil {
				r.Fatal(err)
			}
		}
		n.disk.SetHook(func(op simdisk.Op) error {
			if r.faults && op.Kind.Changes() && r.random.IntN(80) == 0 {
				return simdisk.ErrCrashed
			}
			return nil
		})
		r.nodes = append(r.nodes, n)
	}
}

func (r *simCluster) checkEnd() {
	for _, n := range r.nodes {
		if n.host == nil || n.host.replica.Version() != api.ClusterVersion {
			r.Fatalf("node %d does not serve: %s", n.id, n.membership.Obstacle())
		}
		state := n.applier.State
		if state.Hash() != r.nodes[0].applier.State.Hash() || storage.HasRestored(n.dir) {
			r.Errorf("node %d differs at %+v, or still has the restored files", n.id, state.Point())
		}
		for _, write := range r.acked {
			if count := bytes.Count(state.Query(nil), []byte(write+"[")); count != 1 {
				r.Errorf("node %d has the write %s %d times", n.id, write, count)
			}
		}
	}
}
