# Accepted differences between Klamm and Apache Kafka, as substitutions, each with its reason.
# Confirmed offsets are in the order of a hash table.
/"offsets_acknowledged"/s/"offsets":\[[0-9,]*\]/"offsets":<set>/
