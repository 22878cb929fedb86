package upgrade

import (
	"crypto/sha256"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// This file reads objects and streams into the form in which calls.py, beside the archives, has
// recorded them. Names and strings are as in expectedRedis.

// recordedObjects has objects by their database and name, such as "0 log/v6/bits".
type recordedObjects map[string]recordedObject

type recordedObject struct {
	Type     string
	Size     int
	TTLHours int    `json:"ttl_hours"` // 0 without a TTL
	Content  string // as JSON, or the SHA-256 of that if it is long

	MaxAgeHours int `json:"-"` // the most by which the TTL has shrunk while no node ran
}

// unrecordedName matches the objects that change with time, and so have fields of their own.
var unrecordedName = regexp.MustCompile(`/v5/due|/v5/backoff|/v(6|7|10|11)/jobs|/v6/expires`)

// inDatabase returns a function that sends a command to one database of a node.
func inDatabase(t *testing.T, n *proc.Node, database string) func(...string) respclient.Reply {
	return func(command ...string) respclient.Reply {
		t.Helper()
		return retryRedis(t, []string{n.RESP}, []string{"SELECT", database}, command)
	}
}

// check compares the objects with all objects of a node whose names contain part.
func (want recordedObjects) check(t *testing.T, n *proc.Node, part string, opts ...cmp.Option) {
	t.Helper()
	got := recordedObjects{}
	for database := range 16 {
		call := inDatabase(t, n, strconv.Itoa(database))
		for _, name := range call("KEYS", "*"+part+"*").Elements {
			if !unrecordedName.MatchString(name.Text) {
				place := fmt.Sprint(database, " ", replyAsJSON(name))
				got[place] = readObject(call, name.Text).withoutAging(want[place])
			}
		}
	}
	if diff := cmp.Diff(want, got, opts...); diff != "" {
		t.Errorf("node %d has other objects (-recorded +now):\n%s", n.ID, diff)
	}
}

// withoutAging returns the object with the recorded TTL, if only its age has shortened its own.
func (o recordedObject) withoutAging(recorded recordedObject) recordedObject {
	o.MaxAgeHours = recorded.MaxAgeHours
	shrink := recorded.TTLHours - o.TTLHours
	if o.TTLHours > 0 && shrink > 0 && shrink <= o.MaxAgeHours {
		o.TTLHours = recorded.TTLHours
	}
	return o
}

func readObject(call func(...string) respclient.Reply, name string) recordedObject {
	object := recordedObject{Type: call("TYPE", name).Text, TTLHours: hours(call("PTTL", name))}
	var content respclient.Reply
	switch object.Type {
	case "string":
		content = call("GET", name)
	case "list":
		content = call("LRANGE", name, "0", "-1")
	case "stream":
		content = call("XRANGE", name, "-", "+")
	case "set":
		content = call("SMEMBERS", name)
		slices.SortFunc(content.Elements, compareTexts)
	case "hash":
		content = pairUp(call("HGETALL", name))
		slices.SortFunc(content.Elements, func(a, b respclient.Reply) int {
			return compareTexts(a.Elements[0], b.Elements[0])
		})
	case "zset":
		content = pairUp(call("ZRANGE", name, "0", "-1", "WITHSCORES"))
		for _, pair := range content.Elements {
			pair.Elements[1].Text = formatPythonFloat(pair.Elements[1].Text)
		}
	}
	object.Size = len(content.Text) + len(content.Elements)
	object.Content = formatPythonJSON(content)
	if len(object.Content) >= 600 {
		object.Content = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(object.Content)))
	}
	return object
}

func compareTexts(a, b respclient.Reply) int { return strings.Compare(a.Text, b.Text) }

// hours rounds a reply in milliseconds to hours.
func hours(ms respclient.Reply) int {
	number, _ := strconv.ParseFloat(ms.Text, 64)
	return int(math.Round(number / 3_600_000))
}

// pairUp turns an array into an array of pairs.
func pairUp(flat respclient.Reply) respclient.Reply {
	pairs := respclient.Reply{Kind: '*'}
	for pair := range slices.Chunk(flat.Elements, 2) {
		pairs.Elements = append(pairs.Elements, respclient.Reply{Kind: '*', Elements: pair})
	}
	return pairs
}

// formatPythonFloat formats a score as Python's repr does.
func formatPythonFloat(score string) string {
	f, err := strconv.ParseFloat(score, 64)
	switch size := math.Abs(f); {
	case err != nil || math.IsInf(f, 0):
		return score
	case size >= 1e16 || size != 0 && size < 1e-4:
		return strconv.FormatFloat(f, 'e', -1, 64)
	case f == math.Trunc(f):
		return strconv.FormatFloat(f, 'f', 1, 64)
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// formatPythonJSON formats a string or nested arrays of strings as Python's json.dumps does.
func formatPythonJSON(r respclient.Reply) string {
	if r.Kind == '*' {
		var elements []string
		for _, e := range r.Elements {
			elements = append(elements, formatPythonJSON(e))
		}
		return "[" + strings.Join(elements, ",") + "]"
	}
	text := []byte{'"'}
	for _, b := range []byte(r.Text) {
		switch i := strings.IndexByte("\"\\\b\f\n\r\t", b); {
		case i >= 0:
			text = append(text, '\\', `"\bfnrt`[i])
		case b < ' ' || b > '~':
			text = fmt.Appendf(text, `\u%04x`, b)
		default:
			text = append(text, b)
		}
	}
	return string(append(text, '"'))
}

// readStream returns the counters, groups, consumers and pending entries of a stream.
func readStream(call func(...string) respclient.Reply, name string) map[string][]any {
	stream := map[string][]any{"counters": pickFields(call("XINFO", "STREAM", name),
		"last-generated-id", "max-deleted-entry-id", "entries-added", "groups")}
	for _, info := range call("XINFO", "GROUPS", name).Elements {
		group := info.Elements[1]
		consumers := []any{}
		for _, c := range call("XINFO", "CONSUMERS", name, group.Text).Elements {
			consumers = append(consumers, pickFields(c, "name", "pending", "idle"))
		}
		pending := []any{}
		for _, p := range call("XPENDING", name, group.Text, "-", "+", "1000").Elements {
			id, consumer, idle, deliveries := p.Elements[0], p.Elements[1], p.Elements[2], p.Elements[3]
			pending = append(pending,
				fmt.Sprintf("%s %s %dh %s", id.Text, replyAsJSON(consumer), hours(idle), deliveries.Text))
		}
		label := replyAsJSON(group).(string)
		stream["group "+label] = pickFields(info, "last-delivered-id", "entries-read", "lag")
		stream["consumers of "+label] = consumers
		stream["pending in "+label] = pending
	}
	return stream
}

// pickFields returns the values of some fields of a reply to XINFO, with an idle time in hours.
func pickFields(info respclient.Reply, fields ...string) (values []any) {
	for pair := range slices.Chunk(info.Elements, 2) {
		switch field := pair[0].Text; {
		case !slices.Contains(fields, field):
		case field == "idle":
			values = append(values, float64(hours(pair[1])))
		default:
			values = append(values, replyAsJSON(pair[1]))
		}
	}
	return values
}
