# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Redis 7.4 with the modules that are part of the official image of Redis 8.
engine=redis-stack
# shellcheck source=/dev/null
. "$here/redis/server.sh"
ONLY=dumps
for module in redisearch rejson redistimeseries redisbloom; do server_options+=(--loadmodule "/lib/$module.so"); done
application_options=(search)

fill_special() {
  fill_expiring_fields "$1"
  commands "$1" <<'COMMANDS'
ft.create books on hash prefix 2 book: "old book:" filter "@year > 1900" language german language_field lang score 0.5 score_field rank stopwords 2 der die schema title as name text weight 2.5 nostem withsuffixtrie sortable unf author text phonetic dm:en indexempty indexmissing tags tag separator ";" casesensitive sortable year numeric sortable place geo area geoshape flat note text sortable noindex near vector hnsw 12 type float32 dim 2 distance_metric cosine m 8 ef_construction 50 ef_runtime 33 exact vector flat 6 type float64 dim 2 distance_metric l2
ft.create "all users" on json prefix 1 user: nooffsets nofreqs maxtextfields stopwords 0 schema $.name as name text $.tags[*] as tags tag $.age numeric
ft.aliasadd library-library-library-library-library books
ft.aliasadd 12345 "all users"
ft.synupdate books vehicles auto wagen
ft.dictadd slang foo bar
hset book:1 title "Das Auto" author Meyer tags "a;B" year 1950 near "\x00\x00\x80\x3f\x00\x00\x00\x00"
hset book:2 title "Zu alt" author Maier year 1800
json.set user:1 $ "{\"name\": \"Ann\", \"tags\": [\"x\", \"y\"], \"age\": 33.5, \"more\": {\"a\": null}}"
ts.create temperature retention 0 duplicate_policy max labels room kitchen
ts.create temperature:mean labels kind mean
ts.createrule temperature temperature:mean aggregation avg 10
ts.madd temperature 1 20 temperature 5 22 temperature 11 30
bf.madd seen ann bob
cf.add cuckoo ann
cms.initbydim sketch 100 5
cms.incrby sketch ann 3
topk.reserve top 2
topk.add top ann ann bob
tdigest.create latency
tdigest.add latency 1 2 3
COMMANDS
}

is_indexed() { [[ $(cli "$1" --json ft.info books) =~ \"indexing\":\"?0 ]]; }

special_content() {
  local index
  expiring_fields "$1"
  for index in books 'all users' chat; do
    eventually is_indexed "$1"
    cli "$1" --json ft.info "$index" | sed -E 's/:-?nan/:0/g' | jq -c '{index_definition, index_options, attributes, stopwords_list, num_docs}'
  done
  cli "$1" --json ft.syndump books | jq -cS .
  cli "$1" ft._list | sort
  cli "$1" ft.debug vecsim_info books near | grep -A 1 EF_RUNTIME
  cli "$1" <<'COMMANDS'
ft.search library-library-library-library-library "@name:wagen" nocontent
ft.search books "@author:Meier" nocontent
ft.search books "*=>[KNN 1 @near $v]" params 2 v "\x00\x00\x80\x3f\x00\x00\x00\x00" nocontent dialect 2
ft.search 12345 "@tags:{y}"
ft.search chat answer limit 0 0
ft.dictdump slang
json.get user:1
ts.info temperature
ts.range temperature:mean - + latest
ts.queryindex kind=mean
bf.mexists seen ann eve
cf.count cuckoo ann
cms.query sketch ann
topk.list top withcount
tdigest.quantile latency 0.5
COMMANDS
}

check_index_of_installation() {
  install indexed new-secret
  cli indexed ft.create books schema other text > /dev/null
  task indexed load < saved
  has_not_warned
  is_restored indexed
  cli indexed ft.create newer prefix 1 newer: schema other text > /dev/null
  replacing indexed load < saved
  is_restored indexed

  commands indexed <<< $'ft.create basket temporary 100000 prefix 1 basket: schema item text\nhset basket:1 item tea'
  task indexed dump > with-temporary-index
  replacing indexed load < with-temporary-index
  has_said 'index basket was restored without an option'
  equals "$(grep -c ^Warning task.stderr), $(cli indexed ft.search basket tea nocontent | xargs)" '1, 1 basket:1'
  stop_pod indexed
}

check_missing_module() {
  local server_options=()
  install without-modules new-secret
  refuses 'module that this server lacks' task without-modules load < saved
  stop_pod without-modules
}

special_checks() {
  grep -qx $'object\t\tsearch index\tall users' listed || die "the inventory lacks a search index"
  check_expired_fields
  check_index_of_installation
  check_missing_module
}
