package klamm.streams;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.tests.SmokeTestClient;
import org.apache.kafka.streams.tests.SmokeTestDriver;

/**
 * Starts the parts of Apache Kafka's smoke test: {@code describe}, {@code topics},
 * {@code client PROPERTIES} or {@code driver PROPERTIES}.
 */
public final class Smoke {
    private static final int KEYS = 10;
    private static final int RECORDS_PER_KEY = 500;
    private static final int VERIFY_ATTEMPTS = 5;
    private static final Duration INPUT_DURATION = Duration.ofSeconds(90);

    private Smoke() {}

    public static void main(String[] arguments) throws IOException {
        switch (arguments[0]) {
            case "describe" -> System.out.print(new SmokeTestClient("").getTopology().describe());
            case "topics" -> System.out.println(String.join(" ", SmokeTestDriver.topics()));
            case "client" -> new SmokeTestClient("java").start(Utils.loadProps(arguments[1]));
            case "driver" -> drive(Utils.loadProps(arguments[1]));
            default -> throw new IllegalArgumentException("unknown command " + arguments[0]);
        }
    }

    private static void drive(Properties properties) {
        String bootstrap = properties.getProperty("bootstrap.servers");
        boolean isExactlyOnce =
                properties.getProperty("processing.guarantee").equals("exactly_once_v2");
        Map<String, Set<Integer>> input =
                SmokeTestDriver.generate(bootstrap, KEYS, RECORDS_PER_KEY, INPUT_DURATION);
        System.out.println("INPUT-WRITTEN");
        // The driver lists the end offsets before the last stable offsets, and fails if a client
        // commits in between. It has not read any result by then.
        for (int attempt = 0; attempt < VERIFY_ATTEMPTS; attempt++) {
            var verified = SmokeTestDriver.verify(bootstrap, input, RECORDS_PER_KEY, isExactlyOnce);
            if (!verified.result().contains("is larger than topic endOffset")) {
                return;
            }
        }
    }
}
