package redis

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// textToChange is like text, for a string that overwrite may change or create.
func (c *call) textToChange(name []byte) []byte {
	o, code := stringToChange(c.unchecked, c.destination(name))
	c.check(code)
	return o.Value
}

// overwrite puts bytes at an offset of a string, which it pads with zeros, and returns its length.
// Snapshots and watchers share the stored value, so a change before its end pays for a whole copy,
// unless the request has one already.
func (c *call) overwrite(name []byte, offset int, patch []byte) int {
	x := c.unchecked
	o, code := stringToChange(x, c.destination(name))
	c.check(code)
	old, length := len(o.Value), max(len(o.Value), offset+len(patch))
	c.require(uint64(length) <= c.ctx.Settings.MaxValueBytes, execution.TooLarge)
	c.paySteps(nameSteps)
	if offset >= old {
		c.payCopy(o.CopyBytes + length - old)
		x.Append(&o, append(make([]byte, offset-old, length-old), patch...))
		return length
	}
	if x.CanPatch(&o) {
		c.payCopy(x.PatchCopyBytes(&o, length))
		c.payBytes(len(patch))
		x.Patch(&o, length, keyspace.Patch{Offset: offset, Bytes: patch})
		return length
	}
	c.payCopy(length)
	value := make([]byte, length)
	copy(value, o.Value)
	copy(value[offset:], patch)
	x.ReplaceByKey(&o, value, o.Expires)
	return length
}

// replaceByText stores a string in place of whatever has a name. An empty one deletes the name.
func (c *call) replaceByText(name, value []byte) {
	o := c.toReplace(name)
	c.require(!execution.TooLong(c.ctx, value), execution.TooLarge)
	if len(value) > 0 {
		c.unchecked.ReplaceByKey(&o, value, 0)
	} else if o.Type != 0 {
		c.unchecked.Delete(&o)
	}
}
