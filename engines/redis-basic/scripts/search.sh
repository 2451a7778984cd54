# shellcheck shell=sh disable=SC2016,SC2154 # The files of a backup task share their variables, and the quoted texts are Lua.
# Search indexes are not keys, and no command copies them. So `load` creates them again from what the converter tells about them.

# The search module writes its indexes before the first key of an RDB file, and its dictionaries after the last one. This many bytes
# of each end are searched.
SEARCH_DATA_BYTES=$((4 << 20))

# `encode` turns the words of a command into the protocol, as `redis-cli --pipe` reads it.
LUA_ENCODE='
local function encode(words)
  local parts = {"*" .. #words .. "\r\n"}
  for n, word in ipairs(words) do parts[n + 1] = "$" .. #word .. "\r\n" .. word .. "\r\n" end
  return table.concat(parts)
end'

# No command lists aliases and dictionaries, so their names have to come from the file. `read_module_values` returns the numbers and
# strings that follow each occurrence of a module type's ID in a part of an RDB file.
LUA_RDB='
local INDEXES, DICTIONARIES = "\247\129\126\223\226\157\215\177", "\247\129\177\199\109\202\151\180"
local function read_module_values(file, id)
  local at, values = 1, {}
  local function take(count)
    at = at + count
    assert(at <= #file + 1)
    return file:sub(at - count, at - 1)
  end
  -- Returns a length, or nil and the number of a special encoding.
  local function length()
    local first = take(1):byte()
    if first < 64 then return first elseif first < 128 then return (first - 64) * 256 + take(1):byte() end
    if first >= 192 then return nil, first - 192 end
    return (struct.unpack(first == 128 and ">I4" or ">I8", take(first == 128 and 4 or 8)))
  end
  local function decompress_lzf(stop)
    local bytes = {}
    while at < stop do
      local control = take(1):byte()
      if control < 32 then
        for _ = 0, control do bytes[#bytes + 1] = take(1) end
      else
        local count = math.floor(control / 32)
        if count == 7 then count = count + take(1):byte() end
        local distance = control % 32 * 256 + take(1):byte()
        for _ = 1, count + 2 do bytes[#bytes + 1] = bytes[#bytes - distance] end
      end
    end
    return table.concat(bytes)
  end
  local function text()
    local count, encoding = length()
    if count then return take(count) end
    if encoding < 3 then return tostring((struct.unpack("<i" .. 2 ^ encoding, take(2 ^ encoding)))) end
    count = length()
    length()
    return (decompress_lzf(at + count))
  end
  local function read_values()
    take(10)
    local kind = length()
    while kind ~= 0 do
      values[#values + 1] = kind == 5 and text():gsub("%z$", "") or kind == 4 and take(8) or kind == 3 and take(4) or length()
      kind = length()
    end
  end
  while file:find(id, at, true) do
    at = file:find(id, at, true)
    pcall(read_values)
  end
  return values
end

-- Lua gets many strings of the module as tables with the field `ok`.
local function plain(reply)
  if type(reply) ~= "table" then return tostring(reply) end
  if reply.ok then return reply.ok end
  for n, item in ipairs(reply) do reply[n] = plain(item) end
  return reply
end
local function try(...) return plain(redis.pcall(...)) end
local function by_name(list)
  local map = {}
  for n = 1, #list, 2 do map[list[n]] = list[n + 1] end
  return map
end
local function append(words, more) for _, word in ipairs(more) do words[#words + 1] = word end end'

# Returns a line `CHECKSUM NAME` for the definition of each index in the RDB file ARGV[1]. The order of its parts is arbitrary.
LUA_CHECKSUMS='
local parts, lines, current = {}, {}, {}
for _, name in ipairs(try("ft._list")) do parts[name] = {} end
for _, value in ipairs(read_module_values(ARGV[1], INDEXES)) do
  current = parts[value] or current
  current[#current + 1] = tostring(value)
end
for name, values in pairs(parts) do
  table.sort(values)
  lines[#lines + 1] = redis.sha1hex(table.concat(values, " ")) .. " " .. name
end
return lines'

# Returns the commands for the indexes, with their synonyms and aliases, and drops the indexes, which would slow the conversion down.
LUA_INDEXES='
local FLAGS = {CASESENSITIVE = 1, NOSTEM = 1, WITHSUFFIXTRIE = 1, INDEXEMPTY = 1, INDEXMISSING = 1, SORTABLE = 2, UNF = 2, NOINDEX = 2}
local OPTIONS = {filter = "FILTER", default_language = "LANGUAGE", language_field = "LANGUAGE_FIELD", default_score = "SCORE",
  score_field = "SCORE_FIELD", payload_field = "PAYLOAD_FIELD"}
local PARAMETERS = {data_type = "TYPE", reduced_dim = "REDUCE"}

-- Older versions of FT.INFO lack this parameter of an HNSW index.
local function find_ef_runtime(index, field)
  return by_name(by_name(try("ft.debug", "vecsim_info", index, field)).BACKEND_INDEX or {}).EF_RUNTIME
end

local function define_field(index, description)
  local words = {description[2], "AS", description[4], description[6]}
  local field, kind, properties, flags, n = description[4], description[6], {}, {{}, {}}, 7
  if field == description[2] then words = {field, kind} end
  while description[n] do
    local word = description[n]
    if FLAGS[word] then append(flags[FLAGS[word]], {word}) n = n + 1 else properties[word] = description[n + 1] n = n + 2 end
  end
  if kind == "VECTOR" then
    local algorithm, parameters = properties.algorithm, {}
    if algorithm == "HNSW" then properties.ef_runtime = properties.ef_runtime or find_ef_runtime(index, field) end
    if properties.compression == "NO_COMPRESSION" then properties.compression = nil end
    properties.algorithm = nil
    for name, value in pairs(properties) do append(parameters, {PARAMETERS[name] or name:upper(), value}) end
    append(words, {algorithm, tostring(#parameters)})
    append(words, parameters)
  else
    for name, value in pairs(properties) do
      if name == "coord_system" then append(words, {value}) elseif value ~= "" then append(words, {name, value}) end
    end
  end
  -- Only a query shows that a field is phonetic. The module uses the same algorithm for all languages.
  if kind == "TEXT" and type(try("ft.explain", index, "@" .. field:gsub("[%p%s]", "\\%0") .. ":(x)=>{$phonetic:true}")) == "string" then
    append(words, {"PHONETIC", "dm:en"})
  end
  append(words, flags[1])
  append(words, flags[2])
  return words
end

local function define_index(index)
  local about = by_name(try("ft.info", index))
  local definition = by_name(about.index_definition)
  local words = {"FT.CREATE", index, "ON", definition.key_type, "PREFIX", tostring(#definition.prefixes)}
  append(words, definition.prefixes)
  for name, option in pairs(OPTIONS) do
    if definition[name] then append(words, {option, definition[name]}) end
  end
  if definition.indexes_all == "true" then append(words, {"INDEXALL", "ENABLE"}) end
  append(words, about.index_options)
  if about.stopwords_list then
    append(words, {"STOPWORDS", tostring(#about.stopwords_list)})
    append(words, about.stopwords_list)
  end
  append(words, {"SCHEMA"})
  for _, description in ipairs(about.attributes) do append(words, define_field(index, description)) end
  return words
end

local commands, indexes = {}, try("ft._list")
for _, index in ipairs(indexes) do
  local is_understood, words = pcall(define_index, index)
  if is_understood then append(commands, {encode(words)}) end
  for term, groups in pairs(by_name(try("ft.syndump", index))) do
    for _, group in ipairs(groups) do append(commands, {encode({"FT.SYNUPDATE", index, group, "SKIPINITIALSCAN", term})}) end
  end
end
for _, name in ipairs(read_module_values(ARGV[1], INDEXES)) do
  local index = type(name) == "string" and not name:find("%z") and by_name(try("ft.info", name)).index_name
  if index and index ~= name then append(commands, {encode({"FT.ALIASUPDATE", name, index})}) end
end
-- Without this option, a temporary index would take its documents with it.
for _, index in ipairs(indexes) do try("ft.dropindex", index, "_FORCEKEEPDOCS") end
return commands'

LUA_DICTIONARIES='
local commands, seen = {}, {}
for _, name in ipairs(read_module_values(ARGV[1], DICTIONARIES)) do
  if type(name) == "string" and not seen[name] and not name:find("%z") then
    seen[name] = true
    for _, term in ipairs(try("ft.dictdump", name)) do append(commands, {encode({"FT.DICTADD", name, term})}) end
  end
end
return commands'

# read_search_data head|tail SCRIPT [OPTION...] runs a script with one end of the converter's RDB file.
read_search_data() {
  _end=$1 _script=$2
  shift 2
  "$_end" -c $SEARCH_DATA_BYTES "$work/dump.rdb" | converter "$@" -x eval "$LUA_ENCODE$LUA_RDB$_script" 0
}

# Sets `indexes` to their names, and writes the file indexes, unless the server has no search module.
export_indexes() {
  indexes='' changed_indexes=''
  includes_database_0 && indexes=$(converter ft._list 2> /dev/null) || return 0
  read_search_data head "$LUA_CHECKSUMS" > "$work/checksums"
  { read_search_data head "$LUA_INDEXES" -d '' && read_search_data tail "$LUA_DICTIONARIES" -d ''; } > "$work/indexes"
}

# FT.INFO does not show every option. So the converter, which no longer needs its keys, creates the indexes again and saves them.
# Sets `changed_indexes` to those whose definition then differs from that in the dump.
compare_indexes() {
  [ -n "$indexes" ] || return 0
  converter flushall > /dev/null
  converter --pipe < "$work/indexes" > /dev/null 2>&1 || true
  converter save > /dev/null
  read_search_data head "$LUA_CHECKSUMS" > "$work/new-checksums"
  changed_indexes=$(grep -vxFf "$work/new-checksums" "$work/checksums" | cut -d ' ' -f 2-)
}

# is_listed NAME LINES
is_listed() { case $NEWLINE$2$NEWLINE in *"$NEWLINE$1$NEWLINE"*) [ -n "$1" ];; *) return 1;; esac; }

# drop_indexes LINES keeps their documents.
drop_indexes() {
  printf '%s\n' "$1" | while IFS='' read -r index; do
    [ -z "$index" ] || cli ft.dropindex "$index" _FORCEKEEPDOCS > /dev/null 2>&1 || reply=$(cli ft.dropindex "$index" 2>&1) ||
      fail_load "the search index $index cannot be replaced ($reply)"
  done
}

# This precedes the keys, so that each is indexed as it arrives. An index that the server rejects does not keep the data from being restored.
load_indexes() {
  [ -e "$work/indexes" ] || return 0
  printf '%s\n' "$old_indexes" | while IFS='' read -r index; do
    if is_listed "$index" "$indexes"; then drop_indexes "$index"; fi
  done
  send < "$work/indexes" || warn "The server has rejected a command for the search indexes: $obstacle"
  created=$(list_indexes cli)
  printf '%s\n' "$indexes" | while IFS='' read -r index; do
    if [ -n "$index" ] && ! is_listed "$index" "$created"; then
      warn "The search index $index was not restored. Create it again with FT.CREATE."
    elif is_listed "$index" "$changed_indexes"; then
      warn "The search index $index was restored without an option that FT.INFO does not show, such as TEMPORARY."
    fi
  done
}
