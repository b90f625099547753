#!/bin/bash
# The command of the Jobs that remove the brokers whose ids are BROKER_COUNT or higher: scale-down.sh STEP [OPTION]...
# The step `drain` runs before Kubernetes deletes their pods, and `unregister` runs afterward.
# The options are those of `klamm cluster decommission`. The variables come from templates/scale-down.yaml.
# Kubernetes expands this text as a container's command, so the text must not contain two dollar signs in a row.
set -euo pipefail
# Process 1 ignores a signal that has no handler. The brokers continue a drain, and the next Job waits for the same moves.
trap 'exit 143' TERM

step=$1
options=("${@:2}")
chart=/etc/klamm/chart
run=/run/klamm

fail() {
    echo "$step: $*" >&2
    exit 1
}

# Prints the ids of the surplus brokers whose state matches a pattern, highest first. Brokers of other releases are ignored.
surplus_brokers() {
    timeout "$list_seconds" klamm cluster list-endpoints --include-fenced-brokers "${connection[@]}" |
        awk -v prefix="$POD_PREFIX" -v domain="$POD_DOMAIN" -v count="$BROKER_COUNT" -v state="^($1)\$" \
            '$2 == prefix $1 "." domain && $1 >= count && $5 ~ state { print $1 }' | sort -rn
}

# Bash handles a signal at once only while it is in `wait`.
decommission() {
    klamm cluster decommission "${connection[@]}" --id "$@" &
    wait $!
}

drain() {
    local factor id
    # The command checks one broker at a time, so it might empty several brokers before it notices that too few remain.
    factor=$(klamm topics --describe "${connection[@]}" | sed -n 's/.*\tReplicationFactor: \([0-9]*\).*/\1/p' | sort -n | tail -n 1)
    ((${factor:-0} <= BROKER_COUNT)) ||
        fail "a topic has $factor replicas, but only $BROKER_COUNT brokers would remain; lower its replication factor first"
    for id in $ids; do
        decommission "$id" --no-wait "${options[@]}" && continue
        for id in $ids; do
            decommission "$id" --cancel || echo "broker $id may still be cordoned; run: klamm cluster decommission --id $id --cancel" >&2
        done
        fail "the brokers cannot be drained, so no pod was removed"
    done
}

{ cat "$chart/client.properties" && echo; } >"$run/client.properties"
connection=(--bootstrap-server "$BOOTSTRAP_SERVERS" --command-config "$run/client.properties")
# shellcheck source-path=SCRIPTDIR source=../credentials.sh
source "$chart/credentials.sh"

# A Job that runs for every change must not block a repair. It acts only if a surplus broker runs or has to be unregistered.
if [[ $IS_LOWERED == false ]] && ! timeout 5 nc -z "$POD_PREFIX$BROKER_COUNT.$POD_DOMAIN" 9404 2>/dev/null; then
    state=unfenced list_seconds=10
    [[ $step == drain ]] || state='fenced|unfenced'
    if [[ ! $(surplus_brokers "$state") ]]; then
        echo "found no broker to $step"
        exit
    fi
fi

list_seconds=60
ids=$(surplus_brokers 'fenced|unfenced') || fail "the cluster does not list its brokers"
if [[ $step == drain ]]; then
    [[ ! $ids ]] || drain
else
    # The pods are stopping. The command would fail if a broker stopped between two of its requests, so wait for the pods first.
    while [[ $(surplus_brokers unfenced) ]]; do
        sleep 1
    done
    for id in $ids; do
        decommission "$id" "${options[@]}"
    done
fi
