import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.state.RocksDBConfigSetter;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.Cache;
import org.rocksdb.IndexType;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.WriteBufferManager;

/** The applications that are measured. ../src/applications.rs has the same topologies. */
public final class Applications {
    /** Runs until standard input ends. */
    public static void main(String[] arguments) throws Exception {
        Properties properties = new Properties();
        properties.put("application.id", "bench");
        properties.put("default.key.serde", Serdes.StringSerde.class);
        properties.put("default.value.serde", Serdes.ByteArraySerde.class);
        for (String property : Arrays.copyOfRange(arguments, 1, arguments.length)) {
            String[] parts = property.split("=", 2);
            properties.put(parts[0], parts[1]);
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        KafkaStreams streams = new KafkaStreams(topology(arguments[0]), properties);
        CountDownLatch running = new CountDownLatch(1);
        streams.setStateListener((state, previous) -> {
            if (state == KafkaStreams.State.RUNNING) {
                running.countDown();
            } else if (state == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
        });
        streams.start();
        running.await();
        System.out.println("RUNNING");
        input.readLine();
        streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
    }

    private static Topology topology(String name) {
        StreamsBuilder app = new StreamsBuilder();
        Consumed<String, byte[]> events = Consumed.with(Serdes.String(), Serdes.ByteArray());
        switch (name) {
            case "words" -> app.stream("input", Consumed.with(Serdes.ByteArray(), Serdes.String()))
                .flatMapValues(line -> Arrays.asList(line.split(" ")))
                .groupBy((key, word) -> word, Grouped.with(Serdes.String(), Serdes.String()))
                .count(Materialized.as("store"))
                .toStream()
                .to("output");
            case "windows" -> app.stream("input", events)
                .groupByKey()
                .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofSeconds(60)))
                .count(Materialized.as("store"))
                .toStream()
                .to("output");
            case "latest" -> app.stream("input", events)
                .groupByKey()
                .reduce((old, value) -> value, Materialized.as("store"))
                .toStream()
                .to("output");
            default -> throw new IllegalArgumentException("unknown application " + name);
        }
        return app.build();
    }

    /** Gives all RocksDB stores 96 MiB, as klamm-streams has by default for committed data. */
    public static final class SharedMemory implements RocksDBConfigSetter {
        static {
            RocksDB.loadLibrary();
        }

        private static final Cache CACHE = new LRUCache(96L << 20, -1, false, 0.5);
        private static final WriteBufferManager WRITE_BUFFERS = new WriteBufferManager(64L << 20, CACHE);

        @Override
        public void setConfig(String store, Options options, Map<String, Object> configs) {
            BlockBasedTableConfig tables = (BlockBasedTableConfig) options.tableFormatConfig();
            tables.setBlockCache(CACHE)
                .setCacheIndexAndFilterBlocks(true)
                .setIndexType(IndexType.kTwoLevelIndexSearch)
                .setPartitionFilters(true);
            options.setWriteBufferManager(WRITE_BUFFERS).setTableFormatConfig(tables);
        }

        @Override
        public void close(String store, Options options) {
            // The cache and the write buffers outlive a store.
        }
    }
}
