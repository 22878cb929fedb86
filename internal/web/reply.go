package web

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/store"
)

// What the store answered, in words and in JSON.

func decodeReply(encoded []byte) store.Reply {
	reply, err := store.DecodeReply(encoded)
	assert(err == nil, "web: the store's own reply cannot be decoded")
	return reply
}

// answered is what an operation was answered.
type answered struct {
	name     string // that the request gave
	reply    *store.Reply
	index    uint64
	steps    []store.Step // of a transaction, if the request is known
	inBase64 bool
	out      *pieces
	// appendResults is answered.results. replyFields cannot name that method, which uses it.
	appendResults func(a *answered, dst []byte) []byte
}

// calledBy has the fields that callers know by another name.
var calledBy = map[string]string{"number": "value", "decided": "index"}

func called(field string) string { return cmp.Or(calledBy[field], field) }

// replyFields are all that the operations of the store answer with.
var replyFields = map[string]func(dst []byte, a *answered) []byte{
	"name": func(dst []byte, a *answered) []byte {
		return appendString(dst, a.name)
	},
	"size": func(dst []byte, a *answered) []byte {
		return strconv.AppendUint(dst, a.reply.Size, 10)
	},
	"reserved": func(dst []byte, a *answered) []byte {
		return strconv.AppendUint(dst, a.reply.Reserved, 10)
	},
	"lease": func(dst []byte, a *answered) []byte {
		if a.reply.Lease == 0 {
			return append(dst, "null"...)
		}
		return strconv.AppendUint(dst, a.reply.Lease, 10)
	},
	"deliveries": func(dst []byte, a *answered) []byte {
		return strconv.AppendUint(dst, a.reply.Deliveries, 10)
	},
	"index": func(dst []byte, a *answered) []byte {
		return strconv.AppendUint(dst, a.index, 10)
	},
	"created": func(dst []byte, a *answered) []byte {
		return strconv.AppendBool(dst, a.reply.Created)
	},
	"deleted": func(dst []byte, a *answered) []byte {
		return append(dst, "true"...)
	},
	"values": func(dst []byte, a *answered) []byte {
		return appendValues(dst, a.reply.Values, a.inBase64, a.out)
	},
	"value": func(dst []byte, a *answered) []byte {
		if len(a.reply.Values) == 0 {
			return append(dst, "null"...)
		}
		return appendValue(dst, a.reply.Values[0], a.inBase64, a.out)
	},
	"empty": func(dst []byte, a *answered) []byte {
		return strconv.AppendBool(dst, len(a.reply.Values) == 0)
	},
	"stacks": func(dst []byte, a *answered) []byte { return appendStacks(dst, a.reply.Stacks, a.out) },
	"next": func(dst []byte, a *answered) []byte {
		return appendValue(dst, a.reply.Next, a.inBase64, a.out)
	},
	"keys": func(dst []byte, a *answered) []byte { return appendKeys(dst, a.reply.Keys, a.out) },
	"revision": func(dst []byte, a *answered) []byte {
		return appendString(dst, revision(a.reply.Revision))
	},
	"number": func(dst []byte, a *answered) []byte {
		return append(dst, a.reply.Values[0]...)
	},
	"succeeded": func(dst []byte, a *answered) []byte {
		return strconv.AppendBool(dst, a.reply.Txn.Held)
	},
	"results": func(dst []byte, a *answered) []byte { return a.appendResults(a, dst) },
	"won": func(dst []byte, a *answered) []byte {
		return strconv.AppendBool(dst, a.reply.Created)
	},
	"decided": func(dst []byte, a *answered) []byte {
		return strconv.AppendUint(dst, a.reply.Index, 10)
	},
}

// revision is how callers write the op that changed a key last.
func revision(op uint64) string { return "r" + strconv.FormatUint(op, 10) }

// appendReply appends an object with these fields of a reply.
func appendReply(dst []byte, fields []string, a answered) []byte {
	a.inBase64 = needsBase64(a.reply.Values...) || !utf8.ValidString(a.reply.Next)
	a.appendResults = (*answered).results
	for i, f := range fields {
		if f == "reserved" && a.reply.Reserved == 0 {
			continue // a stack that is no queue is described as ever
		}
		dst = append(append(append(dst, "{,"[min(i, 1)], '"'), called(f)...), `":`...)
		dst = replyFields[f](dst, &a)
	}
	if a.inBase64 {
		dst = append(dst, encodedBase64...)
	}
	return append(dst, '}')
}

func appendStacks(dst []byte, stacks []store.StackInfo, out *pieces) []byte {
	dst = append(dst, '[')
	for i, s := range stacks {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendStack(dst, s.Name, s.Size, out)
	}
	return append(dst, ']')
}

// results appends the reply to each step of a transaction.
func (a *answered) results(dst []byte) []byte {
	dst = append(dst, '[')
	for i, s := range a.reply.Txn.Steps {
		o, reply := store.Operations.Named(s.Do), decodeReply(s.Reply)
		fields, name := o.Reply, ""
		if a.steps != nil {
			name = a.steps[i].Name()
		} else if o.Later != nil {
			fields = o.Later
		}
		dst = append(dst, ","[:min(i, 1)]...)
		dst = appendReply(dst, fields, answered{name: name, reply: &reply, index: a.index, out: a.out})
	}
	return append(dst, ']')
}

