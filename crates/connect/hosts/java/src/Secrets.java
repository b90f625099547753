package klamm.connect;

import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.config.ConfigTransformer;
import org.apache.kafka.connect.runtime.TaskConfig;

/**
 * Values that config providers have supplied, with their variables. The rules are those of the Rust
 * hosts; they apply here because the worker never sees the values of a Java provider.
 */
final class Secrets {
    /** A configuration for plugins, and the provided values in it. */
    record Resolved(Map<String, String> original, Map<String, String> config, Secrets secrets) {
        /** Restores the variables in a task configuration, also under keys that the connector has added. */
        Map<String, String> restore(Map<String, String> taskConfig) {
            Map<String, String> restored = new HashMap<>();
            taskConfig.forEach((key, value) -> {
                if (value != null) {
                    restored.put(key, value.equals(config.get(key)) ? original.get(key) : secrets.redact(value));
                }
            });
            restored.put(TaskConfig.TASK_CLASS_CONFIG, taskConfig.get(TaskConfig.TASK_CLASS_CONFIG));
            return restored;
        }

        @Override
        public String toString() {
            return original.keySet().toString();
        }
    }

    /** A shorter value, such as a port or a user name, is redacted only where it is a whole word. */
    private static final int DISTINCTIVE_LENGTH_MIN = 12;
    private static final String PROBE_PREFIX = "klamm.variable.";

    private final Map<String, String> variables = new ConcurrentHashMap<>();
    private volatile Pattern values;

    /** Resolves a configuration, and remembers the provided values. */
    Resolved resolve(Map<String, String> original, Function<Map<String, String>, Map<String, String>> providers) {
        // Each variable gets a key of its own in the same call, because a provider may issue new values each time.
        Map<String, String> probed = new HashMap<>(original);
        for (String text : original.values()) {
            ConfigTransformer.DEFAULT_PATTERN.matcher(text).results()
                .forEach(variable -> probed.put(PROBE_PREFIX + variable.group(), variable.group()));
        }
        Map<String, String> config = new HashMap<>(providers.apply(probed));
        Map<String, String> provided = new HashMap<>();
        config.forEach((key, value) -> {
            if (!value.isBlank() && !value.equals(probed.get(key))) {
                provided.put(value.trim(), probed.get(key));
            }
        });
        config.keySet().retainAll(original.keySet());
        Secrets own = new Secrets();
        own.add(provided);
        add(provided);
        return new Resolved(original, config, own);
    }

    /** Replaces each provided value by its variable. */
    String redact(String text) {
        Pattern pattern = values;
        if (pattern == null || text == null) {
            return text;
        }
        return pattern.matcher(text).replaceAll(value -> Matcher.quoteReplacement(variables.get(value.group())));
    }

    private synchronized void add(Map<String, String> provided) {
        if (!variables.keySet().containsAll(provided.keySet())) {
            variables.putAll(provided);
            Stream<String> longestFirst = variables.keySet().stream().sorted(Comparator.comparing(String::length).reversed());
            values = Pattern.compile(longestFirst.map(Secrets::pattern).collect(Collectors.joining("|")));
        }
    }

    private static String pattern(String value) {
        String literal = Pattern.quote(value);
        return value.length() >= DISTINCTIVE_LENGTH_MIN ? literal : "(?<!\\p{Alnum})" + literal + "(?!\\p{Alnum})";
    }
}
