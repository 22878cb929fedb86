package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

// The values of Status.Role.
const (
	RoleLeader       = "leader"
	RoleFollower     = "follower"      // also a node that has no cluster yet, or has stopped
	RolePreCandidate = "pre_candidate" // it asks whether it could win an election
	RoleCandidate    = "candidate"
	RoleLearner      = "learner" // a member that does not vote, such as a read replica
)

// The values of Status.Health. Status.Reason has the details. A later release may add values.
const (
	HealthOK            = "ok"
	HealthBootstrapping = "bootstrapping" // the node is loading its data, or has no cluster yet
	HealthNoLeader      = "no_leader"     // the node knows no leader, or was closed
	HealthDegraded      = "degraded"      // there is a leader, but a voter is unavailable or behind
	HealthDiskFull      = "disk_full"
	HealthMemoryFull    = "memory_full" // the heap is full, or the data has reached its quota
	HealthDiskStalled   = "disk_stalled"
	HealthQuarantined   = "quarantined"   // the node is damaged, was removed, or has failed
	HealthNeedsUpgrade  = "needs_upgrade" // the node's release or the cluster's version is too old
)

// Status is the state of a node, and of the cluster as this node sees it.
type Status struct {
	Version     string `json:"version"`
	Engine      string `json:"engine"`
	ClusterID   string `json:"cluster_id"`
	NodeID      uint64 `json:"node_id"`
	Incarnation string `json:"incarnation"`
	// Role is RoleLeader, RoleFollower, RolePreCandidate, RoleCandidate or RoleLearner.
	Role          string `json:"role"`
	Term          uint64 `json:"term"`
	LeaderID      uint64 `json:"leader_id"` // 0: not known
	Commit        uint64 `json:"commit"`
	Applied       uint64 `json:"applied"`
	Op            uint64 `json:"op"`
	Durable       uint64 `json:"durable"`
	FirstIndex    uint64 `json:"first_index"`
	LastIndex     uint64 `json:"last_index"`
	SnapshotIndex uint64 `json:"snapshot_index"`
	LogTimeMs     uint64 `json:"log_time_ms"`
	// ClusterVersion is the format version that all nodes use.
	ClusterVersion uint64            `json:"cluster_version"`
	StateHash      string            `json:"state_hash"` // at Applied
	WALBytes       uint64            `json:"wal_bytes"`
	Sessions       uint64            `json:"sessions"`
	Requests       uint64            `json:"requests"`
	DataBytes      uint64            `json:"data_bytes"` // what the setting max_data_bytes limits
	Members        []Member          `json:"members"`
	Joint          bool              `json:"joint"`
	Settings       map[string]uint64 `json:"settings"`
	// Health is HealthOK, HealthBootstrapping, HealthNoLeader, HealthDegraded, HealthDiskFull,
	// HealthMemoryFull, HealthDiskStalled, HealthQuarantined or HealthNeedsUpgrade.
	Health   string            `json:"health"`
	Reason   string            `json:"reason"`
	Warning  string            `json:"warning"` // an impending problem; "": none
	Flags    map[string]string `json:"flags"`
	UptimeMs uint64            `json:"uptime_ms"`
	// AppVersion is the version to which the application's state was upgraded, and AppProgram is the
	// highest version that this node's binary supports. Both are 0 if the application has no versions.
	AppVersion int `json:"app_version"`
	AppProgram int `json:"app_program"`
	// AppLacks describes, during a rolling upgrade, what some members' releases do not support yet.
	AppLacks string `json:"app_lacks"`
	// AppHeld reports that the setting hold-upgrades keeps a new release from being activated.
	AppHeld bool `json:"app_held"`

	// Name is the node's name, or "" if it has none. A named node that has not joined a cluster yet
	// may have the NodeID 0.
	Name string `json:"name,omitempty"`

	Raw json.RawMessage `json:"-"` // the whole reply, including fields unknown to this client
}

// Member is a cluster member as one node sees it. Only a leader reports Match, the highest log
// index replicated to the member, and Lag, the number of entries that the member is behind.
type Member struct {
	ID        uint64  `json:"id"`
	Peer      string  `json:"peer"`
	HTTP      string  `json:"http"`
	RESP      string  `json:"resp"`
	Voter     bool    `json:"voter"`
	Match     *uint64 `json:"match"`
	Lag       *uint64 `json:"lag"`
	ContactMs *uint64 `json:"contact_ms"` // ms since last contact; nil: never, or not connected

	// Responding reports that the member is connected and, if the node expects regular messages from
	// it, sends them.
	Responding bool `json:"responding,omitempty"`
	// Availability is "available" if a voter would help a write now. Otherwise it is the cause:
	// "silent", "behind", "full" or "stopping". It is "" for other members, and in the status of a
	// node that does not lead.
	Availability string `json:"availability,omitempty"`

	// Name is the member's name, or "" if it has none.
	Name string `json:"name,omitempty"`
	// NonVoter reports that the member is a read replica, which never votes or leads until
	// PromoteMember is called. A member with neither Voter nor NonVoter is a learner, which the leader
	// promotes once it has caught up.
	NonVoter bool `json:"non_voter,omitempty"`
	// Incarnation names the member's data directory. It is set only in the result of Members without
	// ReadOptions.Stale.
	Incarnation string `json:"incarnation,omitempty"`
	// Replacement is set with Incarnation if that directory has replaced another one.
	Replacement bool `json:"replacement,omitempty"`
}

// StatusOptions are the options of Client.Status.
type StatusOptions struct {
	Endpoint string // query only this node; "": any node
	Applied  uint64 // wait until the node has applied this log index
}

// Status returns the state of one node.
func (c *Client) Status(ctx context.Context, o StatusOptions) (Status, error) {
	k := call{method: http.MethodGet, path: "/v1/status", query: url.Values{}, waits: o.Applied > 0,
		alone: o.Applied == 0}
	setNumber(k.query, "applied", o.Applied)
	var out Status
	if o.Endpoint != "" {
		normal, err := normalEndpoint(o.Endpoint)
		if err != nil {
			return out, &Error{
				Code: codeBadRequest, Title: "Invalid request", Outcome: OutcomeNotApplied,
				RetrySafe: true, Detail: err.Error(), Next: "Fix the options of the call.",
			}
		}
		k.endpoint = normal
	}
	r, err := c.do(ctx, k)
	if err != nil {
		return out, err
	}
	if json.Unmarshal(r.body, &out) != nil {
		e := unexpectedResponse(r.Endpoint, r.status,
			r.Endpoint+" sent a response that cannot be decoded.")
		return out, (&history{}).verdict(k, e)
	}
	out.Raw = r.body
	return out, nil
}
