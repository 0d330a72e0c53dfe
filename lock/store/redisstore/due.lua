-- Returns the due inbox events of one scope and shard.
--
-- KEYS: dueKey, backlogKey, absentKey.
--
-- ARGV: the scope, the maximum number of events, the maximum length of a returned value,
-- lock.Format.
--
-- Returns the server's time, and then each event's due time, key and value. A value that is
-- too long is returned as ''.
local t = redis.call('TIME')
local now = t[1] * 1000000 + t[2]
local limit, longest, format = tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
local reply = {now}
-- Events in an unknown format are left for a newer release. Look past a bounded number of
-- them, so that they do not block the others.
local MAX_SKIPPED = 10000
local found, skipped = 0, 0
repeat
	local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', now, 'WITHSCORES', 'LIMIT', found + skipped, limit - found)
	local skippedBefore = skipped
	for i = 1, #due, 2 do
		local key = due[i]
		local length = redis.call('STRLEN', key)
		if length == 0 then -- the record was evicted or deleted, so drop its stale index entry
			redis.call('ZREM', KEYS[1], key)
		elseif string.byte(redis.call('GETRANGE', key, 0, 0)) ~= format then
			skipped = skipped + 1
		else
			found = found + 1
			table.insert(reply, due[i + 1])
			table.insert(reply, key)
			table.insert(reply, length <= longest and redis.call('GET', key) or '')
		end
	end
until skipped == skippedBefore or skipped >= MAX_SKIPPED
-- Evicted or deleted records leave the counters too high. Reset them once the index is
-- empty.
if redis.call('EXISTS', KEYS[1]) == 0 and redis.call('HEXISTS', KEYS[2], '0:' .. ARGV[1]) == 1 then
	for state = 0, 255 do
		redis.call('HDEL', KEYS[2], state .. ':' .. ARGV[1])
	end
end
return reply
