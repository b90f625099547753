package probe;

import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import org.apache.kafka.common.config.ConfigData;
import org.apache.kafka.common.config.provider.ConfigProvider;

/** Provides a new value on each call. The values of the path {@code leased} expire after two seconds. */
public class Vault implements ConfigProvider {
    @Override
    public ConfigData get(String path, Set<String> keys) {
        var values = keys.stream().collect(Collectors.toMap(key -> key, key -> "hunter2-" + UUID.randomUUID()));
        return new ConfigData(values, path.equals("leased") ? Long.valueOf(2000) : null);
    }

    @Override public ConfigData get(String path) { return get(path, Set.of()); }
    @Override public void configure(Map<String, ?> config) {}
    @Override public void close() {}
}
