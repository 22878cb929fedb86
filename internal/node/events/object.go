package events

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"unicode/utf8"

	"github.com/drystone-store/drystone/raft"
)

// object is a JSON object that is being written. What a busy node tells thousands of times a minute
// is written through it, and not by reflection: it takes a fifth of the time.
type object []byte

// writer is a Body that writes its fields itself.
type writer interface{ write(*object) }

func (o *object) name(name string) {
	if (*o)[len(*o)-1] != '{' {
		*o = append(*o, ',')
	}
	*o = append(append(append(*o, '"'), name...), `":`...)
}

func (o *object) number(name string, n uint64) {
	o.name(name)
	*o = strconv.AppendUint(*o, n, 10)
}

func (o *object) ms(name string, ms float64) {
	o.name(name)
	*o = strconv.AppendFloat(*o, ms, 'f', 3, 64)
}

func (o *object) flag(name string, b bool) {
	o.name(name)
	*o = strconv.AppendBool(*o, b)
}

func (o *object) text(name, s string) {
	o.name(name)
	for i := range len(s) {
		if s[i] < ' ' || s[i] == '"' || s[i] == '\\' || s[i] >= 0x7f {
			quoted, err := json.Marshal(s)
			if err != nil {
				panic("events: " + err.Error())
			}
			*o = append(*o, quoted...)
			return
		}
	}
	*o = append(append(append(*o, '"'), s...), '"')
}

func (o *object) fields(name string, all fields) {
	o.name(name)
	*o = append(*o, '{')
	for _, f := range all {
		switch v := f.value.(type) {
		case bool:
			o.flag(f.name, v)
		case int:
			o.number(f.name, uint64(v))
		case uint64:
			o.number(f.name, v)
		case raft.Index:
			o.number(f.name, uint64(v))
		case raft.Term:
			o.number(f.name, uint64(v))
		case raft.NodeID:
			o.number(f.name, uint64(v))
		case []string: // positions, which need no escapes
			o.name(f.name)
			*o = append(*o, '[')
			for i, s := range v {
				if i > 0 {
					*o = append(*o, ',')
				}
				*o = append(append(append(*o, '"'), s...), '"')
			}
			*o = append(*o, ']')
		default:
			panic("events: a field of an unknown type")
		}
	}
	*o = append(*o, '}')
}

func (m Message) write(o *object) {
	o.number("from", m.From)
	o.number("to", m.To)
	o.text("type", m.Type)
	o.number("term", m.Term)
	o.text("text", m.Text)
	o.flag("refused", m.Refused)
	o.fields("fields", m.Fields)
}

func (l Lost) write(o *object) {
	l.Message.write(o)
	o.text("why", l.Why)
}

func (d Decided) write(o *object) {
	o.text("rule", d.Rule)
	o.number("term", d.Term)
	o.text("text", d.Text)
	o.flag("refused", d.Refused)
}

func (w Wrote) write(o *object) {
	o.ms("ms", w.Ms)
	o.number("entries", w.Entries)
	o.number("from_index", w.FromIndex)
	o.number("to_index", w.ToIndex)
}

func (r Request) write(o *object) {
	o.text("id", r.ID)
	o.text("operation", r.Operation)
	if utf8.ValidString(r.Name) {
		o.text("name", r.Name)
	} else {
		o.text("name", base64.StdEncoding.EncodeToString([]byte(r.Name)))
		o.text("name_encoding", "base64")
	}
	if r.Who != "" {
		o.text("who", r.Who)
	}
	o.text("outcome", r.Outcome)
	o.text("code", r.Code)
	o.number("index", r.Index)
	o.ms("ms", r.Ms)
	o.flag("replayed", r.Replayed)
}
