-- Returns the server's time, and the value of KEYS[1] or ''. If the value has more bytes than
-- the optional ARGV[1], returns only the time.
local t = redis.call('TIME')
local now = t[1] * 1000000 + t[2]
local value = redis.call('GET', KEYS[1]) or ''
if ARGV[1] and #value > tonumber(ARGV[1]) then
  return {now}
end
return {now, value}
