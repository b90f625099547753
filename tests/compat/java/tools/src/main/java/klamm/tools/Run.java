package klamm.tools;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * One run of a tool of Apache Kafka, in this Java process but as if it had its own: its threads have standard streams of
 * their own, and {@code Exit} ends it for good after doing what it wanted to do at its end.
 */
final class Run {
    private static final long SECONDS_MAX = 90;
    private static final int TERMINATED = 143;
    private static final String CONSOLE_CONSUMER = "org.apache.kafka.tools.consumer.ConsoleConsumer";
    private static final String CONSOLE_SHARE_CONSUMER = "org.apache.kafka.tools.consumer.ConsoleShareConsumer";
    private static final Map<String, String> CLASSES = Map.ofEntries(
        Map.entry("kafka-broker-api-versions", "org.apache.kafka.tools.BrokerApiVersionsCommand"),
        Map.entry("kafka-client-metrics", "org.apache.kafka.tools.ClientMetricsCommand"),
        Map.entry("kafka-cluster", "org.apache.kafka.tools.ClusterTool"),
        Map.entry("kafka-configs", "org.apache.kafka.tools.ConfigCommand"),
        Map.entry("kafka-console-consumer", CONSOLE_CONSUMER),
        Map.entry("kafka-console-producer", "org.apache.kafka.tools.ConsoleProducer"),
        Map.entry("kafka-console-share-consumer", CONSOLE_SHARE_CONSUMER),
        Map.entry("kafka-consumer-groups", "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"),
        Map.entry("kafka-consumer-perf-test", "org.apache.kafka.tools.ConsumerPerformance"),
        Map.entry("kafka-delete-records", "org.apache.kafka.tools.DeleteRecordsCommand"),
        Map.entry("kafka-e2e-latency", "org.apache.kafka.tools.EndToEndLatency"),
        Map.entry("kafka-features", "org.apache.kafka.tools.FeatureCommand"),
        Map.entry("kafka-get-offsets", "org.apache.kafka.tools.GetOffsetShell"),
        Map.entry("kafka-groups", "org.apache.kafka.tools.GroupsCommand"),
        Map.entry("kafka-leader-election", "org.apache.kafka.tools.LeaderElectionCommand"),
        Map.entry("kafka-log-dirs", "org.apache.kafka.tools.LogDirsCommand"),
        Map.entry("kafka-metadata-quorum", "org.apache.kafka.tools.MetadataQuorumCommand"),
        Map.entry("kafka-producer-perf-test", "org.apache.kafka.tools.ProducerPerformance"),
        Map.entry("kafka-reassign-partitions", "org.apache.kafka.tools.reassign.ReassignPartitionsCommand"),
        Map.entry("kafka-share-consumer-perf-test", "org.apache.kafka.tools.ShareConsumerPerformance"),
        Map.entry("kafka-share-groups", "org.apache.kafka.tools.consumer.group.ShareGroupCommand"),
        Map.entry("kafka-topics", "org.apache.kafka.tools.TopicCommand"),
        Map.entry("kafka-transactions", "org.apache.kafka.tools.TransactionsCommand"),
        Map.entry("kafka-verifiable-consumer", "org.apache.kafka.tools.VerifiableConsumer"),
        Map.entry("kafka-verifiable-producer", "org.apache.kafka.tools.VerifiableProducer"),
        Map.entry("kafka-verifiable-share-consumer", "org.apache.kafka.tools.VerifiableShareConsumer"));
    /** They end the Java process themselves, and tell of the end when it ends. */
    private static final Set<String> WITH_A_PROCESS =
        Set.of("kafka-verifiable-consumer", "kafka-verifiable-producer", "kafka-verifiable-share-consumer");
    private static final InheritableThreadLocal<Run> MINE = new InheritableThreadLocal<>();

    private final InputStream input;
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();
    private final Queue<Runnable> hooks = new ConcurrentLinkedQueue<>();
    private final CompletableFuture<Integer> code = new CompletableFuture<>();
    private volatile Process process;

