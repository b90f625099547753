package klamm.connect;

import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.MemberToRemove;
import org.apache.kafka.clients.admin.RemoveMembersFromConsumerGroupOptions;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigValue;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.connector.policy.ConnectorClientConfigOverridePolicy;
import org.apache.kafka.connect.connector.policy.ConnectorClientConfigRequest;
import org.apache.kafka.connect.runtime.ConnectorConfig;
import org.apache.kafka.connect.runtime.WorkerConfig;
import org.apache.kafka.connect.util.ConnectorTaskId;
import org.apache.kafka.connect.util.SinkUtils;
import org.slf4j.LoggerFactory;

/**
 * The group membership of a sink task.
 *
 * <p>The consumer of a killed JVM would hold its partitions for its session timeout of 45 s. Each task
 * is therefore a static member (KIP-345), whose next run removes it by name, on any worker. A static
 * member does not leave by itself, so it is also removed when its task stops.
 */
final class StaticMember {
    private static final String ID_KEY = ConsumerConfig.GROUP_INSTANCE_ID_CONFIG;
    private static final String ID_PREFIX = "klamm-task-";
    private static final String OVERRIDE_PREFIX = ConnectorConfig.CONNECTOR_CLIENT_CONSUMER_OVERRIDES_PREFIX;
    private static final int TIMEOUT_MS = 2500;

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

    private final String id;
    private final Map<String, Object> consumer;

    private StaticMember(String id, Map<String, Object> consumer) {
        this.id = id;
        this.consumer = consumer;
    }

    /** Null if the user has set an instance id. */
    static StaticMember of(String namespace, ConnectorTaskId task, WorkerConfig worker, Map<String, String> config) {
        Map<String, Object> consumer = new HashMap<>();
        consumer.put(ConsumerConfig.BOOTSTRAP_SERVERS_CONFIG, worker.bootstrapServers());
        consumer.put(ConsumerConfig.GROUP_ID_CONFIG, SinkUtils.consumerGroupId(task.connector()));
        consumer.putAll(worker.originalsWithPrefix("consumer."));
        consumer.putAll(Utils.entriesWithPrefix(config, OVERRIDE_PREFIX));
        // An instance id allows fewer characters than a connector's name.
        UUID connector = UUID.nameUUIDFromBytes((namespace + "\n" + task.connector()).getBytes(StandardCharsets.UTF_8));
        return consumer.containsKey(ID_KEY) ? null : new StaticMember(ID_PREFIX + connector + "-" + task.task(), consumer);
    }

    /**
     * Returns the connector's configuration with the instance id. Taking over the predecessor's membership
     * would keep an assignment that may be stale, and the consumer protocol (KIP-848) does not allow it.
     */
    Map<String, String> replacePredecessor(Map<String, String> config) {
        leave();
        Map<String, String> extended = new HashMap<>(config);
        extended.put(OVERRIDE_PREFIX + ID_KEY, id);
        return extended;
    }

    /** Uses the consumer's credentials, which allow leaving its group. After a failure, the session times out. */
    void leave() {
        var options = new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove(id))).timeoutMs(TIMEOUT_MS);
        try (Admin admin = Admin.create(consumer)) {
            admin.removeMembersFromConsumerGroup(consumer.get(ConsumerConfig.GROUP_ID_CONFIG).toString(), options).all().get();
        } catch (ExecutionException | InterruptedException | KafkaException error) {
            LoggerFactory.getLogger(StaticMember.class).debug("{} was not removed from its group: {}", id, error.toString());
        }
    }
}
