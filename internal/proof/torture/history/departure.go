package history

import "slices"

// Departure records a client that disconnects during its pops, on a list, set or sorted set that is
// used for nothing else. One command adds the items. The client sends its pops and disconnects.
// After the last fault, the run reads the items that remain. An item of a sorted set is written as
// MEMBER=SCORE.
type Departure struct {
	Type  string   `json:"type"` // "departure"
	Name  string   `json:"name"`
	Items []string `json:"items"`
	Added bool     `json:"added,omitempty"` // the command that adds Items was acknowledged

	Commands []string `json:"commands"` // the pipeline, sent in one write to the socket
	Node     int      `json:"node"`
	CallNs   int64    `json:"call_ns"`
	ReturnNs int64    `json:"return_ns"`

	Delivered []string `json:"delivered,omitempty"`
	// Unanswered is the total number of items requested by the pops that got no reply, or that got the
	// error UNKNOWN.
	Unanswered int `json:"unanswered,omitempty"`
	// Unread is true if the client did not read until the connection ended, so the node may have sent
	// further replies.
	Unread bool `json:"unread,omitempty"`
	// KilledNs is the time at which the node's process that received the pops was killed, or timed out
	// while stopping. It is 0 if neither happened.
	KilledNs int64 `json:"killed_ns,omitempty"`

	Stored []string `json:"stored,omitempty"`
}

// Missing returns the items that were certainly added, and are neither delivered nor stored.
func (d *Departure) Missing() []string {
	found := slices.Concat(d.Delivered, d.Stored)
	if !d.Added && len(found) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(d.Items), func(item string) bool {
		return slices.Contains(found, item)
	})
}

// wrong returns an error message if the departure's fields are invalid, or else "".
func (d *Departure) wrong() string {
	const maxItems = 100
	switch {
	case d.Name == "" || len(d.Items) == 0 || len(d.Items) > maxItems:
		return "a departure needs a name, and 1 to 100 items"
	case d.CallNs < 0 || d.ReturnNs < d.CallNs || d.KilledNs < 0 || d.Unanswered < 0:
		return "a departure has an invalid time or count"
	}
	return ""
}
