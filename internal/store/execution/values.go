package execution

// MaxKeptBytes limits the size of a buffer that is kept after a reply, for reuse by the next reply.
const MaxKeptBytes = 64 << 10

// maxKeptValues is the largest capacity of Values.All that Reset keeps for the next reply.
const maxKeptValues = 1024

// Values holds Reply.Values until the reply is encoded, in memory that is reused.
type Values struct {
	All    [][]byte
	memory []byte // holds the values, up to MaxKeptBytes; further ones get their own slices
}

// Add adds a copy of an item.
func (v *Values) Add(item string) { v.addJoined("", item) }

func (v *Values) addJoined(head, tail string) {
	start := len(v.memory)
	if start+len(head)+len(tail) > MaxKeptBytes {
		v.All = append(v.All, []byte(head+tail))
		return
	}
	if head != "" {
		v.memory = append(v.memory, head...)
	}
	v.memory = append(v.memory, tail...)
	v.All = append(v.All, v.memory[start:])
}

// OnlyCopy is like Only, with a copy of the value.
func (v *Values) OnlyCopy(value string) [][]byte {
	v.Reset()
	v.Add(value)
	return v.All
}

// Only replaces all values with a single value, which it does not copy, and returns the list.
func (v *Values) Only(value []byte) [][]byte {
	v.Reset()
	v.All = append(v.All, value)
	return v.All
}

// AddReply adds the encoding of a reply.
func (v *Values) AddReply(r *Reply) {
	if start := len(v.memory); start+r.ResultBytes() < MaxKeptBytes {
		v.memory = r.Append(v.memory)
		v.All = append(v.All, v.memory[start:])
	} else {
		v.All = append(v.All, r.Append(nil))
	}
}

// Reset drops all values.
func (v *Values) Reset() {
	if len(v.All) == 0 {
		return
	}
	if len(v.All) == 1 { // in this usual case, an assignment is faster than clear
		v.All[0] = nil
	} else {
		clear(v.All)
	}
	if v.All, v.memory = v.All[:0], v.memory[:0]; cap(v.All) > maxKeptValues {
		v.All = nil
	}
}
