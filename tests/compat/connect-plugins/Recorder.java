import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Date;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Function;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.data.ConnectSchema;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.header.ConnectHeaders;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.HeaderConverter;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

/** Adds the results of Kafka's own plugins to cases. The README describes the notation. */
@SuppressWarnings({"rawtypes", "unchecked"})
public class Recorder {
    static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] paths) throws Exception {
        try (var in = Files.newBufferedReader(Path.of(paths[0]));
             var out = Files.newOutputStream(Path.of(paths[1]))) {
            for (String line; (line = in.readLine()) != null; ) {
                var test = (ObjectNode) JSON.readTree(line);
                test.putPOJO("results", attempt(() -> run(test)));
                // Encoding the string turns unpaired surrogates into question marks.
                out.write((JSON.writeValueAsString(test) + "\n").getBytes(StandardCharsets.UTF_8));
            }
        }
    }

    static Object attempt(Callable<Object> call) {
        try {
            return call.call();
        } catch (Exception error) {
            return Map.of("error", error.getClass().getName());
        }
    }

    static Object run(JsonNode test) throws Exception {
        if (test.has("definition")) {
            Object plugin = create(test.get("definition"));
            var definition = (ConfigDef) plugin.getClass().getMethod("config").invoke(plugin);
            return each(definition.configKeys().values(), key -> Arrays.asList(
                key.name, key.type, key.importance, key.group,
                key.hasDefault() || key.name.equals("converter.type"),
                key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null));
        }
        var plugins = new ArrayList<>();
        for (JsonNode entry : test.get("plugins")) {
            Object plugin = create(entry.get(0));
            Map<String, String> config = JSON.convertValue(entry.get(1), HashMap.class);
            config.put("converter.type", "value");
            ((org.apache.kafka.common.Configurable) plugin).configure(config);
            plugins.add(plugin);
        }
        return each(test.get("inputs"), input -> attempt(() -> apply(plugins, input)));
    }

    static Object create(JsonNode name) throws Exception {
        var type = Class.forName("org.apache.kafka.connect." + name.asText());
        return type.getConstructor().newInstance();
    }

    static Object apply(List<Object> plugins, JsonNode input) {
        if (plugins.get(0) instanceof HeaderConverter converter) {
            if (input.isObject()) {
                SchemaAndValue data = readData(input);
                return text(converter.fromConnectHeader("t", "h", data.schema(), data.value()));
            }
            SchemaAndValue data = converter.toConnectHeader("t", "h", bytes(input));
            return data == null ? writeData(null, null) : writeData(data.schema(), data.value());
        }
        ConnectRecord<?> record = readRecord(input);
        for (Object plugin : plugins) {
            if (plugin instanceof Predicate predicate) return predicate.test(record);
            record = ((Transformation) plugin).apply(record);
            if (record == null) return null;
        }
        return Arrays.asList(record.topic(), record.kafkaPartition(), record.timestamp(),
            writeData(record.keySchema(), record.key()),
            writeData(record.valueSchema(), record.value()),
            each(record.headers(), it -> List.of(it.key(), writeData(it.schema(), it.value()))));
    }

    static ConnectRecord<?> readRecord(JsonNode input) {
        String topic = input.get("topic").asText();
        Integer partition = input.has("partition") ? input.get("partition").asInt() : null;
        Long timestamp = input.has("timestamp") ? input.get("timestamp").asLong() : null;
        SchemaAndValue key = readData(input.path("key")), value = readData(input.path("value"));
        var headers = new ConnectHeaders();
        input.path("headers").forEach(name -> headers.add(name.asText(), SchemaAndValue.NULL));
        if (input.has("offset")) {
            return new SinkRecord(topic, partition, key.schema(), key.value(), value.schema(),
                value.value(), input.get("offset").asLong(), timestamp, TimestampType.CREATE_TIME,
                headers);
        }
        return new SourceRecord(null, null, topic, partition, key.schema(), key.value(),
            value.schema(), value.value(), timestamp, headers);
    }

    static SchemaAndValue readData(JsonNode data) {
        Schema schema = readSchema(data.get("schema"));
        Object value = readValue(data.path("value"), schema);
        return new SchemaAndValue(data.has("schemaless") ? null : schema, value);
    }

    static Schema readSchema(JsonNode node) {
        if (node == null) return null;
        var fields = new ArrayList<Field>();
        for (JsonNode field : node.path("fields")) {
            fields.add(new Field(field.get(0).asText(), fields.size(), readSchema(field.get(1))));
        }
        var parameters = new LinkedHashMap<String, String>();
        for (JsonNode pair : node.path("parameters")) {
            parameters.put(pair.get(0).asText(), pair.get(1).asText());
        }
        return new ConnectSchema(Schema.Type.valueOf(node.get("type").asText()),
            node.has("optional"), readValue(node.path("default"), null),
            node.path("name").textValue(), (Integer) node.path("version").numberValue(),
            node.path("doc").textValue(), parameters.isEmpty() ? null : parameters, fields,
            readSchema(node.get("keys")), readSchema(node.get("values")));
    }

    static Object readValue(JsonNode node, Schema schema) {
        if (!node.isArray()) return node.isBoolean() ? node.asBoolean() : node.textValue();
        JsonNode content = node.get(1);
        return switch (node.get(0).asText()) {
            case "Byte" -> (byte) content.asInt();
            case "Short" -> (short) content.asInt();
            case "Integer" -> content.asInt();
            case "Long" -> content.asLong();
            case "Float" -> Float.valueOf(content.asText());
            case "Double" -> Double.valueOf(content.asText());
            case "BigDecimal" -> new BigDecimal(content.asText());
            case "Date" -> new Date(content.asLong());
            case "Bytes" -> bytes(content);
            case "List" -> each(content, item -> readElement(item, schema));
            case "Map" -> {
                var map = new LinkedHashMap<>();
                for (JsonNode entry : content) {
                    map.put(readValue(entry.get(0), null), readElement(entry.get(1), schema));
                }
                yield map;
            }
            default -> {
                var struct = new Struct(schema);
                for (Field field : schema.fields()) {
                    Object value = readValue(content.get(field.index()), field.schema());
                    if (value != null) struct.put(field, value);
                }
                yield struct;
            }
        };
    }

    static Object readElement(JsonNode node, Schema collection) {
        return readValue(node, collection == null ? null : collection.valueSchema());
    }

    static Object writeData(Schema schema, Object value) {
        boolean isConsistent = !(value instanceof Struct struct) || struct.schema().equals(schema);
        return Arrays.asList(writeSchema(schema), writeValue(value), isConsistent);
    }

    /** A collection without an element schema counts as schemaless. */
    static Object writeSchema(Schema schema) {
        if (schema == null) return null;
        var map = new LinkedHashMap<String, Object>(Map.of("type", schema.type()));
        if (schema.type() == Schema.Type.STRUCT) {
            map.put("fields", each(schema.fields(),
                field -> List.of(field.name(), writeSchema(field.schema()))));
        } else if (!schema.type().isPrimitive()) {
            if (schema.type() == Schema.Type.MAP) map.put("keys", writeSchema(schema.keySchema()));
            map.put("values", writeSchema(schema.valueSchema()));
            if (map.containsValue(null)) return null;
        }
        map.put("optional", schema.isOptional() ? true : null);
        map.put("default", writeValue(schema.defaultValue()));
        map.put("name", schema.name());
        map.put("version", schema.version());
        map.put("doc", schema.doc());
        if (schema.parameters() != null) map.put("parameters", writeEntries(schema.parameters()));
        map.values().removeIf(value -> value == null);
        return map;
    }

    static Object writeValue(Object value) {
        return switch (value) {
            case Number it -> List.of(it.getClass().getSimpleName(), it.toString());
            case Date it -> List.of("Date", Long.toString(it.getTime()));
            case byte[] it -> List.of("Bytes", text(it));
            case List<?> it -> List.of("List", each(it, Recorder::writeValue));
            case Map<?, ?> it -> List.of("Map", writeEntries(it));
            case Struct it -> List.of("Struct", each(it.schema().fields(),
                field -> writeValue(it.getWithoutDefault(field.name()))));
            case null, default -> value;
        };
    }

    static Object writeEntries(Map<?, ?> map) {
        return each(map.entrySet(),
            entry -> Arrays.asList(writeValue(entry.getKey()), writeValue(entry.getValue())));
    }

    static byte[] bytes(JsonNode text) {
        return text.isNull() ? null : text.asText().getBytes(StandardCharsets.ISO_8859_1);
    }

    static String text(byte[] bytes) {
        return bytes == null ? null : new String(bytes, StandardCharsets.ISO_8859_1);
    }

    static <T> List<Object> each(Iterable<T> items, Function<T, Object> convert) {
        var results = new ArrayList<>();
        items.forEach(item -> results.add(convert.apply(item)));
        return results;
    }
}
