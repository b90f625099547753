package klamm.connect;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.apache.kafka.connect.errors.ConnectException;

/**
 * The socket to the worker, which is this process's standard input. It uses streams rather than NIO,
 * because interrupting a thread that logs must not close it.
 */
final class Channel {
    /** A request of the worker. */
    record Request(JsonNode id, String name, JsonNode arguments) {
        String text(String argument) {
            return arguments.get(argument).textValue();
        }

        Map<String, String> config() {
            return Json.config(arguments.get("config"));
        }
    }

    private final OutputStream output = new FileOutputStream(FileDescriptor.in);
    private final AtomicLong lastId = new AtomicLong();
    private final Map<Long, CompletableFuture<JsonNode>> pending = new ConcurrentHashMap<>();
    private final Executor callbacks = Executors.newCachedThreadPool();

    /** Returns when the worker has closed the socket. */
    void receive(Consumer<Request> handler) {
        System.setIn(InputStream.nullInputStream());
        var input = new InputStreamReader(new FileInputStream(FileDescriptor.in), StandardCharsets.UTF_8);
        new BufferedReader(input).lines().map(Json::parse).forEach(message -> {
            JsonNode request = message.get("request");
            if (request == null) {
                callbacks.execute(() -> complete(message.get("response")));
            } else {
                String name = request.get("body").fieldNames().next();
                handler.accept(new Request(request.get("id"), name, request.get("body").get(name)));
            }
        });
    }

    /** Sends a request that has no response. */
    void send(String name, Map<String, ?> arguments) {
        write("request", Map.of("body", Map.of(name, arguments)));
    }

    CompletableFuture<JsonNode> call(String name, Map<String, ?> arguments) {
        long id = lastId.incrementAndGet();
        var response = new CompletableFuture<JsonNode>();
        pending.put(id, response);
        write("request", Map.of("id", id, "body", Map.of(name, arguments)));
        return response;
    }

    /** {@code result} is a value, null or a {@link Failure}. */
    void respond(Request request, Object result) {
        String variant = result instanceof Failure ? "Err" : "Ok";
        write("response", Map.of("id", request.id(), "result", Collections.singletonMap(variant, result)));
    }

    private void complete(JsonNode response) {
        CompletableFuture<JsonNode> caller = pending.remove(response.get("id").asLong());
        JsonNode result = response.get("result");
        if (result.has("Err")) {
            caller.completeExceptionally(new ConnectException(result.at("/Err/message").asText()));
        } else {
            caller.complete(result.get("Ok"));
        }
    }

    private void write(String kind, Object content) {
        // Encoding the text replaces unpaired surrogates, which the worker would reject.
        byte[] line = (Json.tree(Map.of(kind, content)) + "\n").getBytes(StandardCharsets.UTF_8);
        try {
            synchronized (output) {
                output.write(line);
            }
        } catch (IOException workerHasExited) {
            Runtime.getRuntime().halt(1);
        }
    }
}
