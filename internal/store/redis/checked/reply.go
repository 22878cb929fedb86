package checked

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// ReplyInteger adds an integer to the reply.
func (c *Call) ReplyInteger(n int) { c.ReplyInt64(int64(n)) }

// ReplyInt64 adds an integer to the reply. If it is the reply's first element, it does not count
// towards the size limit.
func (c *Call) ReplyInt64(n int64) {
	fits := len(c.reply.Values) == 0 || c.unchecked.ChargeBytes(execution.Returned, 0)
	c.Require(fits, execution.ResultsTooLarge)
	c.emit(strconv.AppendInt([]byte{':'}, n, 10))
}

// ReplyBulk adds bytes to the reply, as a bulk string.
func (c *Call) ReplyBulk(b []byte) { replyElement(c, '$', b) }

// ReplyString adds a bulk string to the reply.
func (c *Call) ReplyString(s string) { replyElement(c, '$', s) }

// ReplyStatus adds a simple string, such as OK, to the reply.
func (c *Call) ReplyStatus(text string) { replyElement(c, '+', text) }

func (c *Call) replyDouble(n float64) { replyElement(c, ',', redis.EncodeScore(n)) }

// ReplyNull adds the null for a missing string to the reply.
func (c *Call) ReplyNull() { replyElement(c, '_', "") }

// ReplyNullArray adds the null for a missing array to the reply.
func (c *Call) ReplyNullArray() { replyElement(c, 'N', "") }

// ReplyArray begins an array in the reply. Its elements must follow.
func (c *Call) ReplyArray(elements int) { replyElement(c, '*', strconv.Itoa(elements)) }

// ReplyMap begins a map in the reply. Its keys and values must follow alternately.
func (c *Call) ReplyMap(pairs int) { replyElement(c, '%', strconv.Itoa(pairs)) }

// replyPairs begins an array of pairs, which is flat in RESP2, as for WITHSCORES. Each pair is a
// replyPairKey and a value.
func (c *Call) replyPairs(pairs int) { replyElement(c, 'P', strconv.Itoa(pairs)) }

func (c *Call) replyPairKey(key string) { replyElement(c, 'p', key) }

// ReplyNestedMap begins a map that is an array of pairs in RESP2, as for XREAD. Each pair is a
// ReplyNestedKey and a value.
func (c *Call) ReplyNestedMap(pairs int) { replyElement(c, 'M', strconv.Itoa(pairs)) }

// ReplyNestedKey adds a key to the map that ReplyNestedMap has begun.
func (c *Call) ReplyNestedKey(key string) { replyElement(c, 'm', key) }

func replyElement[T string | []byte](c *Call, kind byte, content T) {
	c.Require(c.unchecked.ChargeBytes(execution.Returned, len(content)), execution.ResultsTooLarge)
	c.emit(append(append(make([]byte, 0, 1+len(content)), kind), content...))
}

// emit adds an element to the reply. An element is a byte for its type, followed by its content.
// This format keeps a stored reply independent of the RESP version, and lets a dispatch.View stream
// a large reply element by element.
func (c *Call) emit(element []byte) {
	if stream := c.unchecked.Stream; stream == nil {
		c.reply.Values = append(c.reply.Values, element)
	} else if !stream.Each(element) && c.Err == nil {
		c.Check(execution.ResultsTooLarge)
	}
}
