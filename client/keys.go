package client

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"time"
)

// Condition is a precondition on a key, for compare-and-swap. If it does not hold, the write
// changes nothing and fails with ErrRevisionMismatch. The zero value always holds.
type Condition struct {
	Revision string // the key must have this revision, from a Value, Written or Key; "": any
	Missing  bool   // the key must not exist; cannot be combined with the other fields
	Exists   bool   // the key must exist
}

// headers are the condition as HTTP has it. A node refuses both together.
func (c *Condition) headers() map[string]string {
	headers := map[string]string{}
	if c.Missing {
		headers["If-None-Match"] = "*"
	}
	if c.Revision != "" {
		headers["If-Match"] = strconv.Quote(c.Revision)
	} else if c.Exists {
		headers["If-Match"] = "*"
	}
	return headers
}

// unknownRevision stands for a revision that a proxy has withheld. An empty revision would make a
// Condition hold. In a transaction, the node refuses this one, and quotes it.
const unknownRevision = "etag-removed-by-a-proxy"

// revisionTag matches a key's ETag, also after a proxy has compressed the response: nginx turns
// "r12" into W/"r12", and Apache into "r12-gzip".
var revisionTag = regexp.MustCompile(`^(?:W/)?"?(r[0-9]+)(?:$|["-])`)

// parseRevision returns the revision in an ETag, or unknownRevision.
func parseRevision(tag string) string {
	if match := revisionTag.FindStringSubmatch(tag); match != nil {
		return match[1]
	}
	return unknownRevision
}

// check refuses a condition whose revision is not known.
func (c *Condition) check() error {
	if c.Revision != unknownRevision {
		return nil
	}
	e := invalidOptions("The key's revision is not known, because a proxy has removed or replaced " +
		"the header ETag of the read.")
	e.Next = "Configure the proxy to pass ETag on, and read the key again."
	return e
}

// PutOptions are the options of Put.
type PutOptions struct {
	WriteOptions
	If  Condition
	TTL time.Duration // the key expires after this time unless it is put again; 0: never
}

// Written is the result of Put.
type Written struct {
	Meta
	Revision string // the key's new revision; every write changes it
}

// Put sets a key to a value, which may be any bytes. It returns ErrRevisionMismatch if o.If does
// not hold.
func (c *Client) Put(ctx context.Context, key string, value []byte, o PutOptions) (Written, error) {
	if err := o.If.check(); err != nil {
		return Written{}, err
	}
	k := call{
		method: http.MethodPut, path: keyPath(key), query: url.Values{}, headers: o.If.headers(),
		body: value, contentType: bytesType,
	}
	if o.TTL != 0 { // a node refuses one that is negative
		k.query.Set("ttl", o.TTL.String())
	}
	var out Written
	meta, err := c.write(ctx, k, o.WriteOptions, &out)
	out.Meta = meta
	return out, err
}

// Value is the result of Get.
type Value struct {
	Meta
	Value []byte
	// Revision is never empty. If a proxy has removed the response's ETag, it is a placeholder with
	// which every conditional write fails.
	Revision string
	// ExpiresIn is the time that the key had left, in whole milliseconds. It is 0 if the key has no
	// TTL. A stale read may report up to 10 s too much, besides its own age. It is negative if a
	// proxy has removed the headers that report the TTL, and a Put with such a TTL fails.
	ExpiresIn time.Duration
}

// Get returns the value, the revision and the remaining TTL of a key, or ErrNoSuchKey.
func (c *Client) Get(ctx context.Context, key string, o ReadOptions) (Value, error) {
	k := call{method: http.MethodGet, path: keyPath(key), query: url.Values{}}
	r, err := c.do(ctx, o.read(k))
	if err != nil {
		return Value{}, err
	}
	revision := parseRevision(r.tag)
	const maxMs = uint64(math.MaxInt64 / time.Millisecond)
	expiresIn := time.Duration(min(r.expiresInMs, maxMs)) * time.Millisecond
	if expiresIn == 0 && r.Term == 0 && !r.hasOp { // a node sends both with every key
		expiresIn = -time.Millisecond
	}
	return Value{Meta: r.Meta, Value: r.body, Revision: revision, ExpiresIn: expiresIn}, nil
}

// DeleteOptions are the options of Delete.
type DeleteOptions struct {
	WriteOptions
	If Condition
}

// Delete deletes a key. It returns ErrNoSuchKey if the key does not exist, and ErrRevisionMismatch
// if o.If does not hold.
func (c *Client) Delete(ctx context.Context, key string, o DeleteOptions) (Meta, error) {
	if err := o.If.check(); err != nil {
		return Meta{}, err
	}
	k := call{method: http.MethodDelete, path: keyPath(key), headers: o.If.headers()}
	return c.write(ctx, k, o.WriteOptions, nil)
}

// Sum is the result of Incr.
type Sum struct {
	Meta
	Value int64
}

// Incr atomically adds by to a key whose value is a decimal integer, and returns the sum. A missing
// key counts as 0. The key keeps its expiry time.
func (c *Client) Incr(ctx context.Context, key string, by int64, o WriteOptions) (Sum, error) {
	k := call{method: http.MethodPost, path: keyPath(key) + "/incr", contentType: "application/json"}
	k.body = marshal(struct {
		By int64 `json:"by"`
	}{by})
	var out Sum
	meta, err := c.write(ctx, k, o, &out)
	out.Meta = meta
	return out, err
}

// Key is an entry of a KeyList.
type Key struct {
	Key      string `json:"key"`
	Revision string `json:"revision"`
}

// UnmarshalJSON decodes a node's reply, including a base64-encoded name.
func (k *Key) UnmarshalJSON(data []byte) error {
	var in struct{ Key, Revision, Encoding string }
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	name, err := decoded(in.Key, in.Encoding)
	if err == nil {
		k.Key, k.Revision = string(name), in.Revision
	}
	return err
}

// KeyList is one page of keys, sorted by name.
type KeyList struct {
	Meta
	Keys []Key
	Next string // ListOptions.After for the next page; "" on the last page
}

// ListKeys returns one page of keys, sorted by name, without their values.
func (c *Client) ListKeys(ctx context.Context, o ListOptions) (KeyList, error) {
	var in listReply
	meta, err := c.read(ctx, "/v1/kv", o.query(), o.ReadOptions, &in)
	return KeyList{Meta: meta, Keys: in.Keys, Next: in.next}, err
}

func keyPath(name string) string { return "/v1/kv/" + segment(name) }
