# shellcheck shell=bash disable=SC2034,SC2154 # Sourced by `write`.
# The set `streams`: the state directory of the application `words` of benches/streams, with its topics.
# The records of the changelog are deleted, so the counts can come only from the local store.

load() { "$(dirname "$program")/load-streams" "$@"; }

count_words() { # Runs the application until it has committed all its input.
    load await "$address" | load run words "bootstrap.servers=$address" state.dir=state commit.interval.ms=100 >>log 2>&1
}

enter streams
format
start
load create "$address" 2
printf '%s\n' 'all streams lead to kafka' 'hello kafka streams' 'join kafka summit' >lines
klamm console-producer --topic input <lines
count_words
changelog='"topic":"bench-store-changelog","offset":-1'
echo "{\"version\":1,\"partitions\":[{$changelog,\"partition\":0},{$changelog,\"partition\":1}]}" >delete.json
klamm delete-records --offset-json-file delete.json >>log
end TERM
pack streams one two state

start
klamm console-producer --topic input <lines
count_words
# The last count of each word, less the second round.
klamm console-consumer --topic output --from-beginning --timeout-ms 2000 --formatter-property print.key=true \
    --formatter-property value.deserializer=org.apache.kafka.common.serialization.LongDeserializer 2>>log |
    awk 'NR == FNR { for (i = 1; i <= NF; i++) again[$i]++; next } { last[$1] = $2 }
        END { for (word in last) print word, last[word] - again[word] }' lines - | sort >"$folder/streams.txt"
end TERM
