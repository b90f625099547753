package klamm.connect;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.MemberToRemove;
import org.apache.kafka.clients.admin.RemoveMembersFromConsumerGroupOptions;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.common.config.ConfigValue;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.connector.policy.ConnectorClientConfigOverridePolicy;
import org.apache.kafka.connect.connector.policy.ConnectorClientConfigRequest;
import org.apache.kafka.connect.runtime.ConnectorConfig;
import org.apache.kafka.connect.runtime.Worker;
import org.apache.kafka.connect.runtime.isolation.Plugins;
import org.apache.kafka.connect.util.ConnectorTaskId;
import org.apache.kafka.connect.util.SinkUtils;
import org.slf4j.LoggerFactory;

/**
 * The group membership of a sink task.
 *
 * <p>The consumer of a killed JVM would hold its partitions for its session timeout of 45 s. Each task
 * is therefore a static member (KIP-345), whose next run removes it by name, on any worker. A static
 * member does not leave by itself, so it is also removed when its task stops. Each run has its own
 * instance id, because taking over a membership would keep an assignment that may be stale.
 */
final class StaticMember {
    private static final String ID_KEY = ConsumerConfig.GROUP_INSTANCE_ID_CONFIG;
    private static final String ID_PREFIX = "klamm-task-";
    private static final String OVERRIDE_PREFIX = ConnectorConfig.CONNECTOR_CLIENT_CONSUMER_OVERRIDES_PREFIX;
    private static final int TIMEOUT_MS = 2500;
    private static final int JOIN_CHECK_INTERVAL_MS = 100;
    private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(100);

    /** Allows the instance id under any override policy. Validation uses the policy itself. */
    record Exemption(ConnectorClientConfigOverridePolicy policy) implements ConnectorClientConfigOverridePolicy {
        @Override
        public List<ConfigValue> validate(ConnectorClientConfigRequest request) {
            Map<String, Object> overrides = new HashMap<>(request.clientProps());
            overrides.computeIfPresent(ID_KEY, (key, id) -> id.toString().startsWith(ID_PREFIX) ? null : id);
            return policy.validate(new ConnectorClientConfigRequest(
                request.connectorName(), request.connectorType(), request.connectorClass(), overrides, request.clientType()));
        }

        @Override
        public void configure(Map<String, ?> config) {}

        @Override
        public void close() {}
    }

    /** The start of the instance ids of all runs of the task. */
    private final String taskPrefix;
    private final String id;
    private final String group;
    private final Map<String, Object> consumer;
    /** The connector's loader, which may have the consumer's SASL handlers. */
    private final ClassLoader loader;
    private volatile boolean hasLeft;

    private StaticMember(String taskPrefix, Map<String, Object> consumer, ClassLoader loader) {
        this.taskPrefix = taskPrefix;
        this.consumer = consumer;
        this.loader = loader;
        id = taskPrefix + Integer.toHexString(ThreadLocalRandom.current().nextInt());
        group = consumer.get(ConsumerConfig.GROUP_ID_CONFIG).toString().trim();
    }

    /** Null if the user has set an instance id. */
    static StaticMember of(String namespace, ConnectorTaskId task, Worker worker, Map<String, String> config) {
        Map<String, Object> consumer = new HashMap<>();
        consumer.put(ConsumerConfig.BOOTSTRAP_SERVERS_CONFIG, worker.config().bootstrapServers());
        consumer.put(ConsumerConfig.GROUP_ID_CONFIG, SinkUtils.consumerGroupId(task.connector()));
        consumer.putAll(worker.config().originalsWithPrefix("consumer."));
        consumer.putAll(Utils.entriesWithPrefix(config, OVERRIDE_PREFIX));
        // An instance id allows fewer characters than a connector's name.
        UUID connector = UUID.nameUUIDFromBytes((namespace + "\n" + task.connector()).getBytes(StandardCharsets.UTF_8));
        ClassLoader loader = worker.getPlugins().connectorClass(config.get(ConnectorConfig.CONNECTOR_CLASS_CONFIG)).getClassLoader();
        return consumer.containsKey(ID_KEY) ? null : new StaticMember(ID_PREFIX + connector + "-" + task.task() + "-", consumer, loader);
    }

    /** Returns the connector's configuration with the instance id. */
    Map<String, String> prepare(Map<String, String> config) {
        // With KIP-848, partitions that are released after the join arrive only with the next heartbeat.
        if (String.valueOf(consumer.get(ConsumerConfig.GROUP_PROTOCOL_CONFIG)).trim().equalsIgnoreCase("consumer")) {
            removeAllRuns();
        }
        Map<String, String> extended = new HashMap<>(config);
        extended.put(OVERRIDE_PREFIX + ID_KEY, id);
        return extended;
    }

    /**
     * Removes the earlier runs in the background, once this run has joined: a classic group that becomes empty
     * waits for {@code group.initial.rebalance.delay.ms}.
     */
    void replacePredecessors() {
        new Thread(() -> withAdmin(admin -> {
            Set<String> runs = members(admin).get();
            while (!hasLeft && !runs.isEmpty() && !runs.remove(id)) {
                Thread.sleep(JOIN_CHECK_INTERVAL_MS);
                runs = members(admin).get();
            }
            // After this run, the members may include its successor.
            if (!hasLeft) {
                remove(admin, runs).get();
            }
        }), id).start();
    }

    void leave() {
        hasLeft = true;
        removeAllRuns();
    }

    private void removeAllRuns() {
        withAdmin(admin -> members(admin).thenCompose(runs -> remove(admin, runs)).get(TIMEOUT_MS, TimeUnit.MILLISECONDS));
    }

    /** The instance ids of the task's runs in the group. */
    private CompletableFuture<Set<String>> members(Admin admin) {
        return admin.describeConsumerGroups(List.of(group)).describedGroups().get(group).toCompletionStage().toCompletableFuture()
            .thenApply(description -> description.members().stream().flatMap(member -> member.groupInstanceId().stream())
                .filter(instance -> instance.startsWith(taskPrefix)).collect(Collectors.toCollection(HashSet::new)));
    }

    private CompletableFuture<Void> remove(Admin admin, Set<String> ids) {
        if (ids.isEmpty()) {
            return CompletableFuture.completedFuture(null);
        }
        var options = new RemoveMembersFromConsumerGroupOptions(ids.stream().map(MemberToRemove::new).toList());
        return admin.removeMembersFromConsumerGroup(group, options).all().toCompletionStage().toCompletableFuture();
    }

    /** Uses the consumer's credentials, which allow describing and leaving its group. After a failure, the session times out. */
    private void withAdmin(AdminCalls calls) {
        ClassLoader previous = Plugins.compareAndSwapLoaders(loader);
        try {
            Admin admin = Admin.create(consumer);
            try {
                calls.run(admin);
            } finally {
                admin.close(CLOSE_TIMEOUT);
            }
        } catch (Exception error) {
            LoggerFactory.getLogger(StaticMember.class).debug("No member was removed from the group {}: {}", group, error.toString());
        } finally {
            Plugins.compareAndSwapLoaders(previous);
        }
    }

    private interface AdminCalls {
        void run(Admin admin) throws Exception;
    }
}
