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

	// Answer returns the model's reply to a query after an entry.
	Answer(index uint64, query []byte) []byte
	// MustWait reports whether a command would block after an entry.
	MustWait(index uint64, command []byte) bool
	// Available returns what blocked requests could take after an entry. The requests of wait class
	// 0 wait for the stack named queue.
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

// Supply describes what is available to blocked requests.
type Supply struct {
	Items      uint64 // the items in the stack
	Parked     uint64 // the stack's jobs that wait for their group turn
	Reservable uint64 // the items for which a reserve must be awake; at most 1 under a rate
	Paused     bool
	Limited    bool
	Members    uint64 // the size of the sorted set for which the other wait classes wait
}

// Config describes a run to its Store.
type Config struct {
	Names      []string // the stacks; if clients block, one more name follows, on which they wait
	Stacks     int
	StacksOnly bool // use only the operations of the first cluster version
	Quota      bool // the cluster has a small max_data_bytes
	GroupsOnly bool // Redis clients use only consumer groups, if the cluster version has them
	Limits     bool // clients limit the leases and the rates of stacks
	JobGroups  bool // clients put most jobs into a job group

	Below func(n int) int // draws from [0, n)
	Value func() []byte   // draws a value that is unique in the run
	Reach func(Mark)
}

// Request is a drawn command or query.
type Request struct {
	Encoded    []byte
	Waits      bool   // it blocks until there is an item
	Redis      bool   // it is an operation of the Redis protocol
	TrialReply uint64 // for a script, the api.Request.MaxReply that makes an attempt a trial
}

// Mark is a state of the store that many seeds together must reach.
type Mark string

