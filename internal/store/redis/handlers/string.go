package handlers

import (
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// getRange runs GETRANGE key start end. Unlike in LRANGE, an end index that lies before the first
// byte is treated as 0.
func getRange(c *checked.Call, a [][]byte) {
	start, end := c.Integer(a[1]), c.Integer(a[2])
	value := c.Text(a[0])
	if size := int64(len(value)); end < -size && (start >= 0 || start <= end) {
		end = 0
	}
	offset, count := redis.SpanOf(int64(len(value)), start, end)
	c.ReplyBulk(value[offset : offset+count])
}

// setRange runs SETRANGE key offset value.
func setRange(c *checked.Call, a [][]byte) {
	offset, patch := c.Integer(a[1]), a[2]
	c.Expect(offset >= 0, "ERR offset is out of range")
	length := len(c.TextToChange(a[0]))
	if len(patch) > 0 {
		c.Expect(offset <= (redis.MaxBitOffset+1)/8-int64(len(patch)),
			"ERR string exceeds maximum allowed size (proto-max-bulk-len)")
		length = c.Overwrite(a[0], int(offset), patch)
	}
	c.ReplyInteger(length)
}
