package statemachine

import (
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Point is how far a state has come.
type Point struct {
	Index, Term uint64 // of the last entry applied
	Op          uint64
	LogTime     uint64 // ms
	Version     uint64 // of the cluster (ClusterVersion); 0 stands for 1
	Calendar    uint64 // what calendars showed at log time 0, in ms since 1970; 0: not known
	Due         uint64 // log time at which something is due next; 0: nothing is
	Lineage     uint64 // of the restored cluster whose first entry was applied last; 0: none was
	ClockFloor  uint64 // Context.SteadyNow is at least this plus half the log time
}

// EntryKind mirrors raft's: who interprets an entry.
type EntryKind uint8

// The kinds of raft.
const (
	EntryCommand EntryKind = iota
	EntryNoop
	EntryConfig
)

// Options is what a State is made with. Node and Boot name the caller of Apply, for EntryDone.
// Nothing replicated depends on them.
type Options struct {
	Node, Boot uint64
	Config     []byte // the encoded membership the cluster begins with; opaque here

	// Members reads the nodes of an encoded membership, for Context.Members and Context.Voters; nil:
	// nobody asks.
	Members func(config []byte) (all, voters []uint64)
	// BeforeLong, unless it is nil, is called before a Redis request that is no trial. It may wait.
	BeforeLong func()
	// OnExecuted, unless it is nil, gets the result of each request that EntryDone.Skipped does not
	// list, with its number in the entry.
	OnExecuted func(request int, r api.Result)
}

// State is everything that is replicated: the machine, and around it the stored replies, the node
// sessions, the client sessions, the fences, the settings, the clock and the configuration. All
// methods are called from one goroutine. Only what Snapshot returned may be written from another.
type State struct {
	machine Machine
	traits  Traits // of the machine
	options Options

	point       Point
	settings    api.Settings // the defaults until some are set
	settingsSet bool
	config      []byte // never changed in place: snapshots share it
	keys        keyTable
	nodes       nodeSessions
	kept        keptTable
	evicted     evictionMarks
	slots       keyTable
	fences      nodeFences
	clients     clientSessions
	scoped      bool   // a node-assigned request ID has had a scope, so snapshots need version 6
	printed     bool   // there has been a shortPrint or an evictionMark, so they need version 8
	epoch       uint64 // counts snapshots: rows of earlier epochs are shared with one

	context   Context
	inMachine bool         // the machine is executing a command
	batch     *api.Batch   // that is being applied
	results   []api.Result // of its requests so far: their session has them only when it is done
	prints    []shortPrint // likewise; see batchResults
	spent     int          // of its budget; see batchBudget
	steps     int64        // of the entry's scripts; see entrySteps
	scratch   scratch
	replies   replyArena

	// The wake-ups of blocked requests that the current entry has caused. They are collected only
	// after the first api.WaitQuery has set reportsWakeUps.
	reportsWakeUps bool
	offers         []Offer
	justSettled    []api.RequestID
}

// New returns the state of a cluster that has applied nothing. m must be in its initial state.
func New(m Machine, o Options) *State {
	assert(m != nil, "a State needs a Machine")
	s := newState(o)
	s.machine, s.traits = m, m.Traits()
	s.traits.check()
	return s
}

// newState returns an empty state without a machine.
func newState(o Options) *State {
	s := &State{options: o, settings: api.DefaultSettings()}
	s.configure(clone(o.Config))
	s.keys, s.kept = newKeyTable(mixB), newKeptTable()
	s.slots, s.clients = newKeyTable(mixC), newClientSessions()
	return s
}

// settled notes that the answer to a request is known from now on, by its key or number, because it
// was executed or fenced. With Seq 0, a whole session is gone.
func (s *State) settled(id api.RequestID) {
	if s.reportsWakeUps {
		s.justSettled = append(s.justSettled, id)
	}
}

func (s *State) mustWait(command []byte) bool {
	return s.traits.MustWait != nil && s.traits.MustWait(command)
}

// Point returns how far the state has come.
func (s *State) Point() Point { return s.point }

// Settings returns the settings in force, and whether the cluster has set them: until then they
// are the defaults.
func (s *State) Settings() (api.Settings, bool) { return s.settings, s.settingsSet }

func (s *State) configure(config []byte) {
	s.config = config
	if s.options.Members != nil {
		s.context.Members, s.context.Voters = s.options.Members(config)
	}
}

// Config returns the encoded membership as of Point. It must not be changed.
func (s *State) Config() []byte { return s.config }

// Requests counts stored replies (of keys, in client sessions, and kept ones) and fences. Expired
// ones are not found any more, but count until they are evicted, a thousand with each entry.
func (s *State) Requests() uint64 {
	rows := s.keys.Len() + s.slots.Len() + btree.Len(&s.kept.byAge) + len(s.fences.rows)
	return uint64(rows) + s.clients.replies
}

// RequestsBytes is what the stored replies count against Settings.MaxRequestsBytes: scope, key
// and reply, and for each row what it takes. Kept replies count nothing: they give way.
func (s *State) RequestsBytes() uint64 { return s.keysBytes() + s.slots.bytes + s.clients.bytes }

// Sessions counts open client sessions.
func (s *State) Sessions() uint64 { return uint64(btree.Len(&s.clients.rows)) }

// Lookup returns the results of a node's batch: from when it is applied until the node has
// acknowledged them with Batch.Ack, or its session is gone. They must not be changed.
func (s *State) Lookup(node, boot, number uint64) ([]api.Result, bool) {
	session := s.nodes.find(node, boot)
	if session == nil {
		return nil, false
	}
	deliver := s.delivery()
	results, found := session.lookup(number)
	return deliver.results(results), found
}

// Batches returns the results of all of a node's batches that Lookup finds, and the number of the
// first. They may be kept while the state goes on, and must not be changed.
func (s *State) Batches(node, boot uint64) (first uint64, results [][]api.Result) {
	session := s.nodes.find(node, boot)
	if session == nil {
		return 0, nil
	}
	deliver := s.delivery()
	for number := session.acked + 1; number <= session.number; number++ {
		r, _ := session.lookup(number)
		results = append(results, deliver.results(r))
	}
	return session.acked + 1, results
}

// LookupKey returns what a repeat of the request with this key would be answered now, unless it
// would be executed or is fenced.
func (s *State) LookupKey(scope, key string) (api.Result, bool) {
	fate := s.fateOfKey(keyID{scope, key})
	deliver := s.delivery()
	return deliver.result(fate.Result), fate.State == api.FateApplied
}

// Warnings returns the machine's warnings about its state.
func (s *State) Warnings() []warning.Warning {
	if s.traits.Warnings != nil {
		return s.traits.Warnings()
	}
	return nil
}

// StackTop returns the result of Traits.StackTop, or the zero value.
func (s *State) StackTop() api.StackTop {
	if s.traits.StackTop != nil {
		return s.traits.StackTop()
	}
	return api.StackTop{}
}
