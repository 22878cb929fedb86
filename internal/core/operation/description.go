package operation

import (
	"net/url"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Description describes an operation to the layers above the state machine: the gateway, the
// protocols, the OpenAPI document and the command line. The store and services share it.
type Description struct {
	Name    string // the operationId in openapi.json, and the label in events
	Route   string // HTTP method and path, as in "POST /v1/stacks/{name}/push"
	Summary string // one line for help texts; may be empty

	Read       bool // it does not change the state
	Idempotent bool // a write that is safe to retry without an idempotency key
	Frees      bool // it adds no data, so it is accepted at the quota, and with a full disk or heap
	// FreesIf replaces Frees for a write that frees space only with some commands. It may be nil.
	FreesIf func(command []byte) bool
	// Judged is true if the write enters the log even at the quota, because the state machine decides
	// whether to refuse it. It decides by the write's effect, or before api.JudgedSince by its kind.
	Judged bool
	// ReturnsValues marks a write whose reply may be large, such as a pop. If the reply would exceed
	// api.Request.MaxReply, the state machine refuses the write and changes nothing.
	ReturnsValues bool
	// Scripted marks an operation that runs or compiles a script, and so may need many steps.
	Scripted bool

	// RequestKind and QueryKind identify a built-in operation, such as opening a session or reading
	// the settings. They are zero for the operations of the store and of services, except that the
	// batch of a drystone.Log is an api.CommandList.
	RequestKind api.RequestKind
	QueryKind   api.QueryKind

	// Role is the lowest role that may call the operation. If it is 0, a read needs Reader and a
	// write needs Writer.
	Role Role
	// Names returns the object names, or prefixes of names, that an encoded command or query touches.
	// It is nil if the operation touches no named object.
	Names func(encoded []byte) []string
	// Narrow rewrites an encoded command or query that lists names, so that it lists only the names
	// that start with prefix. It is nil if the operation lists no names.
	Narrow func(encoded []byte, prefix string) []byte

	// MayRunLong marks an operation whose work is counted in steps. Such a write begins as a trial
	// (api.Request.IsTrial), and api.Settings.MaxReplyBytes bounds its reply.
	MayRunLong bool
	// Pipelined marks an operation of a protocol that queues many commands on one connection, and
	// accounts for their memory itself.
	Pipelined bool

	// IgnoredBits and WithoutGuard name the parts of a command that may differ in a retry; see
	// statemachine.Deduplication. They are zero if this write has no such parts.
	IgnoredBits  byte
	WithoutGuard func(command []byte) []byte

	// Waits marks a blocking operation: its caller may wait until it is ready, as a pop waits until
	// the stack has a value.
	Waits bool
	// Awaited returns the names on which a blocked command waits. If it is nil, Names is used.
	Awaited func(command []byte) []string
	// Probe is set for operations such as pop, where blocking is optional and a timeout gives an empty
	// result instead of an error. It returns a query that the gateway runs after a timeout, and whose
	// reply becomes the result. If ready finds that this reply shows a value after all, the gateway
	// runs the operation instead.
	Probe func(names []string) (query []byte, ready func(reply []byte) bool)
	// Empty replaces Probe for a read whose blocking is optional. It reports whether a reply shows
	// that the read found nothing.
	Empty func(reply []byte) bool
	// WaitClass is the kind of object, such as a stack or a sorted set, that an operation with Probe
	// or Empty waits for; see api.Wait.Class.
	WaitClass uint8
	Pausable  bool // it stays blocked while its stack is paused; see api.Wait.Pausable
	// WaitGroup returns the api.Wait.Group of a command, such as its consumer group. It may be nil. If
	// it is set, its result is appended to the names that are passed to Probe.
	WaitGroup func(command []byte) string
	// MayAttemptEarly returns the api.Wait.Early of a command. It may be nil.
	MayAttemptEarly func(command []byte) bool
	// Feeds returns the wait queues (see QueueName) to which a command will probably add items at
	// once. The result is only a hint for the node; see host.Write. It may be nil.
	Feeds func(command []byte) []string

	// MinVersion is the lowest cluster version at which the operation may be called, because all
	// members then support it. It is 0 if every version supports the operation.
	MinVersion uint64
	// Admit returns the reason why a command must not enter the log now, or nil if it may. A service
	// uses it to reject commands that a member with an older release cannot execute. It is optional.
	//
	// If a write passes Admit and then has to wait, the node's event loop calls Admit again. In that
	// call Admit must not block, and ask may return a reply from before the call.
	Admit func(command []byte, ask Ask) *Refusal

	// The next fields describe an operation of a service, which takes and returns JSON.
	Input, Output string // JSON schemas of the input and the result
	// ParseInput converts a JSON input to a command or query. Its error is meant for the caller.
	ParseInput func(json []byte) ([]byte, error)
	// FormatResult converts the state machine's reply to JSON. If the reply encodes an error instead
	// of a result, it returns that error as a Refusal.
	FormatResult func(reply []byte) (json []byte, refused *Refusal)
	// CorrectResult returns the JSON to send in place of the stored result of the write with the
	// given op, or nil if the stored result is right. If it returns an error, no result may be sent.
	// It is optional.
	CorrectResult func(op uint64) (json []byte, err error)

	// The remaining fields describe an operation of the store, whose input is Argument.Fields.
	Type    string  // the type of the object that {name} in the route names, as in "stack"
	Command Command // the generated subcommand; zero if there is none, or if it is handwritten
	Doc200  string  // describes the response with status 200 in openapi.json
	Doc201  string  // describes the response with status 201; "" if the operation never sends it

	// Reply lists the JSON fields of the response.
	Reply []string
	// LookupReply lists the fields that GET /v1/requests/{name} returns from the stored reply. If it
	// is nil, Reply is used.
	LookupReply []string

	RawIfAsked  bool // a caller that accepts application/octet-stream gets the raw value, not JSON
	AlwaysRaw   bool // every caller gets the raw value, not JSON, except within a transaction
	AutoCreates bool // the operation creates the named object if it does not exist
}

// Command describes an operation's subcommand on the command line.
type Command struct {
	Use   string // as in "size STACK"
	Short string // one line for the list of commands
}

// Ask runs a query on the local state machine, and returns the reply, or nil if there is none yet.
type Ask = func(query []byte) (reply []byte)

// Refusal is an error that a service's state machine returns in place of a result. It is stored as
// JSON in replies, so the names of its fields must not change.
type Refusal struct {
	Own                 bool `json:",omitempty"` // it comes from the service's code, not drystone
	Status              int  // HTTP status, 400 or above
	Code, Title, Detail string
	Next                string `json:",omitempty"` // advice; if "", the default for Code is used
}

// Path returns the method and the path of the route.
func (d *Description) Path() (method, path string) {
	method, path, _ = strings.Cut(d.Route, " ")
	return method, path
}

// RelativePath returns the path of the route without the leading /v1/, and with name in place of
// {name}, as in "stacks/jobs/size".
func (d *Description) RelativePath(name string) string {
	_, path := d.Path()
	return strings.Replace(strings.TrimPrefix(path, "/v1/"), "{name}", Segment(name), 1)
}

// Segment encodes a name as one segment of a path. It also encodes "." and "..", which HTTP clients
// would resolve as directories.
func Segment(name string) string {
	switch name {
	case ".":
		return "%2E"
	case "..":
		return "%2E%2E"
	}
	return url.PathEscape(name)
}

// Adds reports whether a call with this command may add data. Such a call is refused when the data
// has reached its quota.
func (d *Description) Adds(command []byte) bool {
	if d.Read || !d.RequestKind.IsForMachine() || d.Frees {
		return false
	}
	return d.FreesIf == nil || !d.FreesIf(command)
}
