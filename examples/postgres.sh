# What starts a temporary PostgreSQL server and a Connect worker for an example's `run`, which has set `here`.
# Needs `klamm` in the PATH, and PostgreSQL's server programs.
# Variables: BOOTSTRAP_SERVERS (127.0.0.1:9092), POSTGRES_PORT (5439), CONNECT_PORT (8089).

source "$here/../launch.sh"
# Debian keeps the server's programs outside the PATH.
PATH=$PATH:$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -1)
# No setting of the caller may direct psql to another database.
unset "${!PG@}"
export PGHOST=127.0.0.1 PGPORT=${POSTGRES_PORT:-5439} PGUSER=postgres PGPASSWORD
broker=${BOOTSTRAP_SERVERS%%,*}

command -v klamm >/dev/null || fail "klamm is not in the PATH"
command -v initdb >/dev/null || fail "initdb is not in the PATH; install PostgreSQL"
listens "${broker%:*}" "${broker##*:}" || fail "no broker at $broker; start one with: klamm server start"
! listens "$PGHOST" "$PGPORT" || fail "port $PGPORT is in use; set POSTGRES_PORT"

# PostgreSQL refuses to run as root.
as_server() (
    cd /
    if ((EUID == 0)); then runuser -u postgres -- "$@"; else "$@"; fi
)

# Stops the worker and the database, and deletes their data.
clean_up() {
    stop
    as_server pg_ctl stop -D "$data/postgres" -m immediate &>/dev/null || true
    rm -rf "$data"
}

fail_with_log() {
    tail -20 "$data/log" >&2
    fail "$1"
}

start_postgres() {
    data=$(mktemp -d "/tmp/klamm-$(basename "$here")-XXXXXX")
    PGPASSWORD=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
    trap clean_up EXIT
    echo "$PGPASSWORD" >"$data/password"
    ((EUID != 0)) || chown -R postgres "$data"
    {
        as_server initdb -D "$data/postgres" -U postgres -A scram-sha-256 --pwfile "$data/password" -E UTF8 --no-locale --no-sync &&
            as_server pg_ctl start -D "$data/postgres" -o "-h $PGHOST -p $PGPORT -k $data -c wal_level=logical"
    } &>>"$data/log" || fail_with_log "PostgreSQL did not start"
}

# Returns when the query gives `t`.
start_worker() { # QUERY CONNECTOR_FILE...
    # The worker has its own process group, so that Ctrl+C in psql does not stop it.
    set -m
    klamm connect-standalone "$here/worker.properties" "${@:2}" \
        --override "bootstrap.servers=$BOOTSTRAP_SERVERS" \
        --override "listeners=http://127.0.0.1:${CONNECT_PORT:-8089}" \
        --override "offset.storage.file.filename=$data/offsets" </dev/null &>>"$data/log" &
    set +m
    until [[ $(psql -XAtc "$1" 2>/dev/null) == t ]]; do
        [[ -n $(jobs -pr) ]] || fail_with_log "the worker has ended"
        ((SECONDS < 300)) || fail_with_log "the connectors did not start"
        sleep 0.2
    done
}
