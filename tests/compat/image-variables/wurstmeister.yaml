# In the style of wurstmeister's image, whose ZooKeeper has no variables. Its volume is at Bitnami's path.
services:
  zookeeper:
    image: klamm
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
