# Three nodes with TLS, SCRAM and ACLs, a Connect worker, and the web console.
# The first start generates all keys and passwords; docs/reference/container.md says how to read them.
# Clients use localhost:19092, :29092 and :39092 on this machine, and kafka-1:9092 and so on in containers.
# Tools in the container of a node need --command-config /etc/kafka/secrets/admin.properties.
name: klamm-secured

x-container: &container
  image: klamm
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]

x-node: &node
  <<: *container
  restart: unless-stopped
  depends_on:
    secrets: {condition: service_completed_successfully}

x-cluster: &cluster
  # Give each cluster its own id, from `klamm storage random-uuid`.
  CLUSTER_ID: ${CLUSTER_ID:-rzTIbz9JRDeg7iat4xutFQ}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  # Clients log in with SCRAM over TLS; nodes authenticate each other by certificate.
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CLIENT:SASL_SSL,HOST:SASL_SSL,INTERNAL:SSL,CONTROLLER:SSL
  KAFKA_LISTENER_NAME_INTERNAL_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_NAME_CONTROLLER_SSL_CLIENT_AUTH: required
  KAFKA_SSL_KEYSTORE_TYPE: PEM
  KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/node.pem
  KAFKA_SSL_TRUSTSTORE_TYPE: PEM
  KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/ca.crt
  KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512
  KAFKA_CONNECTIONS_MAX_REAUTH_MS: 600000
  KAFKA_LISTENER_NAME_CLIENT_SCRAM___SHA___512_SASL_JAAS_CONFIG: &scram org.apache.kafka.common.security.scram.ScramLoginModule required;
  KAFKA_LISTENER_NAME_HOST_SCRAM___SHA___512_SASL_JAAS_CONFIG: *scram
  KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  KAFKA_SUPER_USERS_FILE: /etc/kafka/secrets/super-users
  KLAMM_INITIAL_SCRAM_USERS_FILE: /etc/kafka/secrets/admin.scram

