package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// GetKey reads a key's value (Reply.Values) and revision. If the key has an expiry, Reply.Object
// reports it. A GetKey in a transaction omits the Object, because a transaction's reply is stored
// and hashed.
type GetKey struct{ Key string }

func (GetKey) query() {}

// Record encodes or decodes the query.
func (q *GetKey) Record(r *codec.Record) { r.String(&q.Key) }

// Fields returns the inputs that callers set.
func (q *GetKey) Fields() []operation.Field { return []operation.Field{NameField(&q.Key)} }

func getKey(x *Execution, _ *statemachine.Context, q GetKey) Reply {
	o, code := find(x, q.Key, keyspace.Key, execution.NoSuchKey)
	if code != execution.OK {
		return Reply{Code: code}
	}
	r := Reply{Revision: o.Revision, Values: [][]byte{o.Value}}
	if o.Expires != 0 && !x.Logged && x.Rules.ReadsKeyExpiry {
		x.Object = execution.ObjectInfo{Type: o.Type, Expires: x.LogTimeOf(o.Expires), LogTime: x.Now}
		r.Object = &x.Object
	}
	return r
}

// find returns the object with the given name, and OK if it has the expected type (of). Otherwise
// the code is WrongType for an object of another type, BadRequest for an invalid name, and the
// caller's own code (nothing) for a missing object.
func find(
	x *Execution, name string, of keyspace.Type, nothing execution.Code,
) (keyspace.Object, execution.Code) {
	if !keyspace.ValidName(name) {
		return keyspace.Object{}, execution.BadRequest
	}
	switch o := x.Find(name); o.Type {
	case of:
		return o, execution.OK
	case 0:
		return o, nothing
	default:
		return o, execution.WrongType
	}
}
