// Package workload is the interface between the simulator and the store. The simulator also runs in
// the tests of every service, which without this interface would have to compile the store and Lua.
// Package storeload has the implementation.
//
// To draw a value is to choose it at random, from the run's seed. A mark is a state that the runs
// must reach; see Mark.
package workload

import (
	"iter"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/logmodel"
)

// Store is the store's part in one simulated run: it draws the clients' requests, and has the model
// against which replies and replicas are checked.
type Store interface {
	// NewMachine returns the empty state machine of a node.
	NewMachine() statemachine.Machine
	// Log returns the model of the log, to which the simulator applies each committed entry.
	Log() *logmodel.Log

	// Draw returns a random command or query on the stack Config.Names[name], or on other objects.
	Draw(name int, read, preferRedis bool) Request
	// Encode returns the request for a scenario's verb: push, pop, decide or read.
	Encode(verb, stack string, values []string) []byte
	// Awaited returns the api.Wait of a blocking command, with no times set.
	Awaited(command []byte) api.Wait
	// Feeds is the host.Write.Feeds of any command.
	Feeds(command []byte) []string
	// Redelivers reports whether a command is a reserve whose new job is delivered again if its lease
	// expires.
	Redelivers(command []byte) bool
	// IsTransaction reports whether a command is a transaction of the HTTP API.
	IsTransaction(command []byte) bool

	// Answer returns the model's reply to a query after an entry.
	Answer(index uint64, query []byte) []byte
	// MustWait reports whether a command would block after an entry.
	MustWait(index uint64, command []byte) bool
	// Available returns what blocked requests could take, after the entry at index, from the stack
	// named queue and from the sorted set for which clients wait.
	Available(index uint64, queue string) Supply
	// Undelivered is like Available, for the requests that wait for a consumer group (api.Wait.Group).
	Undelivered(index uint64, group string) uint64
	// Queries yields queries that together read the whole state, each after its description.
	Queries() iter.Seq2[string, []byte]
	// Observe calls Config.Reach for the marks that the result of a command has reached.
	Observe(command []byte, result *api.Result)
	// CheckLimits returns an error for each kind of limit that a delivery of the last entry has
	// exceeded. It counts leases and deliveries, and ignores the token bucket.
	CheckLimits() (concurrency, rate error)
	// CheckJobGroups returns an error for each property of job groups that the last entry has
	// violated: a job has overtaken another, has exceeded its concurrency, or has not got its group
	// turn.
	CheckJobGroups() (order, bound, turn error)

	// IsProvisional reports whether a reply leaves the command's idempotency key unused.
	IsProvisional(command, reply []byte) bool
	// Values returns the values in a reply.
	Values(reply []byte) ([][]byte, error)
	// Format returns a reply as text.
	Format(reply []byte) string
}

// EmptyStack is the name of a stack that never has an item. Reserves may wait on it, alone or
// together with the awaited stack.
const EmptyStack = "empty"

// Supply describes what is available to blocked requests.
type Supply struct {
	Items      uint64 // the items in the stack
	Parked     uint64 // the stack's jobs that wait for their group turn
	Reservable uint64 // the items that could be reserved now; at most 1 under a rate limit
	Paused     bool
	Limited    bool
	Members    uint64 // the size of the sorted set for which clients wait
}

// Config describes a run to its Store.
type Config struct {
	// Names are the names of the stacks. If clients block, a last name is added for the stack on which
	// they wait.
	Names      []string
	Stacks     int
	StacksOnly bool // use only the operations of the first cluster version
	Quota      bool // the cluster has a small max_data_bytes
	GroupsOnly bool // Redis clients use only consumer groups, if the cluster version has them
	Limits     bool // clients limit the leases and the rates of stacks
	JobGroups  bool // clients put most jobs into a job group
	// IdleWorkers means that most clients are workers that wait for a job on the awaited stack.
	IdleWorkers bool

	Below func(n int) int // draws from [0, n)
	Value func() []byte   // draws a value that is unique in the run
	Reach func(Mark)
}

// Request is a drawn command or query.
type Request struct {
	Encoded []byte
	Waits   bool // it blocks until there is an item
	Redis   bool // it is an operation of the Redis protocol
	// TrialReply is set for a Lua script. Passed as api.Request.MaxReply, it requests a first attempt
	// with low limits.
	TrialReply uint64
}

// Mark is a state of the store that many seeds together must reach.
type Mark string

