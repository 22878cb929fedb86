package execution

// MaxKeptBytes is how much memory a reply may leave behind for the next one.
const MaxKeptBytes = 64 << 10

// maxKeptValues is how many values the next reply may find memory for.
const maxKeptValues = 64

// Values holds Reply.Values until the reply is encoded, in memory that is reused.
type Values struct {
	All    [][]byte
	memory []byte // of the first values
}

// Add adds a copy of an item.
func (v *Values) Add(item string) {
	if start := len(v.memory); start+len(item) <= MaxKeptBytes {
		v.memory = append(v.memory, item...)
		v.All = append(v.All, v.memory[start:])
	} else {
		v.All = append(v.All, []byte(item))
	}
}

// AddReply adds the encoding of a reply.
func (v *Values) AddReply(r Reply) {
	if start := len(v.memory); start+r.ResultBytes() < MaxKeptBytes {
		v.memory = EncodeReply(v.memory, r)
		v.All = append(v.All, v.memory[start:])
	} else {
		v.All = append(v.All, EncodeReply(nil, r))
	}
}

// Reset drops all values.
func (v *Values) Reset() {
	clear(v.All)
	if v.All, v.memory = v.All[:0], v.memory[:0]; cap(v.All) > maxKeptValues {
		v.All = nil
	}
}
