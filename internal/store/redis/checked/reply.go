package checked

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func (c *Call) ReplyInteger(n int) { c.ReplyInt64(int64(n)) }

// ReplyInt64 needs no room for a reply that is only this integer.
func (c *Call) ReplyInt64(n int64) {
	fits := len(c.reply.Values) == 0 || c.unchecked.ChargeBytes(execution.Returned, 0)
	c.Require(fits, execution.ResultsTooLarge)
	c.emit(strconv.AppendInt([]byte{':'}, n, 10))
}

func (c *Call) ReplyBulk(b []byte) { replyElement(c, '$', b) }

func (c *Call) ReplyString(s string) { replyElement(c, '$', s) }

func (c *Call) ReplyStatus(text string) { replyElement(c, '+', text) }

func (c *Call) replyDouble(n float64) { replyElement(c, ',', redis.EncodeScore(n)) }

func (c *Call) ReplyNull() { replyElement(c, '_', "") }

func (c *Call) ReplyNullArray() { replyElement(c, 'N', "") }

func (c *Call) ReplyArray(elements int) { replyElement(c, '*', strconv.Itoa(elements)) }

func (c *Call) ReplyMap(pairs int) { replyElement(c, '%', strconv.Itoa(pairs)) }

// replyPairs begins an array of pairs, which is flat in RESP2, as for WITHSCORES. Each pair is a
// replyPairKey and a value.
func (c *Call) replyPairs(pairs int) { replyElement(c, 'P', strconv.Itoa(pairs)) }

func (c *Call) replyPairKey(key string) { replyElement(c, 'p', key) }

// ReplyNestedMap begins a map that is an array of pairs in RESP2, as for XREAD. Each pair is a
// ReplyNestedKey and a value.
func (c *Call) ReplyNestedMap(pairs int) { replyElement(c, 'M', strconv.Itoa(pairs)) }

func (c *Call) ReplyNestedKey(key string) { replyElement(c, 'm', key) }

func replyElement[T string | []byte](c *Call, kind byte, content T) {
	c.Require(c.unchecked.ChargeBytes(execution.Returned, len(content)), execution.ResultsTooLarge)
	c.emit(append(append(make([]byte, 0, 1+len(content)), kind), content...))
}

// emit adds an element to the reply: an index of elementWriters, and its content. So a stored reply
// belongs to neither version of RESP, and a View can stream a large one.
func (c *Call) emit(element []byte) {
	if stream := c.unchecked.Stream; stream == nil {
		c.reply.Values = append(c.reply.Values, element)
	} else if !stream.Each(element) && c.Err == nil {
		c.Check(execution.ResultsTooLarge)
	}
}
