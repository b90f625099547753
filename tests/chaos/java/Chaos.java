import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Two idempotent producers, two consumers of a group, and copies in transactions: they say what they see. */
public final class Chaos {
    private static final int PRODUCERS = 2;
    private static final int CONSUMERS = 2;
    private static final long PAUSE_MS = 50;
    private static final long COMMIT_EACH_MS = 300;
    /** A node that is suspended answers nothing, and the client asks the next one only after this time. */
    private static final String REQUEST_MS = "3000";

    private final String bootstrap;
    private final String topic;
    private final int partitions;
    private final String name;
    private final Map<String, Object> security;
    private final AtomicBoolean writes = new AtomicBoolean(true);
    private final AtomicBoolean reads = new AtomicBoolean(true);

    private Chaos(String[] arguments) {
        bootstrap = arguments[0];
        topic = arguments[1];
        partitions = Integer.parseInt(arguments[2]);
        name = arguments[3];
        security = arguments.length == 4 ? Map.of() : Map.of(
                "security.protocol", "SASL_SSL",
                "ssl.truststore.type", "PEM",
                "ssl.truststore.location", arguments[4],
                "sasl.mechanism", "SCRAM-SHA-256",
                "sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required"
                        + " username=\"%s\" password=\"%s\";".formatted(arguments[5], arguments[6]));
    }

    public static void main(String[] arguments) throws Exception {
        new Chaos(arguments).run();
    }

    private void run() throws Exception {
        List<Thread> producers = start(PRODUCERS, this::produce);
        List<Thread> consumers = start(CONSUMERS, this::consume);
        Copies copies = new Copies(settings(), topic, partitions, name, Chaos::say);
        consumers.addAll(start(1, number -> copies.write(reads::get)));
        consumers.addAll(start(1, number -> copies.read()));
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        input.readLine();
        writes.set(false);
        join(producers);
        say("flushed");
        input.readLine();
        reads.set(false);
        join(consumers);
        try (KafkaConsumer<String, String> last = consumer(CONSUMERS)) {
            sayCommitted(last, CONSUMERS, all());
        }
    }

    private void produce(int number) {
        Map<String, Object> settings = settings();
        settings.put("acks", "all");
        settings.put("enable.idempotence", "true");
        try (KafkaProducer<String, String> producer =
                new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (long sent = 0; writes.get(); sent++) {
                int partition = (int) (sent % partitions);
                String record = name + "-" + number + "-" + partition + " " + sent / partitions;
                String[] words = record.split(" ");
                say("sent " + record);
                producer.send(new ProducerRecord<>(topic, partition, words[0], words[1]), (at, failure) -> {
                    if (failure == null) {
                        say("acknowledged " + record + " " + partition + " " + at.offset());
                    } else {
                        say("failed " + record + " " + failure.toString().replace('\n', ' '));
                    }
                });
                pause();
            }
        }
    }

    private void consume(int number) {
        try (KafkaConsumer<String, String> consumer = consumer(number)) {
            Map<TopicPartition, OffsetAndMetadata> positions = new HashMap<>();
            consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
                /** Another member may have committed more when this one commits next. */
                @Override
                public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
                    positions.keySet().removeAll(revoked);
                    say("revoked " + number + indexes(revoked));
                }

                @Override
                public void onPartitionsLost(Collection<TopicPartition> lost) {
                    positions.keySet().removeAll(lost);
                    say("lost " + number + indexes(lost));
                }

                @Override
                public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
                    say("assigned " + number + indexes(assigned));
                    sayCommitted(consumer, number, Set.copyOf(assigned));
                }
            });
            long committedMs = 0;
            while (reads.get() || !positions.isEmpty()) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
                for (ConsumerRecord<String, String> record : records) {
                    say("read " + number + " " + record.partition() + " " + record.offset() + " " + record.key() + " "
                            + record.value());
                    positions.put(new TopicPartition(topic, record.partition()),
                            new OffsetAndMetadata(record.offset() + 1));
                }
                long nowMs = System.nanoTime() / 1_000_000;
                if (!positions.isEmpty() && nowMs - committedMs >= COMMIT_EACH_MS) {
                    commit(consumer, number, positions);
                    positions.clear();
                    committedMs = nowMs;
                }
            }
        }
    }

    /** What is not committed is read again by the next member, so a failure needs nothing else. */
    private void commit(KafkaConsumer<String, String> consumer, int member,
            Map<TopicPartition, OffsetAndMetadata> positions) {
        try {
            consumer.commitSync(positions);
            positions.forEach((partition, position) ->
                    say("committed " + member + " " + partition.partition() + " " + position.offset()));
        } catch (KafkaException failure) {
            System.err.println("commit: " + failure);
        }
    }

    private void sayCommitted(KafkaConsumer<String, String> consumer, int member, Set<TopicPartition> asked) {
        asked.forEach(partition -> say("asks " + member + " " + partition.partition()));
        try {
            consumer.committed(asked).forEach((partition, committed) -> say("resumes " + member + " "
                    + partition.partition() + " " + (committed == null ? 0 : committed.offset())));
        } catch (KafkaException failure) {
            System.err.println("ask for committed offsets: " + failure);
        }
    }

    /** The first one reads from leaders, the others from the replica in their rack while there is one in sync. */
    private KafkaConsumer<String, String> consumer(int number) {
        Map<String, Object> settings = settings();
        settings.put("group.id", name);
        settings.put("auto.offset.reset", "earliest");
        settings.put("enable.auto.commit", "false");
        settings.put("session.timeout.ms", "6000");
        settings.put("heartbeat.interval.ms", "1000");
        settings.put("default.api.timeout.ms", "20000");
        settings.put("client.rack", number == 0 ? "" : "rack-" + number);
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private Map<String, Object> settings() {
        Map<String, Object> settings = new HashMap<>(security);
        settings.put("bootstrap.servers", bootstrap);
        settings.put("request.timeout.ms", REQUEST_MS);
        settings.put("socket.connection.setup.timeout.ms", REQUEST_MS);
        return settings;
    }

    private static String indexes(Collection<TopicPartition> partitions) {
        return partitions.stream().map(it -> " " + it.partition()).collect(Collectors.joining());
    }

    private Set<TopicPartition> all() {
        Set<TopicPartition> all = new HashSet<>();
        for (int i = 0; i < partitions; i++) {
            all.add(new TopicPartition(topic, i));
        }
        return all;
    }

    private interface Work {
        void run(int number);
    }

    private static List<Thread> start(int count, Work work) {
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            int number = i;
            Thread thread = new Thread(() -> {
                try {
                    work.run(number);
                } catch (RuntimeException failure) {
                    // Without one of its threads the program proves nothing.
                    failure.printStackTrace();
                    System.exit(1);
                }
            });
            thread.start();
            threads.add(thread);
        }
        return threads;
    }

    private static void join(List<Thread> threads) throws InterruptedException {
        for (Thread thread : threads) {
            thread.join();
        }
    }

    private static void pause() {
        try {
            Thread.sleep(PAUSE_MS);
        } catch (InterruptedException interrupted) {
            throw new IllegalStateException(interrupted);
        }
    }

    private static synchronized void say(String line) {
        System.out.println(line);
    }
}
