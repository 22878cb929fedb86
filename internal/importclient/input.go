package importclient

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/maphash"
	"io"
	"math/bits"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// This file turns the JSON lines of docs/reference/export.md into the parts that the store imports.
// A part is an object, or some of its elements. Parts are sorted by stage (see importStages),
// database and name. Memory use is constant, except for consumer groups.

func lineError(line uint64, format string, args ...any) *Error {
	return &Error{Line: line, Detail: fmt.Sprintf(format, args...)}
}

// importLimits holds the parser's settings: the limits of the cluster and of the client's token,
// and Options.RelativeTimes.
type importLimits struct {
	maxValueBytes uint64
	prefix        []byte
	relativeTimes bool
}

// importStages maps each type to its stage, as one bit. Lower stages are imported first, so that a
// job's data exists before a worker can take the job's ID. The cluster counts progress in parts, so
// a different order needs a different progressID.
var importStages = [...]uint8{
	typeKey: 1, typeDecision: 1, typeHash: 1, typeSet: 2, typeSortedSet: 4, typeStream: 4,
	typeStack: 8,
}

// importInput is a whole input whose lines are valid. Call close after use.
type importInput struct {
	id     string // a digest of the parts, independent of the lines' formatting
	prefix []byte // the longest common prefix of all names
	parts  uint64
	stages uint8 // the bits of importStages that occur
	byName bool  // ignore the stages, as release 0.4 did

	uniqueJobs uint64

	groups inputGroups
	spool  spool
}

// readImport reads an input to its end. The error is an *Error.
func readImport(r io.Reader, limits importLimits) (*importInput, error) {
	in, digest := &importInput{spool: spool{runBytes: 4 << 20}}, sha256.New()
	in.groups = inputGroups{}
	var key, value, encoded []byte
	err := parseLines(r, limits, func(p *importPart) error {
		if in.parts++; in.parts == 1 {
			in.prefix = bytes.Clone(p.name)
		}
		for !bytes.HasPrefix(p.name, in.prefix) {
			in.prefix = in.prefix[:len(in.prefix)-1]
		}
		in.groups.collect(p)
		for range p.uniqueJobs {
			in.uniqueJobs++
		}
		in.stages |= importStages[p.of]
		encoded = p.append(encoded[:0])
		digest.Write(encoded)
		key, value = p.appendRecord(key[:0], value[:0])
		return in.spool.add(key, value)
	})
	if err != nil {
		in.close()
		return nil, err
	}
	in.id = hex.EncodeToString(digest.Sum(nil))
	return in, nil
}

// close frees the temporary file.
func (in *importInput) close() { in.spool.close() }

// staged reports whether the parts are imported in several stages (see importStages), so that their
// order may differ from the order of their names.
func (in *importInput) staged() bool { return !in.byName && bits.OnesCount8(in.stages) > 1 }

// progressID identifies the input and its order to the cluster.
func (in *importInput) progressID() string {
	if in.staged() {
		return in.id + "-staged"
	}
	return in.id
}

// each calls do for all parts in order, until it returns an error. A part is valid during the call.
// each returns an *Error if the lines of one name contradict each other.
func (in *importInput) each(do func(*importPart) error) error {
	if !in.staged() {
		return in.eachOf(in.stages, do)
	}
	for left := in.stages; left != 0; left &= left - 1 {
		if err := in.eachOf(1<<bits.TrailingZeros8(left), do); err != nil {
			return err
		}
	}
	return nil
}

// eachOf is like each, but visits only the objects of the given stages, ordered by database and
// name.
func (in *importInput) eachOf(stages uint8, do func(*importPart) error) error {
	var p importPart
	o := importObject{seed: maphash.MakeSeed()}
	return in.spool.each(func(key, value []byte) error {
		p = partOf(key, value)
		if p.continues = bytes.Equal(key, o.key); !p.continues {
			o.key, o.first, o.members = append(o.key[:0], key...), p, nil
		}
		if importStages[o.first.of]&stages == 0 {
			return nil
		}
		if err := o.add(&p); err != nil {
			return err
		}
		return do(&p)
	})
}

// importObject tracks the object whose parts are being read, to detect contradictions among them.
type importObject struct {
	key     []byte
	first   importPart        // the object's first part, whose slices are no longer valid
	members map[uint64]uint64 // maps the hash of each member to the hash of its value
	seed    maphash.Seed
}

// maxCompared bounds the members of one object that are remembered, to find those given twice.
const maxCompared = 1 << 16

// add returns an error if a part contradicts the earlier ones.
func (o *importObject) add(p *importPart) *Error {
	switch first := &o.first; {
	case !p.continues:
	case p.of != first.of:
		return lineError(p.line, "%q is a %s here, and a %s on line %d", p.name, importTypes[p.of].name,
			importTypes[first.of].name, first.line)
	case p.of == typeKey, p.of == typeDecision, p.export != first.export && p.export*first.export > 0:
		return lineError(p.line, "the %s %q is given twice, first on line %d", importTypes[p.of].name,
			p.name,
			first.line)
	case p.ttlMs != first.ttlMs && p.ttlMs > 0:
		return lineError(p.line, "ttl_ms of %q differs from that on line %d", p.name, first.line)
	case p.expiresAt != first.expiresAt && p.expiresAt > 0:
		return lineError(p.line, "expires_at of %q differs from that on line %d", p.name, first.line)
	}
	if p.of != typeHash && p.of != typeSortedSet && p.of != typeStream {
		return nil
	}
	if o.members == nil {
		o.members = map[uint64]uint64{}
	}
	for d := codec.NewDecoder(p.elements); d.Len() > 0; {
		member := d.Bytes()
		key, value := maphash.Bytes(o.seed, member), maphash.Bytes(o.seed, d.Bytes())
		if p.mark == markGroup {
			if len(member) == 0 { // the element is a consumer, and not a pending entry
				continue
			}
			key ^= maphash.Bytes(o.seed, p.head) // several consumer groups may have the same ID pending
		}
		if earlier, found := o.members[key]; found && earlier != value {
			if p.of == typeStream {
				member = formatStreamID(member)
			}
			return lineError(p.line, "the %s %q has %.60q twice, with different values",
				importTypes[p.of].name,
				p.name, member)
		}
		if len(o.members) < maxCompared {
			o.members[key] = value
		}
	}
	return nil
}
