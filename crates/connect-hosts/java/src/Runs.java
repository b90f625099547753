package klamm.connect;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The runs that the worker has started, until they have stopped. */
final class Runs {
    final Map<Long, Run> byId = new ConcurrentHashMap<>();

    List<Run> of(String connector) {
        return byId.values().stream().filter(run -> run.connector.equals(connector)).toList();
    }
}
