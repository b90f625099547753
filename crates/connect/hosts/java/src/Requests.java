package klamm.connect;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.apache.kafka.connect.runtime.TargetState;
import org.apache.kafka.connect.runtime.isolation.Plugins;
import org.slf4j.LoggerFactory;

/** Executes the worker's requests. Each call into a plugin has a thread of its own. */
final class Requests {
    private final Setup setup;
    private final Channel channel;
    private final Secrets secrets;
    private final Runs runs = new Runs();
    private final Executor executor;
    /** Both are null in the JVM that only scans, which needs no broker. */
    private final Jobs jobs;
    private final Queries queries;

    Requests(Setup setup, Channel channel, Secrets secrets) {
        this.setup = setup;
        this.channel = channel;
        this.secrets = secrets;
        Executor threads = Executors.newCachedThreadPool();
        if (setup.javaPlugins() == null) {
            executor = threads;
            jobs = null;
            queries = null;
            return;
        }
        Embedded herder = Embedded.create(setup, channel, secrets, runs);
        Plugins plugins = herder.plugins();
        executor = action -> threads.execute(plugins.withClassLoader(plugins.delegatingLoader(), action));
        jobs = new Jobs(herder, runs, secrets, setup.taskNamespace(), executor);
        queries = new Queries(herder, runs, secrets);
        Runtime.getRuntime().addShutdownHook(new Thread(jobs::stopAll));
    }

    /** Does not block. */
    void handle(Channel.Request request) {
        switch (request.name()) {
            case "start" -> jobs.start(new Run(request.arguments(), channel));
            case "set_target_state" -> jobs.setTargetState(request.text("connector"), TargetState.valueOf(request.text("state")));
            default -> executor.execute(() -> respond(request));
        }
    }

    private void respond(Channel.Request request) {
        try {
            channel.respond(request, execute(request));
        } catch (Throwable error) {
            LoggerFactory.getLogger(Requests.class).warn("The request {} has failed", request.name(), error);
            channel.respond(request, Failure.ofRequest(error, secrets));
        }
    }

    private Object execute(Channel.Request request) throws Exception {
        JsonNode arguments = request.arguments();
        return switch (request.name()) {
            case "scan" -> PluginIndex.scan(setup.properties());
            case "stop" -> jobs.stop(arguments.get("run").asLong()).get();
            case "plugin_keys" -> queries.pluginKeys(request.text("class"), request.text("version"));
            case "validate" -> queries.validate(request.config());
            case "task_configs" -> queries.taskConfigs(request.config());
            case "fence_producers" -> queries.fenceProducers(request.config(), arguments.get("task_count").asInt());
            case "offsets" -> queries.offsets(request.config());
            case "modify_offsets" -> queries.modifyOffsets(request.config(), arguments.get("offsets"));
            case "resources" -> throw new UnsupportedOperationException("A Java connector cannot list its resources");
            case "metrics" -> queries.metrics();
            default -> throw new IllegalArgumentException("Unknown request " + request.name());
        };
    }
}
