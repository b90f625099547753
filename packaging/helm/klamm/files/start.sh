#!/bin/bash
# The command of a pod: adds the settings that differ between pods, formats an empty volume, and becomes the node.
# The variables come from templates/_container.tpl.
set -euo pipefail
# Process 1 ignores a signal that has no handler.
trap 'exit 143' TERM

chart=/etc/klamm/chart
run=/run/klamm
volume=/var/lib/kafka/data
id=$((FIRST_NODE_ID + ${POD_NAME##*-}))
host=$POD_NAME.$POD_DOMAIN

fail() {
    echo "start $POD_NAME: $*" >&2
    exit 1
}

node_properties() {
    local roles=() listeners=() advertised=() any_address=0.0.0.0 IFS=,
    [[ $POD_IP != *:* ]] || any_address="[::]"
    if [[ $COMPONENT == broker ]]; then
        roles+=(broker)
        listeners+=(CLIENT://:9092 INTERNAL://:9094)
        advertised+=("CLIENT://$host:9092" "INTERNAL://$host:9094")
    fi
    if [[ ,$VOTERS == *,$id@* ]]; then
        roles+=(controller)
        listeners+=(CONTROLLER://:9093)
        advertised+=("CONTROLLER://$host:9093")
    fi
    if [[ -v EXTERNAL_PORT ]]; then
        listeners+=(EXTERNAL://:9095)
        advertised+=("EXTERNAL://$(external_address)")
    fi
    if [[ -v RACKS ]]; then
        [[ $RACKS ]] || fail "the pod lacks the label of rack.podLabel; Kubernetes adds the zone from version 1.35"
        read -ra racks <<<"$RACKS"
        echo "broker.rack=${racks[id % ${#racks[@]}]}"
    fi
    echo "node.id=$id"
    echo "process.roles=${roles[*]}"
    echo "listeners=${listeners[*]}"
    echo "advertised.listeners=${advertised[*]}"
    echo "controller.quorum.voters=$VOTERS"
    echo "klamm.metrics.listener=$any_address:9404"
    # A subdirectory, because the root of a volume may contain lost+found.
    echo "log.dirs=$volume/log"
}

external_address() {
    IFS=, read -ra hosts <<<"${EXTERNAL_HOSTS-}"
    local name=${EXTERNAL_HOST-${hosts[id]-}}
    [[ $name ]] || fail "external.hosts has no entry for broker $id"
    [[ $name != *:* ]] || name="[$name]"
    echo "${name//'{id}'/$id}:$((EXTERNAL_PORT + id * EXTERNAL_PORT_STEP))"
}

# Volumes outlive a release. If it is installed again with more voters, the empty ones could outvote those with the metadata.
check_volume() {
    local wanted="cluster $CLUSTER_ID with $QUORUM" file=$volume/quorum
    [[ -w $volume ]] || fail "$volume is not writable by user $UID; check podSecurityContext.fsGroup"
    [[ -s $file ]] || echo "$wanted" >"$file"
    [[ $(<"$file") == "$wanted" ]] || fail "the volume belongs to $(<"$file"), but the release is $wanted"
}

# A scale-down unregisters a broker but keeps its volume, and the file broker-registration then keeps the broker from rejoining.
# The file also detects outdated metadata, so it stays on a controller and on a volume that has any partition.
allow_rejoining() {
    local directory
    [[ ,$VOTERS != *,$id@* ]] || return 0
    for directory in "$volume"/log/*/; do
        [[ $directory == */__cluster_metadata-0/ || ! $directory =~ -[0-9]+/$ ]] || return 0
    done
    rm -f "$volume/log/broker-registration"
}

check_volume
allow_rejoining
{ cat "$chart/server.properties" && echo; } >"$run/server.properties"
node_properties >>"$run/server.properties"
{ cat "$chart/client.properties" && echo; } >"$run/client.properties"
format_options=(--config "$run/server.properties" --cluster-id="$CLUSTER_ID")
# shellcheck source-path=SCRIPTDIR source=credentials.sh
source "$chart/credentials.sh"
[[ -e $volume/log/meta.properties ]] || klamm storage format "${format_options[@]}"
exec klamm server start "$run/server.properties"
