# One node, a schema registry, a Connect worker and the web console, without authentication, for development.
# This machine uses localhost:9092 for Kafka, :8081 for the registry, :8083 for Connect and :9080 for the console.
# Other containers use kafka:19092, http://schema-registry:8081 and http://connect:8083.
# TIERED_STORAGE=true in the environment of `docker compose up` lets topics move their old segments to the volume `tier`.
name: klamm-all

x-container: &container
  image: klamm
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]

services:
  kafka:
    <<: *container
    hostname: kafka
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["data:/var/lib/kafka/data", "tier:/mnt/tier"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka:19092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_CONFLUENT_SCHEMA_REGISTRY_URL: &registry http://schema-registry:8081
      KAFKA_REMOTE_LOG_STORAGE_SYSTEM_ENABLE: ${TIERED_STORAGE:-false}
      KAFKA_KLAMM_REMOTE_STORAGE_URL: file:///mnt/tier
      # With these variables, the commands in this container need no address.
      KLAMM_SCHEMA_REGISTRY_URL: *registry
      KLAMM_CONNECT_URL: &connect http://connect:8083

  schema-registry:
    <<: *container
    hostname: schema-registry
    depends_on:
      kafka: {condition: service_healthy}
    ports: ["127.0.0.1:8081:8081"]
    environment:
      SCHEMA_REGISTRY_HOST_NAME: schema-registry
      SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: kafka:19092

  connect:
    <<: *container
    hostname: connect
    depends_on:
      schema-registry: {condition: service_healthy}
    ports: ["127.0.0.1:8083:8083"]
    environment:
      CONNECT_BOOTSTRAP_SERVERS: kafka:19092
      CONNECT_REST_ADVERTISED_HOST_NAME: connect
      # The worker has no login, so the file connectors need this list.
      CONNECT_KLAMM_FILE_ALLOWED_PATHS: /tmp
      # A connector that names its own converter gets none of these settings, as in Kafka.
      CONNECT_VALUE_CONVERTER: io.confluent.connect.avro.AvroConverter
      CONNECT_VALUE_CONVERTER_SCHEMA_REGISTRY_URL: *registry

  console:
    <<: *container
    depends_on:
      connect: {condition: service_healthy}
    ports: ["127.0.0.1:9080:9080"]
    environment:
      KLAMM_CONSOLE_BOOTSTRAP_SERVER: kafka:19092
      KLAMM_CONSOLE_SCHEMA_REGISTRY: *registry
      KLAMM_CONSOLE_CONNECT: *connect

volumes:
  data:
  tier:
