package scripting

import "github.com/drystone-store/drystone/internal/store/redis"

// scriptRow is one interpreter's cached copy of a command from scriptTable. It also holds memory
// that each call of the command reuses for its first operation.
type scriptRow struct {
	spelling string        // the command's name, as a script has spelled it
	command  redis.Command // a copy, so that a lookup touches less memory
	cache    redis.StepCache
}

// rowCache holds the rows that the scripts of one interpreter have used.
type rowCache struct {
	bySpelling map[string]*scriptRow
	recent     [128]*scriptRow // indexed by a hash of the name's first three bytes and length
}

// maxKeptRows bounds rowCache.bySpelling, which could otherwise grow large, because a script can
// spell a name in any mix of upper and lower case.
const maxKeptRows = 128

// find returns the row of a command, or nil if scriptTable has none.
func (c *rowCache) find(name []byte) *scriptRow {
	if len(name) < 3 {
		return c.findOrAdd(name)
	}
	hash := 37*uint(name[0]) + 11*uint(name[1]) + 5*uint(name[2]) + uint(len(name))
	row := &c.recent[hash%uint(len(c.recent))]
	if *row == nil || (*row).spelling != string(name) {
		*row = c.findOrAdd(name)
	}
	return *row
}

func (c *rowCache) findOrAdd(name []byte) *scriptRow {
	if row := c.bySpelling[string(name)]; row != nil {
		return row
	}
	cmd := scriptTable.Named(name)
	if cmd == nil {
		return nil
	}
	if c.bySpelling == nil || len(c.bySpelling) == maxKeptRows {
		*c = rowCache{bySpelling: map[string]*scriptRow{}}
	}
	row := &scriptRow{spelling: string(name), command: *cmd}
	c.bySpelling[row.spelling] = row
	return row
}
