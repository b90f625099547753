# shellcheck shell=bash disable=SC2034,SC2154 # Sourced by `write`.
# The set `schemas`: the topic `_schemas` with the three formats, a reference, settings and deletions, and Avro records.

registry_url=http://127.0.0.1:11040

start_registry() {
    "$program" schema-registry start --port 11040 --bootstrap-server "$address" >>registry.log 2>&1 &
    registry=$!
    await rest GET /subjects
}

rest() { # METHOD PATH [BODY]
    curl --silent --fail --noproxy '*' --request "$1" --header 'Content-Type: application/json' ${3:+--data "$3"} "$registry_url$2" >>log
}

register() { # SUBJECT TYPE SCHEMA [OPTION]...
    "$program" schemas register --url "$registry_url" --type "$2" "${@:4}" "$1" - <<<"$3" >>log
}

user() { # [FIELD]
    echo "{\"type\":\"record\",\"name\":\"User\",\"fields\":[{\"name\":\"id\",\"type\":\"int\"}${1:+,$1}]}"
}

produce_user() { # SCHEMA-ID JSON
    klamm avro-console-producer --topic users --reader-property "schema.registry.url=$registry_url" \
        --reader-property "value.schema.id=$1" <<<"$2" >>log
}

enter schemas
format
start
start_registry
register users-value avro "$(user)"
register users-value avro "$(user '{"name":"name","type":"string","default":""}')"
register money protobuf 'syntax = "proto3"; message Money { int64 cents = 1; }'
register orders-value protobuf 'syntax = "proto3"; import "money.proto"; message Order { Money price = 1; }' \
    --reference money.proto=money:1
register events-value json '{"type":"object","properties":{"kind":{"type":"string"}},"required":["kind"]}'
register :.staging:users-value avro "$(user)"
register hidden avro '"string"'
rest DELETE /subjects/hidden
# The registry must not reuse the id of this schema, which is the highest.
register erased avro '"long"'
rest DELETE /subjects/erased
rest DELETE '/subjects/erased?permanent=true'
rest PUT /config '{"compatibility":"FORWARD"}'
rest PUT /config/users-value '{"compatibility":"FULL_TRANSITIVE"}'
rest PUT /mode/money '{"mode":"READONLY"}'
create users 1
produce_user 1 '{"id":1}'
produce_user 2 '{"id":2,"name":"Ada"}'
end TERM "$registry"
end TERM
echo '"boolean"' >next.avsc
pack schemas one two next.avsc

start
start_registry
read='--topic users --from-beginning --timeout-ms 30000 --max-messages 2'
ask \
    "schemas export --url REGISTRY_URL" \
    "avro-console-consumer --bootstrap-server SERVER $read --formatter-property schema.registry.url=REGISTRY_URL" \
    "schemas register --url REGISTRY_URL next next.avsc" >"$folder/schemas.txt"
end TERM "$registry"
end TERM
