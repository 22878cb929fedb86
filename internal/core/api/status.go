package api

import "github.com/drystone-store/drystone/internal/base/warning"

// Health is a node's own verdict.
type Health string

// All verdicts a node can reach.
const (
	HealthOK            Health = "ok"
	HealthBootstrapping Health = "bootstrapping"
	HealthNoLeader      Health = "no_leader"
	HealthDegraded      Health = "degraded"
	HealthDiskFull      Health = "disk_full"
	HealthMemoryFull    Health = "memory_full"
	HealthDiskStalled   Health = "disk_stalled"
	HealthQuarantined   Health = "quarantined"
	HealthNeedsUpgrade  Health = "needs_upgrade"
)

// Healths lists every Health.
var Healths = []Health{
	HealthOK, HealthBootstrapping, HealthNoLeader, HealthDegraded, HealthDiskFull, HealthMemoryFull,
	HealthDiskStalled, HealthQuarantined, HealthNeedsUpgrade,
}

// Status is what a node says of itself and of the cluster as it sees it.
type Status struct {
	Version        string            `json:"version"`
	Engine         string            `json:"engine"`
	ClusterID      string            `json:"cluster_id"` // 32 hex digits; "" while bootstrapping
	NodeID         uint64            `json:"node_id"`
	Incarnation    string            `json:"incarnation"`
	Role           string            `json:"role"` // follower pre_candidate candidate leader learner
	Term           uint64            `json:"term"`
	LeaderID       uint64            `json:"leader_id"` // 0: not known
	Commit         uint64            `json:"commit"`
	Applied        uint64            `json:"applied"`
	Op             uint64            `json:"op"`
	Durable        uint64            `json:"durable"`
	FirstIndex     uint64            `json:"first_index"`
	LastIndex      uint64            `json:"last_index"`
	SnapshotIndex  uint64            `json:"snapshot_index"`
	LogTimeMs      uint64            `json:"log_time_ms"`
	ClusterVersion uint64            `json:"cluster_version"` // see the constant; 0 while bootstrapping
	StateHash      string            `json:"state_hash"`      // 16 hex digits, at Applied
	WALBytes       uint64            `json:"wal_bytes"`
	Sessions       uint64            `json:"sessions"`
	Requests       uint64            `json:"requests"`       // stored replies
	RequestsBytes  uint64            `json:"requests_bytes"` // what they count against max_requests_bytes
	DataBytes      uint64            `json:"data_bytes"`     // what counts against max_data_bytes
	Members        []MemberStatus    `json:"members"`
	Joint          bool              `json:"joint"`
	Settings       Settings          `json:"settings"`
	Health         Health            `json:"health"`
	Reason         string            `json:"reason"`  // a sentence
	Warning        string            `json:"warning"` // of what will be wrong if nobody acts; "": nothing
	Flags          map[string]string `json:"flags"`
	UptimeMs       uint64            `json:"uptime_ms"`
	Queues         QueueStats        `json:"-"`
	Application

	// Name is the node's name among the members or, until it is one, the name that it asks for.
	Name string `json:"name,omitempty"`

	// WarningAdvisory is set if nothing in Warning is a reason to stop a rolling restart, so that
	// `status --check` still succeeds.
	WarningAdvisory bool `json:"warning_advisory,omitempty"`
	// Warnings are the parts of Warning, each with its kind.
	Warnings []warning.Warning `json:"warnings,omitempty"`

	// TokensDigest identifies the tokens in force. It is set only for an admin, by a node with tokens.
	TokensDigest string `json:"tokens_digest,omitempty"`
	// MemoryBytes is the memory that the node may use, or 0 if that is not known.
	MemoryBytes uint64 `json:"memory_bytes,omitempty"`
	// HeapBytes is the live heap, or 0 if that is not known.
	HeapBytes uint64 `json:"heap_bytes,omitempty"`
	// MaxHeapBytes is the live heap at which writes are refused, or 0 if that is not known.
	MaxHeapBytes uint64 `json:"max_heap_bytes,omitempty"`
	// DiskFreeBytes is the free space for the data directory, or nil if that is not known.
	DiskFreeBytes *uint64 `json:"disk_free_bytes,omitempty"`
	// BackupAgeMs is the time since this node last completed a backup, continuous or downloaded. It is
	// nil if it has completed none since its start.
	BackupAgeMs *uint64 `json:"backup_age_ms,omitempty"`

	// SilentMs is when a voter that ought to be heard several times in an election timeout counts as
	// not answering; 0: nothing is said of it.
	SilentMs uint64 `json:"-"`
	// StaleMs is how old this node's state may be, as a stale read says it.
	StaleMs uint64 `json:"-"`
	// LeaderServes is true if the leader has replayed its log, and has recently reached a majority.
	LeaderServes bool `json:"-"`
	// LagMs is how far this node lags in applying the log, if that makes it unhealthy, or else 0.
	LagMs uint64 `json:"-"`
	// IsBelowFloor is true until this node has applied MinClusterVersion, and so serves no write.
	IsBelowFloor bool `json:"-"`
	// HeldBy lists the members that ran with --hold-upgrades when this node last met them.
	HeldBy []uint64 `json:"-"`
	// RaisesVersion is true if this release knows a later cluster version, and no member is known to
	// hold that version back.
	RaisesVersion bool `json:"-"`
}

