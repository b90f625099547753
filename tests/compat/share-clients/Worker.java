import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Java's worker, as main.py describes it. */
public final class Worker {
    private Worker() {
    }

    public static void main(String[] arguments) {
        Map<String, Object> config =
            Map.of("bootstrap.servers", arguments[0], "group.id", arguments[1], "share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[1]));
            int count = 0;
            ConsumerRecords<String, String> records;
            while (!(records = consumer.poll(Duration.ofSeconds(2))).isEmpty() || count == 0) {
                for (var record : records) {
                    count++;
                    short deliveryCount = record.deliveryCount().orElseThrow();
                    System.out.println(record.offset() + " " + record.value() + " " + deliveryCount);
                    consumer.acknowledge(record, outcomeOf(record.value(), deliveryCount));
                }
                consumer.commitSync().values()
                    .forEach(result -> result.ifPresent(error -> System.out.println("refused " + error)));
            }
        }
    }

    private static AcknowledgeType outcomeOf(String job, short deliveryCount) {
        if (job.equals("poison") || job.equals("flaky") && deliveryCount == 1) {
            return AcknowledgeType.RELEASE;
        }
        return job.equals("invalid") ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT;
    }
}
