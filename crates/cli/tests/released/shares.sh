# shellcheck shell=bash disable=SC2034,SC2154 # Sourced by `write`.
# The set `shares`: the state of two share groups on a topic with 12 jobs, after SIGKILL.
#
# The group `workers` has accepted four jobs, rejected two, and released the next one. The group `moved` has only been reset.

work() { # COUNT [OPTION]...
    klamm console-share-consumer --topic jobs --group workers --max-messages "$1" "${@:2}" \
        --command-property share.acquire.mode=record_limit --command-property max.poll.records=1 >>log 2>&1
}

enter shares
format
start
create jobs 1
seq -f 'job %g' 0 11 | klamm console-producer --topic jobs --sync
klamm configs --alter --group workers --add-config share.auto.offset.reset=earliest >>log
work 4
work 2 --reject
work 1 --release
klamm share-groups --group moved --topic jobs --reset-offsets --to-offset 9 --execute >>log
end KILL
pack shares one two

start
tool='--bootstrap-server SERVER'
read='--topic jobs --timeout-ms 30000 --formatter-property print.delivery=true --max-messages'
ask \
    "share-groups $tool --describe --group workers" \
    "share-groups $tool --describe --group moved" \
    "console-share-consumer $tool --group workers $read 6" \
    "console-share-consumer $tool --group moved $read 3" >"$folder/shares.txt"
end TERM
