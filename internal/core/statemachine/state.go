package statemachine

import (
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Point is a state's position in the log, with its clocks and its cluster version at that position.
type Point struct {
	Index, Term uint64 // the position of the last applied entry
	Op          uint64 // the sequence number of the last executed request
	LogTime     uint64 // ms since the cluster began
	Version     uint64 // the cluster version (api.ClusterVersion); 0 stands for 1
	Calendar    uint64 // the wall-clock time at log time 0, in ms since 1970; 0 if it is unknown
	Due         uint64 // the log time of the machine's earliest deadline; 0 if there is none
	Lineage     uint64 // identifies the latest restore from a backup; 0 if there was none
	ClockFloor  uint64 // Context.SteadyNow is at least this plus half the log time
}

// EntryKind is the type of a log entry.
type EntryKind uint8

// The kinds of entries have the same values as in package raft.
const (
	EntryCommand EntryKind = iota
	EntryNoop
	EntryConfig
)

// Options configures a State.
type Options struct {
	// Node and Boot identify the local node and its current start. They select the batches whose
	// results EntryDone returns, and do not affect the replicated state.
	Node, Boot uint64
	// Config is the encoded membership with which the cluster begins.
	Config []byte

	// Members decodes a membership, for Context.Members and Context.Voters. It may be nil.
	Members func(config []byte) (all, voters []uint64)
	// BeforeLong is called before a command that may run long (Metering.MayRunLong), unless the
	// command is a trial. It may block, and it may be nil.
	BeforeLong func()
	// OnExecuted receives the result of each executed request, with the request's position in the
	// entry. It may be nil.
	OnExecuted func(request int, r api.Result)
}

// State is everything that is replicated: the machine, and around it the stored replies, the node
// sessions, the client sessions, the fences, the settings, the clock and the configuration. It is
// not safe for concurrent use, but another goroutine may write out the result of Snapshot.
type State struct {
	machine Machine
	traits  Traits
	options Options

	point       Point
	rules       Rules        // the rules of point.Version
	settings    api.Settings // the defaults, until settingsSet is true
	settingsSet bool
	config      []byte // the encoded membership; never changed in place, because snapshots share it

	// The tables that detect duplicates.
	keys    keyTable       // stored replies by idempotency key
	slots   keyTable       // the latest stored reply of each slot; see slots.go
	clients clientSessions // stored replies by client session and sequence number
	nodes   nodeSessions   // the results of each node's batches, until the node acknowledges them
	kept    keptTable      // the results of requests whose clients got an unknown outcome
	evicted evictionMarks  // the request IDs whose kept results may have been evicted early
	fences  nodeFences     // the request IDs that must never be executed

	hasScopedIDs bool   // some request ID was tied to a token, so snapshots need format 6
	hasRetryData bool   // data for retries by request ID was stored, so snapshots need format 8
	epoch        uint64 // counts snapshots; a row from an earlier epoch is copied before it changes

	// The entry that is being applied.
	context      Context
	inMachine    bool  // the machine's code is running, so a panic is the machine's
	stepsInEntry int64 // the sum of Outcome.Steps, which entrySteps limits
	scratch      scratch
	replies      replyArena

	// The batch that is being applied. Its node session receives the results only at the end.
	batch        *api.Batch
	batchCost    int          // the bytes that count against batchBudget
	results      []api.Result // the results of the batch's requests so far
	fingerprints []shortPrint // the fingerprints of these requests, for retries by request ID

	// The wake-ups of blocked requests that the current entry has caused. They are collected only
	// after the first api.WaitQuery has set reportsWakeUps.
	reportsWakeUps   bool
	offers           []Offer
	resolvedRequests []api.RequestID
}

// New returns the state of a cluster that has applied nothing. m must be in its initial state.
func New(m Machine, o Options) *State {
	assert(m != nil, "a State needs a Machine")
	s := newState(o)
	s.machine = m
	s.traits = m.Traits()
	s.traits.check()
	return s
}

// newState returns an empty state without a machine.
func newState(o Options) *State {
	s := &State{options: o, settings: api.DefaultSettings()}
	s.setVersion(0)
	s.configure(clone(o.Config))
	s.keys = newKeyTable(mixB)
	s.kept = newKeptTable()
	s.slots = newKeyTable(mixC)
	s.clients = newClientSessions()
	return s
}

// reportResolved notes for EntryDone that a request was executed or fenced, so that the node wakes
// any blocked duplicate of the request. A session ID with Seq 0 means that the whole client session
// has ended.
func (s *State) reportResolved(id api.RequestID) {
	if s.reportsWakeUps {
		s.resolvedRequests = append(s.resolvedRequests, id)
	}
}

func (s *State) mustWait(command []byte) bool {
	return s.traits.MustWait != nil && s.traits.MustWait(command)
}

// Point returns the state's position in the log.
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

// StoredRequests returns the number of stored replies and request fences. Expired replies count
// until they are evicted.
func (s *State) StoredRequests() uint64 {
	rows := s.keys.Len() + s.slots.Len() + btree.Len(&s.kept.byAge) + len(s.fences.rows)
	return uint64(rows) + s.clients.replies
}

// RequestsBytes returns the bytes that count against Settings.MaxRequestsBytes: the scope, key,
// reply and overhead of each stored reply. The results in State.kept do not count, because they are
// evicted when space is short.
func (s *State) RequestsBytes() uint64 { return s.keysBytes() + s.slots.bytes + s.clients.bytes }

// Sessions counts open client sessions.
func (s *State) Sessions() uint64 { return uint64(btree.Len(&s.clients.rows)) }

// Lookup returns the results of a node's batch. They are available until the node acknowledges them
// with Batch.Ack, or its node session ends. The caller must not change them.
func (s *State) Lookup(node, boot, number uint64) ([]api.Result, bool) {
	session := s.nodes.find(node, boot)
	if session == nil {
		return nil, false
	}
	deliver := s.delivery()
	results, found := session.lookup(number)
	return deliver.results(results), found
}

// Batches returns the results of all unacknowledged batches of a node, and the number of the first
// batch. The results stay valid after later entries, and the caller must not change them.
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

// LookupKey returns the stored result for an idempotency key, and false if the key is unused or
// fenced.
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
