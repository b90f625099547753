# Three nodes without authentication. The cluster stays available while one node is down.
# Clients use localhost:19092, :29092 and :39092 on this machine, and kafka-1:9092 and so on in containers.
name: klamm-three-nodes

x-node: &node
  image: klamm
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]

x-cluster: &cluster
  # Give each cluster its own id, from `klamm storage random-uuid`.
  CLUSTER_ID: ${CLUSTER_ID:-3A0M3LwLSimH56uNlRJhVA}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT

services:
  kafka-1:
    <<: *node
    hostname: kafka-1
    ports: ["127.0.0.1:19092:19092"]
    volumes: ["data-1:/var/lib/kafka/data"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-1:9092,HOST://localhost:19092

  kafka-2:
    <<: *node
    hostname: kafka-2
    ports: ["127.0.0.1:29092:29092"]
    volumes: ["data-2:/var/lib/kafka/data"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-2:9092,HOST://localhost:29092

  kafka-3:
    <<: *node
    hostname: kafka-3
    ports: ["127.0.0.1:39092:39092"]
    volumes: ["data-3:/var/lib/kafka/data"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-3:9092,HOST://localhost:39092

volumes:
  data-1:
  data-2:
  data-3:
