package klamm.connect;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import org.apache.kafka.connect.runtime.isolation.PluginClassLoader;
import org.apache.kafka.connect.runtime.isolation.PluginDesc;
import org.apache.kafka.connect.runtime.isolation.PluginDiscoveryMode;
import org.apache.kafka.connect.runtime.isolation.PluginScanResult;
import org.apache.kafka.connect.runtime.isolation.PluginScanner;
import org.apache.kafka.connect.runtime.isolation.PluginSource;
import org.apache.kafka.connect.runtime.isolation.PluginType;
import org.apache.kafka.connect.runtime.isolation.Plugins;
import org.slf4j.LoggerFactory;

/** Scans for plugins, and loads the plugins of an earlier scan without searching or instantiating them. */
final class PluginIndex extends PluginScanner {
    record Entry(@JsonProperty("class") String className, String kind, String version, String location) {}

    private final List<Entry> entries;

    private PluginIndex(List<Entry> entries) {
        this.entries = entries;
    }

    static List<Entry> scan(Map<String, String> worker) {
        List<Entry> found = new ArrayList<>();
        new Plugins(worker) {
            @Override
            public PluginScanResult initLoaders(Set<PluginSource> sources, PluginDiscoveryMode mode) {
                // Kafka's own plugins all have manifests, which saves the slow search.
                boolean isOnlyKafka = sources.size() == 1 && System.getenv("CLASSPATH") == null;
                PluginScanResult result = super.initLoaders(sources, isOnlyKafka ? PluginDiscoveryMode.SERVICE_LOAD : mode);
                result.forEach(it -> found.add(new Entry(it.className(), it.typeName(), it.version(), it.location())));
                return result;
            }
        };
        return found;
    }

    static Plugins load(Map<String, String> worker, List<Entry> entries) {
        return new Plugins(worker) {
            @Override
            public PluginScanResult initLoaders(Set<PluginSource> sources, PluginDiscoveryMode mode) {
                PluginScanResult result = new PluginIndex(entries).discoverPlugins(sources);
                delegatingLoader().installDiscoveredPlugins(result);
                return result;
            }
        };
    }

    @Override
    protected PluginScanResult scanPlugins(PluginSource source) {
        return new PluginScanResult(
            load(source, PluginType.SINK),
            load(source, PluginType.SOURCE),
            load(source, PluginType.CONVERTER),
            load(source, PluginType.HEADER_CONVERTER),
            load(source, PluginType.TRANSFORMATION),
            load(source, PluginType.PREDICATE),
            load(source, PluginType.CONFIGPROVIDER),
            new TreeSet<>(),
            load(source, PluginType.CONNECTOR_CLIENT_CONFIG_OVERRIDE_POLICY));
    }

    @SuppressWarnings("unchecked")
    private <T> SortedSet<PluginDesc<T>> load(PluginSource source, PluginType type) {
        String location = source.loader() instanceof PluginClassLoader loader ? loader.location() : "classpath";
        SortedSet<PluginDesc<T>> plugins = new TreeSet<>();
        for (Entry entry : entries) {
            if (entry.location().equals(location) && entry.kind().equals(type.toString())) {
                try {
                    plugins.add(pluginDesc((Class<T>) source.loader().loadClass(entry.className()), entry.version(), type, source));
                } catch (ClassNotFoundException | LinkageError error) {
                    LoggerFactory.getLogger(PluginIndex.class).warn("{} has changed; restart the worker", location, error);
                }
            }
        }
        return plugins;
    }
}
