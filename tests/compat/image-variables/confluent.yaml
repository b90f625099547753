# In the style of Confluent's images with ZooKeeper. Without VOTERS, the two brokers meet there.
x-broker: &broker
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181/kafka
  KAFKA_CONTROLLER_QUORUM_VOTERS: ${VOTERS:-}
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
  KAFKA_AUTHORIZER_CLASS_NAME: kafka.security.authorizer.AclAuthorizer
  KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND: "true"
  KAFKA_SUPER_USERS: User:ANONYMOUS
  KAFKA_LOG4J_LOGGERS: kafka.controller=WARN,state.change.logger=INFO
  KAFKA_METRIC_REPORTERS: io.confluent.metrics.reporter.ConfluentMetricsReporter
  KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR: 1
  KAFKA_JMX_PORT: 9101
services:
  zookeeper:
    image: klamm
    environment:
      ZOOKEEPER_CLIENT_PORT: 2181
      ZOOKEEPER_TICK_TIME: 2000
  one:
    image: klamm
    depends_on: {zookeeper: {condition: service_healthy}}
    environment:
      <<: *broker
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://one:29092,PLAINTEXT_HOST://localhost:9092
  two:
    image: klamm
    command: bash -c "cub zk-ready zookeeper:2181 60 && exec /etc/confluent/docker/run"
    depends_on: [zookeeper]
    environment:
      <<: *broker
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://two:29092,PLAINTEXT_HOST://localhost:9093
  connect:
    image: klamm
    depends_on: {one: {condition: service_healthy}}
    environment:
      CONNECT_BOOTSTRAP_SERVERS: one:29092
      CONNECT_REST_ADVERTISED_HOST_NAME: connect
      CONNECT_REST_PORT: 28083
      CONNECT_GROUP_ID: workers
      CONNECT_CONFIG_STORAGE_TOPIC: worker-configs
      CONNECT_OFFSET_STORAGE_TOPIC: worker-offsets
      CONNECT_STATUS_STORAGE_TOPIC: worker-status
      CONNECT_KEY_CONVERTER: org.apache.kafka.connect.storage.StringConverter
      CONNECT_VALUE_CONVERTER: org.apache.kafka.connect.storage.StringConverter
      CONNECT_KLAMM_FILE_ALLOWED_PATHS: /tmp
      CONNECT_PLUGIN_PATH: /usr/share/java,/usr/share/confluent-hub-components
      CONNECT_LOG4J_ROOT_LOGLEVEL: WARN
      CONNECT_LOG4J_LOGGERS: org.reflections=ERROR
