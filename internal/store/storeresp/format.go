package storeresp

import (
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/resp"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/storeapi"
)

// format writes the reply to one command. It takes the reply to each of its steps from next.
type format func(*formatter)

// formatter writes the replies to the commands of a request.
type formatter struct {
	*resp.Writer
	conn    *conn
	batch   *batch
	logTime uint64 // see api.ReadResult

	step, end int      // the next step, and the end of those of the current command
	replies   [][]byte // from that step on, encoded; nil with a view
	reply     store.Reply

	view     *store.View
	elements int // of the last reply from the view
}

// write writes the replies to the commands whose steps are among the first so many, and returns how
// many those are.
func (f *formatter) write(r *request, steps int) (done int) {
	if r.atomic {
		f.Array(r.to - r.from)
	}
	for last := f.step + steps; done < r.to-r.from; done++ {
		cmd := &r.commands[r.from+done]
		if cmd.stepsEnd > last {
			break
		}
		if f.end = cmd.stepsEnd; cmd.format == nil {
			f.Raw(r.localReply(r.from + done))
		} else {
			cmd.format(f)
		}
	}
	return done
}

// writeFrom is like write for a read whose replies come from a view.
func (f *formatter) writeFrom(view *store.View, r *request) (done int, _ *gateway.Error) {
	views := f.conn.server.views
	select {
	case views <- struct{}{}:
		defer func() { <-views }()
	case <-time.After(requestTimeout):
		return 0, gateway.Errorf(api.CodeOverload, "This node is already sending %d large replies.",
			maxViews)
	}
	first, end := r.stepRange()
	f.view = view
	return f.write(r, end-first), nil
}

// left returns how many steps of the current command have not been taken.
func (f *formatter) left() int { return f.end - f.step }

// next returns the reply to the next step. It is valid until the next call.
func (f *formatter) next() *store.Reply {
	if f.step++; f.view == nil {
		f.reply, f.replies = storeapi.MustDecode(f.replies[0]), f.replies[1:]
		f.elements = len(f.reply.Values)
	} else {
		f.elements = 0
		f.reply = f.query(func([]byte) bool { f.elements++; return true })
	}
	return &f.reply
}

// viewTimeout bounds the time of one pass over a view without a result. A pattern can make it slow.
const viewTimeout = time.Minute

// query runs the last step on the view.
func (f *formatter) query(each func([]byte) bool) store.Reply {
	calls, deadline := 0, time.Now().Add(viewTimeout)
	return f.view.Query(f.batch.step(f.step-1), each, func() bool {
		calls++
		return calls%1024 == 0 && (f.Err() != nil || f.conn.server.closing.Load() ||
			time.Now().After(deadline))
	})
}

// each writes the elements of the last reply, of which there are f.elements.
func (f *formatter) each(write func(*resp.Writer, []byte)) {
	if f.view == nil {
		for _, element := range f.reply.Values {
			write(f.Writer, element)
		}
		return
	}
	r := f.query(func(element []byte) bool {
		write(f.Writer, element)
		return f.Err() == nil
	})
	if r.Code != f.reply.Code { // the reply cannot be completed
		f.conn.closing = true
		f.conn.socket.Close()
	}
}

// array writes the elements of the last reply as an array.
func (f *formatter) array(write func(*resp.Writer, []byte)) {
	f.Array(f.elements)
	f.each(write)
}

// failed writes the error in a reply, and reports whether there was one. That a name is absent, or
// that a condition did not hold, is no error.
func (f *formatter) failed(r *store.Reply) bool {
	text := storeErrors[r.Code]
	if text != "" {
		f.Error(text)
	}
	return text != ""
}

// skip drops the other replies of the current command.
func (f *formatter) skip() {
	for f.left() > 0 {
		f.next()
	}
}

// now returns the log time and the Unix time of a read, in ms.
func (f *formatter) now(o *store.ObjectInfo) (logTime, unix int64) {
	logTime = int64(max(o.LogTime, f.logTime))
	return logTime, int64(o.Now) + logTime - int64(o.LogTime)
}

// The formats that several commands share.

func formatOK(f *formatter) {
	if r := f.next(); !f.failed(r) {
		f.Status("OK")
	}
}

func formatSize(f *formatter) {
	if r := f.next(); !f.failed(r) {
		f.Integer(int64(r.Size))
	}
}

// formatDone writes 1 if the command had an effect, and otherwise 0.
func formatDone(f *formatter) {
	switch r := f.next(); {
	case f.failed(r):
	case r.Code == store.OK:
		f.Integer(1)
	default:
		f.Integer(0)
	}
}

// formatValue writes the reply's value, or null.
func formatValue(f *formatter) {
	if r := f.next(); !f.failed(r) {
		f.value(r)
	}
}

func (f *formatter) value(r *store.Reply) {
	if len(r.Values) == 0 {
		f.Null()
	} else {
		f.Bulk(r.Values[0])
	}
}

func formatElements(f *formatter) {
	if r := f.next(); !f.failed(r) {
		f.array((*resp.Writer).Bulk)
	}
}

// formatFirst writes the only element of the reply, or null.
func formatFirst(write func(*resp.Writer, []byte)) format {
	return func(f *formatter) {
		switch r := f.next(); {
		case f.failed(r):
		case f.elements == 0:
			f.Null()
		default:
			f.each(write)
		}
	}
}

// writeDecimal writes a decimal string as an integer.
func writeDecimal(w *resp.Writer, digits []byte) {
	n, _ := store.ParseInteger(digits) // the store has formatted it
	w.Integer(n)
}
