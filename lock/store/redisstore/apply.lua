-- Applies each change whose expected version matches. See value.go for the value layout.
--
-- KEYS: the running set, the waiting sorted set, the record keys and, in a cluster, absentKey.
-- ARGV[1]: '1' if the caller waits for replicas.
-- ARGV[2]: lock.Format.
-- Then seven arguments per change:
--   expect  the expected version, or '' for no record
--   value   the new value, without its stamp
--   seen    '1' if a delivery caused the change
--   drains  '1' if the change is needed to free memory; see lock.Change
--   ttl     the TTL in milliseconds, or '' for none
--   due     the microseconds until an inbox event is due, or '' for any other record
--   ages    a copied record's three ages, packed like the stamp's times, or '' for any other
--
-- Returns the server's time, and then two strings for each change:
--   'applied' and the new stamp
--   'rejected' and the current value, which is '' if there is no record
--   'full' and '', if the server is out of memory
--
-- Redis does not roll back a failed script, so no stored value may cause an error.
local FORMAT, HEAD_SIZE = tonumber(ARGV[2]), 51
local RUNNING, RELEASED, UNKNOWN = 1, 3, 4
local running, waiting = KEYS[1], KEYS[2]
local replicated = ARGV[1] == '1'
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]

-- Decodes the stamp and the head at the start of a stored value.
local function parse(value)
	local first, last, written, version, state, acknowledged, retain = struct.unpack('<dddc16BBd', value, 2)
	return {
		first = first,
		last = last,
		version = version,
		state = state,
		acknowledged = acknowledged == 1,
		expired = state ~= RUNNING and retain > 0 and written + retain <= now,
	}
end

-- Moves a key from the index for its old state, which may be nil, to that for its new state.
local function index(key, old, new, ttl)
	if new == RUNNING then
		redis.call('SADD', running, key)
	elseif old == RUNNING then
		redis.call('SREM', running, key)
	end
	if new == RELEASED or new == UNKNOWN then
		redis.call('ZADD', waiting, ttl == '' and '+inf' or now / 1000 + ttl, key)
	elseif old == RELEASED or old == UNKNOWN then
		redis.call('ZREM', waiting, key)
	end
end

local function count(field, n)
	if redis.call('HINCRBY', waiting .. '/backlog', field, n) <= 0 then
		redis.call('HDEL', waiting .. '/backlog', field)
	end
end

-- Adds a stored event to the inbox indexes, or removes it if due is nil. The index keys are
-- defined in due.go and are in the same slot as the waiting set.
local function indexInbox(key, state, due)
	local scope = string.match(key, '^.*:([^:]*):')
	if due then
		redis.call('ZADD', waiting .. '/due/' .. scope, now + due, key)
	else
		redis.call('ZREM', waiting .. '/due/' .. scope, key)
	end
	local sign = due and 1 or -1
	count(state .. ':' .. scope, sign)
	count('0:' .. scope, sign * redis.call('STRLEN', key))
end

-- Once a script has run a delete command, Redis lets it write even above maxmemory. We use
-- this so that events can still be finished. The script must then reject new records itself, so
-- ZADD first tests whether memory is full. Neither command changes any data.
local full
local function bypassMemoryLimit()
	if full == nil then
		full = type(redis.pcall('ZADD', waiting, 'XX', '0', '')) == 'table'
		redis.call('ZREM', waiting, '')
	end
end

local function put(call, key, value, ttl)
	if ttl == '' then
		return call('SET', key, value)
	end
	return call('SET', key, value, 'PX', ttl)
end

-- Writes the change c over the record old, which is empty if there is none.
local function write(c, old)
	if old.acknowledged then
		bypassMemoryLimit()
		indexInbox(c.key, old.state)
	elseif full and old.state ~= RUNNING and not c.drains then
		return 'full', ''
	end
	local first, last, written = now, now, now
	if c.expect ~= '' then
		first = old.first
		last = c.seen and now or old.last
	elseif c.ages ~= '' then
		local firstAge, lastAge, writtenAge = struct.unpack('<ddd', c.ages)
		first, last, written = now - firstAge, now - lastAge, now - writtenAge
	end
	local stamp = struct.pack('<Bddd', FORMAT, first, last, written)
	local value = stamp .. c.value
	if old.state ~= RUNNING then
		put(redis.call, c.key, value, c.ttl)
	elseif put(redis.pcall, c.key, value, c.ttl).err then
		bypassMemoryLimit() -- a running attempt must be able to settle even if memory is full
		put(redis.call, c.key, value, c.ttl)
	end
	local state = parse(value).state
	index(c.key, old.state, state, c.ttl)
	if c.due ~= '' then
		indexInbox(c.key, state, c.due)
	end
	return 'applied', stamp
end

local function apply(c)
	local head = redis.pcall('GETRANGE', c.key, 0, HEAD_SIZE - 1)
	if type(head) ~= 'string' then
		return 'rejected', 'of another type'
	end
	local old = {}
	if head ~= '' then
		if #head < HEAD_SIZE or string.byte(head) ~= FORMAT then
			return 'rejected', redis.call('GET', c.key)
		end
		old = parse(head)
	end
	local resent = old.version == string.sub(c.value, 1, 16) and old.version ~= c.expect
	if resent then
		local value = redis.call('GET', c.key)
		if replicated then
			-- WAIT covers only writes from this connection. Another connection may have
			-- applied this change, so write the value again.
			bypassMemoryLimit()
			redis.call('SET', c.key, value, 'KEEPTTL')
		end
		return 'rejected', value
	end
	if head == '' or old.expired then
		if c.expect ~= '' then
			return 'rejected', ''
		end
	elseif old.version ~= c.expect then
		return 'rejected', redis.call('GET', c.key)
	end
	return write(c, old)
end

local changes = {}
for at = 3, #ARGV, 7 do
	local c = {
		key = KEYS[3 + #changes],
		expect = ARGV[at],
		value = ARGV[at + 1],
		seen = ARGV[at + 2] == '1',
		drains = ARGV[at + 3] == '1',
		ttl = ARGV[at + 4],
		due = ARGV[at + 5],
		ages = ARGV[at + 6],
	}
	table.insert(changes, c)
	if c.drains then
		bypassMemoryLimit() -- this must precede the first write
	end
end
local reply = {now}
for _, c in ipairs(changes) do
	local outcome, data = apply(c)
	table.insert(reply, outcome)
	table.insert(reply, data)
end
return reply
