package klamm.connect;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.runtime.WorkerConfig;
import org.apache.kafka.connect.storage.OffsetBackingStore;
import org.apache.kafka.connect.storage.OffsetUtils;
import org.apache.kafka.connect.util.Callback;

/**
 * The worker's offset store, so that a JVM starts without reading the offsets topic, and a standalone
 * worker's file has one writer.
 *
 * <p>Invariants: the calls for a connector execute in order, and offsets are written only while the worker
 * owns every task that they may come from. Kafka passes the keys of one connector to each call.
 */
final class RemoteOffsets implements OffsetBackingStore {
    private static final CompletableFuture<JsonNode> DONE = CompletableFuture.completedFuture(null);

    private final Channel channel;
    private final Runs runs;
    private final boolean isExactlyOnce;
    private final Map<String, CompletableFuture<JsonNode>> lastWrites = new ConcurrentHashMap<>();
    private final JsonConverter keyConverter = new JsonConverter();

    RemoteOffsets(Channel channel, Runs runs, boolean isExactlyOnce) {
        this.channel = channel;
        this.runs = runs;
        this.isExactlyOnce = isExactlyOnce;
        keyConverter.configure(Map.of("schemas.enable", "false"), true);
    }

    @Override
    public Future<Map<ByteBuffer, ByteBuffer>> get(Collection<ByteBuffer> keys) {
        String connector = connectorOf(keys);
        var request = Map.of("connector", connector, "keys", keys.stream().map(Utils::toArray).toList());
        return read(connector, request).thenApply(entries -> {
            Map<ByteBuffer, ByteBuffer> values = new HashMap<>();
            keys.forEach(key -> values.put(key, null));
            for (byte[][] entry : entries) {
                values.put(ByteBuffer.wrap(entry[0]), ByteBuffer.wrap(entry[1]));
            }
            return values;
        });
    }

    @Override
    public synchronized Future<Void> set(Map<ByteBuffer, ByteBuffer> values, Callback<Void> callback) {
        String connector = connectorOf(values.keySet());
        List<byte[][]> entries = new ArrayList<>();
        values.forEach((key, value) -> entries.add(new byte[][] {Utils.toArray(key), Utils.toNullableArray(value)}));
        CompletableFuture<JsonNode> write = runs.writeOffsets(connector, tasks -> afterWrites(connector)
            .thenCompose(done -> verifyOwnership(tasks))
            .thenCompose(done -> channel.call("write_offsets", Map.of("entries", entries))));
        lastWrites.put(connector, write);
        return write.thenRun(() -> {}).whenCompleteAsync((done, error) -> {
            lastWrites.remove(connector, write);
            if (callback != null) {
                callback.onCompletion(error, null);
            }
        });
    }

    @Override
    public Set<Map<String, Object>> connectorPartitions(String connector) {
        Map<String, Set<Map<String, Object>>> partitions = new HashMap<>();
        for (byte[][] entry : read(connector, Map.of("connector", connector)).join()) {
            OffsetUtils.processPartitionKey(entry[0], entry[1], keyConverter, partitions);
        }
        return partitions.getOrDefault(connector, Set.of());
    }

    @Override public void configure(WorkerConfig config) {}
    @Override public void start() {}
    @Override public void stop() {}

    private CompletableFuture<byte[][][]> read(String connector, Map<String, ?> request) {
        return afterWrites(connector).thenCompose(done -> channel.call("read_offsets", request))
            .thenApply(entries -> Json.convert(entries, byte[][][].class));
    }

    private CompletableFuture<JsonNode> afterWrites(String connector) {
        return lastWrites.getOrDefault(connector, DONE).exceptionally(error -> null);
    }

    /**
     * Without tasks, an operator is altering offsets. An exactly-once task is fenced through its producer, and
     * writes only a copy here.
     */
    private CompletableFuture<?> verifyOwnership(List<Run> tasks) {
        return isExactlyOnce ? DONE : CompletableFuture.allOf(tasks.stream().map(Run::verifyOwnership).toArray(CompletableFuture<?>[]::new));
    }

    /** A key is {@code ["connector",{partition}]}. */
    private static String connectorOf(Collection<ByteBuffer> keys) {
        return keys.stream().findFirst().map(key -> Json.parse(Utils.utf8(key)).get(0).asText()).orElse("");
    }
}
