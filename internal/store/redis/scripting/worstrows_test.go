package scripting_test

import (
	"slices"

	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// worstFixtures has the Lua that fills the store. It runs for each i from 1 to the size n.
var worstFixtures = map[string]string{
	"none":    "",
	"strings": "call('set', 'k' .. i, i, 'ex', 1000 + i)",
	"names": `call('set', 'k' .. i, i) if i < 300 then call('sadd', 's' .. i, 1)
		call('hset', 't' .. i, 1, 1) call('zadd', 'u' .. i, 1, 1) call('lpush', 'v' .. i, 1)
		call('xadd', 'w' .. i, '*', 1, 1) end`,
	"string": "if i == 1 then call('set', 'a', long) call('set', ('a'):rep(512), 1) end",
	"list":   "call('rpush', 'a', i)",
	"leases": "call('rpush', 'a', i)", // newWorstStore reserves the items
	"nacked": "call('rpush', 'a', i)", // and returns them
	"jobs":   "call('rpush', 'a', i)", // and moves them from slots into the deque
	"runs":   "",                      // see fillRuns
	"hash":   "call('hset', 'a', i, i) call('hset', 'p', packed(i), 1)",
	"set":    "call('sadd', 'a', i) call('sadd', 'p', packed(i))",
	"sets":   "for j = 1, 4 do call('sadd', 'k' .. i % 4000 + 1, i * 4 + j) end call('sadd', 'a', i)",
	"zset":   "call('zadd', 'a', any(i) / 7e300, i) call('zadd', 'p', 0, packed(i))",
	"stream": "call('xadd', 'a', i, 'f', i) if i <= 90 then call('xadd', 'p', i, '', '') end",
	"groups": `call('xadd', 'a', i, 'f', i) call('xgroup', 'create', 'b', i, 0, 'mkstream')
		call('xgroup', 'createconsumer', 'b', 1, i)
		if i == 1 then call('xgroup', 'create', 'a', 'g', 0) call('xgroup', 'create', 'a', 'h', 0) end
		call('xreadgroup', 'group', 'g', i % 2, 'streams', 'a', '>')`,
	"wide": "if i % 1000 == 1 then call('xadd', 'a', i, times(4000, '')) end",
	"long": `if i <= 4 then call('hset', 'h', long .. i, long) call('sadd', 's', long .. i)
		call('zadd', 'z', 0, long .. i) call('rpush', 'l', long .. i) end`,
}

// worstPrelude has the helpers of fixtures and rows. They take few steps, which would dilute those
// of the command.
const worstPrelude = `
local call, n, C = redis.call, tonumber(ARGV[1]), ARGV[2]
local long, last = ('a'):rep(n), 'member000227'
local glob = '*' .. ('a'):rep(math.min(n / 10, 256)) .. 'b'
local function any(i) return i * 7919 % n + 1 end
local function packed(i) return 'member000' .. 100 + i % 128 end
local repeated
local function times(count, ...)
	if not repeated then
		repeated = {}
		for _ = 1, count do for _, v in ipairs{...} do repeated[#repeated + 1] = v end end
	end
	return unpack(repeated)
end
local function some(i, prefix, count)
	local t = {}
	for j = 1, count or 100 do t[j] = prefix .. (i * 100 + j) * 7919 % n + 1 end
	return unpack(t)
end
local function first(count)
	local t = {}
	for j = 1, count do t[j] = 'k' .. j end
	return unpack(t)
end
`

// worstRows has the inputs that take the most time for a step. Below the name of a fixture, each
// line has some commands, and the arguments that a loop over i passes to each. Statements may
// follow a semicolon. The name a is large, and p is as large as a packed object gets. Commands
// that fail follow a PING.
const worstRows = `
none
	ping echo: long
	time dbsize flushdb flushall pubsub|channels pubsub|numpat:
	flushall: ; for db = 0, 15 do call('select', db) call('set', 'a', 1) end
	ping: ; redis.pcall('zunionstore', 'b', 999, times(1000, 'x'))
	ping: ; redis.pcall('zadd', 'z', long, 1)
	ping: ; redis.pcall('incrbyfloat', 'f', '1e4999')
	select: i % 16
	pubsub|numsub: times(1000, '')
	publish: 'c', ''
	publish: 'c', long
	decide lpush sadd: 'k' .. i, i
	incrbyfloat: 'f', '0.1'
	incrbyfloat: 'f', '1e4900'
	hincrbyfloat: 'h', 'f', '1e-4900'
	zadd: 'z', '2.4703282292062327208828439643411068618252990130716238221279284125034e-324', 1
	zadd: 'z', '9007199254740993.00000001', 1
	zadd: 'z', times(500, '9007199254740993.0', 1)
	mset: times(500, 'k', '')
strings
	get strlen type ttl pttl expiretime pexpiretime memory|usage incr decr: 'k' .. any(i)
	getdel persist: 'k' .. any(i); call('set', 'k' .. any(i), 1, 'ex', 9)
	setnx getset append incrby decrby expire pexpire: 'k' .. any(i), i
	expireat pexpireat: 'k' .. any(i), 2e12 + i
	set: 'k' .. any(i), i, 'ex', i
	setex psetex: 'k' .. any(i), i, i
	getex: 'k' .. any(i), 'ex', i
	mget exists touch del unlink mset: some(i, 'k')
	msetnx: some(i, i)
	rename renamenx: 'k' .. any(i), 'b'; call(C, 'b', 'k' .. any(i))
	lmpop: 100, times(101, 'left')
	blpop brpop bzpopmin bzpopmax: times(100, '0')
	zmpop: 100, times(101, 'min')
	bzmpop: 0, 100, times(101, 'min')
	setbit setrange: 'k' .. any(i), 0, 1
	copy: 'k' .. any(i), 'k' .. i, 'db', i % 15 + 1, 'replace'
	bitop: 'or', 'b', some(i, 'k')
	zunion zinter zdiff zintercard sintercard: 1000, times(1000, 'none')
names
	keys: '*'
	keys: 'a'
	scan: 0, 'count', 1
	randomkey:
	scan: i
string
	get: 'a'
	getrange substr bitcount: 'a', 0, -1
	getbit: 'a', i
	setbit setrange: 'a', 0, i % 2
	setrange: 'k' .. i, n, 1
	bitpos: 'b', 1; if i == 1 then call('setbit', 'b', 8 * n, 1) end
	bitop: 'xor', 'b', times(100, 'a')
	bitop: 'not', 'b', 'a'
	copy: 'a', 'k' .. i
	set getset: 'a', long
	keys: glob
	bitfield: 'a', 'incrby', 'i64', 1, 1
	bitfield: 'b', times(500, 'incrby', 'i64', 1, 1)
	bitfield_ro: 'a', times(500, 'get', 'i64', 1)
list
	lpush rpush lpushx rpushx: 'a', times(1000, '')
	lpop rpop: 'a', 100; call('rpush', 'a', times(100, ''))
	lmpop: 1, 'a', 'left', 'count', 100; call('rpush', 'a', times(100, ''))
	blmpop: 0, 1, 'a', 'left', 'count', 100; call('rpush', 'a', times(100, ''))
	lmove: 'a', 'a', 'left', 'right'
	blmove: 'a', 'a', 'left', 'right', 0
	rpoplpush: 'a', 'a'
	brpoplpush: 'a', 'a', 0
	copy: 'a', 'b', 'replace'
	llen: 'a'
	lindex lpos: 'a', any(i)
	lrange: 'a', 0, -1
	lset: 'a', any(i) - 1, i
	linsert: 'a', 'before', n / 2, 'x'
	lrem: 'a', 0, any(i)
	ltrim: 'a', n / 4, -n / 4; do return end
leases
	del: 'a'; do return end
	set: 'a', 1; do return end
nacked
	rename: 'a', 'b'; call(C, 'b', 'a')
	ltrim: 'a', n / 4, -n / 4; do return end
	copy: 'a', 'b', 'replace'
	lpos: 'a', 'x'
	lrem: 'a', 0, 'x'
	lrange: 'a', 0, -1
	lindex: 'a', any(i)
	lpop: 'a', n / 2; do return end
	linsert: 'a', 'before', n / 2, 'x'
	lmove: 'a', 'a.dead', 'left', 'right'; call(C, 'a.dead', 'a', 'right', 'right')
jobs
	lmove: 'a', 'a', 'left', 'right'
	lset: 'a', any(i) - 1, i
	lpop: 'a', n / 2; do return end
	lpop: 'a'
	ltrim: 'a', n / 4, -n / 4; do return end
	linsert: 'a', 'before', n / 2, 'x'
runs
	lpush: 'a', 1; call('lpop', 'a')
	lmove: 'a', 'a', 'left', 'right'; call(C, 'a', 'a', 'right', 'left')
	lpop: 'a', 600; do return end
	linsert: 'a', 'before', 14, 'x'; call('lrem', 'a', 1, 'x')
	linsert: 'a', 'before', 20, 'x'; call('lrem', 'a', 1, 'x')
hash
	hset hmset hmget hdel: 'a', some(i, '')
	hset hmget: 'p', times(500, last, '1')
	hdel hmget: 'p', times(1000, 'member000999')
	hget hexists hstrlen: 'p', last
	hsetnx hincrby hincrbyfloat: 'p', last, 1
	hlen hgetall hkeys hvals: 'a'
	copy: 'a', 'b', 'replace'
	copy: 'p', 'b', 'replace'
	hrandfield: 'a', n / 2, 'withvalues'
	hrandfield: 'p', -n
	object|encoding object|refcount: 'p'
	hscan: 'a', 0, 'count', n
set
	sadd: 'a', some(i, i)
	srem smismember: 'a', some(i, '')
	sadd smismember: 'p', times(1000, last)
	sismember: 'p', last
	scard smembers: 'a'
	smove: 'p', 'b', last; call(C, 'b', 'p', last)
	spop: 'a', n / 2; do return end
	srandmember: 'a', n / 2
	srandmember: 'p', -n
	sscan: 'a', 0, 'count', n
	sunion sinter sdiff: 'a', 'a'
	sinter sdiff: times(1000, 'p')
	sinter: 'b', times(1000, 'p')
	sunionstore sinterstore sdiffstore: 'b', 'a'
	sintercard zintercard zdiff: 2, 'a', 'a'
	sintercard zintercard zinter zunion zdiff: 100, times(100, 'p')
	zunion zinter zdiff: 1, 'a'
	sunionstore: 'b', 'p'
sets
	sunion sdiff: 'a', first(4000)
	zunion zdiff: 1001, 'a', first(1000)
	zunionstore: 'b', 1000, first(1000)
zset
	zadd: 'a', some(i, '')
	zadd: 'p', times(250, '1', last, '2', last)
	zincrby: 'a', 0.1, any(i)
	zrem zmscore: 'a', some(i, '')
	zscore zrank zrevrank: 'p', last
	copy: 'a', 'b', 'replace'
	zcard: 'a'
	zcount: 'p', 0, 1
	zlexcount: 'p', '[' .. last, '[' .. last
	zlexcount: 'a', '[' .. any(i), '[' .. i
	zrange zrevrange: 'a', 0, -1, 'withscores'
	zrangebyscore: 'a', 0, 1, 'withscores'
	zrevrangebyscore: 'a', 1, 0, 'withscores'
	zrangebylex zrevrangebylex zremrangebylex: 'p', '(' .. last, '(' .. last
	zscan: 'a', 0, 'count', n
	zpopmin zpopmax: 'a', n / 2; do return end
	zremrangebyrank: 'a', 0, n / 2; do return end
	zremrangebyscore: 'a', 0, n / 7e301; do return end
	zunionstore zinterstore: 'b', 1, 'a'
	zunionstore zinterstore: 'b', 1, 'p'
	zunionstore: 'b', 8, times(8, 'a')
	zinterstore: 'b', 100, times(100, 'p')
	zunion zinter zdiff: 1, 'a', 'withscores'
	zdiffstore: 'b', 2, 'a', 'p'
	zrandmember: 'a', n / 2, 'withscores'
	zmpop: 1, 'a', 'max', 'count', n / 2; do return end
	zrangestore: 'b', 'a', 0, -1
stream
	xadd: 'a', 'maxlen', n, '*', 'f', i
	xadd: 'p', 'maxlen', 90, '*', '', ''
	xtrim: 'a', 'maxlen', n / 2; do return end
	xdel: 'a', some(i, '')
	copy: 'a', 'b', 'replace'
	xlen: 'a'
	xrange: 'a', '-', '+'
	xread: 'streams', times(1000, '9')
groups
	copy: 'a', 'c', 'replace'
	copy: 'b', 'c', 'replace'
	xgroup|create: 'b', 'g' .. any(i) .. '.' .. i, 0
	xgroup|setid: 'b', any(i), 0
	xgroup|destroy: 'b', any(i)
	xgroup|createconsumer xgroup|delconsumer: 'b', 1, any(i) * 2
	xgroup|delconsumer: 'a', 'g', 0; do return end
	xgroup|help xinfo|help:
	xreadgroup: 'group', 'h', ('c'):rep(512), 'streams', 'a', '>'; do return end
	xreadgroup: 'group', 'h', i, 'count', 1, 'streams', 'a', '>'
	xreadgroup: 'group', 'g', 0, 'streams', 'a', 0
	xack: 'a', 'g', some(i, '')
	xclaim: 'a', 'g', i, 0, some(i, '')
	xautoclaim: 'a', 'g', i, 0, 0, 'count', n, 'justid'
	xautoclaim: 'a', 'g', i, 1e9, 0, 'count', n
	xpending: 'a', 'g', '-', '+', n
	xpending: 'a', 'g', 'idle', 1e9, '-', '+', 1, 0
	xpending xinfo|consumers: 'b', 1
	xinfo|groups: 'b'
	xinfo|stream: 'a', 'full', 'count', 0
	xsetid: 'a', n + i
	xadd: 'b', '*', 'f', i
	copy: 'a', 'c', 'replace'
	copy: 'b', 'c', 'replace'
wide
	xrange: 'a', '-', '+'
	xrevrange: 'a', '+', '-'
	xread: 'streams', 'a', 0
long
	hscan: 'h', 0, 'match', '*aaaaaaab'
	sscan: 's', 0, 'match', '*[b-cd]'
	hgetall: 'h'
	sinter: 's', 's'
	zunionstore zinterstore: 'b', 2, 'z', 'z'
	zunion zinter zdiff zintercard: 2, 'z', 's'
	copy: 'z', 'b', 'replace'
	hrandfield: 'h', -9, 'withvalues'
	zlexcount: 'z', '[' .. long, '+'
	zrank: 'z', long .. 1
	lpos: 'l', long .. 5
`

// outsideScripts has the rows of the commands on scripts, which a script cannot call. Each is the
// step of a MULTI. SCRIPT KILL and SCRIPT HELP never reach the store.
var outsideScripts = map[string]func(text []byte) any{
	"eval":    func(text []byte) any { return redistest.EvalOfText(text) },
	"eval_ro": func(text []byte) any { return scripting.ReadEval{Eval: redistest.EvalOfText(text)} },
	"evalsha": func([]byte) any {
		return scripting.Eval{Digest: redis.DigestOf(nil), Args: make([][]byte, 999)}
	},
	"evalsha_ro": func([]byte) any {
		return scripting.ReadEval{Eval: scripting.Eval{Digest: redis.DigestOf(nil)}}
	},
	"script|load": func(text []byte) any { return scripting.LoadScript{Text: text} },
	"script|exists": func(text []byte) any {
		return scripting.FindScripts{Digests: slices.Collect(slices.Chunk(text, 40))}
	},
	"script|flush": func([]byte) any { return scripting.FlushScripts{} },
	"script|kill":  nil,
	"script|help":  nil,
}
