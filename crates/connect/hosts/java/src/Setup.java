package klamm.connect;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.List;
import java.util.Map;
import org.apache.kafka.connect.runtime.WorkerConfig;

/** What this JVM knows about its worker. {@code javaPlugins} is null in the JVM that scans for them. */
record Setup(
    Map<String, String> properties,
    @JsonProperty("worker_id") String workerId,
    @JsonProperty("session_timeout_ms") Long sessionTimeoutMs,
    @JsonProperty("task_namespace") String taskNamespace,
    @JsonProperty("java_plugins") List<PluginIndex.Entry> javaPlugins
) {
    Setup {
        // Kafka would scan the working directory.
        properties.remove(WorkerConfig.PLUGIN_PATH_CONFIG, "");
    }

    boolean isStandalone() {
        return sessionTimeoutMs == null;
    }

    /** Omits the properties, which contain passwords. */
    @Override
    public String toString() {
        return workerId;
    }
}
