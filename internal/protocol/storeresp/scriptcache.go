package storeresp

import (
	"bytes"
	"container/list"
	"fmt"
	"sync"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// Limits of the scriptCache. The limit for one script is low, because each EVALSHA copies the
// cached script into its query.
const maxCachedScriptBytes, maxScriptCacheBytes, cachedScriptOverhead = 64 << 10, 4 << 20, 256

var errLongCachedScript = redis.ReplyError(fmt.Sprintf("ERR a token with the role read can load "+
	"a script of at most %d bytes; use EVAL_RO, or a token that may write", maxCachedScriptBytes))

// scriptCache is a node's redis.ScriptCache. When it is full, it evicts the least recently used
// script. The zero value is empty. It is safe for concurrent use.
type scriptCache struct {
	compiling sync.Mutex // allows one compilation at a time, to bound memory and CPU time

	mu       sync.Mutex
	byDigest map[string]*list.Element
	order    list.List // of cachedScript, the least recently used first
	bytes    int
}

type cachedScript struct {
	digest string
	text   []byte
}

// Get returns the source of the script with the given digest, and marks it as recently used. The
// caller must not modify the result.
func (c *scriptCache) Get(digest string) (text []byte, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	element := c.byDigest[digest]
	if element == nil {
		return nil, false
	}
	c.order.MoveToBack(element)
	return element.Value.(cachedScript).text, true
}

// Load adds a copy of a script's source to the cache. It returns an error if the script is too long
// or does not compile.
func (c *scriptCache) Load(digest string, text []byte) error {
	if _, found := c.Get(digest); found {
		return nil
	} else if len(text) > maxCachedScriptBytes {
		return errLongCachedScript
	}
	c.compiling.Lock()
	defer c.compiling.Unlock()
	err := scripting.Compile(&keyspace.Script{Text: string(text)})
	if err == nil {
		c.add(cachedScript{digest, bytes.Clone(text)})
	}
	return err
}

func (c *scriptCache) add(script cachedScript) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byDigest == nil {
		c.byDigest = map[string]*list.Element{}
	} else if c.byDigest[script.digest] != nil {
		return
	}
	c.byDigest[script.digest] = c.order.PushBack(script)
	for c.bytes += len(script.text) + cachedScriptOverhead; c.bytes > maxScriptCacheBytes; {
		oldest := c.order.Remove(c.order.Front()).(cachedScript)
		delete(c.byDigest, oldest.digest)
		c.bytes -= len(oldest.text) + cachedScriptOverhead
	}
}

// Flush empties the cache.
func (c *scriptCache) Flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.order.Init()
	c.byDigest, c.bytes = nil, 0
}
