package klamm.connect;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.runtime.HerderConnectorContext;
import org.apache.kafka.connect.runtime.TargetState;
import org.apache.kafka.connect.runtime.Worker;
import org.apache.kafka.connect.runtime.WorkerConfig;
import org.apache.kafka.connect.runtime.rest.entities.ConnectorType;
import org.apache.kafka.connect.storage.ClusterConfigState;

/**
 * Starts, pauses and stops runs in Kafka's worker.
 *
 * <p>Invariant: the steps of one run execute in order, and never wait for another run.
 */
final class Jobs {
    private static final long INTERRUPT_TIMEOUT_MS = 2000;
    private static final long WRITE_TIMEOUT_MS = 2500;
    private static final long CHECK_INTERVAL_MS = 100;

    private final Embedded herder;
    private final Worker worker;
    private final Runs runs;
    private final Secrets secrets;
    private final String taskNamespace;
    private final Executor executor;

    Jobs(Embedded herder, Runs runs, Secrets secrets, String taskNamespace, Executor executor) {
        this.herder = herder;
        this.worker = herder.worker();
        this.runs = runs;
        this.secrets = secrets;
        this.taskNamespace = taskNamespace;
        this.executor = executor;
    }

    void start(Run run) {
        runs.byId.put(run.id, run);
        run.enqueue(() -> {
            try {
                run.resolved = herder.resolve(run.connector, run.connectorConfig);
                var listener = new StatusListener(run, herder, secrets);
                if (run.task == null) {
                    startConnector(run, listener);
                } else {
                    startTask(run, listener);
                }
            } catch (Throwable error) {
                // Not a configuration error, because a provider's secret may appear later.
                run.report(Map.of("failed", Failure.ofJob(error, false, secrets)));
            }
        }, executor);
    }

    void setTargetState(String connector, TargetState state) {
        List<Run> affected = runs.of(connector);
        affected.forEach(run -> run.targetState = state);
        affected.forEach(run -> run.enqueue(() -> applyTargetState(run), executor));
    }

    /** Fails if the run's thread is still executing the plugin. */
    CompletableFuture<Void> stop(long id) {
        Run run = runs.byId.get(id);
        return run == null ? CompletableFuture.completedFuture(null) : run.enqueue(() -> stopNow(run), executor);
    }

    /** A service manager sends SIGTERM to the worker and its children at once; tasks must still commit. */
    void stopAll() {
        long timeoutMs = worker.config().getLong(WorkerConfig.TASK_SHUTDOWN_GRACEFUL_TIMEOUT_MS_CONFIG);
        CompletableFuture.allOf(runs.byId.keySet().stream().map(this::stop).toArray(CompletableFuture<?>[]::new))
            .orTimeout(timeoutMs, TimeUnit.MILLISECONDS).exceptionally(error -> null).join();
    }

    private void startConnector(Run run, StatusListener listener) {
        var context = new HerderConnectorContext(herder, run.connector, worker.metrics().connectorPluginMetrics(run.connector));
        worker.startConnector(run.connector, run.resolved.config(), context, listener, run.targetState, (error, state) -> {});
    }

    private void startTask(Run run, StatusListener listener) {
        Map<String, String> config = run.resolved.config();
        Map<String, String> taskConfig = herder.resolve(run.connector, run.taskConfig).config();
        // The worker reads only the task's configuration, and a count to compare with tasks.max.
        var state = new ClusterConfigState(0, null, Map.of(run.connector, run.task.task() + 1), Map.of(), Map.of(),
            Map.of(run.task, taskConfig), Map.of(), Map.of(), Map.of(), Set.of(), Set.of());
        herder.onRestart(run.task);
        if (herder.connectorType(config) == ConnectorType.SINK) {
            run.member = StaticMember.of(taskNamespace, run.task, worker, config);
            Map<String, String> sinkConfig = run.member == null ? config : run.member.prepare(config);
            worker.startSinkTask(run.task, state, sinkConfig, taskConfig, listener, run.targetState);
        } else if (worker.config().exactlyOnceSourceEnabled()) {
            worker.startExactlyOnceSourceTask(run.task, state, config, taskConfig, listener, run.targetState,
                () -> await(run.fenceZombies()), () -> await(run.verifyOwnership()));
        } else {
            worker.startSourceTask(run.task, state, config, taskConfig, listener, run.targetState);
        }
    }

    /** Synchronized, so that an older state cannot overwrite a newer one. */
    private synchronized void applyTargetState(Run run) {
        worker.setTargetState(run.connector, run.targetState, (error, state) -> {});
    }

    private void stopNow(Run run) {
        if (run.task == null) {
            worker.stopAndAwaitConnector(run.connector);
            interruptIfRunning("connector-thread-" + run.connector);
        } else {
            worker.stopAndAwaitTask(run.task);
            interruptIfRunning("task-thread-" + run.task);
            herder.onDeletion(run.task);
        }
        if (run.member != null) {
            run.member.leave();
        }
        // The worker confirms the ownership for these writes only until the stop returns.
        runs.remove(run).orTimeout(WRITE_TIMEOUT_MS, TimeUnit.MILLISECONDS).exceptionally(error -> null).join();
    }

    /**
     * Kafka abandons a job that does not stop in time, such as one that sleeps in {@code poll}. An interrupt
     * ends most of these, and saves the JVM from being killed. A pooled thread has its job's name until the job ends.
     */
    private static void interruptIfRunning(String threadName) {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            for (long waitedMs = 0; thread.getName().equals(threadName); waitedMs += CHECK_INTERVAL_MS) {
                if (waitedMs >= INTERRUPT_TIMEOUT_MS) {
                    throw new ConnectException(threadName + " is stuck at " + List.of(thread.getStackTrace()));
                }
                // Only once, so that the plugin can still release its resources.
                if (waitedMs == 0) {
                    thread.interrupt();
                }
                Utils.sleep(CHECK_INTERVAL_MS);
            }
        }
    }

    private static void await(Future<?> call) {
        try {
            call.get();
        } catch (ExecutionException error) {
            throw new ConnectException(error.getCause().getMessage());
        } catch (InterruptedException error) {
            throw new ConnectException("The task was stopped while it waited for the worker", error);
        }
    }
}
