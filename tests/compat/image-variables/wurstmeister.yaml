# In the style of wurstmeister's image, with Bitnami's ZooKeeper.
services:
  zookeeper:
    image: klamm
    environment: [ALLOW_ANONYMOUS_LOGIN=yes]
    volumes: ["znodes:/bitnami"]
  kafka:
    image: klamm
    command: [start-kafka.sh]
    depends_on: [zookeeper]
    environment:
      HOSTNAME_COMMAND: hostname -i
      KAFKA_ADVERTISED_PORT: 9092
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_CREATE_TOPICS: orders:3:1,prices:1:1:compact
    volumes: ["data:/kafka"]
volumes: {znodes: {}, data: {}}
