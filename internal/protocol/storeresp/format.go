package storeresp

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// formatter writes the replies to the commands of a request. It implements redis.Replies.
type formatter struct {
	out     redis.Formatter
	conn    *conn
	batch   *batch
	logTime uint64 // see api.ReadResult

	step, end int      // the next step, and the end of those of the current command
	replies   [][]byte // from that step on, encoded; nil with a view
	reply     execution.Reply
	view      *redis.View

	tracksPops bool    // the outbox needs the offsets of popped items
	offsets    []int64 // those of the last reply, in the outbox
}

// write writes the replies to the commands whose steps are among the first so many, and returns how
// many those are.
func (f *formatter) write(r *request, steps int) (done int) {
	if r.atomic {
		f.out.Array(r.to - r.from)
	}
	for last := f.step + steps; done < r.to-r.from; done++ {
		cmd := &r.commands[r.from+done]
		if cmd.stepsEnd > last {
			break
		}
		if f.end = cmd.stepsEnd; cmd.format == nil {
			f.out.Raw(r.localReply(r.from + done))
		} else {
			cmd.format(&f.out)
		}
	}
	return done
}

// refused writes the one error of a transaction that has reached a limit, and reports if it has.
func (f *formatter) refused(r execution.Reply) bool {
	return redis.LimitOf(&r) != "" && f.out.Failed(&r)
}

// writeFrom is like write for a read whose replies come from a view.
func (f *formatter) writeFrom(view *redis.View, r *request, timeout time.Duration) (
	done int, _ *gateway.Error,
) {
	use := gateway.ForLargeReply
	if f.conn.call.IsScripted() {
		use = gateway.ForScript
	}
	release, e := f.conn.call.HoldFrozen(context.Background(), use, timeout)
	if e != nil {
		return 0, e
	}
	defer release()
	first, end := r.stepRange()
	f.view = view
	return f.write(r, end-first), nil
}

// Left returns how many steps of the current command have not been taken.
func (f *formatter) Left() int { return f.end - f.step }

// Next returns the reply to the next step, and the number of its elements.
func (f *formatter) Next() (_ *execution.Reply, elements int) {
	if f.step++; f.view == nil {
		f.reply, f.replies = storeapi.MustDecode(f.replies[0]), f.replies[1:]
		if f.offsets = nil; f.tracksPops && redis.IsPop(f.batch.steps[f.step-1].operation) {
			f.offsets = f.conn.outbox.addOffsets(f.conn.offset(), len(f.reply.Values))
		}
		return &f.reply, len(f.reply.Values)
	}
	return &f.reply, f.countElements()
}

func (f *formatter) countElements() (elements int) {
	f.reply = f.query(func([]byte) bool { elements++; return true })
	return elements
}

// viewTimeout bounds the time of one pass over a view without a result. A pattern can make it slow.
const viewTimeout = time.Minute

// query runs the last step on the view.
func (f *formatter) query(each func([]byte) bool) execution.Reply {
	calls, deadline := 0, time.Now().Add(viewTimeout)
	return f.view.Query(f.batch.step(f.step-1), each, func() bool {
		calls++
		return calls%1024 == 0 && (f.out.Err() != nil || f.conn.server.closing.Load() ||
			time.Now().After(deadline))
	})
}

// Each writes the elements of the last reply.
func (f *formatter) Each(w *resp.Writer, write func(*resp.Writer, []byte)) {
	if f.view == nil {
		for i, element := range f.reply.Values {
			if f.offsets != nil {
				f.offsets[i] = f.conn.offset()
			}
			write(w, element)
		}
		return
	}
	r := f.query(func(element []byte) bool {
		write(w, element)
		return f.out.Err() == nil
	})
	if r.Code != f.reply.Code { // the reply cannot be completed
		f.conn.closing = true
		f.conn.socket.Close()
	}
}

// LogTime returns the leader's log time at a read, or 0.
func (f *formatter) LogTime() uint64 { return f.logTime }

// CursorOf returns the cursor of a name, and has this node remember it.
func (f *formatter) CursorOf(name string) uint64 { return f.conn.server.cursors.of(name) }
