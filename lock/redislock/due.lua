-- Returns the due inbox events of one scope and shard.
--
-- KEYS: dueKey, backlogKey, absentKey.
--
-- ARGV: the scope, the maximum number of events, the maximum length of a returned value.
--
-- The reply is one string: the server's time, then each event's due time, key and value. The
-- key and value are length-prefixed. A value that is too long is returned as ''.
local t = redis.call('TIME')
local now = t[1] * 1000000 + t[2]
local reply, longest = {struct.pack('<d', now)}, tonumber(ARGV[3])
local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', now, 'WITHSCORES', 'LIMIT', 0, ARGV[2])
for i = 1, #due, 2 do
	local key = due[i]
	local length = redis.call('STRLEN', key)
	if length == 0 then -- the record was evicted or deleted, so drop its stale index entry
		redis.call('ZREM', KEYS[1], key)
	else
		local value = length <= longest and redis.call('GET', key) or ''
		reply[#reply + 1] = struct.pack('<dI4', tonumber(due[i + 1]), #key) .. key .. struct.pack('<I4', #value)
		reply[#reply + 1] = value -- not concatenated, because Lua hashes each new string
	end
end
-- Evicted or deleted records leave the counters too high. Reset them once the index is
-- empty.
if redis.call('EXISTS', KEYS[1]) == 0 and redis.call('HEXISTS', KEYS[2], '0:' .. ARGV[1]) == 1 then
	for state = 0, 255 do
		redis.call('HDEL', KEYS[2], state .. ':' .. ARGV[1])
	end
end
return table.concat(reply)
