package redis

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/store/execution"
)

func (c *call) replyInteger(n int) { c.replyInt64(int64(n)) }

// replyInt64 needs no room for a reply that is only this integer.
func (c *call) replyInt64(n int64) {
	fits := len(c.reply.Values) == 0 || c.unchecked.ChargeBytes(execution.Returned, 0)
	c.require(fits, execution.ResultsTooLarge)
	c.emit(strconv.AppendInt([]byte{':'}, n, 10))
}

func (c *call) replyBulk(b []byte)      { replyElement(c, '$', b) }
func (c *call) replyString(s string)    { replyElement(c, '$', s) }
func (c *call) replyStatus(text string) { replyElement(c, '+', text) }
func (c *call) replyDouble(n float64)   { replyElement(c, ',', EncodeScore(n)) }
func (c *call) replyNull()              { replyElement(c, '_', "") }
func (c *call) replyNullArray()         { replyElement(c, 'N', "") }
func (c *call) replyArray(elements int) { replyElement(c, '*', strconv.Itoa(elements)) }
func (c *call) replyMap(pairs int)      { replyElement(c, '%', strconv.Itoa(pairs)) }

// replyPairs begins an array of pairs, which is flat in RESP2, as for WITHSCORES. Each pair is a
// replyPairKey and a value.
func (c *call) replyPairs(pairs int)    { replyElement(c, 'P', strconv.Itoa(pairs)) }
func (c *call) replyPairKey(key string) { replyElement(c, 'p', key) }

// replyNestedMap begins a map that is an array of pairs in RESP2, as for XREAD. Each pair is a
// replyNestedKey and a value.
func (c *call) replyNestedMap(pairs int)  { replyElement(c, 'M', strconv.Itoa(pairs)) }
func (c *call) replyNestedKey(key string) { replyElement(c, 'm', key) }

func replyElement[T string | []byte](c *call, kind byte, content T) {
	c.require(c.unchecked.ChargeBytes(execution.Returned, len(content)), execution.ResultsTooLarge)
	c.emit(append(append(make([]byte, 0, 1+len(content)), kind), content...))
}

// emit adds an element to the reply: an index of elementWriters, and its content. So a stored reply
// belongs to neither version of RESP, and a View can stream a large one.
func (c *call) emit(element []byte) {
	if stream := c.unchecked.Stream; stream == nil {
		c.reply.Values = append(c.reply.Values, element)
	} else if !stream.Each(element) && c.Err == nil {
		c.check(execution.ResultsTooLarge)
	}
}

var elementWriters = [...]func(ReplyWriter, []byte){
	'e': writeEntry,
	':': writeDecimal,
	'$': ReplyWriter.Bulk,
	'+': func(w ReplyWriter, text []byte) { w.Status(string(text)) },
	'-': func(w ReplyWriter, text []byte) { w.Error(string(text)) },
	',': writeScore,
	'_': func(w ReplyWriter, _ []byte) { w.Null() },
	'N': func(w ReplyWriter, _ []byte) { w.NullArray() },
	'*': headerWriter(ReplyWriter.Array, ReplyWriter.Array),
	'%': headerWriter(ReplyWriter.Map, ReplyWriter.Map),
	'P': headerWriter(ReplyWriter.Map, ReplyWriter.Array),
	'M': headerWriter(ReplyWriter.Array, ReplyWriter.Map),
	'p': func(w ReplyWriter, key []byte) { writePairKey(w, key, w.IsRESP3()) },
	'm': func(w ReplyWriter, key []byte) { writePairKey(w, key, !w.IsRESP3()) },
}

func headerWriter(resp2, resp3 func(ReplyWriter, int)) func(ReplyWriter, []byte) {
	return func(w ReplyWriter, digits []byte) {
		if n, _ := ParseInteger(digits); w.IsRESP3() {
			resp3(w, int(n))
		} else {
			resp2(w, int(n))
		}
	}
}

func writePairKey(w ReplyWriter, key []byte, nested bool) {
	if nested {
		w.Array(2)
	}
	w.Bulk(key)
}

func writeEmitted(w ReplyWriter, element []byte) { elementWriters[element[0]](w, element[1:]) }

func formatEmitted(f *Formatter) {
	if !f.Failed(f.Next()) {
		f.each(writeEmitted)
	}
}
