package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

// Decision is a write-once value: the first value that was proposed under a name. It never changes.
type Decision struct {
	Meta
	Value []byte
	Won   bool   // this call's proposal was the first
	At    uint64 // the log index at which it was decided
}

// UnmarshalJSON decodes a node's reply, including a base64-encoded value.
func (d *Decision) UnmarshalJSON(data []byte) error {
	var in struct {
		Value, Encoding string
		Won             bool
		Index           uint64
	}
	err := json.Unmarshal(data, &in)
	if err == nil {
		d.Won, d.At = in.Won, in.Index
		d.Value, err = decoded(in.Value, in.Encoding)
	}
	return err
}

// Decide proposes a value for a name, and returns the decision: the first value that any client
// proposed.
func (c *Client) Decide(ctx context.Context, name string, value []byte, o WriteOptions) (
	Decision, error,
) {
	k := call{method: http.MethodPost, path: decisionPath(name), body: value, contentType: bytesType}
	var out Decision
	meta, err := c.write(ctx, k, o, &out)
	out.Meta = meta
	return out, err
}

// GetDecision returns the decision for a name, or ErrUndecided if no value was proposed yet.
func (c *Client) GetDecision(ctx context.Context, name string, o ReadOptions) (Decision, error) {
	var out Decision
	meta, err := c.read(ctx, decisionPath(name), url.Values{}, o, &out)
	out.Meta = meta
	return out, err
}

// NamedDecision is one line of a DecisionList.
type NamedDecision struct {
	Name  string
	Value []byte
	At    uint64 // the log index at which it was decided
}

// DecisionList is one page of decisions, sorted by name.
type DecisionList struct {
	Meta
	Decisions []NamedDecision
	Next      string // ListOptions.After for the next page; "" on the last page
}

// ListDecisions returns one page of decisions. A page ends early if its values reach 16 MiB.
func (c *Client) ListDecisions(ctx context.Context, o ListOptions) (DecisionList, error) {
	var in listReply
	meta, err := c.read(ctx, "/v1/decide", o.query(), o.ReadOptions, &in)
	list := DecisionList{Meta: meta, Next: in.next}
	for _, r := range in.rows {
		list.Decisions = append(list.Decisions, NamedDecision{r.Name, []byte(r.Value), r.Index})
	}
	return list, err
}

func decisionPath(name string) string { return "/v1/decide/" + segment(name) }
