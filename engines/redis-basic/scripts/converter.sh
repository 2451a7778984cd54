# shellcheck shell=sh disable=SC2016,SC2034,SC2154 # The files of a backup task share their variables, and the quoted texts are Lua.
# A running server cannot load an RDB file. So a second server without a network, the converter, loads it and writes it to files of
# commands. It ends before the real server gets them, so the data of the dump is never in memory twice.
#
# A key becomes one RESTORE, which is exact for every type. That takes several times its size in memory, and blocks the server. So
# large keys are left to BGREWRITEAOF, which adds their elements in small portions, but does not know all types.

LARGE_KEY_BYTES=$((4 << 20))

converter() { (unset REDISCLI_AUTH; "$client_program" -e -s "$converter_socket" "$@"); }

# The converter has another name than the server, so that the hooks do not take it for the real one.
link_server_program() { ln -s "$(readlink "$server_process/exe" || command -v redis-server || command -v valkey-server)" "$work/$1"; }

# Prints a line `NAME PATH ARGUMENTS` for each module of the server. Without the command MODULE, the server's memory map has the files.
list_modules() {
  if _reply=$(cli module list 2> /dev/null); then
    printf '%s\nname\n' "$_reply" | awk '
      $0 == "name" { if (path ~ /[.]so/) print name, path arguments; path = arguments = ""; line = 0 }
      ++line == 2 { name = $0 } line == 6 { path = $0 } line > 7 { arguments = arguments " " $0 }'
  else
    awk '$6 ~ /[.]so$/ && !seen[$6]++ { print $6 }' "$server_process/maps" 2> /dev/null | while read -r path; do
      if grep -Eqs '(Redis|Valkey)Module_OnLoad' "$path"; then echo "${path##*/} $path"; fi
    done
  fi
}

