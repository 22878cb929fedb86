package execution

// MaxKeptBytes is how much memory a reply may leave behind for the next one.
const MaxKeptBytes = 64 << 10

// maxKeptValues is how many values the next reply may find memory for.
const maxKeptValues = 1024

// Values holds Reply.Values until the reply is encoded, in memory that is reused.
type Values struct {
	All    [][]byte
	memory []byte // of the first values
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

// Only returns a list with one value, which it does not copy, in place of all others.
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
	if len(v.All) == 1 { // the usual case, for which clear is slow
		v.All[0] = nil
	} else {
		clear(v.All)
	}
	if v.All, v.memory = v.All[:0], v.memory[:0]; cap(v.All) > maxKeptValues {
		v.All = nil
	}
}