// Application is how far an application has been upgraded. 0: it has no versions, or the node does
// not know yet.
type Application struct {
	State   int `json:"app_version,omitempty"` // of the state, which all nodes have
	Program int `json:"app_program,omitempty"` // the highest that the node's program knows

	Lacks string `json:"app_lacks,omitempty"` // what programs of members lack that others have, in words
	Held  bool   `json:"app_held,omitempty"`  // the setting hold-upgrades

	Advice string `json:"-"` // for the developers; it becomes an advisory warning

	ReplayWarning    string `json:"-"` // set if the node's replay differs from a recorded comparison
	IsCheckingReplay bool   `json:"-"` // the node has yet to find out whether it does
}

// Warn adds a warning to Warnings, and its message to Warning.
func (s *Status) Warn(kind warning.Kind, message string) {
	s.Warnings = append(s.Warnings, warning.Warning{Kind: kind, Message: message})
	if s.Warning == "" {
		s.Warning, s.WarningAdvisory = message, !kind.Urgent()
		return
	}
	s.Warning += "; " + message
	s.WarningAdvisory = s.WarningAdvisory && !kind.Urgent()
}

// Loads says that the node belongs to a cluster, and takes no part before it has loaded its data.
func (s *Status) Loads() bool { return s.Health == HealthBootstrapping && s.ClusterID != "" }

// IsOutside reports whether the node takes no part in a cluster, or not yet. It then cannot tell
// whether the members that it lists are up.
func (s *Status) IsOutside() bool {
	return s.Health == HealthBootstrapping || s.Health == HealthQuarantined ||
		s.Health == HealthNeedsUpgrade
}

// MemberStatus is one member as the answering node sees it. Match and Lag are the leader's
// knowledge and absent elsewhere.
type MemberStatus struct {
	ID        uint64  `json:"id"`
	Peer      string  `json:"peer"`
	HTTP      string  `json:"http"`
	RESP      string  `json:"resp"`
	Voter     bool    `json:"voter"`
	Match     *uint64 `json:"match"`
	Lag       *uint64 `json:"lag"`
	ContactMs *uint64 `json:"contact_ms"` // since it was heard; nil: never, or not connected
	// Responding is false if the member is not connected, or is silent although it should send to the
	// answering node regularly. Followers send nothing to each other.
	Responding bool `json:"responding,omitempty"`
	// Availability is the leader's verdict on a voter, and "" elsewhere.
	Availability Availability `json:"availability,omitempty"`

	Name string `json:"name,omitempty"`
	// NonVoter is set for a member that is no voter, and becomes one only at an operator's request.
	NonVoter bool `json:"non_voter,omitempty"`

	// Incarnation names the member's data directory. Only the linearizable list of members has it,
	// and no peer message does.
	Incarnation string `json:"incarnation,omitempty"`
	// Replacement is set with Incarnation if that directory has replaced another one.
	Replacement bool `json:"replacement,omitempty"`

	Sentinel  string `json:"-"` // see wire.Hello
	StartedMs uint64 `json:"-"`
}

