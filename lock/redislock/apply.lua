-- Applies each change whose expected version matches. See value.go for the value layout.
--
-- KEYS: the running set, the waiting sorted set, the record keys and, in a cluster, absentKey.
-- ARGV[1]: '1' if the caller waits for replicas.
-- ARGV[2..4]: the highest role, state and mark that this release supports.
-- ARGV[5]: one byte per change, which is 1 if the change drains the inbox (see drainFlags).
-- Then three arguments per change:
--   1. The expected version, or '' for no record. An extra byte means "update last seen".
--   2. The new value, without its stamp.
--   3. The TTL in milliseconds, or '' for none. Inbox events never expire, so for them
--      this is the number of microseconds until the event is due.
--
-- Returns one string: the server's time, followed by one of these for each change:
--   'B'                                  the record was created
--   'C', stamp                           the change was applied
--   'R', length-prefixed current value   the change was rejected
--   'F'                                  the server is out of memory
--
-- Redis does not roll back a failed script, so no stored value may cause an error.
local call, sub, byte = redis.call, string.sub, string.byte
local FORMAT, HEAD, RUNNING, RELEASED, UNKNOWN = 1, 55, 1, 3, 4
local t = call('TIME')
local now = t[1] * 1000000 + t[2]
local packedNow = struct.pack('<d', now)
local fresh = string.char(FORMAT) .. packedNow .. packedNow .. packedNow
local started, ended, counts, reply = {}, {}, {}, {packedNow}

local function expired(head)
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

-- Adds a stored event to the inbox indexes, or removes it if due is nil. The index keys are
-- defined in due.go and are in the same slot as KEYS[2].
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

local function reject(value)
	return 'R' .. struct.pack('<I4', #value) .. value
end

-- Once a script has run a delete command, Redis lets it write even above maxmemory. We use
-- this so that the inbox can still drain. The script must then reject new records itself, so
-- ZADD first tests whether memory is full. Neither command changes any data.
local full
local function bypassMemoryLimit()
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
	if byte(value, 20) % 2 == 1 then -- the inbox has acknowledged this event
		due, ttl = ttl, ''
	elseif expect == '' and ttl == '' and not full and call('SET', key, fresh .. value, 'NX') then
		index(key, nil, byte(value, 17), ttl)
		return 'B'
	end
	local head = redis.pcall('GETRANGE', key, '0', '54')
	local current, old = '', nil
	if head ~= '' then
		if type(head) ~= 'string' then
			return reject('of another type')
		elseif #head < HEAD or byte(head) ~= FORMAT then
			return reject(call('GET', key))
		end
		current, old = sub(head, 26, 41), byte(head, 42)
		if current ~= expect and current == sub(value, 1, 16) then
			local whole = call('GET', key)
			if ARGV[1] == '1' then
				-- WAIT covers only writes from this connection. Another connection may have
				-- applied this change, so write the value again.
				bypassMemoryLimit()
				call('SET', key, whole, 'KEEPTTL')
			end
			return reject(whole)
		end
		if old ~= RUNNING and expired(head) then
			current = ''
		end
	end
	local stamp
	if current == expect then
		stamp = current == '' and fresh or sub(head, 1, 17) .. packedNow
	elseif current == sub(expect, 1, 16) then
		stamp = sub(head, 1, 9) .. packedNow .. packedNow
	else
		return reject(current == '' and '' or call('GET', key))
	end
	if old and byte(head, 45) % 2 == 1 then
		bypassMemoryLimit()
		inbox(key, old)
	elseif full and old ~= RUNNING and byte(ARGV[5], i) ~= 1 then
		return 'F'
	end
	if put(old == RUNNING and redis.pcall or call, key, stamp .. value, ttl).err then
		bypassMemoryLimit() -- a running attempt must be able to settle even if memory is full
		put(call, key, stamp .. value, ttl)
	end
	index(key, old, byte(value, 17), ttl)
	if due then
		inbox(key, byte(value, 17), due)
	end
	return 'C' .. stamp
end

if ARGV[5] ~= '' then
	bypassMemoryLimit()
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
