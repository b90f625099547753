package probe;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.source.ExactlyOnceSupport;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;
import org.slf4j.LoggerFactory;

/**
 * Counts up into {@code topic}, and leaks {@code token} wherever it can. With {@code mode} its task fails, sleeps,
 * exhausts direct memory or is stuck. When the file {@code grow.file} appears, it requests a second task.
 */
public class Counter extends SourceConnector {
    private Map<String, String> config;
    private volatile int taskCount = 1;

    @Override
    public void start(Map<String, String> config) {
        this.config = config;
        if (config.containsKey("grow.file")) {
            new Thread(this::growOnRequest).start();
        }
    }

    private void growOnRequest() {
        while (!Path.of(config.get("grow.file")).toFile().delete()) {
            Utils.sleep(100);
        }
        taskCount = 2;
        context.requestTaskReconfiguration();
    }

    @Override
    public List<Map<String, String>> taskConfigs(int tasksMax) {
        Map<String, String> task = new HashMap<>(config);
        task.put("url", "db?token=" + config.get("token"));
        return Collections.nCopies(taskCount, task);
    }

    @Override
    public ConfigDef config() {
        return new ConfigDef().define("delay.ms", ConfigDef.Type.INT, 50, ConfigDef.Importance.LOW, "Time between records.");
    }

    @Override public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> config) { return ExactlyOnceSupport.SUPPORTED; }
    @Override public Class<? extends Task> taskClass() { return CounterTask.class; }
    @Override public String version() { return Objects.toString(getClass().getPackage().getImplementationVersion(), "1.2"); }
    @Override public void stop() {}

    public static class CounterTask extends SourceTask {
        private Map<String, String> partition;
        private Map<String, String> config;
        private long count;

        @Override
        public void start(Map<String, String> config) {
            this.config = config;
            partition = Map.of("counter", config.getOrDefault("partition", "main"));
            System.out.println("printed " + config.get("url"));
            LoggerFactory.getLogger(Counter.class).warn("logged {}", config.get("url"));
            Map<String, Object> offset = context.offsetStorageReader().offset(partition);
            count = offset == null ? 0 : (Long) offset.get("count");
        }

        @Override
        public List<SourceRecord> poll() throws InterruptedException {
            switch (config.getOrDefault("mode", "count")) {
                case "fail" -> throw new IllegalStateException("rejected " + config.get("url"));
                case "direct" -> ByteBuffer.allocateDirect(Integer.MAX_VALUE);
                case "sleep" -> Thread.sleep(Long.MAX_VALUE);
                case "stuck" -> new Semaphore(0).acquireUninterruptibly();
                default -> Thread.sleep(Long.parseLong(config.getOrDefault("delay.ms", "50")));
            }
            count++;
            LoggerFactory.getLogger(Counter.class).debug("counted {}", count);
            return List.of(new SourceRecord(partition, Map.of("count", count), config.get("topic"), 0, null, count));
        }

        @Override public String version() { return "1.2"; }
        @Override public void stop() {}
    }
}
