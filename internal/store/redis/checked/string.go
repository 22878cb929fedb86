package checked

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// TextToChange is like Text, for a string that Overwrite may change or create.
func (c *Call) TextToChange(name []byte) []byte {
	o, code := redis.StringToChange(c.unchecked, c.checkDestination(name))
	c.Check(code)
	return o.Value
}

// Overwrite writes patch at an offset of a string, fills any gap with zeros, and returns the new
// length. Existing bytes cannot be changed in place, because snapshots and watchers share the
// stored value. So such a change is charged for a copy of the whole string, unless the request has
// already copied it.
func (c *Call) Overwrite(name []byte, offset int, patch []byte) int {
	x := c.unchecked
	o, code := redis.StringToChange(x, c.checkDestination(name))
	c.Check(code)
	old := len(o.Value)
	length := max(len(o.Value), offset+len(patch))
	c.Require(uint64(length) <= c.ctx.Settings.MaxValueBytes, execution.TooLarge)
	c.PaySteps(redis.NameSteps)
	if offset >= old {
		c.PayCopy(o.CopyBytes + length - old)
		x.Append(&o, append(make([]byte, offset-old, length-old), patch...))
		return length
	}
	if x.CanPatch(&o) {
		c.PayCopy(x.PatchCopyBytes(&o, length))
		c.PayBytes(len(patch))
		x.Patch(&o, length, keyspace.Patch{Offset: offset, Bytes: patch})
		return length
	}
	c.PayCopy(length)
	value := make([]byte, length)
	copy(value, o.Value)
	copy(value[offset:], patch)
	x.ReplaceByKey(&o, value, o.Expires)
	return length
}

// ReplaceByText overwrites name with a string, whatever its old type. An empty value deletes the
// name.
func (c *Call) ReplaceByText(name, value []byte) {
	o := c.lookUpToReplace(name)
	c.Require(!execution.TooLong(c.ctx, value), execution.TooLarge)
	if len(value) > 0 {
		c.unchecked.ReplaceByKey(&o, value, 0)
	} else if o.Type != 0 {
		c.unchecked.Delete(&o)
	}
}
