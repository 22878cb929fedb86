package application

import (
	"cmp"
	"encoding/json"

	"github.com/drystone-store/drystone/internal/base/stablejson"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// The first byte of a reply shows whether the JSON after it is a result or a refusal.
//
// A node keeps the replies to writes in its deduplication table, and the node's state hash covers
// that table. So the refusals that Machine.Apply can return must keep their exact wording in every
// release.
const (
	replyResult = iota
	replyRefusal
)

// WithDefaults returns a copy of r in which defaults replace an empty code, an empty title, and a
// status outside 400 to 599.
func WithDefaults(r operation.Refusal) *operation.Refusal {
	if r.Status < 400 || r.Status > 599 {
		r.Status = 409
	}
	r.Code = cmp.Or(r.Code, "refused")
	r.Title = cmp.Or(r.Title, "The application refused")
	return &r
}

// refusalReply encodes a refusal as a reply.
func refusalReply(r *operation.Refusal) []byte {
	encoded, err := stablejson.Go126.Marshal(WithDefaults(*r))
	if err != nil {
		panic("drystone: " + err.Error())
	}
	return append([]byte{replyRefusal}, encoded...)
}

// errorReply encodes an error as a refusal with the default code.
func errorReply(err error) []byte { return refusalReply(&operation.Refusal{Detail: err.Error()}) }

// panicReply returns the reply to a command or query whose operation panicked.
func (a *App) panicReply(encoded []byte) []byte {
	return refusalReply(&operation.Refusal{
		Status: 500, Code: "panicked", Title: "The operation panicked",
		Detail: a.describe(encoded) + " panicked, and nothing was changed. The log of each node says " +
			"where.",
	})
}

// describe returns "the operation NAME" for a command or query, to begin a message with.
func (a *App) describe(encoded []byte) string {
	if o, _, err := a.decode(encoded); err == nil {
		return "the operation " + o.Name
	}
	return "an operation"
}

// FormatResult decodes a reply of the state machine, which holds either a JSON result or an error
// for the caller.
func FormatResult(reply []byte) (result []byte, refused *operation.Refusal) {
	if len(reply) > 0 && reply[0] == replyResult {
		return reply[1:], nil
	}
	refused = &operation.Refusal{}
	if len(reply) == 0 || json.Unmarshal(reply[1:], refused) != nil {
		*refused = operation.Refusal{Status: 500, Code: "internal", Title: "The reply is malformed"}
	}
	return nil, refused
}

// hashedPart returns the part of a reply that is added to the running hash replicated.Results. Of
// an error reply, only the code is hashed, so that nodes do not appear to have diverged when a
// release rewords its errors.
func hashedPart(reply []byte) []byte {
	if len(reply) > 0 && reply[0] == replyRefusal {
		_, refused := FormatResult(reply)
		return []byte(refused.Code)
	}
	return reply
}
