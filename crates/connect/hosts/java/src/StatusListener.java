package klamm.connect;

import java.util.Map;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.connect.runtime.ConnectorStatus;
import org.apache.kafka.connect.runtime.TargetState;
import org.apache.kafka.connect.runtime.TaskStatus;
import org.apache.kafka.connect.runtime.TooManyTasksException;
import org.apache.kafka.connect.runtime.Worker;
import org.apache.kafka.connect.util.ConnectorTaskId;

/** Reports the state changes of one run. The herder also gets those of a task, because Kafka's metrics query it. */
final class StatusListener implements ConnectorStatus.Listener, TaskStatus.Listener {
    private final Run run;
    private final Embedded herder;
    private final Worker worker;
    private final Secrets secrets;
    private volatile boolean hasStarted;

    StatusListener(Run run, Embedded herder, Secrets secrets) {
        this.run = run;
        this.herder = herder;
        this.worker = herder.worker();
        this.secrets = secrets;
    }

    @Override public void onStartup(String connector) { reach(TargetState.STARTED); }
    @Override public void onResume(String connector) { reach(TargetState.STARTED); }
    @Override public void onPause(String connector) { reach(TargetState.PAUSED); }
    @Override public void onStop(String connector) { reach(TargetState.STOPPED); }
    @Override public void onFailure(String connector, Throwable error) { fail(error); }
    @Override public void onShutdown(String connector) {}
    @Override public void onDeletion(String connector) {}
    @Override public void onRestart(String connector) {}

    @Override
    public void onStartup(ConnectorTaskId task) {
        if (run.member != null) {
            run.member.replacePredecessors();
        }
        onResume(task);
    }

    @Override public void onResume(ConnectorTaskId task) { herder.onResume(task); reach(TargetState.STARTED); }
    @Override public void onPause(ConnectorTaskId task) { herder.onPause(task); reach(TargetState.PAUSED); }
    @Override public void onFailure(ConnectorTaskId task, Throwable error) { herder.onFailure(task, error); fail(error); }
    @Override public void onShutdown(ConnectorTaskId task) {}
    @Override public void onDeletion(ConnectorTaskId task) {}
    @Override public void onRestart(ConnectorTaskId task) {}

    private void reach(TargetState state) {
        hasStarted |= state == TargetState.STARTED;
        String version = run.task == null ? worker.connectorVersion(run.connector) : worker.taskVersion(run.task);
        run.report(Map.of("reached", Json.object().put("state", state.name()).put("plugin_version", version)));
    }

    /** A ConfigException that is only the cause of a failure may be transient: Kafka's clients throw one when DNS fails. */
    private void fail(Throwable error) {
        // The JVM exits by itself for a full heap, but not for a lack of direct memory or threads.
        if (Failure.causes(error).anyMatch(OutOfMemoryError.class::isInstance)) {
            Main.halt(secrets.redact(Failure.summary(error)));
        }
        boolean isMisconfigured = !hasStarted && error instanceof ConfigException || error instanceof TooManyTasksException;
        run.report(Map.of("failed", Failure.ofJob(error, isMisconfigured, secrets)));
    }
}