// appendStack appends a stack's line. Names that came by another protocol may be any bytes.
func appendStack(dst []byte, name string, size uint64, out *pieces) []byte {
	inBase64 := !utf8.ValidString(name)
	dst = appendValue(append(dst, `{"name":`...), name, inBase64, out)
	dst = appendNumber(dst, `,"size":`, size)
	if inBase64 {
		dst = append(dst, encodedBase64...)
	}
	return append(dst, '}')
}

func appendKeys(dst []byte, keys []store.KeyInfo, out *pieces) []byte {
	dst = append(dst, '[')
	for i, k := range keys {
		if i > 0 {
			dst = append(dst, ',')
		}
		inBase64 := !utf8.ValidString(k.Key)
		dst = appendValue(append(dst, `{"key":`...), k.Key, inBase64, out)
		dst = appendString(append(dst, `,"revision":`...), revision(k.Revision))
		if inBase64 {
			dst = append(dst, encodedBase64...)
		}
		dst = append(dst, '}')
	}
	return append(dst, ']')
}

// subject is what a request is about: a thing of some type, under a name, which is "" when it is
// not known.
type subject struct {
	of, name string
	txn      *store.Txn // that it is about instead
}

func subjectOf(s store.Step) subject {
	return subject{of: store.Operations.Named(s.Do).Type, name: s.Name()}
}

func (x *Exchange) failStore(code store.Code, of subject, outcome string) {
	if code == store.TooLarge {
		x.api.maxValue.Store(0) // it is not what this front believed
	}
	p := storeProblem(code, of, outcome)
	if x.step > 0 {
		p.detail = fmt.Sprintf("Step %d: %s", x.step, p.detail)
	}
	x.fail(p)
}

// aboutNames is what the store answers of a name.
var aboutNames = map[store.Code]struct {
	code   api.Code
	detail string
}{
	store.NoSuchStack:      {codeNoSuchStack, "There is no stack %[2]s."},
	store.NoSuchKey:        {codeNoSuchKey, "There is no key %[2]s."},
	store.Undecided:        {codeUndecided, "Nothing was decided under the name %[2]s."},
	store.WrongType:        {codeWrongType, "The name %[2]s stands for something that is no %[1]s."},
	store.RevisionMismatch: {codeRevisionMismatch, "The key %[2]s is not as the request expects it."},
	store.NotANumber:       {codeNotANumber, "The value of the key %[2]s is no whole number."},
	store.LeaseLost: {codeLeaseLost, "The stack %[2]s has no such lease: it has ended, or was " +
		"acknowledged."},
	store.Overflow: {codeOverflow, "The number of the key %[2]s would pass 64 bits."},
}

// storeProblem puts into words what the store answered. What is decided in the log must read the
// same for ever, so only the code and the command may go into it.
func storeProblem(code store.Code, of subject, outcome string) problem {
	if said, ok := aboutNames[code]; ok {
		detail := ""
		if of.name != "" {
			detail = fmt.Sprintf(said.detail, of.of, quoted(of.name))
		}
		p := storeErrors.problem(said.code, detail)
		if slices.Contains(storeErrors[said.code].Outcomes, outcome) {
			p.outcome = outcome
		}
		return p
	}
	switch code {
	case store.ResultsTooLarge:
		return storeErrors.problem(codeResultsTooLarge,
			"The results pass 16 MiB together, the limit of one transaction. No step was done.")
	case store.ResultsWithheld:
		p := storeErrors.problem(codeResultsWithheld, "")
		p.retrySafe = false // its steps were done
		return p
	case store.TooManyValues:
		return newProblem(codeValueTooLarge,
			fmt.Sprintf("One push may have at most %d values.", store.MaxValues))
	case store.TooLarge:
		return newProblem(codeValueTooLarge,
			"A value is larger than the setting max_value_bytes allows.")
	}
	return newProblem(codeBadRequest, "The store refuses a name or a count of this request. A "+
		"transaction can reserve one value of each stack.")
}

// wantsBytes says whether the client asks for the raw bytes of one value: it names them, and does
// not name JSON as just as good. Whatever is answered then depends on the header.
func (x *Exchange) wantsBytes() bool {
	x.w.Header()["Vary"] = varyAccept
	raw, asJSON := 0.0, 0.0
	for _, line := range x.r.Header["Accept"] {
		for item := range strings.SplitSeq(line, ",") {
			media, params, _ := strings.Cut(item, ";")
			switch media = strings.TrimSpace(media); {
			case strings.EqualFold(media, bytesType[0]):
				raw = max(raw, weightOf(params))
			case strings.EqualFold(media, jsonType[0]):
				asJSON = max(asJSON, weightOf(params))
			}
		}
	}
	return raw > asJSON
}

// weightOf is the q of an item of an Accept header, from 0 to 1.
func weightOf(params string) float64 {
	for param := range strings.SplitSeq(params, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(param), "=")
		if q, err := strconv.ParseFloat(value, 64); strings.EqualFold(name, "q") && err == nil {
			return q
		}
	}
	return 1
}
