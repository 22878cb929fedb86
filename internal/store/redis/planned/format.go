package planned

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func formatSize(f *redis.Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.Integer(int64(r.Size))
	}
}

// formatDone writes 1 if the command had an effect, and otherwise 0.
func formatDone(f *redis.Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case r.Code == execution.OK:
		f.Integer(1)
	default:
		f.Integer(0)
	}
}

// formatValue writes the reply's value, or null.
func formatValue(f *redis.Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.Value(r)
	}
}

func formatElements(f *redis.Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.ElementArray(redis.ReplyWriter.Bulk)
	}
}

// formatFirst writes the only element of the reply, or null.
func formatFirst(write func(redis.ReplyWriter, []byte)) redis.Format {
	return func(f *redis.Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case f.Elements == 0:
			f.Null()
		default:
			f.Each(write)
		}
	}
}
