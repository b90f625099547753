import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Reads lines of KEY=VALUE settings, and fetches metadata over TLS with each of them.
 * Prints "ok" or the exception's class.
 */
public final class Handshakes {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private Handshakes() {}

    public static void main(String[] arguments) throws IOException {
        BufferedReader input =
                new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Map<String, Object> settings = new HashMap<>();
            settings.put("security.protocol", "SSL");
            // Allows one connection only, so that a retriable failure ends in a TimeoutException.
            settings.put("reconnect.backoff.ms", 10 * TIMEOUT.toMillis());
            settings.put("metadata.recovery.strategy", "none");
            for (String setting : line.split(" ")) {
                String[] pair = setting.split("=", 2);
                settings.put(pair[0], pair[1]);
            }
            System.out.println(connect(settings));
        }
    }

    private static String connect(Map<String, Object> settings) {
        try (var consumer = new KafkaConsumer<>(
                settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.listTopics(TIMEOUT);
            return "ok";
        } catch (KafkaException failure) {
            failure.printStackTrace();
            return failure.getClass().getSimpleName();
        }
    }
}
