# In the style of apache/kafka: a separate controller, and a broker with a mounted file.
services:
  controller:
    image: klamm
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: controller
      KAFKA_LISTENERS: CONTROLLER://:9093
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@controller:9093
      KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
      KAFKA_LOG4J_ROOT_LOGLEVEL: ERROR
    volumes: ["metadata:/tmp/kraft-combined-logs"]
  kafka:
    image: klamm
    depends_on: [controller]
    environment:
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
    volumes:
      - ${CONFIG}:/mnt/shared/config:ro
      - data:/tmp/kafka-logs
    healthcheck:
      test: /opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:9092
volumes: {metadata: {}, data: {}}
