package redis

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// Format writes the reply to one command. It takes the reply to each of its steps from Next.
type Format func(*Formatter)

// ReplyWriter receives the values of a reply in order. A resp.Writer encodes them for a connection,
// and a luaWriter builds Lua values for a script. The methods are documented at resp.Writer.
type ReplyWriter interface {
	IsRESP3() bool
	Scratch() []byte
	Status(text string)
	Error(text string)
	Integer(n int64)
	Bulk(b []byte)
	String(s string)
	Double(digits []byte)
	Null()
	NullArray()
	Array(elements int)
	Set(elements int)
	Map(pairs int)
}

// Replies supplies a Formatter with the replies to the steps of a command.
type Replies interface {
	// Left returns how many steps of the command have a reply that Next has not returned yet.
	Left() int
	// Next returns the reply to the next step, which is valid until the next call, and the number of
	// its elements.
	Next() (r *Reply, elements int)
	// ChargeElements charges the caller for the elements of the last reply, at most once.
	ChargeElements()
	// Each writes the elements of the last reply.
	Each(w ReplyWriter, write func(ReplyWriter, []byte))
	// LogTime returns the leader's log time when it confirmed the read, or 0 if that is not known.
	LogTime() uint64
	// Calendar returns the Unix time in ms that corresponds to log time 0, if the leader has sent a
	// corrected value with the read (api.ReadResult.Calendar). Otherwise it returns 0.
	Calendar() uint64
	// Receivers returns how many subscriptions at this node match the message that the last step has
	// published.
	Receivers() int
	// CursorOf returns the SCAN cursor that stands for a name, or 0 if the name is empty.
	CursorOf(name string) uint64
}

// Formatter writes the replies to commands.
type Formatter struct {
	ReplyWriter
	Replies  Replies
	Elements int // the number of elements in the last reply
}

// Next returns the reply to the next step. It is valid until the next call.
func (f *Formatter) Next() (r *Reply) {
	r, f.Elements = f.Replies.Next()
	return r
}

// Left returns how many replies Next has not returned yet.
func (f *Formatter) Left() int { return f.Replies.Left() }

// ChargeElements charges for the elements of the last reply. A Format that will call Each must call
// ChargeElements before it writes anything. The order matters in a script, where each write creates
// a Lua value that is charged too: it decides which limit the script reaches first.
func (f *Formatter) ChargeElements() { f.Replies.ChargeElements() }

// Each writes the elements of the last reply.
func (f *Formatter) Each(write func(ReplyWriter, []byte)) { f.Replies.Each(f.ReplyWriter, write) }

// ElementArray writes the elements of the last reply as an array.
func (f *Formatter) ElementArray(write func(ReplyWriter, []byte)) {
	f.ChargeElements()
	f.Array(f.Elements)
	f.Each(write)
}

// Failed reports whether r is an error, and if so writes its message. An absent name or an unmet
// condition is not an error.
func (f *Formatter) Failed(r *Reply) bool {
	text := StoreErrors[r.Code]
	if r.Code == execution.Refused {
		text = string(r.Values[0])
	}
	if text != "" {
		f.Error(text)
	}
	return text != ""
}

// Skip drops the remaining replies of the current command.
func (f *Formatter) Skip() {
	for f.Left() > 0 {
		f.Next()
	}
}

// Now returns the log time and the Unix time, in ms, of the read that returned o.
func (f *Formatter) Now(o *execution.ObjectInfo) (logTime, unix int64) {
	logTime = int64(max(o.LogTime, f.Replies.LogTime()))
	if start := f.Replies.Calendar(); start > 0 {
		return logTime, int64(start) + logTime
	}
	return logTime, int64(o.Now) + logTime - int64(o.LogTime)
}

// FormatOK writes OK, unless the step has failed.
func FormatOK(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.Status("OK")
	}
}

// Value writes a reply's first value, or null.
func (f *Formatter) Value(r *Reply) {
	if len(r.Values) == 0 {
		f.Null()
	} else {
		f.Bulk(r.Values[0])
	}
}

// WriteDecimal writes a decimal string as an integer.
func WriteDecimal(w ReplyWriter, digits []byte) {
	n, _ := ParseInteger(digits) // cannot fail, because the store has formatted the digits
	w.Integer(n)
}

// Time writes a Unix time in ms as the reply to TIME: seconds and microseconds.
func (f *Formatter) Time(ms int64) {
	f.Array(2)
	f.String(strconv.FormatInt(ms/1000, 10))
	f.String(strconv.FormatInt(ms%1000*1000, 10))
}

// WriteScore writes an encoded score as a double.
func WriteScore(w ReplyWriter, score []byte) {
	w.Double(AppendScore(w.Scratch(), DecodeScore(score)))
}

// WriteEntry writes a stream entry as its ID and its fields. element comes from the reply to a
// ReadEntries operation.
func WriteEntry(w ReplyWriter, element []byte) {
	d := codec.NewDecoder(element[StreamIDBytes:])
	count := d.Count(1)
	w.Array(2)
	w.Bulk(StreamIDOf(element).AppendText(w.Scratch()))
	w.Array(count)
	for range count {
		w.Bulk(d.Bytes())
	}
}
