import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidRecordStateException;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.LongSerializer;

/**
 * Workers BOOTSTRAP REPLICAS STOP_FILE [--configure]: produces numbered jobs in transactions, some of them aborted,
 * until the file exists, while a share group works on them. Prints the number of confirmed jobs as it grows, and exits
 * with 1 if a job is lost, is delivered after its acceptance was confirmed, has two holders under one leader, or was
 * aborted. The group relies on Klamm's defaults, unless --configure gives it the settings that Apache Kafka needs.
 */
public final class Workers {
    private static final String NAME = "jobs";
    private static final int PARTITIONS = 3;
    private static final int WORKERS = 4;
    private static final int TRANSACTION_SIZE = 100;
    private static final long ABORTED = -1;
    /** A job with a multiple of this number fails until the group's limit, or else past Kafka's default limit. */
    private static final int POISON = 997;
    private static final int KAFKA_DELIVERY_LIMIT = 5;
    /** A job with a multiple of this number fails at its first delivery. */
    private static final int FLAKY = 53;
    private static final Duration LOCK_DURATION = Duration.ofSeconds(30);

    private final String bootstrap;
    private final boolean isConfigured;
    /** The jobs that were accepted, or delivered if they always fail. */
    private final Set<Long> handled = ConcurrentHashMap.newKeySet();
    /** The time of each job's confirmation, by System.nanoTime. */
    private final Map<Long, Long> confirmed = new ConcurrentHashMap<>();
    /** The start of each job's transaction, by the job's number divided by TRANSACTION_SIZE. */
    private final Map<Long, Long> transactionStarts = new ConcurrentHashMap<>();
    private final Queue<Delivery> deliveries = new ConcurrentLinkedQueue<>();
    private volatile boolean isDone;

    private record Leadership(int partition, int epoch) {}

    /** It is final if the broker has confirmed or refused its acceptance, and its lock cannot have ended before. */
    private record Delivery(long job, Leadership appendedIn, int count, long receivedAt, boolean isFinal) {}

