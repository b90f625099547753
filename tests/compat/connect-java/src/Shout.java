package probe;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.transforms.Transformation;

/** Appends the system property {@code suffix} to each value. Fills the heap once when {@code leak.file} appears. */
public class Shout<R extends ConnectRecord<R>> implements Transformation<R> {
    private final List<byte[]> leaked = new ArrayList<>();
    private Path leakFile;

    @Override
    public R apply(R record) {
        boolean leaks = leakFile.toFile().delete();
        while (leaks) {
            leaked.add(new byte[1 << 22]);
        }
        String value = record.value() + System.getProperty("suffix");
        return record.newRecord(record.topic(), record.kafkaPartition(), null, null, null, value, record.timestamp());
    }

    @Override public void configure(Map<String, ?> config) { leakFile = Path.of(config.get("leak.file").toString()); }
    @Override public ConfigDef config() { return new ConfigDef(); }
    @Override public void close() {}
}
