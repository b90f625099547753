# In the style of Bitnami's image, with SASL on three listeners and mutual TLS on a fourth.
services:
  kafka:
    image: klamm
    user: "1001"
    environment:
      - KAFKA_CFG_NODE_ID=0
      - KAFKA_CFG_PROCESS_ROLES=controller,broker
      - KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093
      - KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER
      - KAFKA_CFG_LISTENERS=SASL_SSL://:9092,CONTROLLER://:9093,INTERNAL://:9094,SSL://:9095
      - KAFKA_CFG_ADVERTISED_LISTENERS="SASL_SSL://localhost:9092,INTERNAL://kafka:9094,SSL://localhost:9095"
      - KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=SASL_SSL:SASL_SSL,CONTROLLER:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,SSL:SSL
      - KAFKA_CFG_INTER_BROKER_LISTENER_NAME=INTERNAL
      - KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-256
      - KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN
      - KAFKA_CFG_NUM_PARTITIONS=
      - KAFKA_CONTROLLER_PASSWORD=controller-secret
      - KAFKA_INTER_BROKER_USER=broker
      - KAFKA_INTER_BROKER_PASSWORD=broker-secret
      - KAFKA_CLIENT_USERS=alice,bob
      - KAFKA_CLIENT_PASSWORDS=alice-secret,bob-secret
      - KAFKA_CLIENT_LISTENER_NAME=SASL_SSL
      - KAFKA_TLS_TYPE=${TLS_TYPE}
      - KAFKA_CERTIFICATE_PASSWORD=${STORE_PASSWORD}
      # Not Bitnami's: makes the node log in with its inter-broker user.
      - KAFKA_CREATE_TOPICS=own:1:1
    volumes:
      - ${CERTIFICATES}:/opt/bitnami/kafka/config/certs:ro
      - data:/bitnami/kafka
volumes: {data: {}}
