# Starts and stops the nodes of the scenarios that are written in Bash. A scenario sources this file.

kafka_runner=$(cd "$(dirname "${BASH_SOURCE[0]}")/../kafka" && pwd)/run

# start_node PROGRAM FILE LOG: starts a node in the background, and sets `node_pid`. PROGRAM is the path of Klamm, or the word kafka.
start_node() {
    if [[ $1 == kafka ]]; then
        # The node lives for seconds only, so the optimizing compiler would not pay.
        KAFKA_HEAP_OPTS=${KAFKA_HEAP_OPTS:--Xms128m -Xmx512m -XX:TieredStopAtLevel=1} \
            "$kafka_runner" kafka-server-start "$2" >>"$3" 2>&1 &
    else
        "$1" server start "$2" >>"$3" 2>&1 &
    fi
    node_pid=$!
}

# await_node PORT: waits until the node of `node_pid` accepts connections. Fails if the node exits.
await_node() {
    until (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; do
        kill -0 "$node_pid" || return
        sleep 0.1
    done
}

# stop_node [LOG_DIRECTORY]...: stops the node of `node_pid`. Fails unless it has shut down cleanly in each of these directories.
stop_node() {
    local code=0 directory
    kill -TERM "$node_pid"
    wait "$node_pid" || code=$?
    node_pid=
    # Both programs exit with 143 after SIGTERM, and write the marker last.
    for directory in "$@"; do
        [[ -e $directory/.kafka_cleanshutdown ]] || code="$code and no marker in $directory"
    done
    if [[ $code != 143 ]]; then
        echo "the node ended with $code, not cleanly" >&2
        return 1
    fi
}
