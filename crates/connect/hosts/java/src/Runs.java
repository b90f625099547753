package klamm.connect;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/** The runs that the worker has started, until they have stopped. */
final class Runs {
    final Map<Long, Run> byId = new ConcurrentHashMap<>();

    List<Run> of(String connector) {
        return byId.values().stream().filter(run -> run.connector.equals(connector)).toList();
    }

    /** Starts a write of offsets on behalf of all tasks of the connector, because a key does not name its task. */
    synchronized <T> CompletableFuture<T> writeOffsets(String connector, Function<List<Run>, CompletableFuture<T>> start) {
        List<Run> tasks = of(connector).stream().filter(run -> run.task != null).toList();
        CompletableFuture<T> write = start.apply(tasks);
        tasks.forEach(task -> task.lastWrite = write);
        return write;
    }

    /** The result completes with the last write on behalf of the run. */
    synchronized CompletableFuture<?> remove(Run run) {
        byId.remove(run.id);
        return run.lastWrite.copy();
    }
}
