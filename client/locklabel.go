package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// The value of a lock's key is HOST:PID:RANDOM, followed by a space and the label if there is one.
// Rivals only test whether the key exists, and a holder compares the whole value. So a label
// changes neither the exclusion nor the renewals, and it cannot outlive its lock.

// MaxLabelBytes is the length limit of LockOptions.Label.
const MaxLabelBytes = 80

// maxLockValueBytes is the longest value that a store at its quota treats as short. Longer values
// compete with producers for half of the space that is reserved for locks.
const maxLockValueBytes = 128

// labelledValue matches the value of a lock with a label, and captures the label.
var labelledValue = regexp.MustCompile(`^.*?:[0-9]+:[A-Z2-7]{26,} (.+)$`)

// isLabel reports whether a string is empty or a valid label. Scripts put the lock's value into a
// JSON string, so a label must need no escaping there.
func isLabel(label string) bool {
	needsEscape := func(r rune) bool { return !strconv.IsPrint(r) || r == '"' || r == '\\' }
	return len(label) <= MaxLabelBytes && utf8.ValidString(label) &&
		!strings.ContainsFunc(label, needsEscape)
}

// newLockValue returns a value that no other holder has. It shortens the host's name if a label
// leaves too little space.
func newLockValue(host, label string) string {
	rest := fmt.Sprintf(":%d:%s", os.Getpid(), rand.Text())
	if label == "" {
		return host + rest
	}
	rest += " " + label
	space := max(0, maxLockValueBytes-len(rest))
	return strings.ToValidUTF8(host[:min(len(host), space)], "") + rest
}

// Holder describes the holder of a lock. The zero value means that the lock is free. Two holders
// that used Client.Lock are never equal, even if they have the same label.
type Holder struct {
	Held  bool
	Label string // the holder's LockOptions.Label; "" if it has none, or uses another library
	Value string // the holder's Lock.Value, for the condition of a transaction
}

func holderOf(value []byte) Holder {
	h := Holder{Held: true, Value: string(value)}
	if len(value) > maxLockValueBytes {
		return h
	}
	if match := labelledValue.FindStringSubmatch(h.Value); match != nil && isLabel(match[1]) {
		h.Label = match[1]
	}
	return h
}

// Holder returns the holder of the lock name, or the zero Holder if the lock is free. The read is
// linearizable, and fails as Get does. A holder that has crashed is returned until its TTL ends.
func (c *Client) Holder(ctx context.Context, name string) (Holder, error) {
	v, err := c.Get(ctx, name, ReadOptions{})
	if errors.Is(err, ErrNoSuchKey) {
		return Holder{}, nil
	}
	if err != nil {
		return Holder{}, err
	}
	return holderOf(v.Value), nil
}

// WatchHolderOptions are the options of WatchHolder.
type WatchHolderOptions struct {
	OnError    func(error)   // see WatchOptions.OnError
	MaxSilence time.Duration // see WatchOptions.MaxSilence
}

// WatchHolder yields the present holder of the lock name, and then each new holder. It yields the
// zero Holder if the lock is free or becomes free, and nothing for a renewal.
//
// It outlasts outages, and ends with the same errors as a watch with WatchOptions.Persistent. If no
// node has the changes of an outage any more, it continues with the present holder, and leaves out
// the holders in between.
func (c *Client) WatchHolder(
	ctx context.Context, name string, o WatchHolderOptions,
) iter.Seq2[Holder, error] {
	return func(yield func(Holder, error) bool) {
		if name == "" { // as WatchOptions.Key, it would select all keys
			yield(Holder{}, invalidOptions("The lock's name is empty."))
			return
		}
		var present Holder
		var yielded *Holder
		options := WatchOptions{Key: name, Persistent: true, OnError: o.OnError, MaxSilence: o.MaxSilence}
		for e, err := range c.Watch(ctx, options) {
			if err != nil {
				yield(Holder{}, err)
				return
			}
			switch e.Type {
			case EventPut:
				present = holderOf(e.Value)
			case EventDelete, EventExpire:
				present = Holder{}
			}
			if yielded != nil && *yielded == present {
				continue
			}
			yielded = new(present)
			if !yield(present, nil) {
				return
			}
		}
	}
}
