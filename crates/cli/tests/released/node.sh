# shellcheck shell=bash disable=SC2034,SC2154 # Sourced by `write`.
# The sets `clean` and `killed`: one node with two log directories, after a clean stop and after SIGKILL.

produce() { # TOPIC CODEC, with lines of HEADERS TAB KEY TAB VALUE
    klamm console-producer --topic "$1" --compression-codec "$2" --reader-property parse.headers=true \
        --reader-property parse.key=true --reader-property null.marker=NULL
}

records() { # FIRST LAST
    local number
    for number in $(seq "$1" "$2"); do
        printf 'number:%s\tkey-%s\tvalue %s\n' "$number" $((number % 7)) "$number"
    done
}

alter() { # ENTITY-TYPE NAME CONFIG
    klamm configs --alter --entity-type "$1" --entity-name "$2" --add-config "$3" >>log
}

fill() {
    create codecs 1
    for codec in none gzip snappy lz4 zstd; do records 1 20 | produce codecs "$codec"; done
    create recompressed 1 compression.type=zstd message.timestamp.type=LogAppendTime
    records 1 40 | produce recompressed gzip
    create spread 6
    records 1 120 | produce spread lz4

    create deleted 1
    records 1 30 | produce deleted none
    echo '{"version":1,"partitions":[{"topic":"deleted","partition":0,"offset":17}]}' >delete.json
    klamm delete-records --offset-json-file delete.json >>log

    # Two segments with the same keys, the first of which is cleaned, then nothing is cleaned any more.
    create compacted 1 cleanup.policy=compact segment.ms=200 min.cleanable.dirty.ratio=0.01 delete.retention.ms=86400000000
    records 1 50 | produce compacted snappy
    printf 'number:0\tkey-6\tNULL\n' | produce compacted none
    sleep 0.3
    records 51 53 | produce compacted none
    until [[ $(klamm console-consumer --topic compacted --from-beginning --timeout-ms 1000 2>>log | wc -l) -lt 20 ]]; do :; done
    alter topics compacted min.compaction.lag.ms=9223372036854775807

    klamm console-consumer --topic spread --group readers --from-beginning --max-messages 70 >>log 2>&1
    klamm consumer-groups --group reset --topic codecs:0 --reset-offsets --to-offset 42 --execute >>log

    alter users alice 'SCRAM-SHA-256=[iterations=4096,password=alice-secret]'
    alter users alice 'SCRAM-SHA-512=[password=alice-secret]'
    alter users alice producer_byte_rate=1048576,consumer_byte_rate=2097152
    alter clients batch request_percentage=50
    alter ips 127.0.0.9 connection_creation_rate=10
    alter brokers 1 log.cleaner.threads=2
    alter groups readers consumer.session.timeout.ms=50000
    alter client-metrics latency 'interval.ms=60000,metrics=[org.apache.kafka.producer.]'
}

questions() {
    local tool='--bootstrap-server SERVER' read='--from-beginning --max-messages'
    ask \
        "consumer-groups $tool --list" \
        "cluster cluster-id $tool" \
        "features $tool describe" \
        "topics $tool --describe" \
        "get-offsets $tool --exclude-internal-topics --time earliest" \
        "get-offsets $tool --exclude-internal-topics --time latest" \
        "console-consumer $tool --topic codecs $read 105" \
        "console-consumer $tool --topic recompressed $read 40" \
        "console-consumer $tool --topic spread $read 120" \
        "console-consumer $tool --topic deleted $read 13" \
        "console-consumer $tool --topic compacted $read $compacted" \
        "consumer-groups $tool --describe --group readers" \
        "consumer-groups $tool --describe --group reset" \
        "configs $tool --describe --entity-type topics" \
        "configs $tool --describe --entity-type users" \
        "configs $tool --describe --entity-type clients" \
        "configs $tool --describe --entity-type ips" \
        "configs $tool --describe --entity-type brokers --entity-name 1" \
        "configs $tool --describe --entity-type groups --entity-name readers" \
        "configs $tool --describe --entity-type client-metrics --entity-name latency"
}

for stop in clean:TERM killed:KILL; do
    name=${stop%:*}
    enter "$name"
    format
    start
    fill
    compacted=$(klamm console-consumer --topic compacted --from-beginning --timeout-ms 1000 2>>log | wc -l)
    # The checkpoints of log start offsets and of recovery points are written every 200 ms.
    until grep -qs '^deleted 0 17$' ./*/log-start-offset-checkpoint; do sleep 0.1; done
    records 21 25 | produce codecs none # No checkpoint has these.
    end "${stop#*:}"
    pack "$name" one two
    start
    questions >"$folder/$name.txt"
    end TERM
done
