-- Returns the server's time, and the value of KEYS[1] or ''.
local t = redis.call('TIME')
return {t[1] * 1000000 + t[2], redis.call('GET', KEYS[1]) or ''}
