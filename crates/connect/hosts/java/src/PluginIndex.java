package klamm.connect;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.apache.kafka.connect.runtime.isolation.PluginClassLoader;
import org.apache.kafka.connect.runtime.isolation.PluginDesc;
import org.apache.kafka.connect.runtime.isolation.PluginDiscoveryMode;
import org.apache.kafka.connect.runtime.isolation.PluginScanResult;
import org.apache.kafka.connect.runtime.isolation.PluginScanner;
import org.apache.kafka.connect.runtime.isolation.PluginSource;
import org.apache.kafka.connect.runtime.isolation.PluginType;
import org.apache.kafka.connect.runtime.isolation.PluginUtils;
import org.apache.kafka.connect.runtime.isolation.Plugins;
import org.slf4j.LoggerFactory;

/**
 * Scans for plugins, and loads the plugins of an earlier scan without searching or instantiating them.
 *
 * <p>Difference from Kafka: a plugin's JDBC drivers are registered when a configuration first names the plugin,
 * because that opens all its archives and initializes each driver.
 */
final class PluginIndex extends PluginScanner {
    record Entry(@JsonProperty("class") String className, String kind, String version, String location) {}

    final Plugins plugins;

    private final List<Entry> entries;
    /** The classes and aliases of each source whose drivers are not registered yet. */
    private final Map<PluginSource, Set<String>> unused = new HashMap<>();

    PluginIndex(Map<String, String> worker, List<Entry> entries) {
        this.entries = entries;
        plugins = new Plugins(worker) {
            @Override
            public PluginScanResult initLoaders(Set<PluginSource> sources, PluginDiscoveryMode mode) {
                var result = new PluginScanResult(sources.stream().map(PluginIndex.this::add).toList());
                delegatingLoader().installDiscoveredPlugins(result);
                return result;
            }
        };
        registerDrivers(worker);
    }

    static List<Entry> scan(Map<String, String> worker) {
        List<Entry> found = new ArrayList<>();
        new Plugins(worker) {
            @Override
            public PluginScanResult initLoaders(Set<PluginSource> sources, PluginDiscoveryMode mode) {
                PluginScanResult result = super.initLoaders(sources, mode);
                result.forEach(it -> found.add(new Entry(it.className(), it.typeName(), it.version(), it.location())));
                return result;
            }
        };
        return found;
    }

    /** Any key counts, because a plugin may have its own keys for further plugins. */
    synchronized void registerDrivers(Map<String, String> config) {
        List<String> names = config.values().stream().flatMap(value -> Stream.of(value.split(","))).map(String::trim).toList();
        Set<PluginSource> used = new HashSet<>(unused.keySet());
        used.removeIf(source -> source.loader() instanceof PluginClassLoader && Collections.disjoint(unused.get(source), names));
        if (unused.keySet().removeAll(used)) {
            discoverPlugins(used);
        }
    }

    private PluginScanResult add(PluginSource source) {
        PluginScanResult result = scanPlugins(source);
        Set<String> names = new HashSet<>(PluginUtils.computeAliases(result).keySet());
        result.forEach(plugin -> names.add(plugin.className()));
        unused.put(source, names);
        return result;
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
        SortedSet<PluginDesc<T>> loaded = new TreeSet<>();
        for (Entry entry : entries) {
            if (entry.location().equals(location) && entry.kind().equals(type.toString())) {
                try {
                    loaded.add(pluginDesc((Class<T>) source.loader().loadClass(entry.className()), entry.version(), type, source));
                } catch (ClassNotFoundException | LinkageError error) {
                    LoggerFactory.getLogger(PluginIndex.class).warn("{} has changed; restart the worker", location, error);
                }
            }
        }
        return loaded;
    }
}
