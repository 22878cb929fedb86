// Package webtest is a fake node for tests of the HTTP API and its clients. It has the real state
// machine and the real store, but no Raft. Tests can make it fail in the ways that a cluster does,
// without waiting for timeouts.
package webtest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/store"
)

// Service is a fake node. Change its fields inside With, which holds its lock.
type Service struct {
	mu      sync.Mutex
	Store   *store.Store
	state   *statemachine.State
	number  uint64        // number of the last batch
	serial  uint64        // serial number of the last request
	orphans []uint64      // serial numbers of the requests whose reply was lost
	grown   chan struct{} // closed when an entry is applied
	Index   uint64        // index of the last log entry
	LogTime uint64        // timestamp for the next log entry, in milliseconds

	ReadTime uint64 // the leader's log time, which a timed read returns; 0: not known

	View api.Status // returned by Status, with the state machine's fields filled in

	// Injected failures. Each applies to all calls until it is reset.
	Refuse    api.Code       // if set, all writes and reads fail with this code
	Lose      bool           // writes are applied, but return an unknown outcome
	Pending   bool           // looking up an unknown request ID reports it as pending
	Reply     []byte         // if set, replaces the store's reply
	StatusErr error          // if set, Status fails with this error
	Hasty     bool           // Status fails at once instead of waiting for an index
	Admin     api.AdminReply // returned by Administer
	Faultless bool           // fault injection is disabled
	Made      []api.Fault    // faults that have been injected and not healed

	// These fields record the calls that the node has received.
	Reads     []api.ReadOptions
	Admins    []api.AdminRequest
	Deadlines int           // number of calls that had a deadline
	Left      time.Duration // time that the last such call had until its deadline
}

// New returns a fake node that is the leader of a healthy cluster of three.
func New() *Service {
	s := &Service{Store: store.New(), grown: make(chan struct{})}
	s.state = statemachine.New(s.Store, statemachine.Options{Node: 1, Boot: 1})
	s.View = api.Status{ClusterVersion: api.ClusterVersion,
		Version: "test", Engine: "local", NodeID: 1, LeaderID: 1, Term: 3, Role: "leader",
		Health: api.HealthOK, Reason: "node 1 leads", Members: Contact(-1, 20, 20),
	}
	s.Set(api.DefaultSettings())
	return s
}

// Contact returns one voter for each argument, with IDs from 1. The argument is the time in
// milliseconds since the last message from that voter, or -1 if there has been none.
func Contact(ms ...int) (members []api.MemberStatus) {
	for i, n := range ms {
		m := api.MemberStatus{ID: uint64(i + 1), HTTP: fmt.Sprintf("127.0.0.1:%d2380", i+1), Voter: true}
		if n >= 0 {
			since := uint64(n)
			m.ContactMs = &since
		}
		members = append(members, m)
	}
	return members
}

// With calls change while it holds the fake node's lock.
func (s *Service) With(change func(*Service)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s)
}

// Set changes the cluster-wide settings by applying a log entry.
func (s *Service) Set(settings api.Settings) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.execute(api.Request{
		Kind:    api.SettingsCommand,
		Command: api.EncodeSettings(nil, api.SettingsChange{Settings: settings}),
	})
}

// Ops returns the number of requests that have taken effect.
func (s *Service) Ops() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Point().Op
}

// execute wraps a request in a log entry, applies the entry, and returns the request's result.
func (s *Service) execute(r api.Request) api.Result {
	s.number++
	s.serial++
	s.Index++
	r.Serial = s.serial
	batch := api.EncodeBatch(nil, api.Batch{
		Node: 1, Boot: 1, Number: s.number, Ack: s.number - 1, Keep: s.orphans,
		Requests: []api.Request{r},
	})
	s.orphans = nil
	api.StampBatch(batch, int64(s.LogTime))
	entry := api.Entry{Stamp: s.LogTime, Batches: [][]byte{batch}}
	if s.Index == 1 {
		entry.Raise = api.ClusterVersion
	}
	done, err := s.state.Apply(s.Index, 3, statemachine.EntryCommand, api.EncodeEntry(nil, entry))
	if err != nil {
		panic(err)
	}
	close(s.grown)
	s.grown = make(chan struct{})
	return done.Batches[0].Results[0]
}

// Submit runs a call.
func (s *Service) Submit(ctx context.Context, c *node.Attempt) {
	if c.Wait == nil {
		s.With(func(*Service) { s.noteTimeout(time.Duration(c.TimeoutMs) * time.Millisecond) })
	}
	switch {
	case c.Wait != nil && c.Read != nil:
		c.Read.Result = s.readWhenReady(ctx, c.Read.Query, c.Read.Options, *c.Wait)
	case c.Wait != nil:
		c.Result, c.ID = s.writeWhenReady(ctx, c.Request, *c.Wait)
	case c.Read != nil:
		c.Read.Result = s.read(c.Read.Query, c.Read.Options)
	default:
		c.Result, c.ID = s.write(c.Request)
	}
}

// write applies a request, unless a failure is configured.
func (s *Service) write(r api.Request) (api.Result, node.WriteID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Refuse != "" {
		return api.Result{Outcome: api.NotApplied, Code: s.Refuse}, node.WriteID{}
	}
	res := s.execute(r)
	id := node.WriteID{Node: 1, Boot: 1, Serial: res.Serial}
	if s.Lose {
		s.orphans = append(s.orphans, res.Serial)
		return api.Result{Outcome: api.Unknown, Code: api.CodeOutcomeUnknown}, id
	}
	if s.Reply != nil && res.Outcome == api.Applied && r.Kind == api.MachineCommand {
		res.Reply = s.Reply
	}
	return res, id
}

