package klamm.connect;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The host of Java plugins: a child of a Klamm worker that embeds Kafka's worker. The crate's module
 * {@code wire} defines the protocol.
 *
 * <p>Invariant: the JVM halts, without committing, when its worker has exited or has been silent for
 * most of its session, because another worker takes over the tasks then.
 */
public final class Main {
    private static final int CHECKS_PER_SESSION = 20;
    private static final long PRINT_TIMEOUT_MS = 500;

    private final Channel channel = new Channel();
    private final Secrets secrets = new Secrets();
    /** Handles requests in order, so that the reading thread never blocks. */
    private final Executor dispatcher = Executors.newSingleThreadExecutor();
    private final Executor heartbeats = Executors.newSingleThreadExecutor();
    /** Counted rather than timed, so that a pause of this JVM does not look like a silent worker. */
    private final AtomicInteger silentChecks = new AtomicInteger();
    private final Log log = new Log(channel, secrets);
    private Requests requests;

    private Main() {}

    public static void main(String[] label) {
        Main main = new Main();
        main.haltOnFailure(() -> main.channel.receive(main::accept));
        halt("the worker has exited");
    }

    private void accept(Channel.Request request) {
        silentChecks.set(0);
        switch (request.name()) {
            case "setup" -> setUp(Json.convert(request.arguments(), Setup.class));
            case "heartbeat" -> heartbeats.execute(() -> {
                log.setLevels(Json.config(request.arguments().get("log_levels")));
                channel.send("heartbeat", Map.of());
            });
            default -> dispatcher.execute(() -> haltOnFailure(() -> requests.handle(request)));
        }
    }

    private void setUp(Setup setup) {
        if (!setup.isStandalone()) {
            long intervalMs = setup.sessionTimeoutMs() / CHECKS_PER_SESSION;
            Executors.newSingleThreadScheduledExecutor()
                .scheduleWithFixedDelay(this::checkSession, intervalMs, intervalMs, TimeUnit.MILLISECONDS);
        }
        dispatcher.execute(() -> haltOnFailure(() -> requests = new Requests(setup, channel, secrets)));
    }

    private void checkSession() {
        if (silentChecks.incrementAndGet() >= CHECKS_PER_SESSION) {
            halt("the worker did not respond, and its session is about to expire");
        }
    }

    private void haltOnFailure(Runnable action) {
        try {
            action.run();
        } catch (Throwable error) {
            error.printStackTrace();
            halt(secrets.redact(Failure.summary(error)));
        }
    }

    /** The worker puts {@code cause} into the statuses of the runs. A paused worker may block the print. */
    static void halt(String cause) {
        try {
            var output = new PrintStream(new FileOutputStream(FileDescriptor.err), true, StandardCharsets.UTF_8);
            CompletableFuture.runAsync(() -> output.println(cause)).orTimeout(PRINT_TIMEOUT_MS, TimeUnit.MILLISECONDS).join();
        } finally {
            Runtime.getRuntime().halt(1);
        }
    }
}
