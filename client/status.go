package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

// Status is the state of a node, and of the cluster as this node sees it.
type Status struct {
	Version       string `json:"version"`
	Engine        string `json:"engine"`
	ClusterID     string `json:"cluster_id"`
	NodeID        uint64 `json:"node_id"`
	Incarnation   string `json:"incarnation"`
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
	// ClusterVersion is the version of the formats that all nodes use; 0 if the node is too old to say
	// it.
	ClusterVersion uint64            `json:"cluster_version"`
	StateHash      string            `json:"state_hash"` // at Applied
	WALBytes       uint64            `json:"wal_bytes"`
	Sessions       uint64            `json:"sessions"`
	Requests       uint64            `json:"requests"`
	Members        []Member          `json:"members"`
	Joint          bool              `json:"joint"`
	Settings       map[string]uint64 `json:"settings"`
	Health         string            `json:"health"`
	Reason         string            `json:"reason"`
	Warning        string            `json:"warning"` // a problem that is coming; "": none
	Flags          map[string]string `json:"flags"`
	UptimeMs       uint64            `json:"uptime_ms"`
	// AppVersion is the version to which the application's state was upgraded, and AppProgram the
	// highest that this node's program knows. 0: the application has none.
	AppVersion int `json:"app_version"`
	AppProgram int `json:"app_program"`
	// AppLacks says what programs of members lack that others have, while a new release is rolled out.
	AppLacks string `json:"app_lacks"`
	// AppHeld says that the setting hold-upgrades keeps a new release from beginning.
	AppHeld bool `json:"app_held"`

	Raw json.RawMessage `json:"-"` // the whole reply, with fields that this client does not know
}

// Member is a member of the cluster as a node sees it. Only a leader gives Match and Lag.
type Member struct {
	ID        uint64  `json:"id"`
	Peer      string  `json:"peer"`
	HTTP      string  `json:"http"`
	RESP      string  `json:"resp"`
	Voter     bool    `json:"voter"`
	Match     *uint64 `json:"match"`
	Lag       *uint64 `json:"lag"`
	ContactMs *uint64 `json:"contact_ms"` // time since it was heard; nil: never, or not connected
}

// StatusOptions are the options of Client.Status.
type StatusOptions struct {
	Endpoint string // ask this node and no other; "": any
	Applied  uint64 // wait until the node has applied this index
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
				Code: codeBadRequest, Title: "The request makes no sense", Outcome: OutcomeNotApplied,
				RetrySafe: true, Detail: err.Error(), Next: "Mend the options of the call.",
			}
		}
		k.endpoint = normal
	}
	r, err := c.do(ctx, k)
	if err != nil {
		return out, err
	}
	if json.Unmarshal(r.body, &out) != nil {
		e := strange(r.Endpoint, r.status, r.Endpoint+" answers something that cannot be read.")
		return out, (&attempts{}).verdict(k, e)
	}
	out.Raw = r.body
	return out, nil
}