// writeWhenReady runs a blocking write, such as a pop with wait_ms. It waits until the write can
// proceed or times out.
func (s *Service) writeWhenReady(
	ctx context.Context, r api.Request, w api.Wait,
) (api.Result, node.WriteID) {
	slept, code := s.await(ctx, r, w)
	if code == api.CodeMustWait && !w.Strict && r.Identity != (api.Identity{}) {
		code = ""
	}
	if code == "" && slept && w.Admit != nil {
		code = w.Admit(func(q []byte) []byte { return s.read(q, api.ReadOptions{}).Reply })
	}
	if code != "" {
		return api.Result{Outcome: api.NotApplied, Code: code}, node.WriteID{}
	}
	r.Try = r.Try || w.Strict
	res, id := s.write(r)
	if res.Code == api.CodeMustWait { // a concurrent request took the value first, so wait again
		return s.writeWhenReady(ctx, r, w)
	}
	return res, id
}

// readWhenReady runs a blocking read. It waits until the read can proceed or times out.
func (s *Service) readWhenReady(
	ctx context.Context, q []byte, o api.ReadOptions, w api.Wait,
) api.ReadResult {
	if _, code := s.await(ctx, api.Request{Command: q}, w); code != "" {
		return api.ReadResult{Code: code}
	}
	return s.read(q, o)
}

// await blocks until the request r can proceed or is a duplicate, and then returns "". If the wait
// times out or ctx ends, it returns an error code. slept reports whether it had to block.
func (s *Service) await(ctx context.Context, r api.Request, w api.Wait) (slept bool, _ api.Code) {
	over := time.After(time.Duration(w.AtMostMs) * time.Millisecond)
	timeout := time.After(time.Duration(w.TimeoutMs) * time.Millisecond)
	for ; ; slept = true {
		s.mu.Lock()
		grown := s.grown
		_, duplicate := s.state.LookupKey(r.Identity.Scope, r.Identity.Key)
		ready := s.Refuse != "" || duplicate || api.Ready(s.state.Answer(api.WaitQuery, r.Command))
		s.mu.Unlock()
		if ready {
			return slept, ""
		}
		select {
		case <-grown:
		case <-over:
			if w.Strict {
				<-timeout
			}
			return true, api.CodeMustWait
		case <-ctx.Done():
			return true, api.CodeExpired
		}
	}
}

// read answers a read, unless a failure is configured.
func (s *Service) read(q []byte, o api.ReadOptions) api.ReadResult {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Reads = append(s.Reads, o)
	if s.Refuse != "" {
		return api.ReadResult{Code: s.Refuse}
	}
	if o.MinIndex > s.Index {
		return api.ReadResult{Code: api.CodeNoLeader}
	}
	outcome := s.state.AnswerWithin(o.Kind, q, o.MaxReply)
	reply := outcome.Reply
	switch {
	case o.Kind == api.MachineQuery && s.Reply != nil:
		reply = s.Reply
	case outcome.Refusal != statemachine.NotRefused:
		return api.ReadResult{Code: api.CodeLargeReply}
	case o.Kind == api.RequestQuery:
		if f, err := api.DecodeFate(reply); s.Pending && err == nil && f.State == api.FateAbsent {
			reply = api.EncodeFate(nil, api.Fate{State: api.FatePending})
		}
	}
	result := api.ReadResult{
		Reply: reply, Index: s.Index, Op: s.state.Point().Op, Term: 3, StaleMs: 7,
		View: outcome.View,
	}
	if o.Timed && o.Consistency == api.Linearizable {
		result.LogTime = s.ReadTime
	}
	return result
}

// Status returns the node's status, once the log has been applied up to the given index.
func (s *Service) Status(ctx context.Context, applied uint64) (api.Status, error) {
	for {
		s.mu.Lock()
		v, grown, err, hasty := s.View, s.grown, s.StatusErr, s.Hasty
		v.Applied, v.StateHash = s.Index, fmt.Sprintf("%016x", s.state.Hash())
		v.Op = s.state.Point().Op
		v.Settings, _ = s.state.Settings()
		v.Requests, v.Sessions = s.state.StoredRequests(), s.state.Sessions()
		if v.Commit == 0 {
			v.Commit = s.Index
		}
		s.mu.Unlock()
		if err != nil {
			return api.Status{}, err
		}
		if v.Applied >= applied {
			return v, nil
		}
		if hasty {
			return v, errors.New("the index is not applied yet")
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return v, errors.New("timed out waiting for the index to be applied")
		}
	}
}

// Administer returns the Admin field.
func (s *Service) Administer(ctx context.Context, q api.AdminRequest) api.AdminReply {
	s.mu.Lock()
	defer s.mu.Unlock()
	if deadline, ok := ctx.Deadline(); ok {
		s.noteTimeout(time.Until(deadline))
	}
	s.Admins = append(s.Admins, q)
	return s.Admin
}

func (s *Service) noteTimeout(d time.Duration) { s.Deadlines, s.Left = s.Deadlines+1, d }
