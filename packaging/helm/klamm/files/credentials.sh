# Part of start.sh and jobs/scale-down.sh: converts the mounted Secrets to files in $run, which is in memory.
# No password appears in a command line, a variable of the environment or a message.
# shellcheck shell=bash disable=SC2154

tls=/etc/klamm/tls
users=/etc/klamm/users
plain_module="org.apache.kafka.common.security.plain.PlainLoginModule required"

# Adds the first certificate of tls.crt to a file. Earlier ones stay, because nodes load a renewal at different times.
pin_certificate() {
    local chain leaf end="-----END CERTIFICATE-----"
    chain=$(<"$tls/tls.crt") || return
    leaf=${chain%%"$end"*}$end
    [[ $chain == *"$end"* ]] || return
    [[ -e $1 && $(<"$1") == *"$leaf"* ]] || echo "$leaf" >>"$1"
}

# A PEM key store is a single file. The node reloads a store when its content changes.
write_stores() {
    local trusted=$tls/ca.crt
    # All nodes have the same certificate, so without a CA they trust that certificate.
    if [[ ! -s $trusted && $TLS_CLIENT_AUTH == none ]]; then
        trusted=$tls/tls.crt
        # Without SASL, any client certificate of a trusted issuer could act as a node.
        if [[ ! -d $users ]]; then
            trusted=$run/pinned.pem
            pin_certificate "$trusted" || return
        fi
    fi
    cat "$trusted" >"$run/trusted.pem.new" && mv "$run/trusted.pem.new" "$run/trusted.pem" &&
        { cat "$tls/tls.key" && echo && cat "$tls/tls.crt"; } >"$run/node.pem.new" && mv "$run/node.pem.new" "$run/node.pem"
}

write_logins() {
    local file user password escaped login mechanism clients=
    [[ -e $users/$NODE_USER ]] || fail "sasl.existingSecret has no key $NODE_USER, which sasl.nodeUser names"
    : >"$run/scram-users"
    for file in "$users"/*; do
        user=${file##*/} password=$(<"$file")
        [[ $password && $password != *[$'\r\n']* && $password != *'",'* ]] ||
            fail "the password of $user is empty, or contains a line break or a double quote before a comma"
        escaped=${password//\\/\\\\}
        escaped=${escaped//\"/\\\"}
        if [[ $user == "$NODE_USER" ]]; then
            login="$plain_module username=\"$user\" password=\"$escaped\""
            echo "$login user_$user=\"$escaped\";" >"$run/nodes.jaas"
            echo "sasl.jaas.config=${login//\\/\\\\};" >>"$run/client.properties"
            continue
        fi
        clients+=" user_$user=\"$escaped\""
        for mechanism in $SCRAM_MECHANISMS; do
            echo "$mechanism=[name=$user,password=\"$password\"]" >>"$run/scram-users"
        done
    done
    echo "$plain_module$clients;" >"$run/clients.jaas"
    [[ ! -s $run/scram-users ]] || format_options+=(--user-file "$run/scram-users")
}

if [[ -d $users ]]; then
    write_logins
fi
if [[ -d $tls ]]; then
    [[ -s $tls/ca.crt || $TLS_CLIENT_AUTH == none ]] || fail "tls.clientAuth needs the clients' CA as ca.crt in tls.existingSecret"
    write_stores
    # Follows a renewed certificate. The loop ends with the container.
    while sleep 10; do write_stores || true; done &
fi
