# shellcheck shell=bash disable=SC2034,SC2154 # Sourced by `write`.
# The set `stamps`: the offsets of two file sinks, which carry the ids of their topics.
#
# Each sink has written five lines. Since then, the topic `kept` has grown, and the topic `recreated` has been replaced by a longer one.
# Only the stamp tells the second sink to start again, because its offset exists in the new topic too.

start_sinks() {
    "$program" connect-standalone worker.properties kept.properties recreated.properties \
        --override "bootstrap.servers=$address" >>worker.log 2>&1 &
    worker=$!
}

fill_topic() { seq -f "$1 $2 %g" "$3" | klamm console-producer --topic "$1"; } # TOPIC WORD COUNT

have_line() { grep -qsx "kept $1" kept.out && grep -qsx "recreated $1" recreated.out; }

enter stamps
format
start
printf '%s\n' listeners=http://127.0.0.1:0 offset.storage.file.filename=worker.offsets \
    {key,value}.converter=org.apache.kafka.connect.storage.StringConverter >worker.properties
for topic in kept recreated; do
    printf '%s\n' "name=$topic" connector.class=FileStreamSink "file=$topic.out" "topics=$topic" >"$topic.properties"
    create "$topic" 1
    fill_topic "$topic" early 5
done
start_sinks
await have_line 'early 5'
end TERM "$worker"
klamm topics --delete --topic recreated >>log
await create recreated 1
for topic in kept recreated; do fill_topic "$topic" late 8; done
end TERM
pack stamps one two ./*.properties ./*.out

start
start_sinks
await have_line 'late 8'
end TERM "$worker"
end TERM
cat kept.out recreated.out >"$folder/stamps.txt"
