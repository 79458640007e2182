-- KEYS has one key for each condition, followed by one for each write. ARGV has:
--   * The number of conditions.
--   * For each condition, a hash field ('' for a string) and the expected value ('' for none).
--   * For each run of similar writes, the command, the number of writes, the number of arguments after the key, and the
--     arguments of each write. HSET's field names are the same throughout a run, so only its first write has them.
-- The script returns 0 after all writes. Otherwise, it has written nothing, and returns the position in KEYS of the
-- condition that is false or of the key that has another type.
local call, allowed, unpack, KEYS, ARGV = redis.call, redis.acl_check_cmd, unpack, KEYS, ARGV
local types = {HSET = 'hash', HDEL = 'hash', SET = 'string'}
local conditions = tonumber(ARGV[1])

local runs, first, at = {}, conditions + 1, 2 + 2 * conditions
while first <= #KEYS do
  local command, last, width = ARGV[at], first + ARGV[at + 1] - 1, tonumber(ARGV[at + 2])
  local args, step, expected = {unpack(ARGV, at + 3, at + 2 + width)}, command == 'HSET' and 2 or 1, types[command]
  for i = first, last do
    if not allowed(command, KEYS[i], unpack(args)) then
      return redis.error_reply('NOPERM the user may not run ' .. command .. ' on the keys of the subscription')
    end
    local found = expected and call('TYPE', KEYS[i]).ok
    if found ~= expected and found ~= 'none' then
      return i
    end
  end
  runs[#runs + 1] = {command, first, last, args, step, at + 3 + width}
  first, at = last + 1, at + 3 + width + (last - first) * width / step
end

for i = 1, conditions do
  local field, found = ARGV[2 * i]
  if field == '' then
    found = call('GET', KEYS[i])
  else
    found = call('HGET', KEYS[i], field)
  end
  if (found or '') ~= ARGV[2 * i + 1] then
    return i
  end
end

for _, run in ipairs(runs) do
  local command, first, last, args, step, at = unpack(run)
  call(command, KEYS[first], unpack(args))
  for i = first + 1, last do
    for n = step, #args, step do
      args[n], at = ARGV[at], at + 1
    end
    call(command, KEYS[i], unpack(args))
  end
end
return 0
