package operation

import (
	"net/url"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
)

// Description describes an operation to the layers above the state machine: the gateway, the
// protocols, the OpenAPI document and the command line. The store and services share it.
type Description struct {
	Name    string // the operationId in openapi.json, and the label in events
	Route   string // HTTP method and path, as in "POST /v1/stacks/{name}/push"
	Summary string // one line for help texts; may be empty

	Read       bool // it does not change the state
	Idempotent bool // a write that is safe to retry without an idempotency key
	Frees      bool // it frees space, so a node with a full disk still accepts it
	// ReturnsValues marks a write whose reply may be large, and which the state machine can refuse
	// for that reason without any effect (api.Request.MaxReply).
	ReturnsValues bool

	// The built-in operations of a node have other kinds than the zero values.
	RequestKind api.RequestKind
	QueryKind   api.QueryKind

	// Role is the lowest role that may call the operation; 0: Reader for a read, Writer for a write.
	Role Role
	// Names returns the names, or prefixes of names, that a command or query touches; nil: none.
	Names func(encoded []byte) []string

	// Waits marks an operation whose caller may block until it is ready.
	Waits bool
	// Probe is set if blocking is optional, and a timeout is not an error. It returns the query
	// whose reply is the result after a timeout, and a test of that reply for a late arrival.
	Probe func(names []string) (query []byte, ready func(reply []byte) bool)

	// MinVersion is the first cluster version in which all members support the operation; 0: any.
	MinVersion uint64
	// Admit returns the reason why a command must not enter the log now, or nil. A service uses it
	// to keep out what an older release on another member cannot execute. Admit may be nil.
	//
	// For a write that has passed Admit and then waited, the node's loop calls it again. It must not
	// block then, and ask may return a reply that is older than the call.
	Admit func(command []byte, ask Ask) *Refusal

	// A service's operation takes and returns JSON.
	Input, Output string // JSON schemas
	// ParseInput converts a JSON input to a command or query. Its error is meant for the caller.
	ParseInput func(json []byte) ([]byte, error)
	// FormatResult converts the state machine's reply to JSON, or returns the refusal in it.
	FormatResult func(reply []byte) (json []byte, refused *Refusal)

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

	RawIfAsked  bool // a caller that accepts application/octet-stream gets the bare value, not JSON
	AlwaysRaw   bool // every caller gets the bare value, not JSON, except within a transaction
	AutoCreates bool // the operation creates the named object if it does not exist
}

// Command describes an operation's subcommand on the command line.
type Command struct {
	Use   string // as in "size STACK"
	Short string // one line for the list of commands
}

// Ask runs a query on the local state machine. It returns nil if no reply came in time.
type Ask = func(query []byte) (reply []byte)

// Refusal is an error that a service's state machine returns in place of a result. It is stored as
// JSON in replies, so the names of its fields must not change.
type Refusal struct {
	Own                 bool `json:",omitempty"` // the service's own code returned it, not drystone
	Status              int  // HTTP status, 400 or above
	Code, Title, Detail string
	Next                string `json:",omitempty"` // advice for the caller; "": the code's default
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
