package klamm.golden;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Message;

/**
 * Writes the versions of requests and responses that this release has and the current one has dropped, below the
 * repository root given as the only argument. The golden files of the current release say which those are.
 */
public final class LegacyGolden {
    private static final JsonMapper JSON = JsonMapper.builder().configure(JsonParser.Feature.ALLOW_COMMENTS, true).build();

    private final Path current;
    private final Path legacy;

    private LegacyGolden(Path tests) {
        current = tests.resolve("golden");
        legacy = tests.resolve("golden_legacy");
    }

    public static void main(String[] args) throws Exception {
        LegacyGolden golden = new LegacyGolden(Path.of(args[0], "crates", "base", "protocol", "tests"));
        GoldenFiles.clear(golden.legacy);
        for (ApiKeys key : ApiKeys.values()) {
            JsonNode request = definition(key.messageType.name + "Request");
            if (isForClients(request)) {
                golden.write(request);
                golden.write(definition(key.messageType.name + "Response"));
            }
        }
    }

    /** Nodes among themselves have no old versions to fear, and versions that were never stable count for nothing. */
    private static boolean isForClients(JsonNode request) {
        return request.path("listeners").toString().contains("\"broker\"")
            && !request.path("latestVersionUnstable").asBoolean();
    }

    private void write(JsonNode json) throws IOException, ReflectiveOperationException {
        Path known = current.resolve(json.get("name").asText() + ".txt");
        if (!Files.exists(known)) {
            return;
        }
        Class<?> messageClass = Class.forName("org.apache.kafka.common.message." + json.get("name").asText() + "Data");
        Definition definition = Definition.parse(json, messageClass.asSubclass(Message.class));
        Versions dropped = new Versions(definition.validVersions().lowest(), lowest(known) - 1);
        if (!dropped.isEmpty()) {
            GoldenMessage.write(legacy, definition, dropped);
        }
    }

    /** The first version in a golden file. */
    private static int lowest(Path file) throws IOException {
        try (Stream<String> lines = Files.lines(file)) {
            String first = lines.filter(line -> !line.startsWith("#")).findFirst().orElseThrow();
            return Integer.parseInt(first.substring(0, first.indexOf(' ')));
        }
    }

    private static JsonNode definition(String name) throws IOException {
        try (InputStream input = ApiKeys.class.getResourceAsStream("/common/message/" + name + ".json")) {
            return JSON.readTree(input);
        }
    }
}
