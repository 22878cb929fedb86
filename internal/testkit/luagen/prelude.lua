local lines = {}

-- show formats a value without addresses, the order of pairs or the sign of NaN.
local function show(v, depth)
  local kind = type(v)
  if kind == 'number' then return v ~= v and 'nan' or ('%.17g'):format(v) end
  if kind == 'string' then return '"' .. v .. '"' end
  if kind == 'boolean' then return tostring(v) end
  if kind ~= 'table' or depth == 0 then return kind end
  local fields = {}
  for key, value in pairs(v) do
    fields[#fields + 1] = show(key, 0) .. '=' .. show(value, depth - 1)
  end
  table.sort(fields)
  return '{' .. table.concat(fields, ',') .. '}'
end

local function emit(...)
  local values = {...}
  for i = 1, select('#', ...) do values[i] = show(values[i], 3) end
  lines[#lines + 1] = table.concat(values, ' ')
  return ...
end

local function try(...) emit(pcall(...)) end
local function pass(...) return ... end

-- plain replaces NaN and -0, whose signs may differ from those in Redis.
local function plain(x) return (x ~= x or x == 0) and 0 or x end

-- rough drops the digits in which two math libraries may differ.
local function rough(x) return tonumber(('%.9g'):format(plain(x * 1.0123456789123))) end

local meta = {}
for _, event in ipairs{'add', 'sub', 'mul', 'div', 'mod', 'pow', 'unm', 'concat', 'eq', 'lt', 'call',
  'index', 'newindex'} do
  meta['__' .. event] = function(...) emit(event, ...) return #lines % 3 > 0 and #lines end
end
local object, other = setmetatable({1}, meta), setmetatable({2}, meta)
local up, record = 3, {x = 1, y = 2.5}
