// Package storeload is the simulator's workload for the store. It implements workload.Store.
//
// Functions whose names begin with draw choose requests, or parts of them, at random from the run's
// seed. Those that begin with mark count the states that a run has reached: see workload.Mark.
package storeload

import (
	"fmt"
	"iter"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/logmodel"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// Store implements workload.Store, which documents its methods.
type Store struct {
	workload.Config
	Model *model.Store
	log   *logmodel.Log

	operations []*execution.Operation // see operationsOf

	index uint64 // the log index at the last call of Observe

	hadPreviousVersion bool // a command was applied under api.MinClusterVersion

	hasDrawnBacklog bool // see drawBacklog
}

// New returns the workload of one run.
func New(c workload.Config) workload.Store {
	m := model.NewStore()
	var machine logmodel.Machine = m
	if c.Quota {
		machine = sizedStore{m, store.New()}
	}
	return &Store{Config: c, Model: m, log: logmodel.NewLog(machine), operations: operationsOf(c)}
}

func (*Store) NewMachine() statemachine.Machine { return store.New() }

func (s *Store) Log() *logmodel.Log { return s.log }

func (s *Store) Draw(name int, read, preferRedis bool) workload.Request {
	r := workload.Request{Redis: true}
	switch {
	case !preferRedis || s.StacksOnly || s.log.Version < api.RedisSince:
		return s.drawNative(name, read)
	case s.Limits && name == s.Stacks && s.Below(16) == 0:
		r.Encoded = s.drawRenameOrDelete(s.Names[name])
	case s.log.Version >= api.GroupsSince && (s.GroupsOnly || s.Below(3) == 0):
		r.Encoded, r.Waits = s.drawForGroup(read, name == s.Stacks)
	case name == s.Stacks:
		r.Encoded, r.Waits = s.drawForQueue(s.Names[name])
	default:
		r.Encoded = s.drawRedis(name, read)
	}
	if !read && isLuaScript(r.Encoded) {
		r.TrialReply = execution.MaxReplyBytes // a limit that no reply reaches
	}
	return r
}

// pick draws one of the values.
func pick[T any](s *Store, values ...T) T { return values[s.Below(len(values))] }

func (*Store) Encode(verb, stack string, values []string) []byte {
	switch verb {
	case "push":
		return native.EncodeCommand(nil, native.Push{Stack: stack, Values: [][]byte{[]byte(values[0])}})
	case "pop":
		return native.EncodeCommand(nil, native.Pop{Stack: stack, Count: 1})
	case "decide":
		return native.EncodeCommand(nil, native.Decide{Name: "decision", Value: []byte(values[0])})
	}
	return native.EncodeQuery(nil, native.Items{Stack: stack, Limit: 1 << 20})
}

func (*Store) Awaited(command []byte) api.Wait {
	o := store.WriteOf(command)
	if o == nil || !o.MayWait() {
		return api.Wait{}
	}
	if o.WaitGroup != nil {
		return api.Wait{Names: o.Names(command), Class: o.WaitClass, Group: o.WaitGroup(command)}
	}
	names := o.Names
	if o.Awaited != nil {
		names = o.Awaited
	}
	return api.Wait{
		Names: names(command), Class: o.WaitClass, Pausable: o.Pausable,
		Early: o.MayAttemptEarly != nil && o.MayAttemptEarly(command),
	}
}

func (s *Store) Answer(index uint64, query []byte) []byte {
	reply := s.Model.Query(s.log.ContextAt(index), query).Reply
	s.markRows(reply)
	s.markListedGroups(query, reply)
	return reply
}

func (s *Store) MustWait(index uint64, command []byte) bool {
	return s.Model.MustWaitAt(index, command)
}

func (s *Store) Available(index uint64, queue string) workload.Supply {
	k := s.Model.Stack(index, queue)
	supply := workload.Supply{
		Items: k.Size(), Reservable: k.Reservable(s.log.ContextAt(index).LogTime),
		Paused: k != nil && k.Paused, Limited: s.limitOf(index, queue).IsSet(),
		Members: s.Model.Members(index, sortedQueue),
	}
	if k != nil {
		supply.Parked = uint64(len(k.Parked))
	}
	return supply
}

func (s *Store) Queries() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for n, database := range s.Model.Databases() {
			queries := []any{redis.Count{}}
			for name := range database.All(s.log.Index) {
				queries = append(queries, redis.ReadObject{Name: name, Limit: redis.PageRows})
				if name == groupStream {
					queries = append(queries, listPending(groupNames[0], ""), listPending(groupNames[1], ""))
				}
			}
			for _, q := range queries {
				if !yield(fmt.Sprintf("%+v of database %d", q, n), dispatch.EncodeIn(nil, n, q)) {
					return
				}
			}
		}
		for _, name := range s.Names {
			for _, unique := range uniqueNames {
				q := native.EncodeQuery(nil, native.GetJob{Stack: name, Unique: unique})
				if s.log.Version >= api.UniqueSince && !yield(fmt.Sprintf("job %q of %s", unique, name), q) {
					return
				}
			}
		}
		for _, o := range s.operations {
			for _, name := range s.Names {
				isKnown := o.MinVersion < api.QueuesSince || o.MinVersion <= s.log.Version
				if o.Read && isKnown && !yield(o.Name+" of "+name, s.encode(o, name)) {
					return
				}
			}
		}
	}
}

func (s *Store) Observe(command []byte, result *api.Result) {
	s.markLease(result.Reply)
	s.markJob(command, result.Reply)
	s.markConsumerGroup(command, result.Reply)
	s.markLimits(command, result)
	s.markJobGroups(command, result)
	s.hadPreviousVersion = s.hadPreviousVersion || s.log.Version == api.MinClusterVersion
	s.markExpiredNames()
	if isLuaScript(command) {
		s.markLuaScript(command, result)
	}
}

func (*Store) Values(reply []byte) ([][]byte, error) {
	r, err := execution.DecodeReply(reply)
	return r.Values, err
}

func (*Store) Format(reply []byte) string {
	r, err := execution.DecodeReply(reply)
	if err != nil {
		return err.Error()
	} else if r.Page != nil {
		return fmt.Sprintf("%+v, next %q", *r.Page, r.Next)
	}
	return fmt.Sprintf("%+v", r)
}
