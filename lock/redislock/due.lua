-- Finds what is due in one scope and shard.
--
-- KEYS: the sorted set of what is acknowledged, the hash that counts it, absentKey.
-- ARGV: the scope, how many are wanted, the length of the longest value that is returned.
--
-- Returns one string: now, and for each its due time, its key and its value ('' for a longer
-- one), the last two with their lengths in front.
local t = redis.call('TIME')
local now = t[1] * 1000000 + t[2]
local reply, longest = {struct.pack('<d', now)}, tonumber(ARGV[3])
local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', now, 'WITHSCORES', 'LIMIT', 0, ARGV[2])
for i = 1, #due, 2 do
	local key = due[i]
	local length = redis.call('STRLEN', key)
	if length == 0 then -- evicted, or removed by hand: it would be the first for ever
		redis.call('ZREM', KEYS[1], key)
	else
		local value = length <= longest and redis.call('GET', key) or ''
		reply[#reply + 1] = struct.pack('<dI4', tonumber(due[i + 1]), #key) .. key .. struct.pack('<I4', #value)
		reply[#reply + 1] = value -- by itself: each new string is hashed whole
	end
end
-- What such a record has added to the counts is known only once there is no other.
if redis.call('EXISTS', KEYS[1]) == 0 and redis.call('HEXISTS', KEYS[2], '0:' .. ARGV[1]) == 1 then
	for state = 0, 255 do
		redis.call('HDEL', KEYS[2], state .. ':' .. ARGV[1])
	end
end
return table.concat(reply)
