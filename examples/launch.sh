# What starts an example, for its `run`: builds it once, starts its services together, and stops them with Ctrl+C.
#
# `run` has said in which folder (`here`) and `language` they are, which there are (`all`), how to `build` them, in that
# folder, and how to become one (`service NAME`).

export BOOTSTRAP_SERVERS=${BOOTSTRAP_SERVERS:-127.0.0.1:9092}
# With it Python writes a line and its end apart, and lines of services that share a terminal mix.
unset PYTHONUNBUFFERED
# The Rust programs are members of one Cargo workspace, which builds them here.
rust_target=$(dirname "$here")/target

fail() {
    echo "$(basename "$here"): $1" >&2
    exit 1
}

listens() { # HOST PORT
    (: <"/dev/tcp/$1/$2") 2>/dev/null
}

launch() { # [SERVICE]...
    local services=("${@:-${all[@]}}") first=${BOOTSTRAP_SERVERS%%,*} name
    for name in "${services[@]}"; do
        [[ " ${all[*]} " == *" $name "* ]] || fail "there is no service $name, but ${all[*]}"
    done
    listens "${first%:*}" "${first##*:}" || fail "no broker at $first; start one with: klamm server start"
    build_once
    if ((${#services[@]} == 1)); then
        service "${services[0]}"
    fi
    # Each in a process group of its own: Ctrl+C comes to this shell alone, and it stops them.
    set -m
    trap stop EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
    for name in "${services[@]}"; do
        service "$name" &
    done
    wait -n || true
    fail "a service has ended, so the others stop as well"
}

# Not while another start builds, and not when nothing has changed: its services may be running.
build_once() (
    cd "$here/$language"
    exec 9>.lock
    flock 9
    left_out=(-name target -o -name __pycache__ -o -name '.?*')
    if [[ ! -e .built || -n $(find . \( "${left_out[@]}" \) -prune -o -type f -newer .built -print) ]]; then
        echo "$(basename "$here"): building" >&2
        build >&2
        touch .built
    fi
)

stop() {
    trap '' INT TERM
    # As Ctrl+C in its terminal would: what it has started gets it too. One may have ended already.
    for process in $(jobs -p); do kill -INT -- "-$process" 2>/dev/null || true; done
    wait 2>/dev/null # It would tell of each.
}
