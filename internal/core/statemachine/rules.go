package statemachine

// Rules are the parts of applying an entry that depend on its cluster version. The State chooses
// them at the start of the entry, and the code that applies requests compares no versions.
//
// In the current version every flag is true. So a reader can skip oldversions.go, which holds
// RulesOf, and every branch for a false flag.
type Rules struct {
	// Deduplication.
	Slots            bool // successive writes can reuse one stored reply's row; see slots.go
	ScopedRequestIDs bool // a request ID belongs to the token that made the request; see owners.go
	RetriesByID      bool // a request ID works as an idempotency key; see retries.go
	IgnoresGuards    bool // a retry's conditions may differ; see Deduplication.WithoutGuard
	// KeyOverheadBytes is the fixed size that is counted for each reply that is stored under an
	// idempotency key, in addition to the key and the reply's content.
	KeyOverheadBytes uint64

	// Time.
	Expiry      bool // each entry first handles the machine's expired deadlines
	SteadyClock bool // Context.SteadyNow does not go back with the wall clock
	ClockOps    bool // a restored cluster's op jumps to the current time; see RestoredOp

	// Limits.
	Metering           bool // a batch has a budget for the cost of its commands; see meter.go
	LongCommands       bool // Options.BeforeLong is called before a command that may run long
	MachineChecksQuota bool // the machine checks the quota, by the effect of a command

	// Services.
	CommandLists        bool // a request can be an api.CommandList
	ExactEncoding       bool // services encode and hash their state in package exact's newer format
	ComparesOnlyVoters  bool // non-voters do not count when the states of replicas are compared
	RestoreKeepsVerdict bool // a restore does not accept a state whose replay differs
	JSONMethods         bool // the result of a write is in the dialect stablejson.Current
}

// setVersion sets the cluster version, and chooses its rules.
func (s *State) setVersion(version uint64) {
	s.point.Version = version
	s.rules = RulesOf(version)
}