// Availability says whether a voter would help a write now, or why not: see health.Tracker.
type Availability string

// All verdicts on a voter.
const (
	VoterAvailable Availability = "available"
	VoterSilent    Availability = "silent"   // it does not answer the leader
	VoterBehind    Availability = "behind"   // it lacks committed entries, or is replaying its log
	VoterFull      Availability = "full"     // it refuses writes for lack of space
	VoterStopping  Availability = "stopping" // it has decided to stop
)

// NeverHeardMs is the age of the state of a node that has not caught up with a leader since it
// started: nobody knows how old it is. It is the largest integer that JSON's numbers hold exactly.
const NeverHeardMs = 1<<53 - 1

// Consistency says how fresh a read is.
type Consistency uint8

// What a reader may ask for.
const (
	// Linearizable sees every write acknowledged before the read began.
	Linearizable Consistency = iota
	// Stale answers from this node at once.
	Stale
)

// QueryKind says who answers a read.
type QueryKind uint8

const (
	// MachineQuery is for the machine.
	MachineQuery QueryKind = iota
	// RequestQuery asks what became of a request. The query is an encoded RequestID, the reply an
	// encoded Fate, or empty if the query can't be decoded.
	RequestQuery
	// WaitQuery asks whether a command must wait now. The query is the command, the reply
	// one byte: 1, or 0 if it need not.
	WaitQuery
	// PendingQuery is a RequestQuery about a request that waits at the node that was asked. The reply
	// is FatePending instead of FateAbsent.
	PendingQuery
	// SettingsQuery asks for the settings. There is no query, and the reply is an encoded
	// SettingsChange.
	SettingsQuery
	// TryQuery is a MachineQuery that is refused with CodeMustWait if the machine is not
	// ready for it. A node never sends it to a peer.
	TryQuery
	// DuplicateQuery asks what the deduplication table would answer to a request, without the log.
	// statemachine.EncodeDuplicateQuery makes the query. The reply is an encoded Fate: FateAbsent if
	// the request would be executed.
	DuplicateQuery
	// ViewQuery asks for ReadResult.View, a frozen copy of the machine. It has no query and no reply.
	// It must be a stale read, which a node never sends to a peer.
	ViewQuery
	// ExpiryQuery is a RequestQuery that replies FateForgotten instead of FateAbsent or FateFenced if
	// the reply to a generated key may have expired. Replicas can differ in that, so no decision to
	// propose a write may use it. Below ExpiryQueriesSince, it must be a stale read.
	ExpiryQuery
)

// Ready decodes the reply to a WaitQuery: it reports whether the command can run now.
func Ready(reply []byte) bool { return len(reply) > 0 && reply[0] == 0 }

// ReadOptions are what a reader asks for.
type ReadOptions struct {
	Kind        QueryKind
	Consistency Consistency
	MaxStaleMs  uint64 // with Stale: refuse when the node's state may be older; 0: any
	MinIndex    uint64 // wait until the node has applied this
	MaxReply    uint64 // in bytes; a longer reply is refused with CodeLargeReply. 0: there is no limit
	// Timed makes a linearizable read wait until whatever is due by the leader's clock has expired.
	// Otherwise time stands still at the last entry.
	Timed bool
}

// ReadResult is a read's answer, or why there is none (Code).
type ReadResult struct {
	Code    Code
	Reply   []byte
	Index   uint64 // applied when it was read
	Op      uint64 // of the last request applied then
	Term    uint64
	StaleMs uint64 // with Stale: since the node was up to date with a leader, or led a majority
	LogTime uint64 // with Timed: the leader's log time when it confirmed the read; 0: not known
	View    any    // see statemachine.Outcome.View

	Calendar uint64 // with Timed: see ReadAnswer
}

// HasWarning reports whether the status has a warning of a kind.
func (s *Status) HasWarning(kind warning.Kind) bool {
	for _, w := range s.Warnings {
		if w.Kind == kind {
			return true
		}
	}
	return false
}
