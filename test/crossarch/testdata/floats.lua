-- Passes three numbers through every operator, function and command that computes with a float or
-- converts one. It stores and returns all bits of the results.
local key, a, b, c = KEYS[1], tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
local results = {}

local function try(...)
	for _, v in pairs({select(2, pcall(...))}) do
		results[#results + 1] = type(v) == 'number' and {v, {double = v}, struct.pack('d', v)} or v
	end
end

local function command(...) results[#results + 1] = redis.pcall(...) end

try(function() return a * b + c, a * b - c, c - a * b, a / b, a % b, a ^ b, -a, a < b, a .. '' end)
for name, f in pairs(math) do
	if type(f) == 'function' then
		try(f, a, b)
		local _, score = pcall(f, b, c)
		command('ZADD', key .. ':math', score or 0, name)
	end
end
for _, f in pairs(bit) do try(f, a, b) end

-- A NaN that the processor makes has another sign on arm64.
for _, x in ipairs({a, a * b - a * b, -(c / c)}) do
	try(string.format, '%d %u %x %o %c %e %.3f %+g %.17g %s %q', x, x, x, x, x, x, x, x, x, x, x)
	try(struct.pack, 'bBhHiIlLfd', x, x, x, x, x, x, x, x, x, x)
	try(struct.unpack, 'ff', struct.pack('d', x))
	try(struct.unpack, 'Ll', struct.pack('dd', x, x))
	try(cmsgpack.pack, x)
	try(cmsgpack.unpack, cmsgpack.pack(x))
	try(cjson.encode, {x})
	try(cjson.decode, tostring(x))
	try(string.sub, 'abcdef', x)
	try(string.find, 'abcdef', '.', x)
	try(string.char, x)
	try(select, x, 1, 2, 3)
	try(unpack, {1, 2, 3}, x, x)
	try(tonumber, '10', x)
	try(function() local t = {1, 2} t[x] = 3 return #t, table.maxn(t), cmsgpack.pack(t) end)
	try(function() local n = 0 for i = x, b, c do n = n + 1 if n == 3 then return i end end end)

	command('APPEND', key .. ':text', x)
	command('INCRBYFLOAT', key .. ':sum', x)
	command('HINCRBYFLOAT', key .. ':hash', 'sum', x)
	command('ZINCRBY', key .. ':math', x, 'sin')
	command('ZCOUNT', key .. ':math', x, b)
	command('BLPOP', key .. ':none', x)
end

for _, aggregate in ipairs({'SUM', 'MIN', 'MAX'}) do
	for _, store in ipairs({'ZUNIONSTORE', 'ZINTERSTORE'}) do
		local from = key .. ':math'
		command(store, key .. store .. aggregate, 3, from, from, from, 'WEIGHTS', a, b, c, 'AGGREGATE', aggregate)
	end
end
command('ZRANGE', key .. 'ZUNIONSTORESUM', 0, -1, 'WITHSCORES')
redis.call('SET', key, cmsgpack.pack(results))
return results