configure_converter() {
  databases=$(setting databases) || true
  printf '%s\n' 'port 0' "unixsocket $converter_socket" 'save ""' 'aof-use-rdb-preamble no' "databases $((${databases:-0} > 1024 ? databases : 1024))"
  # With the same encodings, the data takes as much memory as in the real server.
  cli config get '*-max-listpack-*' '*-max-intset-*' list-compress-depth 2> /dev/null | awk 'NR % 2 { name = $0; next } { print name, $0 }'
  list_modules | while read -r name path arguments; do
    case $path in /*) ;; *) path=$DATA_FOLDER/$path;; esac
    # Otherwise DUMP leaves out the compaction rules of a time series. The module spells the option like this.
    case $name in *timeseries*) arguments="$arguments DEUBG_FORCE_RULE_DUMP enable";; esac
    echo "loadmodule $path $arguments"
  done
}

# The converter checks the checksum of the dump.
start_converter() {
  link_server_program converter
  configure_converter > "$work/settings"
  "$work/converter" "$work/settings" --dir "$work" > "$work/log" 2>&1 &
  converter_pid=$!
  until [ "$(converter ping 2> /dev/null)" = PONG ]; do
    kill -0 "$converter_pid" 2> /dev/null || explain_unreadable_dump
    sleep 0.1
  done
}

explain_unreadable_dump() {
  cause=$(sed -n '/ # /{/WARNING/d;/Server initialized/d;s/^[^#]* # //p;}' "$work/log" | tail -n 2 | tr '\n' ' ')
  cause=${cause% }
  case $cause in
    *"no matching module"* | *"module data I can't load"*) give_up "it has data of a module that this server lacks ($cause)";;
    *"RDB format version"*) give_up "it is damaged, or $product $version is too old for it ($cause)";;
    *) give_up "it is truncated or damaged, or not of $product ($cause)";;
  esac
}

# The converter has nothing to save, and would not notice SIGTERM during a script.
stop_converter() {
  if [ -n "$converter_pid" ] && kill -KILL "$converter_pid" 2> /dev/null; then wait "$converter_pid" 2> /dev/null || true; fi
  converter_pid=''
}

# The arguments are the size from which a key is large, the size of the largest key that fits into memory during RESTORE, and the
# server's proto-max-bulk-len.
LUA_PLAN='
local large, largest, bulk_limit = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
local REWRITABLE = {string = true, list = true, set = true, zset = true, hash = true, stream = true}

-- Commands cannot create a pending entry whose message has been deleted or trimmed.
local function has_pending_deleted_message(stream)
  for _, group in ipairs(redis.call("xinfo", "groups", stream)) do
    local from = "-"
    repeat
      local entries = redis.call("xpending", stream, group[2], from, "+", 1000)
      for _, entry in ipairs(entries) do
        if #redis.call("xrange", stream, entry[1], entry[1]) == 0 then return true end
        from = "(" .. entry[1]
      end
    until #entries == 0
  end
end

-- Returns the size of a key, its type, and whether only RESTORE gives an exact copy of it.
local function inspect(key)
  local size, kind = redis.call("memory", "usage", key, "samples", 0) or 0, redis.call("type", key).ok
  if kind == "none" then return 0, kind end
  return size, kind, not REWRITABLE[kind] or kind == "stream" and size > large and has_pending_deleted_message(key)
end'

# Returns the bytes of one database, those of its largest key, and then lines that begin with `warning` or `error`.
LUA_SURVEY='
local findings, bytes, most, cursor = {}, 0, 0, "0"
local function note(level, text, key) findings[#findings + 1] = level .. " " .. text:format((key:sub(1, 200):gsub("%c", " "))) end
repeat
  local page = redis.call("scan", cursor, "count", 1000)
  cursor = page[1]
  for _, key in ipairs(page[2]) do
    local size, kind, needs_restore = inspect(key)
    bytes, most = bytes + size, math.max(most, size)
    if kind == "string" and size > bulk_limit and redis.call("strlen", key) > bulk_limit then
      note("error", "the key %s is larger than the proto-max-bulk-len of this server", key)
    elseif needs_restore and size > largest and kind == "stream" then
      note("warning", "The stream %s is restored without the pending entries of deleted messages, because RESTORE cannot take it.", key)
    elseif needs_restore and largest == 0 then
      note("error", "the key %s needs the command RESTORE, which this server does not allow", key)
    elseif needs_restore and size > largest then
      note("error", "the key %s needs a higher memory limit of the container, because RESTORE copies it as a whole", key)
    end
  end
until cursor == "0"
return {bytes, most, findings}'

# Removes about 2 MiB of keys from the cursor ARGV[4] on. Returns a line with the next cursor or `end`, and then their commands.
LUA_EXPORT='
local output, bytes, cursor, option = {""}, 0, ARGV[4], ARGV[5]
local has_large_keys = ARGV[6] == "true"
local function export(key)
  if has_large_keys or key == "guardian" then
    local size, kind, needs_restore = inspect(key)
    -- The fields of an application are added to the hash that names the primary.
    if key == "guardian" and kind == "hash" then return end
    if size > (needs_restore and largest or large) then return end
  end
  local value, expiry = redis.call("dump", key), redis.call("pexpiretime", key)
  if not value then return end
  if #value > bulk_limit then error("the key " .. key .. " is larger than the proto-max-bulk-len of this server") end
  -- The numbers of Lua round a time that is millions of years ahead, and it must not overflow.
  expiry = string.format("%.0f", math.min(math.max(expiry, 0), 2 ^ 63 - 1024))
  output[#output + 1] = (option == "" and "*5" or "*6") .. "\r\n$7\r\nRESTORE\r\n$" .. #key .. "\r\n" .. key .. "\r\n$" .. #expiry .. "\r\n" .. expiry .. "\r\n$" .. #value .. "\r\n"
  output[#output + 1] = value
  output[#output + 1] = "\r\n$6\r\nABSTTL\r\n" .. (option == "" and "" or "$7\r\nREPLACE\r\n")
  bytes = bytes + #key + #value + 100
  redis.call("del", key)
end
repeat
  local page = redis.call("scan", cursor, "count", 100)
  for _, key in ipairs(page[2]) do
    if bytes > 2 ^ 21 then output[1] = cursor .. "\n" return output end
    export(key)
  end
  cursor = page[1]
until cursor == "0"
output[1] = "end\n"
return output'

# Sets the arguments of LUA_PLAN.
find_size_limits() {
  bulk_limit=$(setting proto-max-bulk-len) || bulk_limit=$((512 << 20))
  large=$LARGE_KEY_BYTES largest=$(($(free_memory) / 4))
  [ $largest -ge $large ] || largest=$large
  # The invalid payload creates no key.
  case $(cli restore "$INCOMPLETE_KEY" 0 '' 2>&1) in *"unknown command"* | *NOPERM*) large=0 largest=0;; esac
  [ "$large" -le "$bulk_limit" ] || large=$((bulk_limit / 2))
}

# Sets `has_large_keys`, and `dump_bytes` to the memory that the keys of `numbers` take. It ends the load if one of them cannot be restored.
survey_keys() {
  dump_bytes=0 has_large_keys=false
  for number in $numbers; do
    converter -n "$number" eval "$LUA_PLAN$LUA_SURVEY" 0 "$large" "$largest" "$bulk_limit" > "$work/survey"
    {
      read -r bytes && read -r largest_key
      while read -r level text; do
        case $level in warning) warn "$text It is in database $number.";; error) give_up "in database $number, $text";; esac
      done
    } < "$work/survey"
    dump_bytes=$((dump_bytes + bytes))
    [ "$largest_key" -le "$large" ] || has_large_keys=true
  done
}

# Writes the files keys.1 to keys.$batches. The first line of each is the number of its database.
export_small_keys() {
  batches=0 option=''
  if may_replace; then option=replace; fi
  # Compressing the values takes longer than anything else here. Without it, these files and the append-only file need more room.
  if ! $has_large_keys && [ "$(free_kilobytes)" -gt $((dump_bytes / 256)) ]; then converter config set rdbcompression no > /dev/null; fi
  for number in $numbers; do
    cursor=0
    until [ "$cursor" = end ]; do
      batches=$((batches + 1))
      {
        echo "$number" && converter -n "$number" -d '' eval "$LUA_PLAN$LUA_EXPORT" 0 "$large" "$largest" "$bulk_limit" "$cursor" "$option" "$has_large_keys"
      } > "$work/keys.$batches" 2> "$work/log" || give_up "database $number cannot be converted: $(why_not_written)"
      # The client does not report a failed write, so the end of the last command has to be there.
      tail -c 12 "$work/keys.$batches" | grep -Eq '^(ABSTTL|REPLACE|end)' || give_up "database $number cannot be converted: $DATA_FOLDER is full"
      { read -r _ && read -r cursor; } < "$work/keys.$batches"
    done
  done
}

why_not_written() { if [ "$(free_kilobytes)" -lt 4096 ]; then echo "$DATA_FOLDER is full"; else tail -n 1 "$work/log"; fi; }

# Writes the file large-keys, with all keys that are still in the converter.
export_large_keys() {
  converter bgrewriteaof > /dev/null
  while state=$(converter info persistence) && [ "$(field aof_rewrite_in_progress "$state")" = 1 ]; do sleep 0.1; done
  [ "$(field aof_last_bgrewrite_status "$state")" = ok ] || give_up "its large keys cannot be rewritten as commands. Check the free space in $DATA_FOLDER"
  mv "$work"/appendonlydir/*.base.aof "$work/large-keys"
}
