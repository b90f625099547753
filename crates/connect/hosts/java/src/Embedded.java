package klamm.connect;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.connect.connector.policy.ConnectorClientConfigOverridePolicy;
import org.apache.kafka.connect.runtime.HerderRequest;
import org.apache.kafka.connect.runtime.TopicStatus;
import org.apache.kafka.connect.runtime.Worker;
import org.apache.kafka.connect.runtime.WorkerConfig;
import org.apache.kafka.connect.runtime.distributed.DistributedConfig;
import org.apache.kafka.connect.runtime.distributed.DistributedHerder;
import org.apache.kafka.connect.runtime.isolation.Plugins;
import org.apache.kafka.connect.runtime.standalone.StandaloneConfig;
import org.apache.kafka.connect.storage.MemoryConfigBackingStore;
import org.apache.kafka.connect.storage.MemoryStatusBackingStore;
import org.apache.kafka.connect.util.Callback;
import org.apache.kafka.connect.util.ConnectorTaskId;

/**
 * Kafka's worker, and the herder that it requires. The herder is never started, so it joins no group
 * and reads no topic: it validates configurations, and passes the worker's requests to the runs.
 */
final class Embedded extends DistributedHerder {
    private final PluginIndex index;
    private final Secrets secrets;
    private final Runs runs;
    private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1);

    private Embedded(DistributedConfig config, Worker worker, ConnectorClientConfigOverridePolicy policy, PluginIndex index,
            Secrets secrets, Runs runs) {
        super(config, Time.SYSTEM, worker, config.kafkaClusterId(), new TopicTracker(runs), new MemoryConfigBackingStore(),
            worker.workerId(), null, policy, List.of());
        this.index = index;
        this.secrets = secrets;
        this.runs = runs;
        timer.setRemoveOnCancelPolicy(true);
    }

    /** Sets the class loader of the calling thread, which the threads that it starts inherit. */
    static Embedded create(Setup setup, Channel channel, Secrets secrets, Runs runs) {
        var index = new PluginIndex(setup.properties(), setup.javaPlugins());
        Plugins plugins = index.plugins;
        plugins.compareAndSwapWithDelegatingLoader();
        Map<String, String> properties = secrets.resolve(setup.properties(), Embedded::resolveWorkerVariables).config();
        index.registerDrivers(properties);
        var herderConfig = new DistributedConfig(setup.isStandalone() ? withUnusedGroup(properties) : properties);
        WorkerConfig config = setup.isStandalone() ? new StandaloneConfig(properties) : herderConfig;
        String policyName = config.getString(WorkerConfig.CONNECTOR_CLIENT_POLICY_CLASS_CONFIG);
        var policy = plugins.newPlugin(policyName, config, ConnectorClientConfigOverridePolicy.class);
        var offsets = new RemoteOffsets(channel, runs, config.exactlyOnceSourceEnabled());
        var worker = new Worker(setup.workerId(), Time.SYSTEM, plugins, config, offsets, new StaticMember.Exemption(policy));
        var embedded = new Embedded(herderConfig, worker, policy, index, secrets, runs);
        worker.start();
        return embedded;
    }

    private static Map<String, String> resolveWorkerVariables(Map<String, String> properties) {
        return new AbstractConfig(new ConfigDef(), properties, properties, false).originalsStrings();
    }

    /** Kafka's standalone herder cannot be extended, and the distributed one requires these keys. */
    private static Map<String, String> withUnusedGroup(Map<String, String> properties) {
        Map<String, String> extended = new HashMap<>(properties);
        for (String key : List.of("group.id", "config.storage.topic", "offset.storage.topic", "status.storage.topic")) {
            extended.put(key, "unused");
        }
        extended.remove(DistributedConfig.EXACTLY_ONCE_SOURCE_SUPPORT_CONFIG);
        return extended;
    }

    Worker worker() {
        return worker;
    }

    /** Prepares a configuration for its plugins. With {@code connector}, a value that expires restarts that connector. */
    Secrets.Resolved resolve(String connector, Map<String, String> config) {
        Secrets.Resolved resolved = secrets.resolve(config, original -> worker.configTransformer().transform(connector, original));
        index.registerDrivers(resolved.config());
        return resolved;
    }

    @Override
    public void requestTaskReconfiguration(String connector) {
        runs.of(connector).stream().filter(run -> run.task == null).forEach(run -> run.report("reconfiguration_requested"));
    }

    /** Called for a provided value that expires. */
    @Override
    public HerderRequest restartConnector(long delayMs, String connector, Callback<Void> callback) {
        Runnable restart = () -> runs.of(connector).forEach(run -> run.report("restart_requested"));
        Future<?> scheduled = timer.schedule(restart, delayMs, TimeUnit.MILLISECONDS);
        return () -> scheduled.cancel(false);
    }

    /** Tasks call {@code getTopic} for each record, and {@code put} if it returns null. */
    private static final class TopicTracker extends MemoryStatusBackingStore {
        private static final long REPEAT_SECONDS = 5;

        private final Runs runs;
        private final Map<String, Map<String, TopicStatus>> reported = new ConcurrentHashMap<>();

        TopicTracker(Runs runs) {
            this.runs = runs;
            Executors.newSingleThreadScheduledExecutor()
                .scheduleWithFixedDelay(reported::clear, REPEAT_SECONDS, REPEAT_SECONDS, TimeUnit.SECONDS);
        }

        @Override
        public TopicStatus getTopic(String connector, String topic) {
            return reported.getOrDefault(connector, Map.of()).get(topic);
        }

        @Override
        public void put(TopicStatus status) {
            reported.computeIfAbsent(status.connector(), connector -> new ConcurrentHashMap<>()).put(status.topic(), status);
            var task = new ConnectorTaskId(status.connector(), status.task());
            runs.of(status.connector()).stream().filter(run -> task.equals(run.task))
                .forEach(run -> run.report(Map.of("topic_used", status.topic())));
        }
    }
}
