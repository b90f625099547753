# Registries in the styles of Confluent's and Bitnami's images, on one broker. None waits for it.
services:
  zookeeper:
    image: klamm
    environment: {ZOOKEEPER_CLIENT_PORT: 2181}
  kafka:
    image: klamm
    environment: {KAFKA_ZOOKEEPER_CONNECT: "zookeeper:2181", KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka:9092"}
  confluent:
    image: klamm
    environment:
      SCHEMA_REGISTRY_HOST_NAME: confluent
      SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: PLAINTEXT://kafka:9092
      SCHEMA_REGISTRY_PORT: tcp://10.0.0.1:8081
    healthcheck:
      test: curl --output /dev/null --silent --head --fail http://confluent:8081/subjects
  old:
    image: klamm
    environment:
      SCHEMA_REGISTRY_HOST_NAME: old
      SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL: zookeeper:2181
  bitnami:
    image: klamm
    environment:
      SCHEMA_REGISTRY_KAFKA_BROKERS: PLAINTEXT://kafka:9092
      SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8081
    healthcheck:
      test: [CMD-SHELL, curl -sf localhost:8081/subjects || exit 1]
