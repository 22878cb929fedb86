package handlers

import (
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// copyObject runs COPY source destination [DB database] [REPLACE].
func copyObject(c *checked.Call, a [][]byte) {
	database, replace := c.Database(), false
	for o := a[2:]; len(o) > 0; o = o[1:] {
		if redis.Is(o[0], "replace") {
			replace = true
			continue
		}
		c.Expect(redis.Is(o[0], "db") && len(o) > 1, redis.ErrSyntax)
		o = o[1:]
		database, c.Err = redis.ParseDatabase(o[0])
	}
	c.Expect(database != c.Database() || string(a[0]) != string(a[1]),
		"ERR source and destination objects are the same")
	if c.Duplicate(a[0], a[1], database, replace) {
		c.ReplyInteger(1)
	} else {
		c.ReplyInteger(0)
	}
}

func randomKey(c *checked.Call, _ [][]byte) {
	if name := c.RandomName(); name != "" {
		c.ReplyString(name)
	} else {
		c.ReplyNull()
	}
}

// objectRefCount runs OBJECT REFCOUNT key. The count is always 1, because no two names share an
// object.
func objectRefCount(c *checked.Call, a [][]byte) {
	if c.TypeOf(a[0]) != 0 {
		c.ReplyInteger(1)
	} else {
		c.ReplyNull()
	}
}

// objectEncoding runs OBJECT ENCODING key. It replies with the name of the Redis 7.0 encoding that
// best matches the object.
func objectEncoding(c *checked.Call, a [][]byte) {
	switch of := c.TypeOf(a[0]); of {
	case 0:
		c.ReplyNull()
	case keyspace.Stack:
		c.ReplyString("quicklist")
	case keyspace.Stream:
		c.ReplyString("stream")
	case keyspace.Key, keyspace.Decision:
		c.ReplyString(stringEncoding(c.Text(a[0])))
	default:
		c.ReplyString(dictEncoding(c, c.Dict(of, a[0])))
	}
}

// The size limits of Redis's compact encodings: for a string (embstr), and for a member or a value
// (listpack).
const maxEmbeddedBytes, maxListpackBytes = 44, 64

func stringEncoding(value []byte) string {
	if _, isInteger := redis.ParseInteger(value); isInteger {
		return "int"
	} else if len(value) <= maxEmbeddedBytes {
		return "embstr"
	}
	return "raw"
}

func dictEncoding(c *checked.Call, d *keyspace.Dict) string {
	isSet := d.Type() == keyspace.Set
	isCompact := d.Packed() && redis.Walk(d, redis.Ranks{From: 0, To: d.Len()}, false,
		func(member, value string) bool {
			c.PaySteps(redis.VisitSteps)
			if isSet {
				return stringEncoding([]byte(member)) == "int"
			}
			return max(len(member), len(value)) <= maxListpackBytes
		})
	switch {
	case isCompact && isSet:
		return "intset"
	case isCompact:
		return "listpack"
	case d.Type() == keyspace.SortedSet:
		return "skiplist"
	}
	return "hashtable"
}