// The marks. A comment gives the details that the mark's name leaves out.
const (
	LeaseLost    Mark = "lease lost"    // an ack came after the lease had ended
	Returned     Mark = "item returned" // a returned item was delivered again
	Delayed      Mark = "push delayed"
	BackedOff    Mark = "retry delayed" // by a backoff or a nack
	Cancelled    Mark = "delay cancelled"
	ReservedMany Mark = "many reserved"  // by one request
	NoScript     Mark = "unknown script" // EVALSHA got NOSCRIPT
	ScriptFailed Mark = "script failed"  // a script failed, and its writes stayed
	ScriptUndone Mark = "script undone"  // a script hit a limit, and was rolled back
	LongScript   Mark = "long script"    // a first attempt with low limits was refused

	GivenUp       Mark = "job given up"      // by a nack with dead
	JobRequeued   Mark = "job requeued"      // by its ID
	JobCancelled  Mark = "job cancelled"     // likewise
	JobKept       Mark = "job ID kept"       // in a later lease
	PausedReserve Mark = "reserve paused"    // a reserve on a paused stack got no item
	DeadListed    Mark = "dead job listed"   // with its error
	AgeListed     Mark = "queue age listed"  // the listed age was over a second
	AgesBegun     Mark = "ages from upgrade" // items waited when version 5 ended

	Duplicate       Mark = "duplicate push"
	DuplicateOfDone Mark = "duplicate of done" // only the kept name was left
	PushedDuringRun Mark = "pushed during run" // a reserved job did not hold its name
	NameKept        Mark = "name kept"
	NameExpired     Mark = "kept name expired"
	NameCancelled   Mark = "cancelled by name"
	RetryCancelled  Mark = "retry cancelled" // by the ID of the job's first delay or lease
	FoundReserved   Mark = "found reserved"  // by its unique name, like the next five
	FoundWaiting    Mark = "found waiting"
	FoundDelayed    Mark = "found delayed"
	FoundDone       Mark = "found done"
	FoundDead       Mark = "found dead"
	FoundRemoved    Mark = "found removed"
	FoundNone       Mark = "found no job"
	WorkerListed    Mark = "worker listed"
	CountsListed    Mark = "job counts listed" // both done and failed jobs
	CountsBegun     Mark = "job counts begun"  // jobs were reserved or delayed when version 9 ended

	NameFreed    Mark = "kept name freed" // although no job of that name was delayed
	KeptListed   Mark = "kept names listed"
	KeptUpgraded Mark = "kept names upgraded" // names were kept when version 10 ended

	UniquesMixed    Mark = "uniques mixed"    // a push added some of its values, and left others out
	UniquesRepeated Mark = "uniques repeated" // one push had a unique name twice
	UniquesDelayed  Mark = "uniques delayed"
	UniquesUpgraded Mark = "uniques upgraded" // such a push came after an upgrade from version 12

	LimitSet         Mark = "limit set"
	LimitUpgraded    Mark = "limit upgraded" // a rate was changed after an upgrade from version 12
	LimitRemoved     Mark = "limit removed"
	LimitInTxn       Mark = "limit in txn"
	LimitRenamed     Mark = "limit renamed"
	LimitPaused      Mark = "limit paused"       // a reserve met a pause and a limit
	LimitBelowLeases Mark = "limit below leases" // it was set while more leases were open
	RateChanged      Mark = "rate changed"
	RateInherited    Mark = "rate inherited" // it was changed while its bucket was empty
	RateKept         Mark = "rate kept"      // it was set again while its bucket was empty
	RateExhausted    Mark = "rate exhausted" // a period had all the deliveries of a rate with a burst
	HeldByLeases     Mark = "held by leases" // a reserve got none of the items
	HeldByRate       Mark = "held by rate"   // likewise

	PushedInGroup      Mark = "pushed in group"
	UniqueInGroup      Mark = "unique in group"
	DelayedInGroup     Mark = "delayed in group"
	JobGroupsUpgraded  Mark = "groups upgraded" // a push had a group after an upgrade from version 14
	StartedUnbounded   Mark = "started at 0"    // a job with that concurrency was reserved
	StartedInOrder     Mark = "started at 1"
	StartedBounded     Mark = "started at 2+"
	StartedBesideRetry Mark = "started by retry" // at 2 or more, while its group had a retry
	RetriedFirst       Mark = "retried first"    // a job was reserved again, ahead of parked jobs
	FullAtOne          Mark = "group full at 1"  // leases held back a parked job after an entry
	FullAtSeveral      Mark = "group full at 2+"
	HeldByRetry        Mark = "held by retry"
	TurnByAck          Mark = "turn by ack" // a parked job entered its stack in that log entry
	TurnByDeadLetter   Mark = "turn by dead job"
	TurnByPop          Mark = "turn by pop"
	TurnByRedis        Mark = "turn by Redis"
	JobGroupCancelled  Mark = "group cancelled"
	StartedAfterCancel Mark = "left by cancel" // a job started that had survived a cancel of its group
	JobGroupListed     Mark = "group listed"   // with parked jobs

	GroupRead      Mark = "group read"    // a consumer got entries
	GroupAwaited   Mark = "group awaited" // by a read that may block
	GroupGone      Mark = "group gone"    // such a read found it deleted
	Claimed        Mark = "entry claimed"
	EntryAcked     Mark = "entry acked"
	PendingDeleted Mark = "pending deleted" // a consumer's pending entries had a deleted one
)

// Marks lists all marks.
var Marks = []Mark{
	LeaseLost, Returned, Delayed, BackedOff, Cancelled, ReservedMany,
	NoScript, ScriptFailed, ScriptUndone, LongScript,
	GivenUp, JobRequeued, JobCancelled, JobKept, PausedReserve, DeadListed, AgeListed, AgesBegun,
	Duplicate, DuplicateOfDone, PushedDuringRun, NameKept, NameExpired, NameCancelled, RetryCancelled,
	FoundReserved, FoundWaiting, FoundDelayed, FoundDone, FoundDead, FoundRemoved, FoundNone,
	WorkerListed, CountsListed, CountsBegun, NameFreed, KeptListed, KeptUpgraded,
	UniquesMixed, UniquesRepeated, UniquesDelayed, UniquesUpgraded,
	LimitSet, LimitUpgraded, LimitRemoved, LimitInTxn, LimitRenamed, LimitPaused, LimitBelowLeases,
	RateChanged, RateInherited, RateKept, RateExhausted, HeldByLeases, HeldByRate,
	PushedInGroup, UniqueInGroup, DelayedInGroup, JobGroupsUpgraded,
	StartedUnbounded, StartedInOrder, StartedBounded, StartedBesideRetry, RetriedFirst,
	FullAtOne, FullAtSeveral, HeldByRetry, TurnByAck, TurnByDeadLetter, TurnByPop, TurnByRedis,
	JobGroupCancelled, StartedAfterCancel, JobGroupListed,
	GroupRead, GroupAwaited, GroupGone, Claimed, EntryAcked, PendingDeleted,
}