    private Workers(String bootstrap, boolean isConfigured) {
        this.bootstrap = bootstrap;
        this.isConfigured = isConfigured;
    }

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        new Workers(arguments[0], List.of(arguments).contains("--configure"))
            .run(Short.parseShort(arguments[1]), Path.of(arguments[2]));
    }

    private void run(short replicas, Path stopFile) throws Exception {
        try (Admin admin = Admin.create(config())) {
            admin.createTopics(List.of(new NewTopic(NAME, PARTITIONS, replicas))).all().get();
            if (isConfigured) {
                admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, NAME), List.of(
                    set("share.auto.offset.reset", "earliest"),
                    set("share.isolation.level", "read_committed"),
                    set("share.delivery.count.limit", "10")))).all().get();
            }
            List<Thread> threads = new ArrayList<>();
            for (int worker = 0; worker < WORKERS; worker++) {
                threads.add(new Thread(this::work));
                threads.get(worker).start();
            }
            long count = produce(stopFile);
            while (handled.size() < count && !hasNoLag(admin)) {
                Thread.sleep(200);
            }
            check(handled.size() == count, handled.size() + " of " + count + " jobs were handled, and no lag is left");
            while (!hasNoLag(admin)) {
                Thread.sleep(200);
            }
            isDone = true;
            for (Thread thread : threads) {
                thread.join();
            }
            System.out.println(count + " jobs were handled; " + checkHolders() + " redeliveries had one leader");
        }
    }

    /**
     * A leadership has lasted at least until the last job that it appended was sent, so the earlier deliveries of its
     * jobs have all come from one leader. Their counts must differ, and none may follow a final one. Returns the
     * number of redeliveries among them.
     */
    private int checkHolders() {
        Map<Leadership, Long> ends = new HashMap<>();
        deliveries.forEach(it -> ends.merge(it.appendedIn(), transactionStarts.get(it.job() / TRANSACTION_SIZE), Math::max));
        List<Delivery> early = deliveries.stream().filter(it -> it.receivedAt() < ends.get(it.appendedIn()))
            .sorted(Comparator.comparingLong(Delivery::job).thenComparingInt(Delivery::count)).toList();
        int redeliveries = 0;
        for (int index = 1; index < early.size(); index++) {
            Delivery one = early.get(index - 1);
            Delivery next = early.get(index);
            if (one.job() == next.job()) {
                check(!one.isFinal() && one.count() < next.count(), "a job had two holders: " + one + ", " + next);
                redeliveries++;
            }
        }
        return redeliveries;
    }

    /** Returns the number of committed jobs. */
    private long produce(Path stopFile) throws InterruptedException {
        Map<String, Object> config = config();
        config.put("transactional.id", NAME);
        config.put("max.block.ms", 200_000);
        config.put("transaction.timeout.ms", 300_000);
        long count = 0;
        try (var producer = new KafkaProducer<>(config, new LongSerializer(), new LongSerializer())) {
            producer.initTransactions();
            for (int round = 0; !Files.exists(stopFile); round++) {
                boolean isAborted = round % 5 == 3;
                transactionStarts.put(count / TRANSACTION_SIZE, System.nanoTime());
                producer.beginTransaction();
                for (int index = 0; index < TRANSACTION_SIZE; index++) {
                    long job = isAborted ? ABORTED : count++;
                    producer.send(new ProducerRecord<>(NAME, index % PARTITIONS, null, job));
                }
                producer.flush();
                if (isAborted) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
                System.out.println(confirmed.size());
                Thread.sleep(100);
            }
        }
        return count;
    }

    private void work() {
        Map<String, Object> config = config();
        config.put("group.id", NAME);
        config.put("share.acknowledgement.mode", "explicit");
        // Without prefetching, a record is acquired during the poll that returns it, or just before.
        config.put("share.acquire.mode", "record_limit");
        config.put("max.poll.records", 40);
        try (var consumer = new KafkaShareConsumer<>(config, new LongDeserializer(), new LongDeserializer())) {
            consumer.subscribe(List.of(NAME));
            Metric closeCount = consumer.metrics().values().stream()
                .filter(metric -> metric.metricName().name().equals("connection-close-total")).findAny().orElseThrow();
            long previousPoll = System.nanoTime();
            Object previousCloses = closeCount.metricValue();
            while (!isDone) {
                long poll = System.nanoTime();
                Object closes = closeCount.metricValue();
                var records = consumer.poll(Duration.ofSeconds(1));
                long receivedAt = System.nanoTime();
                for (var record : records) {
                    long job = record.value();
                    check(job != ABORTED, "an aborted job was delivered: " + record);
                    check(confirmed.getOrDefault(job, poll) - previousPoll >= 0, "a confirmed job returned: " + record);
                    if (isConfigured && job % POISON == 0 || !fails(record)) {
                        handled.add(job);
                    }
                    consumer.acknowledge(record, fails(record) ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                }
                Map<Integer, Optional<KafkaException>> results = new HashMap<>();
                consumer.commitSync().forEach((partition, result) -> results.put(partition.partition(), result));
                boolean areLocksKept = closeCount.metricValue().equals(previousCloses)
                    && System.nanoTime() - previousPoll < LOCK_DURATION.toNanos();
                for (var record : records) {
                    var result = fails(record) ? null : results.get(record.partition());
                    boolean isConfirmed = result != null && result.isEmpty();
                    boolean isRefused = result != null && result.orElse(null) instanceof InvalidRecordStateException;
                    if (isConfirmed) {
                        confirmed.putIfAbsent(record.value(), System.nanoTime());
                    }
                    var appendedIn = new Leadership(record.partition(), record.leaderEpoch().orElseThrow());
                    int count = record.deliveryCount().orElseThrow();
                    boolean isFinal = (isConfirmed || isRefused) && areLocksKept;
                    deliveries.add(new Delivery(record.value(), appendedIn, count, receivedAt, isFinal));
                }
                previousPoll = poll;
                previousCloses = closes;
            }
        }
    }

    private boolean fails(ConsumerRecord<Long, Long> record) {
        int count = record.deliveryCount().orElseThrow();
        return record.value() % POISON == 0 && (isConfigured || count <= KAFKA_DELIVERY_LIMIT)
            || record.value() % FLAKY == 0 && count == 1;
    }

    private static boolean hasNoLag(Admin admin) throws InterruptedException {
        try {
            var offsets = admin.listShareGroupOffsets(Map.of(NAME, new ListShareGroupOffsetsSpec()))
                .partitionsToOffsetInfo(NAME).get(30, TimeUnit.SECONDS);
            return offsets.size() == PARTITIONS
                && offsets.values().stream().allMatch(info -> info != null && info.lag().equals(Optional.of(0L)));
        } catch (ExecutionException | TimeoutException failure) {
            failure.printStackTrace();
            return false;
        }
    }

    private Map<String, Object> config() {
        return new HashMap<>(Map.of("bootstrap.servers", bootstrap));
    }

    private static AlterConfigOp set(String key, String value) {
        return new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
    }

    private static void check(boolean holds, String failure) {
        if (!holds) {
            throw new AssertionError(failure);
        }
    }
}