services:
  # Gives each service its own secrets. No server can read the keys of the certificate authorities.
  secrets:
    <<: *container
    user: root
    command: [bash, /write-secrets]
    volumes:
      - ./write-secrets:/write-secrets:ro,z
      - authorities:/authorities
      - secrets-1:/secrets/kafka-1
      - secrets-2:/secrets/kafka-2
      - secrets-3:/secrets/kafka-3
      - secrets-connect:/secrets/connect
      - secrets-console:/secrets/console

  kafka-1:
    <<: *node
    hostname: kafka-1
    ports: ["127.0.0.1:19092:19092"]
    volumes: ["data-1:/var/lib/kafka/data", "secrets-1:/etc/kafka/secrets:ro"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: CLIENT://kafka-1:9092,INTERNAL://kafka-1:9094,HOST://localhost:19092

  kafka-2:
    <<: *node
    hostname: kafka-2
    ports: ["127.0.0.1:29092:29092"]
    volumes: ["data-2:/var/lib/kafka/data", "secrets-2:/etc/kafka/secrets:ro"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: CLIENT://kafka-2:9092,INTERNAL://kafka-2:9094,HOST://localhost:29092

  kafka-3:
    <<: *node
    hostname: kafka-3
    ports: ["127.0.0.1:39092:39092"]
    volumes: ["data-3:/var/lib/kafka/data", "secrets-3:/etc/kafka/secrets:ro"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: CLIENT://kafka-3:9092,INTERNAL://kafka-3:9094,HOST://localhost:39092

  # Creates the user of Connect. It can read, write and create all topics, but not delete them or change the cluster.
  users:
    <<: *container
    depends_on:
      kafka-1: {condition: service_healthy}
      kafka-2: {condition: service_healthy}
      kafka-3: {condition: service_healthy}
    volumes: ["secrets-1:/admin:ro", "secrets-connect:/connect:ro"]
    command:
      - bash
      - -ec
      - |
        admin() { klamm "$$@" --bootstrap-server kafka-1:9092 --command-config /admin/admin.properties; }
        allow() { admin acls --add --allow-principal User:connect "$$@"; }
        admin configs --alter --entity-type users --entity-name connect --add-config-file /connect/connect.credential
        allow --topic '*' --operation Read --operation Write --operation Create --operation DescribeConfigs
        allow --group connect- --transactional-id connect- --resource-pattern-type prefixed --operation All

  connect:
    <<: *container
    hostname: connect
    restart: unless-stopped
    depends_on:
      users: {condition: service_completed_successfully}
    ports: ["127.0.0.1:8083:8083"]
    volumes: ["secrets-connect:/etc/kafka/secrets:ro"]
    environment:
      CONNECT_BOOTSTRAP_SERVERS: kafka-1:9092,kafka-2:9092,kafka-3:9092
      CONNECT_GROUP_ID: connect-cluster
      CONNECT_CONFIG_STORAGE_TOPIC: connect-configs
      CONNECT_OFFSET_STORAGE_TOPIC: connect-offsets
      CONNECT_STATUS_STORAGE_TOPIC: connect-status
      CONNECT_KEY_CONVERTER: org.apache.kafka.connect.json.JsonConverter
      CONNECT_VALUE_CONVERTER: org.apache.kafka.connect.json.JsonConverter
      CONNECT_LISTENERS: https://:8083
      CONNECT_REST_ADVERTISED_HOST_NAME: connect
      CONNECT_LISTENERS_HTTPS_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/web.pem
      CONNECT_LISTENERS_HTTPS_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/web-ca.crt
      CONNECT_KLAMM_REST_PASSWORD_FILE: /etc/kafka/secrets/rest-users
      CONNECT_CONFIG_PROVIDERS: file
      CONNECT_CONFIG_PROVIDERS_FILE_CLASS: org.apache.kafka.common.config.provider.FileConfigProvider
      CONNECT_CONFIG_PROVIDERS_FILE_PARAM_ALLOWED_PATHS: /etc/kafka/secrets
      # The worker's own login, then the same for the clients of its connectors.
      CONNECT_SECURITY_PROTOCOL: SASL_SSL
      CONNECT_SASL_MECHANISM: SCRAM-SHA-512
      CONNECT_SASL_JAAS_CONFIG: &login $${file:/etc/kafka/secrets/connect.properties:sasl.jaas.config}
      CONNECT_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/ca.crt
      CONNECT_PRODUCER_SECURITY_PROTOCOL: SASL_SSL
      CONNECT_PRODUCER_SASL_MECHANISM: SCRAM-SHA-512
      CONNECT_PRODUCER_SASL_JAAS_CONFIG: *login
      CONNECT_PRODUCER_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/ca.crt
      CONNECT_CONSUMER_SECURITY_PROTOCOL: SASL_SSL
      CONNECT_CONSUMER_SASL_MECHANISM: SCRAM-SHA-512
      CONNECT_CONSUMER_SASL_JAAS_CONFIG: *login
      CONNECT_CONSUMER_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/ca.crt
      CONNECT_ADMIN_SECURITY_PROTOCOL: SASL_SSL
      CONNECT_ADMIN_SASL_MECHANISM: SCRAM-SHA-512
      CONNECT_ADMIN_SASL_JAAS_CONFIG: *login
      CONNECT_ADMIN_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/ca.crt

  console:
    <<: *container
    restart: unless-stopped
    depends_on:
      users: {condition: service_completed_successfully}
    ports: ["127.0.0.1:9080:9080"]
    volumes: ["secrets-console:/etc/kafka/secrets:ro"]
    working_dir: /etc/kafka/secrets
    command:
      - bash
      - -ec
      - >-
        KLAMM_CONNECT_USER=$$(cat connect-user) exec klamm console
        --bootstrap-server kafka-1:9092,kafka-2:9092,kafka-3:9092 --command-config client.properties
        --connect https://connect:8083 --connect-config web.properties
        --host 0.0.0.0 --public-url https://localhost:9080 --tls-config web.properties --token-file token

volumes:
  authorities:
  data-1:
  data-2:
  data-3:
  secrets-1:
  secrets-2:
  secrets-3:
  secrets-connect:
  secrets-console:
