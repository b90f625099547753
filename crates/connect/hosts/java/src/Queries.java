package klamm.connect;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.errors.NotFoundException;
import org.apache.kafka.connect.runtime.ConnectorConfig;
import org.apache.kafka.connect.runtime.SinkConnectorConfig;
import org.apache.kafka.connect.runtime.SourceConnectorConfig;
import org.apache.kafka.connect.runtime.Worker;
import org.apache.kafka.connect.runtime.isolation.PluginUtils;
import org.apache.kafka.connect.runtime.rest.entities.ConfigInfos;
import org.apache.kafka.connect.runtime.rest.entities.ConnectorOffset;
import org.apache.kafka.connect.runtime.rest.entities.ConnectorOffsets;
import org.apache.kafka.connect.runtime.rest.entities.Message;
import org.apache.kafka.connect.runtime.rest.errors.BadRequestException;
import org.apache.kafka.connect.util.FutureCallback;
import org.apache.maven.artifact.versioning.InvalidVersionSpecificationException;

/** The requests that return a result, in the form of Kafka's REST API. */
final class Queries {
    private static final String NAME = ConnectorConfig.NAME_CONFIG;

    private final Embedded herder;
    private final Worker worker;
    private final Runs runs;
    private final Secrets secrets;

    Queries(Embedded herder, Runs runs, Secrets secrets) {
        this.herder = herder;
        this.worker = herder.worker();
        this.runs = runs;
        this.secrets = secrets;
    }

    /** Null for an unknown plugin. */
    JsonNode pluginKeys(String plugin, String version) {
        try {
            JsonNode keys = Json.tree(herder.connectorPluginConfig(plugin, PluginUtils.connectorVersionRequirement(version)));
            keys.forEach(Queries::normalizeDefinition);
            return keys;
        } catch (NotFoundException error) {
            return null;
        } catch (InvalidVersionSpecificationException error) {
            throw new BadRequestException("Invalid version specification: " + version, error);
        }
    }

    JsonNode validate(Map<String, String> original) throws Exception {
        Secrets.Resolved resolved = resolve(original);
        var result = new FutureCallback<ConfigInfos>();
        herder.validateConnectorConfig(resolved.config(), result, false);
        JsonNode validation = Json.tree(result.get());
        for (JsonNode info : validation.get("configs")) {
            normalizeDefinition(info.get("definition"));
            if (info.get("value") instanceof ObjectNode value) {
                redact(value, resolved);
            }
        }
        return validation;
    }

    List<Map<String, String>> taskConfigs(Map<String, String> original) {
        String name = original.get(NAME);
        // The instance has the values from its start, which may have been rotated since.
        Secrets.Resolved resolved = runs.of(name).stream().filter(run -> run.task == null).findFirst().map(run -> run.resolved)
            .filter(found -> worker.isRunning(name))
            .orElseThrow(() -> new ConnectException("Connector " + name + " is not running in this worker"));
        ConnectorConfig config = worker.isSinkConnector(name)
            ? new SinkConnectorConfig(herder.plugins(), resolved.config())
            : new SourceConnectorConfig(herder.plugins(), resolved.config(), worker.isTopicCreationEnabled());
        return worker.connectorTaskConfigs(name, config).stream().map(resolved::restore).toList();
    }

    Void fenceProducers(Map<String, String> config, int taskCount) throws Exception {
        return worker.fenceZombies(config.get(NAME), taskCount, resolve(config).config()).get();
    }

    List<ConnectorOffset> offsets(Map<String, String> config) throws Exception {
        var result = new FutureCallback<ConnectorOffsets>();
        worker.connectorOffsets(config.get(NAME), resolve(config).config(), result);
        return result.get().offsets();
    }

    String modifyOffsets(Map<String, String> config, JsonNode offsets) throws Exception {
        var result = new FutureCallback<Message>();
        var changes = offsets.isNull() ? null : new ConnectorOffsets(List.of(Json.convert(offsets, ConnectorOffset[].class))).toMap();
        worker.modifyConnectorOffsets(config.get(NAME), resolve(config).config(), changes, result);
        return result.get().message();
    }

    /** The metrics of connectors and tasks. The worker has its own metrics for the whole. */
    List<Map<String, Object>> metrics() {
        List<Map<String, Object>> samples = new ArrayList<>();
        String workerGroup = worker.metrics().registry().workerGroupName();
        worker.metrics().metrics().metrics().forEach((name, metric) -> {
            Object value = name.tags().containsKey("connector") && !name.group().equals(workerGroup) ? sample(metric) : null;
            if (value != null) {
                var tags = name.tags().entrySet().stream().map(tag -> List.of(tag.getKey(), tag.getValue())).toList();
                samples.add(Map.of("group", name.group(), "name", name.name(), "tags", tags, "value", value));
            }
        });
        return samples;
    }

    /** Null for a metric without a value, such as the average of no samples. */
    private Object sample(Metric metric) {
        Object value = metric.metricValue();
        if (value instanceof Number number) {
            return Double.isFinite(number.doubleValue()) ? number : null;
        }
        return secrets.redact(Objects.toString(value, null));
    }

    private Secrets.Resolved resolve(Map<String, String> config) {
        return herder.resolve(null, config);
    }

    private static void normalizeDefinition(JsonNode definition) {
        if (definition instanceof ObjectNode key) {
            // Plugins may pass null in place of an empty list.
            if (!key.hasNonNull("dependents")) {
                key.putArray("dependents");
            }
            // The name in Kafka 4.1.
            if (key.has("order")) {
                key.set("order_in_group", key.remove("order"));
            }
        }
    }

    /** Uses only this configuration's secrets: redacting others would confirm a guess of them. */
    private static void redact(ObjectNode value, Secrets.Resolved resolved) {
        String key = value.get("name").asText();
        String original = resolved.original().get(key);
        String shown = value.get("value").textValue();
        if (original == null) {
            value.put("value", resolved.secrets().redact(shown));
        } else if (!original.equals(resolved.config().get(key)) && !Password.HIDDEN.equals(shown)) {
            value.put("value", original);
        }
        for (String field : List.of("errors", "recommended_values")) {
            JsonNode texts = value.get(field);
            ArrayNode redacted = value.putArray(field);
            texts.forEach(text -> redacted.add(resolved.secrets().redact(text.asText())));
        }
    }
}
