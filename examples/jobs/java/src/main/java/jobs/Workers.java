package jobs;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Five workers of the job queue. Each takes one job at a time. */
public final class Workers {
    private static final Map<String, Object> CONFIG = Map.of(
            "bootstrap.servers", System.getenv().getOrDefault("BOOTSTRAP_SERVERS", "127.0.0.1:9092"),
            "group.id", "jobs-workers",
            "share.acknowledgement.mode", "explicit",
            "share.acquire.mode", "record_limit",
            "max.poll.records", 1);
    private static final Map<AcknowledgeType, String> RESULTS =
            Map.of(AcknowledgeType.ACCEPT, "done", AcknowledgeType.RELEASE, "failed", AcknowledgeType.REJECT, "rejected");

    private Workers() {}

    public static void main(String[] arguments) {
        for (int number = 1; number <= 5; number++) {
            new Thread(Workers::work, "java-" + number).start();
        }
    }

    private static void work() {
        String worker = Thread.currentThread().getName();
        try (var consumer = new KafkaShareConsumer<>(CONFIG, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            while (true) {
                // A poll also sends the outcome of the previous job.
                for (var job : consumer.poll(Duration.ofSeconds(1))) {
                    int delivery = job.deliveryCount().orElseThrow();
                    AcknowledgeType outcome = run(job.value(), delivery);
                    System.out.println(
                            worker + ": job " + job.value() + ", delivery " + delivery + ": " + RESULTS.get(outcome));
                    consumer.acknowledge(job, outcome);
                }
            }
        } catch (InterruptedException stopped) {
            Thread.currentThread().interrupt();
        }
    }

    private static AcknowledgeType run(String name, int delivery) throws InterruptedException {
        if (name == null || !name.matches("[0-9]{1,18}") || Long.parseLong(name) % 25 == 0) {
            return AcknowledgeType.REJECT;
        }
        Thread.sleep(300);
        return Long.parseLong(name) % 7 == 0 && delivery == 1 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
    }
}
