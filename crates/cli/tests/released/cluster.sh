# shellcheck shell=bash disable=SC2034,SC2154 # Sourced by `write`.
# The set `cluster`: three nodes with replicated topics, transactions, SCRAM credentials and ACLs.
#
# The quorum is static, because the nodes of a dynamic one would look for each other at the ports in the stored voter set.
# The ports below are in the registrations, so they lie outside the ranges that tests use.

start_cluster() {
    local id
    nodes=()
    for id in 1 2 3; do
        rm -f "$id.log"
        "$program" server start "$id.properties" >"$id.log" 2>&1 &
        nodes+=($!)
    done
    for id in 1 2 3; do await grep -qs ' is ready: ' "$id.log"; done
}

transact() { # TRANSACTIONAL-ID COUNT RATE; replaces the shell, so that its process id is the producer's.
    exec "$program" producer-perf-test --bootstrap-server "$address" --topic transactions --transactional-id "$1" \
        --num-records "$2" --throughput "$3" --payload-monotonic --transaction-duration-ms 50000 >>log
}

count() { # ISOLATION-LEVEL
    klamm console-consumer --topic transactions --from-beginning --isolation-level "$1" --timeout-ms 1000 2>>log | wc -l
}

has_open_records() { (($(count read_uncommitted) > 5)); }

# 0.2.0 has neither SASL nor ACLs.
is_secured() { [[ $("$program" --help) == *'  acls '* ]]; }

enter cluster
users_protocol=PLAINTEXT
credentials=()
if is_secured; then
    users_protocol=SASL_PLAINTEXT
    credentials=(--add-scram 'SCRAM-SHA-512=[name=bob,password=bob-secret]')
fi
address=127.0.0.1:11011
sasl_address=127.0.0.1:11021
for id in 1 2 3; do
    cat >"$id.properties" <<END
process.roles=broker,controller
node.id=$id
log.dirs=data-$id
listeners=PLAINTEXT://127.0.0.1:1101$id,USERS://127.0.0.1:1102$id,CONTROLLER://127.0.0.1:1100$id
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:$users_protocol,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:11001,2@127.0.0.1:11002,3@127.0.0.1:11003
default.replication.factor=3
min.insync.replicas=2
offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
log.index.size.max.bytes=4096
log.retention.ms=-1
offsets.retention.minutes=2147483647
group.initial.rebalance.delay.ms=0
END
    ! is_secured || cat >>"$id.properties" <<END
sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512
listener.name.users.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.users.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
END
    "$program" storage format --config "$id.properties" --cluster-id "$cluster_id" "${credentials[@]}" >>log
done
for user in alice:256 bob:512; do
    cat >"${user%:*}.properties" <<END
security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-${user#*:}
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="${user%:*}" password="${user%:*}-secret";
END
done
start_cluster

create replicated 3
seq 30 | sed 's/.*/key-&\tvalue &/' | klamm console-producer --topic replicated --reader-property parse.key=true
klamm console-consumer --topic replicated --group readers --from-beginning --max-messages 20 >>log 2>&1

# An aborted transaction between two committed ones.
create transactions 1
(transact first 5 -1)
transact aborted 1000 0.5 &
producer=$!
await has_open_records
end KILL "$producer"
klamm transactions forceTerminateTransaction --transactionalId aborted >>log
(transact last 3 -1)

klamm configs --alter --entity-type users --entity-name alice --add-config 'SCRAM-SHA-256=[password=alice-secret]' >>log
if is_secured; then
    klamm acls --add --allow-principal User:alice --operation Read --topic repl --resource-pattern-type prefixed >>log
    klamm acls --add --allow-principal User:bob --allow-host 127.0.0.1 --operation All --topic '*' >>log
    klamm acls --add --deny-principal User:bob --operation All --topic replicated >>log
fi
uncommitted=$(count read_uncommitted)
end TERM "${nodes[@]}"
pack cluster data-? ./*.properties

start_cluster
tool='--bootstrap-server SERVER'
read='--from-beginning --timeout-ms 30000 --max-messages'
ask \
    "console-consumer $tool --topic replicated $read 30" \
    "console-consumer $tool --topic transactions --isolation-level read_committed $read 8" \
    "console-consumer $tool --topic transactions --isolation-level read_uncommitted $read $uncommitted" \
    "consumer-groups $tool --describe --group readers" \
    "configs $tool --describe --entity-type users" >"$folder/cluster.txt"
! is_secured || ask \
    "acls $tool --list" \
    "topics --bootstrap-server SASL_ADDRESS --command-config alice.properties --list" \
    "topics --bootstrap-server SASL_ADDRESS --command-config bob.properties --list" >>"$folder/cluster.txt"
end KILL "${nodes[@]}"
