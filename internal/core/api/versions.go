package api

// ClusterVersion is the highest cluster version that this release supports. Peer messages, stored
// formats, and the effect, cost and hash of an entry change only with the cluster version. The
// leader raises it by an entry (Entry.Raise) once every member supports the new one. From that
// entry on, the new rules hold on every replica, and older releases can no longer take part.
//
// This file lists what each version added. A released version never changes: a new rule gets a
// constant under the version of the next release, and a row in docs/internals/formats.md.
const ClusterVersion = 8

// With --hold-upgrades, a cluster keeps the version that it has, with two exceptions.
const (
	MinHeldVersion  = 4                  // an older cluster rises to this version
	PreviousVersion = ClusterVersion - 1 // a new cluster begins with this version
)

// ReleaseOf returns the release that introduced a cluster version up to PreviousVersion.
func ReleaseOf(version uint64) string {
	return [ClusterVersion]string{
		1: "0.1", 2: "0.2", 3: "0.2", 4: "0.3", 5: "0.4", 6: "0.5", 7: "0.6",
	}[version]
}

// Version 2, of release 0.2.
const (
	SlotsSince = 2 // slots; idempotency keys count less, and leave an eighth of the table to others
)

// Version 3, of release 0.2.
const (
	ExpirySince          = 3 // entries carry the wall clock, and expire what is due
	KeysSince            = 3 // keys, watches, decisions, transactions and reserved items
	PartialSettingsSince = 3 // a change of the settings need not replace all of them
)

// Version 4, of release 0.3.
const (
	BoundedSince    = 4 // bounded results, pushes and expiry; slots of returned items; ops of changes
	CompareSince    = 4 // members answer hash checks, and compare their states
	ExactSince      = 4 // services: the extended encoding and hash of package exact; UTF-8 results
	MatchListsSince = 4 // a condition may list several revisions
	MaxReplySince   = 4 // Request.MaxReply
	MeteredSince    = 4 // the cost of a batch is bounded
	OperatorsSince  = 4 // requeue, and the lists of leases, decisions and names
	OwnersSince     = 4 // node-assigned request IDs have a scope; scoped retries of unscoped writes
	QuotaSince      = 4 // Settings.MaxDataBytes
	RedisSince      = 4 // the Redis protocol, with strings and lists
	RestoreSince    = 4 // a cluster can begin with restored data
	TimedReadsSince = 4 // ReadAnswer.LogTime
)

// Version 5, of release 0.4.
const (
	BackupRoleSince  = 5 // every member can load a tokens file with the role backup
	DatabasesSince   = 5 // databases other than 0
	GuardsSince      = 5 // deduplication ignores a command's guard, such as its watched names
	ImportsSince     = 5 // imports
	IncrementalSince = 5 // long values, anchors of SCAN, and changes of an item in place
	JobsSince        = 5 // delayed items, backoff, and reserves of many items
	JudgedSince      = 5 // the store judges a write at the quota by its effect, not by its kind
	LagSince         = 5 // ReadAsk.LagMs
	PubSubSince      = 5 // PUBLISH and subscriptions
	RetryByIDSince   = 5 // a node-assigned request ID works as an idempotency key
	ScriptsSince     = 5 // scripts and their settings
	SmallStacksSince = 5 // a stack of at most one item counts less against the quota
	TypesSince       = 5 // hashes, sets, sorted sets, streams and bit fields
)

// Version 6, of release 0.5.
const (
	ImportDiffsSince = 6 // a merge reports the differing values that it keeps
	ImportTimesSince = 6 // an imported item can be due by the wall clock

	AcksSince     = 6 // a bounded record of the leases that were acknowledged
	GroupsSince   = 6 // consumer groups, and the counters of streams
	HandlersSince = 6 // Redis commands that enter the log as their words: GETRANGE, ZRANGESTORE
	QueuesSince   = 6 // the IDs, errors and ages of items; pauses; lists of queues and dead letters
	RefusalsSince = 6 // two settings bound a Redis request, and a limit undoes it whole
	ReturnsSince  = 6 // a popped item that reached no client is returned, also at the quota

	MajorityClockSince = 6 // the wall clock in the log follows a majority; ClockAsk

	ScriptUsesSince   = 6 // the least recently used script goes; loaded ones have their own bound
	SmallReserveSince = 6 // workers can register and take locks at the quota
)

// Version 7, of release 0.6.
const (
	DeliverySince      = 7 // a reply holds one entry of any size; a read with COUNT may take fewer
	DraftsSince        = 7 // a request copies a long string once, however often it changes it
	HigherStepsSince   = 7 // the former default of max_script_steps rises to that of a new cluster
	HashMarginSince    = 7 // a value in a hash may exceed max_value_bytes by a sixteenth
	ForwardedTimeSince = 7 // the reply to a forwarded read has log time and wall clock

	NamesSince     = 7 // the roster has the names of members
	NonVotersSince = 7 // the roster marks non-voters; only voters count in a comparison of states

	ReturnDetailsSince = 7 // an undelivered item returns with its key's deadline, and with its job

	DeadRepliesSince = 7 // requeue reports what it has left, and nack a blocked dead letter
	OldestSince      = 7 // a queue's age is that of its oldest item, wherever that lies

	ManyKeysSince = 7 // a script counts memory for the keys of a long MGET, EXISTS or TOUCH

	GroupLagSince = 7 // a group's lag and count of read entries take trimmed entries into account
	UndoSince     = 7 // imported entries below a group's position become pending; import reports

	ListsSince = 7 // CommandList, the request of Log.ProposeBatch
)

// Version 8, of the next release.
const (
	ConfirmationsSince = 8 // the roster records that a non-voter has taken part
	FoundingSince      = 8 // waiting nodes agree on a list of founders
	KeyExpirySince     = 8 // the reply to a read of a key has its expiry
	HandoversSince     = 8 // all members hold their Redis writes before a planned transfer
	WholePagesSince    = 8 // a read with COUNT takes fewer entries only if its request fails otherwise
	StopCallsSince     = 8 // voters call the leader before they stop; its list shows who is available
)
