# shellcheck shell=bash disable=SC2034,SC2154 # Sourced by `write`.
# The set `connect`: a standalone and a distributed worker, each of which copies MODE.in through a topic to MODE.out.
# Both were stopped after 20 lines, and the input has grown by 10 lines since.

start_workers() {
    local overrides=(--override "bootstrap.servers=$address")
    "$program" connect-standalone standalone.properties standalone-{source,sink}.properties "${overrides[@]}" >standalone.log 2>&1 &
    workers=($!)
    "$program" connect-distributed distributed.properties "${overrides[@]}" "$@" >distributed.log 2>&1 &
    workers+=($!)
}

end_workers() { # Once they have copied everything.
    await cmp -s standalone.in standalone.out
    await cmp -s distributed.in distributed.out
    end TERM "${workers[@]}"
}

append() { seq -f 'line %g' "$1" "$2" | tee -a standalone.in >>distributed.in; }

apply() { "$program" connectors apply --url http://127.0.0.1:11041 distributed-{source,sink}.properties >>log 2>&1; }

enter connect
format
start
for mode in standalone distributed; do
    create "$mode" 1
    printf '%s\n' listeners=http://127.0.0.1:0 {key,value}.converter=org.apache.kafka.connect.json.JsonConverter >"$mode.properties"
    printf '%s\n' "name=$mode-source" connector.class=FileStreamSource "file=$mode.in" "topic=$mode" >"$mode-source.properties"
    printf '%s\n' "name=$mode-sink" connector.class=FileStreamSink "file=$mode.out" "topics=$mode" >"$mode-sink.properties"
done
echo offset.storage.file.filename=standalone.offsets >>standalone.properties
printf '%s\n' group.id=workers config.storage.topic=configs offset.storage.topic=offsets status.storage.topic=status \
    {config,offset,status}.storage.replication.factor=1 {offset,status}.storage.partitions=2 >>distributed.properties
append 1 20
start_workers --override listeners=http://127.0.0.1:11041
await apply
end_workers
end TERM
append 21 30
pack connect one two standalone{,-source,-sink}.properties standalone.offsets distributed.properties ./*.in ./*.out

start
start_workers
end_workers
end TERM
cp distributed.out "$folder/connect.txt"
