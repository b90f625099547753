# shellcheck shell=bash disable=SC2034,SC2154 # Sourced by `write`.
# The set `zookeeper`: a standalone server with a snapshot and a log behind it, after SIGKILL.

zookeeper() { "$program" zookeeper shell --waitforconnection --server 127.0.0.1:11031 2>>log; }

start_zookeeper() {
    "$program" zookeeper start zoo.cfg >>server.log 2>&1 &
    server=$!
    await zookeeper <<<'ls /' >>log
}

has_snapshot() { [[ -n $(find data -name '*.checkpoint' -size +0 ! -name '00000000000000000000-*') ]]; }

enter zookeeper
printf '%s\n' dataDir=data clientPortAddress=127.0.0.1 clientPort=11031 admin.enableServer=false snapCount=100 >zoo.cfg
start_zookeeper
zookeeper >>log <<END
addauth digest alice:alice-secret
create /queue jobs
create -s /queue/job- first
create -s /queue/job- second
delete /queue/job-0000000000
create /private secret auth::cdrwa
create /shared text world:anyone:r,ip:127.0.0.1:rwa
create /counter 0
create /deleted soon
setquota -n 50 /queue
$(seq -f 'set /counter %g' 100)
END
await has_snapshot
# Only the log has these.
zookeeper >>log <<END
addauth digest alice:alice-secret
create -s /queue/job- third
create /private/late value auth::ra
setAcl /shared world:anyone:r,auth::cdrwa
set /counter last
delete /deleted
END
end KILL "$server"

{
    printf '%s\n' 'addauth digest alice:alice-secret' 'ls -R /' 'listquota /queue'
    for path in /queue /queue/job-000000000{1,2} /private /private/late /shared /counter; do
        printf '%s\n' "get -s $path" "getAcl $path"
    done
    printf '%s\n' 'create -s /queue/job- next' 'ls /queue'
} >commands
pack zookeeper data zoo.cfg commands

start_zookeeper
zookeeper <commands >"$folder/zookeeper.txt"
end TERM "$server"
