package api

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// RequestID names a request in one of three ways: by its key, by its place in a client session,
// or by the node that took it.
type RequestID struct {
	Scope string // whose it is; with Node, it needs cluster version OwnersSince
	Key   string // Idempotency-Key

	Session, Seq uint64 // of a client session

	Node, Boot, Serial uint64 // what the node called it: Drystone-Request-Id
}

// RequestID names the request that has this identity, however often it is repeated. It is zero for
// one without a key or session.
func (id *Identity) RequestID() RequestID {
	if id.Key == "" && id.Session == 0 {
		return RequestID{}
	}
	return RequestID{Scope: id.Scope, Key: id.Key, Session: id.Session, Seq: id.Seq}
}

// String returns the id as ParseRequestID reads it, without the scope.
func (id RequestID) String() string {
	switch {
	case id.Session != 0:
		return joined('/', id.Session, id.Seq)
	case id.Node != 0:
		return joined('.', id.Node, id.Boot, id.Serial)
	}
	return id.Key
}

// joined is fmt.Sprintf for this alone: each write has such a name.
func joined(separator byte, numbers ...uint64) string {
	text := make([]byte, 0, 32)
	for i, n := range numbers {
		if i > 0 {
			text = append(text, separator)
		}
		text = strconv.AppendUint(text, n, 10)
	}
	return string(text)
}

// ParseRequestID reads an id: "node.boot.serial", "session/seq", or else a key, which may be any
// text. The caller must know whether a key is meant that looks like one of the others.
func ParseRequestID(scope, text string) RequestID {
	if node, boot, serial, ok := ParseNodeID(text); ok {
		return RequestID{Scope: scope, Node: node, Boot: boot, Serial: serial}
	}
	if n, ok := parseNumbers(text, "/"); ok && len(n) == 2 {
		return RequestID{Scope: scope, Session: n[0], Seq: n[1]}
	}
	return RequestID{Scope: scope, Key: text}
}

// ParseNodeID reads "node.boot.serial": numbers from 1 on, as strconv writes them.
func ParseNodeID[T string | []byte](text T) (node, boot, serial uint64, ok bool) {
	if len(text) == 0 || text[0]-'1' > 8 { // most keys end here
		return 0, 0, 0, false
	}
	var numbers [3]uint64
	at := 0
	for i := range len(text) {
		switch n, digit := numbers[at], uint64(text[i]-'0'); {
		case text[i] == '.' && n > 0 && at < len(numbers)-1:
			at++
		case digit > 9, n == 0 && digit == 0, n > (math.MaxUint64-digit)/10:
			return 0, 0, 0, false
		default:
			numbers[at] = n*10 + digit
		}
	}
	return numbers[0], numbers[1], numbers[2], numbers[2] > 0
}

// Alias returns the other name of a write without a key or session, from cluster version
// RetryByIDSince on: the key that spells a node-assigned ID, or the ID that a key spells. It
// returns any other id unchanged.
func (id RequestID) Alias() RequestID {
	if id.Node != 0 {
		return RequestID{Scope: id.Scope, Key: id.String()}
	}
	if node, boot, serial, ok := ParseNodeID(id.Key); ok {
		return RequestID{Scope: id.Scope, Node: node, Boot: boot, Serial: serial}
	}
	return id
}

// parseNumbers reads numbers from 1 on, as strconv writes them.
func parseNumbers(text, separator string) (numbers []uint64, ok bool) {
	if text == "" || text[0] < '1' || text[0] > '9' || !strings.Contains(text, separator) {
		return nil, false // most keys end here, without the allocation of an error
	}
	for part := range strings.SplitSeq(text, separator) {
		n, err := strconv.ParseUint(part, 10, 64)
		if err != nil || n == 0 || strconv.FormatUint(n, 10) != part {
			return nil, false
		}
		numbers = append(numbers, n)
	}
	return numbers, true
}

// How a RequestID is encoded.
const (
	idByKey = iota + 1
	idBySession
	idByNode
	idByNodeInScope
)

// EncodeRequestID appends the encoding of id to dst.
func EncodeRequestID(dst []byte, id RequestID) []byte {
	switch {
	case id.Session != 0:
		dst = codec.AppendString(append(dst, idBySession), id.Scope)
		dst = binary.AppendUvarint(dst, id.Session)
		return binary.AppendUvarint(dst, id.Seq)
	case id.Node != 0:
		if id.Scope == "" {
			dst = append(dst, idByNode)
		} else {
			dst = codec.AppendString(append(dst, idByNodeInScope), id.Scope)
		}
		dst = binary.AppendUvarint(dst, id.Node)
		dst = binary.AppendUvarint(dst, id.Boot)
		return binary.AppendUvarint(dst, id.Serial)
	}
	return codec.AppendString(codec.AppendString(append(dst, idByKey), id.Scope), id.Key)
}

// DecodeRequestID decodes what EncodeRequestID made of an id that names something: an empty key,
// or a number 0, does not.
func DecodeRequestID(encoded []byte) (RequestID, error) {
	var id RequestID
	named := false
	d := codec.NewDecoder(encoded)
	switch d.Byte() {
	case idByKey:
		id.Scope, id.Key = d.String(), d.String()
		named = id.Key != ""
	case idBySession:
		id.Scope, id.Session, id.Seq = d.String(), d.Uvarint(), d.Uvarint()
		named = id.Session != 0 && id.Seq != 0
	case idByNodeInScope:
		if id.Scope = d.String(); id.Scope == "" {
			break
		}
		fallthrough
	case idByNode:
		id.Node, id.Boot, id.Serial = d.Uvarint(), d.Uvarint(), d.Uvarint()
		named = id.Node != 0 && id.Boot != 0 && id.Serial != 0
	}
	if !named {
		d.Fail(codec.ErrMalformed)
	}
	if err := d.End(); err != nil {
		return RequestID{}, fmt.Errorf("decode request id: %w", err)
	}
	return id, nil
}