    private Run(String input) {
        this.input = new ByteArrayInputStream(input.getBytes(StandardCharsets.UTF_8));
    }

    /** What a run printed, and its exit code. */
    record Ended(String output, String errors, int code) {
    }

    /** To be called once, before any run; threads that belong to none keep the streams of the process. */
    static void install() {
        Exit.setExitProcedure((code, message) -> MINE.get().exit(code));
        Exit.setHaltProcedure((code, message) -> MINE.get().exit(code));
        Exit.setShutdownHookAdder((name, hook) -> MINE.get().hooks.add(hook));
        System.setIn(new InputStream() {
            @Override
            public int read() throws IOException {
                return MINE.get().input.read();
            }

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                return MINE.get().input.read(bytes, offset, length);
            }
        });
        PrintStream out = System.out;
        PrintStream err = System.err;
        System.setOut(printer(() -> MINE.get() == null ? out : MINE.get().output));
        System.setErr(printer(() -> MINE.get() == null ? err : MINE.get().errors));
    }

    private static PrintStream printer(Supplier<OutputStream> target) {
        OutputStream routed = new OutputStream() {
            @Override
            public void write(int value) throws IOException {
                target.get().write(value);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                target.get().write(bytes, offset, length);
            }
        };
        return new PrintStream(routed, true, StandardCharsets.UTF_8);
    }

    static Run start(List<String> words, String input) {
        Run run = new Run(input);
        Thread thread = new Thread(() -> run.call(words), words.get(0));
        thread.setDaemon(true);
        thread.start();
        return run;
    }

    private void call(List<String> words) {
        MINE.set(this);
        try {
            if (WITH_A_PROCESS.contains(words.get(0))) {
                code.complete(callProcess(words));
                return;
            }
            Class<?> tool = Class.forName(CLASSES.get(words.get(0)));
            if (Set.of(CONSOLE_CONSUMER, CONSOLE_SHARE_CONSUMER).contains(tool.getName())) {
                // It counts for as long as its process lives.
                Field count = tool.getDeclaredField("messageCount");
                count.setAccessible(true);
                count.setInt(null, 0);
            }
            String[] arguments = words.subList(1, words.size()).toArray(new String[0]);
            tool.getMethod("main", String[].class).invoke(null, (Object) arguments);
            end(0);
        } catch (InvocationTargetException error) {
            System.err.println(error.getCause());
            end(1);
        } catch (ReflectiveOperationException | IOException | InterruptedException error) {
            code.completeExceptionally(error);
        }
    }

    /** As the tool's own command would, but for its log, which is no matter of the transcript. */
    private int callProcess(List<String> words) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
            "-Dlog4j2.configurationFile=" + System.getProperty("log4j2.configurationFile"), "-Dkafka.log.level=OFF",
            "-cp", System.getProperty("java.class.path"), CLASSES.get(words.get(0))));
        command.addAll(words.subList(1, words.size()));
        Path failures = Files.createTempFile("tool", ".err");
        process = new ProcessBuilder(command).redirectError(failures.toFile()).start();
        process.getInputStream().transferTo(output);
        int ended = process.waitFor();
        errors.write(Files.readAllBytes(failures));
        Files.delete(failures);
        // SIGTERM is how it is asked to end, and no failure.
        return ended == TERMINATED ? 0 : ended;
    }

    private void exit(int value) {
        end(value);
        while (true) {
            try {
                Thread.sleep(Long.MAX_VALUE);
            } catch (InterruptedException ignored) {
                // It has ended; nobody may bring it back.
            }
        }
    }

    private void end(int value) {
        stop();
        code.complete(value);
    }

    /** Ends it as SIGTERM would. */
    void stop() {
        if (process != null) {
            // Its own method would close its output as well.
            process.toHandle().destroy();
        }
        hooks.forEach(Runnable::run);
    }

    Ended end() throws Exception {
        int ended = code.get(SECONDS_MAX, TimeUnit.SECONDS);
        return new Ended(output.toString(StandardCharsets.UTF_8), errors.toString(StandardCharsets.UTF_8), ended);
    }
}