// The marks. A comment gives the details that the mark's name leaves out.
const (
	LeaseLost    Mark = "lease lost"    // a request named a lease that had ended
	Returned     Mark = "item returned" // a returned item was delivered again
	Delayed      Mark = "push delayed"
	BackedOff    Mark = "retry delayed" // a nacked job had to wait for its retry
	Cancelled    Mark = "delay cancelled"
	ReservedMany Mark = "many reserved"  // one request reserved several items
	NoScript     Mark = "unknown script" // EVALSHA got NOSCRIPT
	ScriptFailed Mark = "script failed"  // a script failed, and its writes stayed
	ScriptUndone Mark = "script undone"  // a script hit a limit, and was rolled back
	LongScript   Mark = "long script"    // a first attempt with low limits was refused

	GivenUp       Mark = "job given up"     // a nack declared a job dead
	JobRequeued   Mark = "job requeued"     // a requeue named one job by its ID
	JobCancelled  Mark = "job cancelled"    // a cancel named one job by its ID
	JobKept       Mark = "job ID kept"      // a job kept its ID in a later lease
	PausedReserve Mark = "reserve paused"   // a reserve on a paused stack got no item
	DeadListed    Mark = "dead job listed"  // the listing had the job's error
	AgeListed     Mark = "queue age listed" // the listed age was over a second

	Duplicate       Mark = "duplicate push"
	DuplicateOfDone Mark = "duplicate of done" // a push matched a done job's kept name
	PushedDuringRun Mark = "pushed during run" // a push reused a reserved job's name
	NameKept        Mark = "name kept"
	NameExpired     Mark = "kept name expired"
	NameCancelled   Mark = "cancelled by name"
	RetryCancelled  Mark = "retry cancelled" // a cancel found a retry by its job's ID
	// The Found marks are reached when a job is looked up by its unique name, one for each answer.
	FoundReserved Mark = "found reserved"
	FoundWaiting  Mark = "found waiting"
	FoundDelayed  Mark = "found delayed"
	FoundDone     Mark = "found done"
	FoundDead     Mark = "found dead"
	FoundRemoved  Mark = "found removed"
	FoundNone     Mark = "found no job"
	WorkerListed  Mark = "worker listed"
	CountsListed  Mark = "job counts listed" // a queue listed done and failed jobs

	NameFreed  Mark = "kept name freed" // a cancel freed a name, and found no delayed job
	KeptListed Mark = "kept names listed"

	UniquesMixed    Mark = "uniques mixed"    // a push added some of its values, and left others out
	UniquesRepeated Mark = "uniques repeated" // one push had a unique name twice
	UniquesDelayed  Mark = "uniques delayed"

	LimitSet         Mark = "limit set"
	LimitRemoved     Mark = "limit removed"
	LimitInTxn       Mark = "limit in txn"
	LimitRenamed     Mark = "limit renamed"
	LimitPaused      Mark = "limit paused"       // a reserve found a limited stack paused
	LimitBelowLeases Mark = "limit below leases" // a limit was set below the open leases
	RateChanged      Mark = "rate changed"
	RateInherited    Mark = "rate inherited" // a rate was changed while its bucket was empty
	RateKept         Mark = "rate kept"      // a rate was set again while its bucket was empty
	RateExhausted    Mark = "rate exhausted" // a rate of 10 or more was used up in one period
	HeldByLeases     Mark = "held by leases" // a concurrency limit held back a reserve
	HeldByRate       Mark = "held by rate"   // a rate limit held back a reserve

	PushedInGroup  Mark = "pushed in group"
	UniqueInGroup  Mark = "unique in group"
	DelayedInGroup Mark = "delayed in group"
	// JobGroupsUpgraded is reached by a push into a job group, in a cluster that was upgraded from
	// the previous cluster version.
	JobGroupsUpgraded Mark = "groups upgraded"
	// StartedUnbounded and the next two marks are reached when a job of a job group is reserved, with
	// a concurrency of 0, 1, and 2 or more.
	StartedUnbounded Mark = "started at 0"
	StartedInOrder   Mark = "started at 1"
	StartedBounded   Mark = "started at 2+"
	// StartedBesideRetry is reached if a job with a concurrency of 2 or more starts while a job of its
	// job group waits for a retry.
	StartedBesideRetry Mark = "started by retry"
	RetriedFirst       Mark = "retried first"   // a job was reserved again, ahead of parked jobs
	FullAtOne          Mark = "group full at 1" // a job group's lease held back its next job
	FullAtSeveral      Mark = "group full at 2+"
	HeldByRetry        Mark = "held by retry"
	// The TurnBy marks are reached when a parked job enters its stack in the log entry of that kind of
	// request.
	TurnByAck          Mark = "turn by ack"
	TurnByDeadLetter   Mark = "turn by dead job"
	TurnByPop          Mark = "turn by pop"
	TurnByRedis        Mark = "turn by Redis"
	JobGroupCancelled  Mark = "group cancelled"
	StartedAfterCancel Mark = "left by cancel" // a job started that had survived a cancel of its group
	JobGroupListed     Mark = "group listed"   // a listed job group had parked jobs

	GroupRead      Mark = "group read"    // a read of a consumer group got entries
	GroupAwaited   Mark = "group awaited" // a read that may block got entries
	GroupGone      Mark = "group gone"    // a blocking read found its consumer group deleted
	Claimed        Mark = "entry claimed"
	EntryAcked     Mark = "entry acked"
	PendingDeleted Mark = "pending deleted" // a read of pending entries met a deleted entry
)

// Marks lists all marks.
var Marks = []Mark{
	LeaseLost, Returned, Delayed, BackedOff, Cancelled, ReservedMany,
	NoScript, ScriptFailed, ScriptUndone, LongScript,
	GivenUp, JobRequeued, JobCancelled, JobKept, PausedReserve, DeadListed, AgeListed,
	Duplicate, DuplicateOfDone, PushedDuringRun, NameKept, NameExpired, NameCancelled, RetryCancelled,
	FoundReserved, FoundWaiting, FoundDelayed, FoundDone, FoundDead, FoundRemoved, FoundNone,
	WorkerListed, CountsListed, NameFreed, KeptListed,
	UniquesMixed, UniquesRepeated, UniquesDelayed,
	LimitSet, LimitRemoved, LimitInTxn, LimitRenamed, LimitPaused, LimitBelowLeases,
	RateChanged, RateInherited, RateKept, RateExhausted, HeldByLeases, HeldByRate,
	PushedInGroup, UniqueInGroup, DelayedInGroup, JobGroupsUpgraded,
	StartedUnbounded, StartedInOrder, StartedBounded, StartedBesideRetry, RetriedFirst,
	FullAtOne, FullAtSeveral, HeldByRetry, TurnByAck, TurnByDeadLetter, TurnByPop, TurnByRedis,
	JobGroupCancelled, StartedAfterCancel, JobGroupListed,
	GroupRead, GroupAwaited, GroupGone, Claimed, EntryAcked, PendingDeleted,
}
