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

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/store"
)

// Service answers as a node does. Change it by With.
type Service struct {
	mu      sync.Mutex
	Store   *store.Store
	state   *statemachine.State
	number  uint64        // of the last batch
	serial  uint64        // of the last request
	orphans []uint64      // serials of requests whose answer was lost
	grown   chan struct{} // closed when an entry is applied
	Index   uint64        // of the last entry
	LogTime uint64        // ms, of the next entry

	View api.Status // what the node says of itself besides what the state tells

	// Injected failures. Each applies to all calls until it is reset.
	Refuse    api.Code       // requests and reads get no further than this node
	Lose      bool           // requests are applied, and the answer is lost
	Pending   bool           // requests that nobody knows of wait here
	Reply     []byte         // what the machine says instead
	StatusErr error          // why there is no status
	Hasty     bool           // Status waits for no index
	Admin     api.AdminReply // to whoever asks about members
	Faultless bool           // it makes no faults
	Made      []api.Fault    // those that last

	// What was asked of it.
	Reads     []api.ReadOptions
	Admins    []api.AdminRequest
	Deadlines int           // calls that came with a deadline
	Left      time.Duration // until the last one's
}

// New returns the leader of three nodes, all of which answer.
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

// Contact are voters, 1 and on, and how many milliseconds ago each was heard; -1 is never.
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

// With changes the service under its lock.
func (s *Service) With(change func(*Service)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s)
}

// Set changes the cluster's settings, through the log.
func (s *Service) Set(settings api.Settings) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.execute(api.Request{
		Kind:    api.SettingsCommand,
		Command: api.EncodeSettings(nil, api.SettingsChange{Settings: settings}),
	})
}

// Ops counts the requests that took effect.
func (s *Service) Ops() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Point().Op
}

// execute takes a request all the way through the log.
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

// Submit runs calls one after another.
func (s *Service) Submit(ctx context.Context, calls []api.Call) {
	for i := range calls {
		c := &calls[i]
		if c.Wait != nil && c.Read {
			c.ReadResult = s.readWhenReady(ctx, c.Query, c.Options, *c.Wait)
			continue
		}
		if c.Wait != nil {
			c.Result, c.ID = s.writeWhenReady(ctx, c.Request, *c.Wait)
			continue
		}
		s.With(func(*Service) { s.noteTimeout(time.Duration(c.TimeoutMs) * time.Millisecond) })
		if c.Read {
			c.ReadResult = s.read(c.Query, c.Options)
		} else {
			c.Result, c.ID = s.write(c.Request)
		}
	}
}

// write applies a request, unless a failure is configured.
func (s *Service) write(r api.Request) (api.Result, api.RequestID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Refuse != "" {
		return api.Result{Outcome: api.NotApplied, Code: s.Refuse}, api.RequestID{}
	}
	res := s.execute(r)
	id := api.RequestID{Node: 1, Boot: 1, Serial: res.Serial}
	if s.Lose {
		s.orphans = append(s.orphans, res.Serial)
		return api.Result{Outcome: api.Unknown, Code: api.CodeOutcomeUnknown}, id
	}
	if s.Reply != nil && res.Outcome == api.Applied && r.Kind == api.MachineCommand {
		res.Reply = s.Reply
	}
	return res, id
}

// writeWhenReady applies a request once it is ready.
func (s *Service) writeWhenReady(
	ctx context.Context, r api.Request, w api.Wait,
) (api.Result, api.RequestID) {
	slept, code := s.await(ctx, r, w)
	if code == api.CodeMustWait && !w.Strict && r.Identity != (api.Identity{}) {
		code = ""
	}
	if code == "" && slept && w.Admit != nil {
		code = w.Admit(func(q []byte) []byte { return s.read(q, api.ReadOptions{}).Reply })
	}
	if code != "" {
		return api.Result{Outcome: api.NotApplied, Code: code}, api.RequestID{}
	}
	r.Try = r.Try || w.Strict
	res, id := s.write(r)
	if res.Code == api.CodeMustWait { // another request was faster
		return s.writeWhenReady(ctx, r, w)
	}
	return res, id
}

// readWhenReady answers a read once it is ready.
func (s *Service) readWhenReady(
	ctx context.Context, q []byte, o api.ReadOptions, w api.Wait,
) api.ReadResult {
	if _, code := s.await(ctx, api.Request{Command: q}, w); code != "" {
		return api.ReadResult{Code: code}
	}
	return s.read(q, o)
}

// await returns when r is ready or is a duplicate, or with the code that ends its wait.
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
	reply, ok := s.state.AnswerWithin(o.Kind, q, o.MaxReply)
	switch {
	case o.Kind == api.MachineQuery && s.Reply != nil:
		reply = s.Reply
	case !ok:
		return api.ReadResult{Code: api.CodeLargeReply}
	case o.Kind == api.RequestQuery:
		if f, err := api.DecodeFate(reply); s.Pending && err == nil && f.State == api.FateAbsent {
			reply = api.EncodeFate(nil, api.Fate{State: api.FatePending})
		}
	}
	return api.ReadResult{Reply: reply, Index: s.Index, Op: s.state.Point().Op, Term: 3, StaleMs: 7}
}

// Status waits until an index is applied.
func (s *Service) Status(ctx context.Context, applied uint64) (api.Status, error) {
	for {
		s.mu.Lock()
		v, grown, err, hasty := s.View, s.grown, s.StatusErr, s.Hasty
		v.Applied, v.StateHash = s.Index, fmt.Sprintf("%016x", s.state.Hash())
		v.Op = s.state.Point().Op
		v.Settings, _ = s.state.Settings()
		v.Requests, v.Sessions = s.state.Requests(), s.state.Sessions()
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
			return v, errors.New("it would take too long")
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return v, errors.New("it takes too long")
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
