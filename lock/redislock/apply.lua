-- Makes each change whose expectation holds. value.go says how a value is laid out.
--
-- KEYS: the set of what is running, the sorted set of what is waiting, the records, and in a
-- cluster absentKey.
-- ARGV: '1' if replicas are waited for; the highest role, state and mark that this
-- release knows; a byte for each change up to the last that drains the inbox, 1 if it does;
-- then for each record
--   the version that is expected, and a byte more if a delivery caused the change;
--     '' for no record
--   the value without its stamp
--   its TTL in milliseconds; '' for none. What is acknowledged has none, and says here
--     in how many microseconds it is due.
--
-- Returns one string: now, and for each change 'B' (begun), 'C' and the stamp (changed),
-- 'R' and the value that stands with its length in front (refused), or 'F' (no room).
--
-- Nothing is undone after an error, so no record may cause one.
local call, sub, byte = redis.call, string.sub, string.byte
local FORMAT, HEAD, RUNNING, RELEASED, UNKNOWN = 1, 55, 1, 3, 4
local t = call('TIME')
local now = t[1] * 1000000 + t[2]
local moment = struct.pack('<d', now)
local fresh = string.char(FORMAT) .. moment .. moment .. moment
local started, ended, counts, reply = {}, {}, {}, {moment}

local function over(head)
	local written, _, state, role, mark, retain = struct.unpack('<dc16BBI4d', head, 18)
	return retain > 0 and written + retain <= now and role <= tonumber(ARGV[2]) and state <= tonumber(ARGV[3])
		and mark <= tonumber(ARGV[4]) and (state > 0 or role > 0)
end

local function index(key, old, state, ttl)
	if state == RUNNING then
		started[#started + 1] = key
	elseif old == RUNNING then
		ended[#ended + 1] = key
	end
	if state == RELEASED or state == UNKNOWN then
		call('ZADD', KEYS[2], ttl == '' and '+inf' or now / 1000 + ttl, key)
	elseif old == RELEASED or old == UNKNOWN then
		call('ZREM', KEYS[2], key)
	end
end

local function count(field, n)
	counts[field] = (counts[field] or 0) + n
end

-- Puts an acknowledged record that stands into the inbox's indexes, or, without a due time,
-- takes it out. due.go names them; they lie in the slot of KEYS[2].
local function inbox(key, state, due)
	local scope, sign = string.match(key, '^.*:([^:]*):'), due and 1 or -1
	if due then
		call('ZADD', KEYS[2] .. '/due/' .. scope, now + due, key)
	else
		call('ZREM', KEYS[2] .. '/due/' .. scope, key)
	end
	count(state .. ':' .. scope, sign)
	count('0:' .. scope, sign * call('STRLEN', key))
end

local function refuse(value)
	return 'R' .. struct.pack('<I4', #value) .. value
end

-- A full server refuses no script that has begun with a removal: so its inbox still drains. What
-- is new in the same batch must then be refused here. Neither command changes anything.
local full
local function makeWay()
	if full == nil then
		full = type(redis.pcall('ZADD', KEYS[2], 'XX', '0', '')) == 'table'
		call('ZREM', KEYS[2], '')
	end
end

local function put(run, key, value, ttl)
	if ttl == '' then
		return run('SET', key, value)
	end
	return run('SET', key, value, 'PX', ttl)
end

local function change(key, expect, value, ttl, i)
	local due
	if byte(value, 20) % 2 == 1 then -- the mark of what is acknowledged
		due, ttl = ttl, ''
	elseif expect == '' and ttl == '' and not full and call('SET', key, fresh .. value, 'NX') then
		index(key, nil, byte(value, 17), ttl)
		return 'B'
	end
	local head = redis.pcall('GETRANGE', key, '0', '54')
	local stands, old = '', nil
	if head ~= '' then
		if type(head) ~= 'string' then
			return refuse('of another type')
		elseif #head < HEAD or byte(head) ~= FORMAT then
			return refuse(call('GET', key))
		end
		stands, old = sub(head, 26, 41), byte(head, 42)
		if stands ~= expect and stands == sub(value, 1, 16) then
			local whole = call('GET', key)
			if ARGV[1] == '1' then
				-- Replicas are waited for up to what this connection has written last, so
				-- that is written once more: it may have been another that wrote it first.
				makeWay()
				call('SET', key, whole, 'KEEPTTL')
			end
			return refuse(whole)
		end
		if old ~= RUNNING and over(head) then
			stands = ''
		end
	end
	local stamp
	if stands == expect then
		stamp = stands == '' and fresh or sub(head, 1, 17) .. moment
	elseif stands == sub(expect, 1, 16) then
		stamp = sub(head, 1, 9) .. moment .. moment
	else
		return refuse(stands == '' and '' or call('GET', key))
	end
	if old and byte(head, 45) % 2 == 1 then
		makeWay()
		inbox(key, old)
	elseif full and old ~= RUNNING and byte(ARGV[5], i) ~= 1 then
		return 'F'
	end
	if put(old == RUNNING and redis.pcall or call, key, stamp .. value, ttl).err then
		makeWay() -- what was let begin must be able to end
		put(call, key, stamp .. value, ttl)
	end
	index(key, old, byte(value, 17), ttl)
	if due then
		inbox(key, byte(value, 17), due)
	end
	return 'C' .. stamp
end

if ARGV[5] ~= '' then
	makeWay()
end
for i = 1, (#ARGV - 5) / 3 do
	reply[i + 1] = change(KEYS[i + 2], ARGV[3 * i + 3], ARGV[3 * i + 4], ARGV[3 * i + 5], i)
end
for field, n in pairs(counts) do
	if n ~= 0 and call('HINCRBY', KEYS[2] .. '/backlog', field, n) <= 0 then
		call('HDEL', KEYS[2] .. '/backlog', field)
	end
end
if #started > 0 then
	call('SADD', KEYS[1], unpack(started))
end
if #ended > 0 then
	call('SREM', KEYS[1], unpack(ended))
end
return table.concat(reply)
