package lua

// lookupCache stores the positions at which the string constants of scripts were found in frozen
// tables. Most table searches are of this kind: "redis.call" looks up "redis" in the globals, and
// then "call" in that table. Neither a constant nor a frozen table's keys can change, so a result
// stays valid for all later runs. The cache does not affect the steps or bytes that a run counts.
type lookupCache [128]lookup

type lookup struct {
	table    *Table
	key      *stringBox
	position int
}

func (c *lookupCache) slot(key *stringBox) *lookup { return &c[key.hash%uint32(len(c))] }

// get returns the position of a key if the cache has it.
func (c *lookupCache) get(t *Table, key *stringBox) (position int, ok bool) {
	cached := c.slot(key)
	return cached.position, cached.key == key && cached.table == t
}

// find returns the position of key among the entries of the frozen table t, or -1. key must be a
// string that is shared between runs, such as a constant.
func (c *lookupCache) find(t *Table, key *stringBox) int {
	if position, ok := c.get(t, key); ok {
		return position
	}
	position := t.findString(key)
	if position >= 0 {
		*c.slot(key) = lookup{table: t, key: key, position: position}
	}
	return position
}
