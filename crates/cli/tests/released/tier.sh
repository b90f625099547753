# shellcheck shell=bash disable=SC2034,SC2154 # Sourced by `write`.
# The set `tier`: a node, and the directory `store` with the objects of its tiered topic.
#
# The topic has three segments that only the store has, and one local segment. The log starts within the first remote segment, and an
# earlier one has been deleted. The second remote segment has an aborted transaction.

start_tiered() {
    start --override "klamm.remote.storage.url=file://$PWD/store" --override remote.log.manager.task.interval.ms=100 \
        --override log.retention.check.interval.ms=100
}

offset_of() { klamm get-offsets --topic history --time "$1" | cut -d: -f3; }

is_remote() { [[ $(offset_of earliest-local) == "$(offset_of latest)" ]]; }

upload() { # Closes the active segment, and waits until only the store has it.
    klamm configs --alter --topic history --add-config local.retention.ms=1 >>log
    await is_remote
    klamm configs --alter --topic history --add-config local.retention.ms=-2 >>log
}

append_history() { seq -f 'record %g' "$1" "$2" | klamm console-producer --topic history --compression-codec "$3"; }

has_grown() { (($(offset_of latest) > $1)); }

has_segments() { (($(find store -name '*.log' | wc -l) == $1)); }

enter tier
format
start_tiered
create history 1 remote.storage.enable=true file.delete.delay.ms=0 segment.ms=86400000000000
append_history 0 9 none
upload
append_history 10 19 zstd
upload
"$program" producer-perf-test --bootstrap-server "$address" --topic history --transactional-id aborted \
    --num-records 1000 --throughput 0.5 --payload-monotonic --transaction-duration-ms 50000 >>log &
producer=$!
await has_grown 20
end KILL "$producer"
klamm transactions forceTerminateTransaction --transactionalId aborted >>log
append_history 20 29 none
upload
append_history 30 39 gzip
upload
append_history 40 44 none
echo '{"version":1,"partitions":[{"topic":"history","partition":0,"offset":13}]}' >delete.json
klamm delete-records --offset-json-file delete.json >>log
await has_segments 3
# One offset is the marker of the transaction.
uncommitted=$(($(offset_of latest) - 13 - 1))
end TERM
pack tier one two store

start_tiered
tool='--bootstrap-server SERVER --topic history'
read='--from-beginning --timeout-ms 30000 --max-messages'
ask \
    "console-consumer $tool --isolation-level read_committed $read 32" \
    "console-consumer $tool --isolation-level read_uncommitted $read $uncommitted" \
    "get-offsets $tool --time earliest" \
    "get-offsets $tool --time 1" \
    "get-offsets $tool --time latest-tiered" \
    "get-offsets $tool --time earliest-local" \
    "get-offsets $tool --time latest" >"$folder/tier.txt"
end TERM
