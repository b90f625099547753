# Accepted differences between Klamm and Apache Kafka, as substitutions, each with its reason. There are none at present.
