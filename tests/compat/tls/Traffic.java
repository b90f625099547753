import java.io.BufferedReader;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Properties;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.LongSerializer;

/**
 * Produces numbers with acks=all over TLS 1.3, and consumes them over TLS 1.2: Traffic PROPERTIES.
 * Exits with 1 if a record fails, is lost, or is consumed twice or out of order.
 *
 * <p>For the input line "progress" it waits until further records are consumed from all partitions,
 * and prints the longest time to an acknowledgement since the previous line, in ms. For "finish" it
 * consumes the remaining records and prints the total.
 */
public final class Traffic {
    private static final String TOPIC = "traffic";
    private static final int PARTITIONS = 3;
    private static final int INTERVAL_MS = 10;
    private static final int PROGRESS_RECORDS = 100;
    private static final Duration TIMEOUT = Duration.ofSeconds(120);

    private final KafkaProducer<Long, Long> producer;
    private final KafkaConsumer<Long, Long> consumer;
    private final AtomicLong sent = new AtomicLong();
    private final AtomicLong longestWaitNanos = new AtomicLong();
    /** The next expected number of each partition. */
    private final long[] expected = IntStream.range(0, PARTITIONS).asLongStream().toArray();

    private Traffic(Properties settings) {
        Properties producing = (Properties) settings.clone();
        producing.put("ssl.enabled.protocols", "TLSv1.3");
        producing.put("acks", "all");
        producer = new KafkaProducer<>(producing, new LongSerializer(), new LongSerializer());
        Properties consuming = (Properties) settings.clone();
        consuming.put("ssl.enabled.protocols", "TLSv1.2");
        consuming.put("auto.offset.reset", "earliest");
        consumer = new KafkaConsumer<>(consuming, new LongDeserializer(), new LongDeserializer());
        consumer.assign(IntStream.range(0, PARTITIONS)
                .mapToObj(index -> new TopicPartition(TOPIC, index)).toList());
    }

    public static void main(String[] arguments) {
        try (InputStream file = Files.newInputStream(Path.of(arguments[0]))) {
            Properties settings = new Properties();
            settings.load(file);
            new Traffic(settings).run();
        } catch (Exception failure) {
            fail(failure);
        }
    }

    private void run() throws Exception {
        ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
        timer.scheduleWithFixedDelay(this::send, 0, INTERVAL_MS, TimeUnit.MILLISECONDS);
        BufferedReader input =
                new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        while ("progress".equals(input.readLine())) {
            consumeUpTo(sent.get() + PROGRESS_RECORDS);
            System.out.println(TimeUnit.NANOSECONDS.toMillis(longestWaitNanos.getAndSet(0)));
        }
        timer.shutdown();
        timer.awaitTermination(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        producer.close();
        consumeUpTo(sent.get());
        consumer.close();
        System.out.println(sent.get());
    }

    private void send() {
        long number = sent.getAndIncrement();
        long start = System.nanoTime();
        int partition = (int) (number % PARTITIONS);
        producer.send(new ProducerRecord<>(TOPIC, partition, null, number), (metadata, failure) -> {
            if (failure != null) {
                fail(failure);
            }
            longestWaitNanos.accumulateAndGet(System.nanoTime() - start, Math::max);
        });
    }

    /** Consumes all numbers below the end. */
    private void consumeUpTo(long end) {
        Instant deadline = Instant.now().plus(TIMEOUT);
        while (IntStream.range(0, PARTITIONS).anyMatch(index -> expected[index] < end)) {
            if (Instant.now().isAfter(deadline)) {
                throw new IllegalStateException("not all records below " + end + " were consumed");
            }
            for (ConsumerRecord<Long, Long> record : consumer.poll(Duration.ofMillis(100))) {
                if (record.value() != expected[record.partition()]) {
                    throw new IllegalStateException(
                            "expected " + expected[record.partition()] + " in " + record);
                }
                expected[record.partition()] += PARTITIONS;
            }
        }
    }

    private static void fail(Exception failure) {
        failure.printStackTrace();
        System.exit(1);
    }
}
