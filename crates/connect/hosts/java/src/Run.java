package klamm.connect;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.apache.kafka.connect.runtime.TargetState;
import org.apache.kafka.connect.util.ConnectorTaskId;

/** One start of a connector instance or a task, and the calls to its supervisor in the worker. */
final class Run {
    final long id;
    final String connector;
    /** Null for a connector instance. */
    final ConnectorTaskId task;
    final Map<String, String> connectorConfig;
    final Map<String, String> taskConfig;
    volatile TargetState targetState;
    /** The connector's configuration as it was when the run started. */
    volatile Secrets.Resolved resolved;
    /** Set for a sink task, unless its consumer has an instance id from the user. */
    volatile StaticMember member;
    /** Guarded by {@link Runs}. */
    CompletableFuture<?> lastWrite = CompletableFuture.completedFuture(null);

    private final Channel channel;
    private CompletableFuture<Void> lastStep = CompletableFuture.completedFuture(null);

    Run(JsonNode start, Channel channel) {
        JsonNode details = start.get("details");
        JsonNode taskId = details.get("job").get("task");
        this.channel = channel;
        id = start.get("run").asLong();
        connector = (taskId == null ? details.get("job") : taskId).get("connector").asText();
        task = taskId == null ? null : new ConnectorTaskId(connector, taskId.get("task").asInt());
        connectorConfig = Json.config(details.get("connector_config"));
        taskConfig = Json.config(details.get("task_config"));
        targetState = TargetState.valueOf(details.get("target_state").asText());
    }

    /** Executes {@code step} after the earlier steps of this run, whatever their results. */
    synchronized CompletableFuture<Void> enqueue(Runnable step, Executor executor) {
        lastStep = lastStep.exceptionally(error -> null).thenRunAsync(step, executor);
        return lastStep;
    }

    void report(Object event) {
        channel.send("report", Map.of("run", id, "event", event));
    }

    CompletableFuture<JsonNode> fenceZombies() {
        return channel.call("fence_zombies", Map.of("run", id));
    }

    CompletableFuture<JsonNode> verifyOwnership() {
        return channel.call("verify_ownership", Map.of("run", id));
    }
}
