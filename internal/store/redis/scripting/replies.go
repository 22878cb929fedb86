package scripting

import (
	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// stepReplies holds the replies to the executed steps of one command, until the command's format
// reads them. It implements Replies.
type stepReplies struct {
	interpreter *interpreter

	earlier []savedReply // the replies to all steps but the last
	last    Reply
	unread  int // the number of replies that Next has not returned yet

	restored        Reply // the savedReply that Next returned last, converted to a Reply
	elementsCharged bool
}

// savedReply is a copy of a reply whose memory the next step will reuse. Only GetString and
// Describe occur in commands with several steps, so savedReply has only the fields that these two
// operations set.
type savedReply struct {
	code      execution.Code
	hasValue  bool
	hasObject bool
	size      uint64
	value     [1][]byte // shares the stored string, which reads do not change
	object    execution.ObjectInfo
}

// add returns the memory for the reply to the next step.
func (r *stepReplies) add() *Reply {
	if r.unread > 0 {
		r.earlier = append(r.earlier, saveReply(&r.last))
	}
	r.unread++
	return &r.last
}

func saveReply(reply *Reply) savedReply {
	saved := savedReply{code: reply.Code, size: reply.Size}
	if len(reply.Values) > 0 {
		saved.hasValue = true
		saved.value[0] = reply.Values[0]
	}
	if reply.Object != nil {
		saved.hasObject = true
		saved.object = *reply.Object
	}
	return saved
}

func (s *savedReply) restore() Reply {
	reply := Reply{Code: s.code, Size: s.size}
	if s.hasValue {
		reply.Values = s.value[:]
	}
	if s.hasObject {
		reply.Object = &s.object
	}
	return reply
}

// reset drops the replies, and frees their memory if there were many.
func (r *stepReplies) reset() {
	r.last.Values = nil
	r.unread = 0
	r.elementsCharged = false
	if len(r.earlier) == 0 {
		return
	}
	r.restored = Reply{}
	clear(r.earlier)
	r.earlier = r.earlier[:0]
	if cap(r.earlier) > maxKeptArguments {
		r.earlier = nil
	}
}

func (r *stepReplies) Left() int { return r.unread }

func (r *stepReplies) Next() (*Reply, int) {
	r.unread--
	if r.unread == 0 {
		return &r.last, len(r.last.Values)
	}
	r.restored = r.earlier[len(r.earlier)-r.unread].restore()
	return &r.restored, len(r.restored.Values)
}

func (r *stepReplies) ChargeElements() {
	if r.elementsCharged {
		return
	}
	if r.interpreter.command.writer.hasBegun() {
		panic("a format has begun its reply before it charged for the elements")
	}
	r.elementsCharged = true
	r.interpreter.state.Step(elementSteps * len(r.last.Values))
}

func (r *stepReplies) Each(w redis.ReplyWriter, write func(redis.ReplyWriter, []byte)) {
	r.ChargeElements()
	for _, element := range r.last.Values {
		write(w, element)
	}
}

func (r *stepReplies) LogTime() uint64 { return r.interpreter.ctx.ReadTime }

func (r *stepReplies) Calendar() uint64 { return r.interpreter.ctx.ReadCalendar }

// Receivers returns 0 as the number of subscribers that a script's PUBLISH has reached. The real
// number differs between nodes, and a script must give the same result on all of them.
func (*stepReplies) Receivers() int { return 0 }

func (*stepReplies) CursorOf(name string) uint64 {
	if name == "" {
		return 0
	}
	return keyspace.CursorOf(name)
}

// encodedValueBytes returns the length in RESP of one value in the reply to MGET. It must match
// formatValues in package planned.
func encodedValueBytes(r *Reply, resp3 bool) int {
	switch text := redis.StoreErrors[r.Code]; {
	case text != "" && r.Code != execution.WrongType:
		return len("-\r\n") + len(text)
	case len(r.Values) > 0:
		return resp.HeaderBytes(len(r.Values[0])) + len(r.Values[0]) + len("\r\n")
	case resp3:
		return len("_\r\n")
	}
	return len("$-1\r\n")
}
