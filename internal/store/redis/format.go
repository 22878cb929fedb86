package redis

import "github.com/drystone-store/drystone/internal/store/execution"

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

// Replies is where a Formatter gets the replies to the steps of a command.
type Replies interface {
	// Left returns how many steps of the command have a reply that Next has not returned yet.
	Left() int
	// Next returns the reply to the next step, which is valid until the next call, and the number of
	// its elements.
	Next() (r *Reply, elements int)
	// ChargeElements charges the caller for the elements of the last reply, unless it has paid.
	ChargeElements()
	// Each writes the elements of the last reply.
	Each(w ReplyWriter, write func(ReplyWriter, []byte))
	// LogTime returns the leader's log time at a read, if that is known, and otherwise 0.
	LogTime() uint64
	// Calendar returns api.ReadResult.Calendar at a read, and otherwise 0.
	Calendar() uint64
	// Receivers returns how many subscriptions of this node match the last step, a Publish.
	Receivers() int
	// CursorOf returns the cursor of SCAN for a name, or 0 for "".
	CursorOf(name string) uint64
}

// Formatter writes the replies to commands.
type Formatter struct {
	ReplyWriter
	Replies  Replies
	elements int // the number of elements in the last reply
}

// Next returns the reply to the next step. It is valid until the next call.
func (f *Formatter) Next() (r *Reply) {
	r, f.elements = f.Replies.Next()
	return r
}

// left returns how many replies Next has not returned yet.
func (f *Formatter) left() int { return f.Replies.Left() }

// chargeElements must precede a format's first write if the format will call each. A script pays
// for all elements before it pays for any Lua value, and that order decides which limit it reaches.
func (f *Formatter) chargeElements() { f.Replies.ChargeElements() }

// each writes the elements of the last reply.
func (f *Formatter) each(write func(ReplyWriter, []byte)) { f.Replies.Each(f.ReplyWriter, write) }

// array writes the elements of the last reply as an array.
func (f *Formatter) array(write func(ReplyWriter, []byte)) {
	f.chargeElements()
	f.Array(f.elements)
	f.each(write)
}

// Failed writes the error in a reply, and reports whether there was one. An absent name or an unmet
// condition is not an error.
func (f *Formatter) Failed(r *Reply) bool {
	text := storeErrors[r.Code]
	if r.Code == execution.Refused {
		text = string(r.Values[0])
	}
	if text != "" {
		f.Error(text)
	}
	return text != ""
}

// skip drops the other replies of the current command.
func (f *Formatter) skip() {
	for f.left() > 0 {
		f.Next()
	}
}

// now returns the log time and the Unix time of a read, in ms.
func (f *Formatter) now(o *execution.ObjectInfo) (logTime, unix int64) {
	logTime = int64(max(o.LogTime, f.Replies.LogTime()))
	if start := f.Replies.Calendar(); start > 0 {
		return logTime, int64(start) + logTime
	}
	return logTime, int64(o.Now) + logTime - int64(o.LogTime)
}

// formatOK writes OK, unless the step has failed.
func formatOK(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.Status("OK")
	}
}

func formatSize(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.Integer(int64(r.Size))
	}
}

// formatDone writes 1 if the command had an effect, and otherwise 0.
func formatDone(f *Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case r.Code == execution.OK:
		f.Integer(1)
	default:
		f.Integer(0)
	}
}

// formatValue writes the reply's value, or null.
func formatValue(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.value(r)
	}
}

// value writes a reply's first value, or null.
func (f *Formatter) value(r *Reply) {
	if len(r.Values) == 0 {
		f.Null()
	} else {
		f.Bulk(r.Values[0])
	}
}

func formatElements(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.array(ReplyWriter.Bulk)
	}
}

// formatFirst writes the only element of the reply, or null.
func formatFirst(write func(ReplyWriter, []byte)) Format {
	return func(f *Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case f.elements == 0:
			f.Null()
		default:
			f.each(write)
		}
	}
}

// writeDecimal writes a decimal string as an integer.
func writeDecimal(w ReplyWriter, digits []byte) {
	n, _ := ParseInteger(digits) // cannot fail, because the store has formatted the digits
	w.Integer(n)
}
